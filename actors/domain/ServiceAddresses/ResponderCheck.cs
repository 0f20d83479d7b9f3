namespace IpvlanActors.Domain.ServiceAddresses;

/// <summary>
/// Separates the machine that has an address on a LAN from switches and routers that reply in its place. One round
/// finds the responders by broadcast, and the next rounds ask each of them for a confirmation that proxies do not give.
/// See actors/design/services.md.
/// </summary>
public sealed record ResponderCheck
{
    private const int MaxCandidates = 4;

    public static ResponderCheck Initial { get; } = new();

    /// <summary>The MAC addresses to ask for a confirmation. Without any, the next round is a broadcast.</summary>
    public ImmutableArray<string> Candidates { get; private init; } = [];

    private bool HasConfirmed { get; init; }

    /// <summary>The responder whose plain replies count, because the LAN appears to drop confirmations.</summary>
    private string? Trusted { get; init; }

    /// <summary>Ends a round.</summary>
    /// <param name="replies">The replies for the address.</param>
    /// <param name="isVouchedFor">Whether a reachable daemon reports a ready holder.</param>
    /// <returns>Whether the round has a result, and the MAC address that has the address, or null.</returns>
    public (ResponderCheck Next, bool IsDecided, string? Responder) End(
        IReadOnlyCollection<ProbeReply> replies,
        bool isVouchedFor
    )
    {
        if (Candidates.IsEmpty)
        {
            var responders = replies.Select(r => r.Mac).Distinct().Order(StringComparer.Ordinal).Take(MaxCandidates);
            return (this with { Candidates = [.. responders] }, replies.Count == 0, null);
        }

        if (replies.FirstOrDefault(r => r.IsConfirmed && Candidates.Contains(r.Mac)) is { Mac: var confirmed })
            return (new() { Candidates = [confirmed], HasConfirmed = true }, true, confirmed);
        var trusted = Candidates.FirstOrDefault(mac => mac == Trusted)
            ?? (isVouchedFor && !HasConfirmed ? Candidates[0] : null);
        return (this with { Candidates = [], Trusted = trusted ?? Trusted }, true, trusted);
    }
}

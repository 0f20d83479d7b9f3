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

    /// <summary>Other machines to ask too. If none of them confirms, the LAN drops such probes.</summary>
    public ImmutableArray<ProbeReply> Controls { get; private init; } = [];

    /// <summary>Whether the next broadcast must find machines for <see cref="Controls"/>.</summary>
    public bool NeedsControls { get; private init; }

    private bool HasConfirmed { get; init; }

    /// <summary>A listed holder that has never confirmed, and whose plain replies therefore count.</summary>
    private string? Trusted { get; init; }

    /// <summary>Ends a round.</summary>
    /// <param name="replies">The replies for the address.</param>
    /// <param name="others">The replies of the witnesses.</param>
    /// <param name="isVouchedFor">Whether a reachable daemon reports a ready holder.</param>
    /// <returns>Whether the round has a result, and the MAC address that has the address, or null.</returns>
    public (ResponderCheck Next, bool IsDecided, string? Responder) End(
        IReadOnlyCollection<ProbeReply> replies,
        IReadOnlyCollection<ProbeReply> others,
        bool isVouchedFor
    )
    {
        if (Candidates.IsEmpty)
        {
            var responders = replies.Select(r => r.Mac).Distinct().Order(StringComparer.Ordinal).Take(MaxCandidates);
            var next = this with
            {
                Candidates = [.. responders],
                Controls = replies.Count == 0 ? [] : [.. others.Take(MaxCandidates)],
                NeedsControls = false,
            };
            return (next, replies.Count == 0, null);
        }

        if (replies.FirstOrDefault(r => r.IsConfirmed && Candidates.Contains(r.Mac)) is { Mac: var confirmed })
            return (new() { Candidates = [confirmed], HasConfirmed = true }, true, confirmed);
        var trusted = Candidates.FirstOrDefault(mac => mac == Trusted)
            ?? (isVouchedFor && !HasConfirmed ? Candidates[0] : null);
        var passesProbes = others.Any(r => r.IsConfirmed);
        var failed = this with
        {
            Candidates = [],
            Controls = [],
            NeedsControls = !passesProbes,
            Trusted = trusted ?? Trusted,
        };
        return (failed, true, trusted ?? (Controls.IsEmpty || passesProbes ? null : Candidates[0]));
    }
}

namespace IpvlanActors.Domain.Listings;

/// <summary>A policy rule.</summary>
/// <param name="To">The destination, or empty for a rule about source addresses.</param>
/// <param name="Port">
/// Such as <c>443/tcp</c>, <c>icmp</c> or <c>all</c>. Empty for a rule about source addresses.
/// </param>
/// <param name="As">The addresses from which the containers may send, or empty.</param>
public sealed record RuleDetail(string From, string To, string Port, string As)
{
    /// <summary>The arguments of <c>ipvlanctl policy allow</c> and <c>rm</c>, which identify the rule.</summary>
    public string Rule { get; init; } = "";

    /// <summary>Why the rule has no effect at present, or empty.</summary>
    public string Note { get; init; } = "";
}

/// <summary>Connections of one kind that no rule allowed.</summary>
/// <param name="Verdict"><c>denied</c>, or <c>audited</c> if they passed.</param>
/// <param name="From">The selector of the container that has the source address now, or else the address.</param>
/// <param name="To">Likewise for the destination.</param>
/// <param name="Port">
/// Such as <c>443/tcp</c> or <c>icmp</c>, or <c>all</c> for a protocol that rules cannot name.
/// </param>
/// <param name="Host">The host that recorded the packets.</param>
public sealed record DenialDetail(
    string Verdict,
    string From,
    string To,
    string Port,
    string Source,
    string Destination,
    long Packets,
    DateTimeOffset Last,
    string Host
)
{
    /// <summary>Whether such connections are allowed by now.</summary>
    public bool Allowed { get; init; }
}

/// <summary>The recent denials of all hosts, newest first.</summary>
/// <param name="Gaps">The reasons why the list may be incomplete.</param>
public sealed record DenialReport(IReadOnlyList<DenialDetail> Denials, IReadOnlyList<string> Gaps);

/// <summary>The result of a change to the policy.</summary>
public sealed record RuleChanges(IReadOnlyList<RuleDetail> Added, IReadOnlyList<RuleDetail> Removed)
{
    /// <summary>The hosts that have not confirmed the rules. Absent before version 1.1.</summary>
    public IReadOnlyList<PendingHost>? PendingHosts { get; init; }
}

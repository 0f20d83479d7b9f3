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

    /// <summary>The notes in one line, or empty.</summary>
    public string Note { get; init; } = "";

    /// <summary>Why the rule has no effect at present, or allows more than is probably intended.</summary>
    public IReadOnlyList<string> Notes { get; init; } = [];
}

/// <summary>Connections of one kind that no rule allowed.</summary>
/// <param name="Verdict"><c>denied</c>, or <c>audited</c> if they passed.</param>
/// <param name="From">
/// The selector of the container that had the source address at the time, or else the address. A summary of many
/// addresses outside the cluster has a prefix, <c>any@internet</c> or <c>any@outside</c>.
/// </param>
/// <param name="To">Likewise for the destination.</param>
/// <param name="Port">Such as <c>443/tcp</c>, <c>icmp</c> or <c>vrrp</c>.</param>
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

    /// <summary>How a rule with these selectors would differ from what was recorded, or empty.</summary>
    public string Note { get; init; } = "";

    /// <summary>Whether such a rule could allow something unrelated. The note has the reason.</summary>
    public bool Unsafe { get; init; }
}

/// <summary>Packets that a container sent from an address that it neither has nor may use by a rule.</summary>
/// <param name="Verdict"><c>denied</c>, or <c>audited</c> if they passed.</param>
/// <param name="From">The container's selector.</param>
/// <param name="As">The source address, or <c>any</c> in a summary of many.</param>
/// <param name="Host">The host that recorded the packets.</param>
public sealed record SourceDenialDetail(
    string Verdict,
    string From,
    string As,
    long Packets,
    DateTimeOffset Last,
    string Host
)
{
    /// <inheritdoc cref="DenialDetail.Note"/>
    public string Note { get; init; } = "";

    /// <inheritdoc cref="DenialDetail.Unsafe"/>
    public bool Unsafe { get; init; }
}

/// <summary>The recent denials of all hosts, newest first.</summary>
/// <param name="Gaps">The reasons why the list may be incomplete.</param>
public sealed record DenialReport(IReadOnlyList<DenialDetail> Denials, IReadOnlyList<string> Gaps)
{
    /// <summary>The source addresses that no rule allows.</summary>
    public IReadOnlyList<SourceDenialDetail> Sources { get; init; } = [];
}

/// <summary>The result of a change to the policy.</summary>
public sealed record RuleChanges(IReadOnlyList<RuleDetail> Added, IReadOnlyList<RuleDetail> Removed)
{
    /// <summary>The number of rules that pruning a project keeps, although its file does not list them.</summary>
    public int Kept { get; init; }

    /// <summary>The hosts that have not confirmed the rules.</summary>
    public IReadOnlyList<PendingHost> PendingHosts { get; init; } = [];
}

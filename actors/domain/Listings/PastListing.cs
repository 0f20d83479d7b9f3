namespace IpvlanActors.Domain.Listings;

/// <summary>The cluster at a past time, as its journals recorded it.</summary>
/// <param name="Networks">The networks. Each counts the endpoints of all hosts, and has no state.</param>
/// <param name="Complete">Whether every relevant journal was replayed in full.</param>
/// <param name="Gaps">The hosts and periods that are missing.</param>
public sealed record PastListing(
    DateTimeOffset At,
    IReadOnlyList<NetworkSummary> Networks,
    IReadOnlyList<EndpointSummary> Endpoints,
    IReadOnlyList<RuleDetail> Rules,
    bool Complete,
    IReadOnlyList<WhoisReportGap> Gaps
)
{
    /// <summary>The revision of each network, by its ID.</summary>
    public IReadOnlyDictionary<string, long> Revisions { get; init; } = ImmutableDictionary<string, long>.Empty;
}

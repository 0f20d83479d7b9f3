using System.Collections.Immutable;
using IpvlanActors.Domain.Kernel;

namespace IpvlanActors.Domain.Routes;

/// <summary>The work of one probe tick.</summary>
/// <param name="Next">The state with these probes recorded as outstanding.</param>
/// <param name="ToQuery">The next hops whose neighbour state to query. Querying a tunnelled hop pings it.</param>
public readonly record struct ProbeRound(
    PeerLivenessTracker Next,
    ImmutableArray<Hop> ToProbe,
    ImmutableArray<Hop> ToQuery
)
{
    /// <summary>Adds a ping for each of the given next hops that is tunnelled.</summary>
    public ProbeRound WithPings(IEnumerable<Hop> hops) =>
        this with
        {
            ToQuery = [.. ToQuery.Union(hops.Where(hop => hop.IsTunnelled))],
        };
}

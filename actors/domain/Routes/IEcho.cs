namespace IpvlanActors.Domain.Routes;

/// <summary>
/// Sends and responds to echo probes between daemons. The callback supplied on creation receives each reply's nonce on
/// a dedicated thread.
/// </summary>
public interface IEcho : IDisposable
{
    /// <summary>Sends one probe without waiting.</summary>
    /// <param name="link">The index of the link that the address is on.</param>
    /// <param name="nonce">An unpredictable nonce that the reply echoes.</param>
    /// <returns>False if this host failed to send the probe.</returns>
    bool SendProbe(Ip address, int link, ulong nonce);
}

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

namespace IpvlanActors.Domain.Clustering;

/// <summary>Decides whether a host accepts a peer's report that its identity is retired.</summary>
public static class RetirementRules
{
    /// <summary>
    /// A host accepts the report whatever its own term is, so promoting a retired host achieves nothing. If the two
    /// sides of a partition have retired each other, the side with more hosts stays, and then the later term.
    /// </summary>
    /// <param name="isPeerRetired">Whether this host's catalogue lists the peer as retired.</param>
    public static bool Accepts(MembershipReport own, MembershipReport peer, bool isPeerRetired)
    {
        if (own.Cluster != peer.Cluster)
            return own.IsAlone; // A backup from before the host joined has another cluster ID.
        return !isPeerRetired || Rank(peer).CompareTo(Rank(own)) > 0;

        // All hosts of one side have the same rank.
        static (int, long, HostId) Rank(MembershipReport report) =>
            (report.KnownHosts.Length, report.Term, report.KnownHosts.DefaultIfEmpty().Max());
    }
}

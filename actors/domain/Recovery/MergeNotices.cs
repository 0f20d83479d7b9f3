namespace IpvlanActors.Domain.Recovery;

/// <summary>
/// The hosts that are about to merge their clusters into this one. A host notifies every host of the other cluster
/// before it commits, so of two opposite merges at least one receives the other's notice in time.
/// </summary>
/// <param name="Received">When each host's notice arrived, as local elapsed time.</param>
public sealed record MergeNotices(ImmutableDictionary<HostId, TimeSpan> Received)
{
    /// <summary>Covers the sender's remaining notices, its commit and its join.</summary>
    public static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(30);

    public static MergeNotices Empty { get; } = new([]);

    /// <summary>The senders that have since become members of this cluster.</summary>
    private ImmutableHashSet<HostId> Joined { get; init; } = [];

    public MergeNotices With(HostId sender, TimeSpan now) =>
        new(Received.SetItem(sender, now)) { Joined = Joined.Remove(sender) };

    /// <summary>Drops expired notices, and records which senders have joined.</summary>
    public MergeNotices Update(IEnumerable<HostId> members, TimeSpan now)
    {
        if (Received.IsEmpty)
            return this;
        var valid = Received.Where(n => IsValid(n, now)).ToImmutableDictionary();
        return new(valid) { Joined = Joined.Union(members).Intersect(valid.Keys) };
    }

    /// <summary>
    /// Returns a host whose merge takes precedence over this host's, or null. Between two hosts that have each other's
    /// notice, the higher ID proceeds. A host that has joined blocks only a merge into the cluster that it has left.
    /// </summary>
    /// <param name="target">The hosts of the other cluster at the time of the preview.</param>
    /// <param name="notified">The hosts that accepted this host's notice before any commit of their own.</param>
    public HostId? FindRival(HostId self, ImmutableArray<HostId> target, ImmutableArray<HostId> notified, TimeSpan now)
    {
        return Received.Where(n => IsValid(n, now) && IsRival(n.Key)).Select(n => (HostId?)n.Key).FirstOrDefault();

        bool IsRival(HostId sender) =>
            Joined.Contains(sender)
                ? target.Contains(sender)
                : !(notified.Contains(sender) && self.CompareTo(sender) > 0);
    }

    private static bool IsValid(KeyValuePair<HostId, TimeSpan> notice, TimeSpan now) => now - notice.Value < Lifetime;
}

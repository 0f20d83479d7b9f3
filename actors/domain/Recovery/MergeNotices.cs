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

    public MergeNotices With(HostId sender, TimeSpan now) => new(Received.SetItem(sender, now));

    /// <summary>Drops expired notices, and those of hosts that have joined.</summary>
    public MergeNotices Prune(IEnumerable<HostId> members, TimeSpan now) =>
        Received.IsEmpty
            ? this
            : new(Received.RemoveRange(Received.Where(n => !IsValid(n, now)).Select(n => n.Key).Concat(members)));

    /// <summary>
    /// Returns a host whose merge takes precedence over this host's, or null. Between two hosts that have each other's
    /// notice, the higher ID proceeds.
    /// </summary>
    /// <param name="notified">The hosts that accepted this host's notice before any commit of their own.</param>
    public HostId? FindRival(HostId self, IReadOnlyCollection<HostId> notified, TimeSpan now) =>
        Received
            .Where(n => IsValid(n, now) && !(notified.Contains(n.Key) && self.CompareTo(n.Key) > 0))
            .Select(n => (HostId?)n.Key)
            .FirstOrDefault();

    private static bool IsValid(KeyValuePair<HostId, TimeSpan> notice, TimeSpan now) => now - notice.Value < Lifetime;
}

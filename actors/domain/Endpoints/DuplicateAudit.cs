namespace IpvlanActors.Domain.Endpoints;

/// <summary>An address that joined endpoints have on several hosts.</summary>
public sealed record DuplicateAddress(Ip Address, ValueList<DirectoryEntry> Holders);

/// <summary>
/// Finds addresses that are in use on several hosts. When an address moves, the new host's feed can arrive before the
/// old host's, so a duplicate is confirmed only after the same endpoints have held it for a grace period.
/// </summary>
public sealed class DuplicateAudit
{
    /// <summary>Covers a lost update, which hosts detect by gossip and request again.</summary>
    public static readonly TimeSpan GracePeriod = TimeSpan.FromSeconds(3);

    private Dictionary<Ip, Suspect> _suspects = [];

    /// <summary>The confirmed duplicates, ordered by address.</summary>
    public ImmutableArray<DuplicateAddress> Confirmed { get; private set; } = [];

    /// <summary>When <see cref="Update"/> would next confirm a duplicate, or null if none is pending.</summary>
    public TimeSpan? NextDeadline { get; private set; }

    /// <param name="isCurrent">Whether a host's feed is up to date. Other feeds are no evidence.</param>
    /// <param name="now">The time on a monotonic clock.</param>
    public void Update(EndpointDirectory directory, Func<HostId, bool> isCurrent, TimeSpan now)
    {
        var suspects = new Dictionary<Ip, Suspect>();
        foreach (var address in directory.SharedAddresses)
        {
            ImmutableArray<DirectoryEntry> holders =
            [
                .. directory.FindByAddress(address).Where(e => e.IsJoined && isCurrent(e.Host)).OrderBy(e => e.Host),
            ];
            if (!SpansHosts(holders))
                continue;
            var isOngoing =
                _suspects.TryGetValue(address, out var known)
                && SpansHosts(holders.IntersectBy(known.Duplicate.Holders.Select(GetIdentity), GetIdentity));
            suspects[address] = new(new(address, holders), isOngoing ? known.Deadline : now + GracePeriod);
        }

        _suspects = suspects;
        Confirmed = [.. suspects.Values.Where(s => s.Deadline <= now).Select(s => s.Duplicate).OrderBy(d => d.Address)];
        NextDeadline = suspects.Values.Where(s => s.Deadline > now).Min(s => (TimeSpan?)s.Deadline);
    }

    private static bool SpansHosts(IEnumerable<DirectoryEntry> holders) =>
        holders.DistinctBy(e => e.Host).Skip(1).Any();

    private static (HostId, EndpointId) GetIdentity(DirectoryEntry entry) => (entry.Host, entry.Endpoint);

    private readonly record struct Suspect(DuplicateAddress Duplicate, TimeSpan Deadline);
}

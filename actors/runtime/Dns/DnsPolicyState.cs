using System.Collections.Concurrent;
using IpvlanActors.Domain.Policy;

namespace IpvlanActors.Runtime.Dns;

/// <summary>Connects the filter reconciler and the DNS relay, which enforce the same rules. Thread-safe.</summary>
public sealed class DnsPolicyState
{
    /// <summary>A container chooses its servers, so each has a limit of its own.</summary>
    private const int MaxRecordsPerEndpoint = 64;

    private static readonly TimeSpan DenialLifetime = TimeSpan.FromHours(1);
    private static readonly TimeSpan AuditLifetime = TimeSpan.FromHours(24);

    private readonly ConcurrentDictionary<EndpointId, Entry> _entries = [];
    private readonly ChangeSignal _changed = new();
    private volatile GroupMembers? _shared;

    /// <summary>Completes when a filter is removed, or when that of a Docker container may have changed.</summary>
    public Task NextChange => _changed.Next;

    /// <summary>Returns the endpoint's filter, or null if its queries need no rule.</summary>
    public DnsFilter? GetFilter(EndpointId endpoint) =>
        (_entries.GetValueOrDefault(endpoint)?.Filter, _shared) switch
        {
            ({ Members.Groups.IsEmpty: false } filter, { } shared) => filter with
            {
                Members = filter.Members.WithShared(shared),
            },
            var (filter, _) => filter,
        };

    /// <summary>Supplies the members of the shareable groups in all filters.</summary>
    internal void Share(GroupMembers members)
    {
        var old = _shared ?? GroupMembers.None;
        _shared = members;
        if (members.Groups.ChangedSince(old.Groups).Any(id => id.IsShareable))
            _changed.Raise();
    }

    /// <summary>Passes the endpoint's filter to the relay, and returns the relay's decision about Docker.</summary>
    /// <returns>Null unless the endpoint is a closed one of Docker.</returns>
    internal ResolverBlock? Exchange(EndpointState endpoint, DnsFilter? filter, bool lacksPeers)
    {
        if (filter is null)
        {
            Remove(endpoint.Endpoint);
            return null;
        }

        filter = filter with
        {
            AwaitsNames = endpoint is { IsHandedOver: true, Names.Container.Length: 0 },
            LacksPeers = lacksPeers,
        };
        var isChanged = _entries.GetValueOrDefault(endpoint.Endpoint)?.Filter != filter;
        var entry = _entries.GetOrAdd(endpoint.Endpoint, static (_, first) => new() { Filter = first }, filter);
        entry.Filter = filter;
        if (isChanged && endpoint.IsHandedOver) // The relay has a decision to make only about Docker.
            _changed.Raise();
        return endpoint.IsHandedOver && filter.V4.Default == FilterVerdict.Deny ? entry.Block : null;
    }

    internal void Remove(EndpointId endpoint)
    {
        if (_entries.TryRemove(endpoint, out _))
            _changed.Raise();
    }

    /// <summary>Records the relay's decision. Returns the event to publish, or null if nothing has changed.</summary>
    public ResolverBlockChanged? SetBlock(EndpointId endpoint, ResolverBlock block)
    {
        if (!_entries.TryGetValue(endpoint, out var entry) || entry.Block == block)
            return null;
        entry.Block = block;
        return new(endpoint);
    }

    /// <summary>Counts a query that no rule allows and that the kernel's filters do not see.</summary>
    public void Record(EndpointId endpoint, Ip server, PortProtocol protocol, DateTimeOffset now)
    {
        if (_entries.GetValueOrDefault(endpoint) is not { Filter: { Addresses: [var first, ..] } filter } entry)
            return;
        var source = filter.Addresses.FirstOrDefault(a => a.Family == server.Family, first);
        var key = new Denial(
            source,
            server,
            DnsFilter.GetPort(protocol),
            filter.V4.Default == FilterVerdict.Audit,
            0,
            default
        );
        lock (entry.Records)
        {
            entry.Records[key] = (entry.Records.GetValueOrDefault(key).Queries + 1, now);
            if (entry.Records.Count > MaxRecordsPerEndpoint)
                entry.Records.Remove(entry.Records.MinBy(r => r.Value.Last).Key);
        }
    }

    internal List<Denial> ReadDenials(EndpointId endpoint, DateTimeOffset now)
    {
        if (!_entries.TryGetValue(endpoint, out var entry))
            return [];
        lock (entry.Records)
        {
            return
            [
                .. entry
                    .Records.Select(r => r.Key with { Packets = r.Value.Queries, Idle = now - r.Value.Last })
                    .Where(d => d.Idle < (d.IsAudit ? AuditLifetime : DenialLifetime)),
            ];
        }
    }

    private sealed class Entry
    {
        public required DnsFilter Filter { get; set; }

        public ResolverBlock Block { get; set; } = new(null);

        public Dictionary<Denial, (long Queries, DateTimeOffset Last)> Records { get; } = [];
    }
}

/// <summary>Has the filter reconciler apply the relay's new decision about an endpoint.</summary>
public sealed record ResolverBlockChanged(EndpointId Endpoint);

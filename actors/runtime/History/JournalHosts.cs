namespace IpvlanActors.Runtime.History;

/// <summary>Selects and queries the hosts whose journals make up the cluster's history.</summary>
internal sealed class JournalHosts
{
    /// <summary>The deadline for all hosts. Shorter than the 12 s after which the .NET client retries.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    private readonly NodeContext _node;

    public JournalHosts(NodeContext node)
    {
        _node = node;
        var catalogue = Models.Catalogue.Current;
        var current = catalogue
            .Hosts.Keys.Concat(Models.Cluster.Current.Members.Select(m => m.Host).OfType<HostId>())
            .Prepend(node.Host)
            .ToList();
        Forgotten = [.. catalogue.Tombstones.HostRemovals.Keys.Except(current)];
        Current = [.. current.Union(KnownMembers.GetAll(Models).Select(m => m.Host).Except(Forgotten))];
        var cluster = Models.Cluster.Current;
        Leader = cluster.IsRegistryHere
            ? node.Host
            : cluster.Members.FirstOrDefault(m => m.Address == cluster.Registry)?.Host;
    }

    public IReadOnlyList<HostId> Current { get; }

    /// <summary>The hosts that have left or were removed, together with their journals.</summary>
    public IReadOnlyList<HostId> Forgotten { get; }

    /// <summary>The registry's current host, or null if it is unknown.</summary>
    public HostId? Leader { get; }

    /// <summary>The hosts that can read the registry's journal. This one precedes voters that may be down.</summary>
    private IEnumerable<HostId> RegistryHosts =>
        new[] { Leader }.OfType<HostId>().Union(Models.View.Current.Host.Voters.OrderBy(v => v != _node.Host));

    private ReadModels Models => _node.ReadModels;

    public static bool IsUnreachable(Refusal? refusal) => refusal?.Code == RefusalCodes.HostUnreachable;

    /// <summary>Returns when this host lost contact with another, or null if it has not seen that happen.</summary>
    public DateTimeOffset? FindFailure(HostId host) => Models.Peers.Current.Peers.GetValueOrDefault(host).LostAt;

    public string GetName(HostId host) => host == _node.Host ? _node.HostName : KnownMembers.GetName(host, Models);

    /// <summary>Returns a refusal if a host is known to be unreachable, or else null.</summary>
    public Refusal? Check(HostId host) =>
        host != _node.Host && Models.IsHostStale(host) ? _node.Queries.Unreachable(host, "is unreachable") : null;

    public async Task<List<(HostId Host, Result<TReply> Result)>> AskAll<TReply>(IHostQuery<TReply> query)
        where TReply : IClusterMessage
    {
        var checks = Current.Select(host => (Host: host, Refusal: Check(host))).ToList();
        var able = checks.Where(c => c.Refusal is null).Select(c => c.Host);
        return
        [
            .. await _node.Queries.AskAll(able, query, Timeout),
            .. checks.Where(c => c.Refusal is not null).Select(c => (c.Host, (Result<TReply>)c.Refusal!)),
        ];
    }

    /// <summary>Asks the hosts of the registry in turn, so that its history is available without a leader.</summary>
    /// <param name="createQuery">Returns the query for a host.</param>
    /// <returns>The first reply and its host, or else the first refusal.</returns>
    public async Task<(HostId Host, Result<TReply> Result)> AskRegistry<TReply>(
        Func<HostId, IHostQuery<TReply>> createQuery
    )
        where TReply : IClusterMessage
    {
        Refusal? first = null;
        foreach (var host in RegistryHosts)
        {
            Result<TReply> result = Check(host) is { } refusal
                ? refusal
                : await _node.Queries.Ask(host, createQuery(host), Timeout / 2);
            if (result.Refusal is null)
                return (host, result);
            first ??= result.Refusal;
        }

        return (
            default,
            first ?? new(RefusalCodes.RegistryUnreachable, "it has no known host. Check 'ipvlanctl cluster status'.")
        );
    }
}

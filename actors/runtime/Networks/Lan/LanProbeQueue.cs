using IpvlanActors.Runtime.EventSourcing;

namespace IpvlanActors.Runtime.Networks.Lan;

/// <summary>
/// Runs the LAN probes of an L2 network and caches their results. Addresses that are requested during a probe are
/// collected for the next one, so a burst of joins shares a few probes.
/// </summary>
internal sealed class LanProbeQueue(HostNetworkActor network, NodeContext node, AddressProbe probe)
{
    /// <summary>How long allocations proceed unchecked after a probe could not run.</summary>
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    private readonly long _origin = node.Clock.GetTimestamp();
    private readonly HashSet<Ip> _queued = [];
    private readonly Dictionary<Prefix, Func<IEnumerable<Ip>>> _deferred = [];
    private ActorTask _nextResult = new();
    private bool _isRunning;
    private TimeSpan? _failedAt;
    private (ParentLink? Parent, ProbeCache Results) _cache = (null, new());

    /// <summary>The monotonic time that dates probe results.</summary>
    public TimeSpan Now => node.Clock.GetElapsedTime(_origin);

    public bool IsEnabled => network.PendingState.Spec is { Mode: IpvlanMode.L2 } && probe.IsEnabled;

    /// <summary>The results for the current parent link. Another parent may be on another LAN.</summary>
    public ProbeCache Cache
    {
        get
        {
            if (_cache.Parent != network.PendingState.Parent)
                _cache = (network.PendingState.Parent, new());
            return _cache.Results;
        }
    }

    /// <summary>Returns whether a probe failed after, or shortly before, the given time.</summary>
    public bool HasFailedSince(TimeSpan time) => _failedAt >= time - RetryDelay;

    /// <summary>Queues addresses for a quick probe.</summary>
    /// <returns>A task that completes with the next result, which may be of a probe without these addresses.</returns>
    public ActorTask Probe(IEnumerable<Ip> addresses)
    {
        var result = _nextResult;
        _queued.UnionWith(addresses);
        Start();
        return result;
    }

    /// <summary>Adds a subnet's addresses to the next probe. They are selected when that probe starts.</summary>
    public void EnqueueLater(Prefix subnet, Func<IEnumerable<Ip>> select) => _deferred[subnet] = select;

    /// <summary>Starts to probe the queued addresses, unless a probe is in progress.</summary>
    public void Start()
    {
        if (!_isRunning)
            _ = Run();
    }

    /// <summary>Runs a thorough probe that no allocation waits for.</summary>
    /// <returns>The addresses in use, or null if the probe could not run.</returns>
    public ActorTask<ImmutableDictionary<Ip, ProbeReply>?> ProbeInBackground(
        ImmutableArray<Ip> addresses,
        bool scansLocalLinks
    ) => Send(addresses, ProbeOptions.Thorough, scansLocalLinks ? CreateScan(addresses) : null);

    private async ActorTask Run()
    {
        _isRunning = true;
        while (_queued.Count + _deferred.Count > 0)
        {
            ImmutableArray<Ip> batch =
                !IsEnabled || (_queued.Count == 0 && HasFailedSince(Now))
                    ? []
                    : [.. _queued.Union(_deferred.Values.SelectMany(select => select()))];
            _queued.Clear();
            _deferred.Clear();
            if (!batch.IsEmpty)
                await Send(batch, ProbeOptions.Quick, CreateScan(batch));

            // Allocations that still lack a result queue their addresses again when they resume.
            _queued.Clear();
            (var completed, _nextResult) = (_nextResult, new());
            completed.Complete();
        }

        _isRunning = false;
    }

    /// <summary>Skips the namespaces of this host's endpoints, which keeps the scan short on a busy host.</summary>
    private LocalScan CreateScan(ImmutableArray<Ip> addresses)
    {
        var (view, id, boot) = (node.View.Current, network.Id, node.BootId);
        return new(addresses, () =>
            view.GetEndpoints(id)
                .Where(e => e.IsJoined && e.Sandbox!.BootId == boot)
                .Select(e => e.Sandbox!.Inode)
                .ToHashSet()
        );
    }

    /// <summary>Probes the families concurrently. The first probe runs the scan for both.</summary>
    private async ActorTask<ImmutableDictionary<Ip, ProbeReply>?> Send(
        ImmutableArray<Ip> batch,
        ProbeOptions options,
        LocalScan? scan
    )
    {
        var (cache, startedAt) = (Cache, Now);
        var families = batch
            .GroupBy(a => a.Family)
            .Select((a, n) => (Addresses: a, Probe: probe.Send([.. a], options with { Scan = n == 0 ? scan : null })));
        var inUse = ImmutableDictionary<Ip, ProbeReply>.Empty;
        string? failure = null;
        foreach (var (addresses, pending) in families.ToList())
        {
            var result = await pending;
            failure ??= result.Refusal?.Text;
            if (result.Refusal is not null)
                continue;
            inUse = inUse.SetItems(result.Value);

            // If the scan failed with the first probe, an address without a reply is not known to be free.
            cache.Record(failure is null ? addresses : addresses.Where(inUse.ContainsKey), inUse, startedAt);
        }

        if (failure is not null && _failedAt is null)
        {
            network.Log.Warning(
                "cannot check whether addresses of network {Network} are in use on the LAN ({Cause}). Allocating "
                    + "them unchecked until a probe succeeds",
                network.State.Spec?.Name,
                failure
            );
        }

        if (!batch.IsEmpty)
            _failedAt = failure is null ? null : Now;
        return failure is null ? inUse : null;
    }
}

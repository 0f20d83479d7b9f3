using IpvlanActors.Domain.Nat;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Directory;

namespace IpvlanActors.Runtime.Policy;

/// <summary>
/// Applies the filters that differ from the last ones. Runs inside <see cref="FilterActor"/>. A round updates the
/// affected containers one at a time and then the host, so that a join can come between any two.
/// </summary>
internal sealed partial class FilterReconciler : IDisposable
{
    /// <summary>How long a start waits for other hosts' endpoints, and a Docker container for its namespace.</summary>
    private static readonly TimeSpan GracePeriod = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan VerifyInterval = TimeSpan.FromSeconds(30);

    /// <summary>The interval for dropping the compiled results that only departed endpoints needed.</summary>
    private static readonly TimeSpan RecompileInterval = TimeSpan.FromMinutes(10);

    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan GapLifetime = TimeSpan.FromMinutes(10);

    private readonly NodeContext _node;
    private readonly ReadModels _models;
    private readonly Lazy<IFilterTables> _tables;
    private readonly QuarantineKeeper _quarantines;
    private readonly SharedGroupKeeper _shared;
    private readonly Action _onHostTableDeleted;
    private readonly Dictionary<EndpointId, Installed> _installed = [];
    private readonly HashSet<EndpointId> _awaited = [];
    private readonly Dictionary<string, long> _gaps = [];
    private readonly Queue<EndpointId> _round = [];

    /// <summary>The endpoints for the next round.</summary>
    private readonly HashSet<EndpointId> _changed = [];

    /// <summary>The Docker endpoints whose namespace is still missing after the grace period.</summary>
    private readonly HashSet<EndpointId> _overdue = [];

    /// <summary>
    /// The endpoints that were connected at the start, and so may have filters from a previous process.
    /// </summary>
    private readonly HashSet<EndpointId> _inherited = [];
    private readonly long _startRevision;
    private IDisposable? _hostWatch;
    private long? _waitingSince;

    /// <summary>When a pod was last found without filters from the previous process.</summary>
    private long? _podsWereOpen;
    private long? _hostWasOpen;
    private long _lastVerified;
    private long _lastCompiled;
    private FilterMode? _roundMode;
    private (KernelFault? Fault, long At)? _probe;
    private (KernelFault Fault, string Endpoint, long At)? _untracked;
    private FilterPlan? _plan;
    private (IReadOnlyList<EndpointFilter>? Planned, List<EndpointFilter> Filters) _remote = (null, []);
    private (HostFilter? Filter, KernelFault? Fault) _host = (HostFilter.Empty, null);

    public FilterReconciler(NodeContext node, Func<IFilterTables> openTables, Action onHostTableDeleted)
    {
        (_node, _models, _tables) = (node, node.ReadModels, new(openTables));
        (_onHostTableDeleted, _quarantines, _shared) = (
            onHostTableDeleted,
            new(_tables),
            new(_tables, _models.Dns.Policy)
        );
        (_startRevision, _lastVerified) = (_models.Catalogue.Current.Policy.Revision, Now);

        // Looking for tables loads nftables, which a host that has never had a policy is spared.
        var isKubernetes = _models.Policy.Workloads.Current is { Network.Length: > 0 } or { IsIgnored: true };
        if (!_models.Policy.IsActive && _startRevision == 0 && !isKubernetes)
            return;
        foreach (var e in node.View.Current.Endpoints.Values.Where(e => e is { IsJoined: true, Sandbox.IsHost: false }))
        {
            _installed[e.Endpoint] = new(new(e.Network, e.Endpoint, e.Sandbox!, null), null, Now);
            _inherited.Add(e.Endpoint);
        }

        (_host.Filter, _waitingSince, _models.Policy.HasFilters) = (null, Now, true);
        _quarantines.Invalidate();
    }

    /// <summary>Whether a container runtime has yet to create a namespace or move a link.</summary>
    public bool IsWaitingForRuntime => _awaited.Count > 0;

    /// <summary>Whether a namespace is late. On a busy host, Docker can take minutes to create it.</summary>
    public bool HasOverdueContainers => _overdue.Count > 0;

    /// <summary>Whether some changes belong to no round yet.</summary>
    public bool NeedsRound => _changed.Count > 0;

    public IEnumerable<KernelFault> Faults =>
        _installed
            .Values.Select(i => i.Result?.Fault)
            .Concat([_host.Fault, _quarantines.Fault, _shared.Fault])
            .OfType<KernelFault>();

    private long Now => _node.Clock.GetTimestamp();

    private bool IsLoading => _plan!.Compiler.Input.Workloads.IsLoading;

    /// <summary>Whether some containers may have filters that this process cannot compile yet.</summary>
    private bool MayHaveOthers =>
        _plan is null
        || IsLoading
        || _models.Kernel.Current is not { IsScanComplete: true, Orphans.ByNetwork.Count: 0 };

    /// <summary>Starts a round, or returns false if there is no policy.</summary>
    /// <param name="checksConnections">Whether to check for a flush of the host's conntrack table.</param>
    public bool BeginRound(bool checksConnections)
    {
        CheckKernelSupport();
        if (!_models.Policy.IsUsed)
        {
            (_plan, _remote) = (null, (null, []));
            _changed.Clear();
            return false;
        }

        Replan(recompiles: HasPassed(_lastCompiled, RecompileInterval));
        var hasLostConnections =
            checksConnections
            && _installed.Values.Any(i => !i.Container.FiltersOutbound)
            && _tables.Value.HasLostConnections();
        _roundMode = hasLostConnections || HasPassed(_lastVerified, VerifyInterval) ? FilterMode.Verify : null;
        if (_roundMode is not null)
        {
            _lastVerified = Now;
            MarkAllChanged();
        }

        _changed.UnionWith(_installed.Where(i => i.Value.Result?.Fault is not null).Select(i => i.Key));
        foreach (var endpoint in _changed)
            _round.Enqueue(endpoint);
        _changed.Clear();
        return true;
    }

    /// <summary>Takes the next step of the round. Returns false if it was the last.</summary>
    public bool ContinueRound()
    {
        if (_round.TryDequeue(out var endpoint))
        {
            UpdateContainer(endpoint, _roundMode);
            return true;
        }

        UpdateRemote();
        WriteQuarantines();
        UpdateHost(_roundMode);
        if (!NeedsRound)
            _plan!.DropUnusedGroups(GetHostFilters());
        WriteSharedGroups(keepsOthers: NeedsRound || MayHaveOthers || Faults.Any());
        return false;
    }

    /// <summary>Updates one endpoint. The others that have changed are left to the next round.</summary>
    public KernelFault? Update(EndpointId endpoint, FilterMode mode)
    {
        Replan(recompiles: false);
        if (mode == FilterMode.Prepare)
            _inherited.Remove(endpoint);
        UpdateContainer(endpoint, mode);
        WriteQuarantines();
        UpdateHost(null);
        _changed.Remove(endpoint);
        return _installed.GetValueOrDefault(endpoint) is { } installed
            ? installed.Result?.Fault
                ?? (_quarantines.Contains(endpoint) ? _quarantines.Fault : null)
                ?? (installed.Container.SharesGroups ? _shared.Fault : null)
                ?? (installed.OnHost is null ? null : _host.Fault)
            : null;
    }

    public KernelFault? Release(EndpointId endpoint)
    {
        if (!_installed.TryGetValue(endpoint, out var installed))
            return null;
        var fault = _tables.Value.Apply(installed.Container with { Filter = null }, FilterMode.Update).Fault;
        fault = GetRemovalFault(fault);
        if (fault is null)
            Forget(endpoint);
        WriteQuarantines();
        return fault;
    }

    public void Poll()
    {
        foreach (var endpoint in _awaited.Union(_overdue).ToList())
            UpdateContainer(endpoint, FilterMode.Update);
        WriteQuarantines();
    }

    /// <summary>Has the next round delete the quarantines that no endpoint needs.</summary>
    public void AdoptQuarantines()
    {
        _quarantines.Invalidate();
        _models.Policy.HasFilters = true;
    }

    public void VerifyHost() => UpdateHost(FilterMode.Verify);

    /// <summary>Has the next round delete a table that this process did not write. Returns false if it did.</summary>
    public bool AdoptHostTable()
    {
        if (_host.Filter != HostFilter.Empty)
            return false;
        (_host.Filter, _models.Policy.HasFilters) = (HostFilter.Empty with { KeepsOthers = true }, true);
        return true;
    }

    public Result<DenialsReply> ReadDenials()
    {
        try
        {
            var places = _installed.Values.Select(ContainerFilter? (i) => i.Container);
            var all = (_host.Filter == HostFilter.Empty ? places : places.Append(null))
                .SelectMany(ReadDenials)
                .ToList();
            return DenialsReply.Create(all, new(_models.Policy.GetInput()));
        }
        catch (IOException e)
        {
            return new Refusal(
                RefusalCodes.KernelRefused,
                $"host {_node.HostName} cannot read its filters: {e.Message}"
            );
        }
    }

    public void Dispose()
    {
        _hostWatch?.Dispose();
        if (_tables.IsValueCreated)
            _tables.Value.Dispose();
    }

    /// <summary>
    /// Reports missing kernel support before a join fails. The probe loads nftables, so it waits until there is a
    /// policy. A failed probe is repeated, because a module can be installed later.
    /// </summary>
    private void CheckKernelSupport()
    {
        var isDue = _probe is not { } last || (last.Fault is not null && HasPassed(last.At, VerifyInterval));
        if (isDue && _models.Policy.IsActive)
            _probe = (_tables.Value.Probe(), Now);
        ImmutableDictionary<NetworkId, string> networks = _probe?.Fault is { Class: FaultClass.Unsupported } fault
            ? new DesiredFilters(new(_models.Policy.GetInput()))
                .GetGuardedNetworks(_node.View.Current)
                .ToImmutableDictionary(id => id, _ => $"{fault.Text.TrimEnd('.')}. {fault.SuggestedFix}".TrimEnd())
            : [];
        if (!networks.SequenceEqual(_models.UnsupportedFilters.Current))
            _node.Writers.UnsupportedFilters.Current = networks;
    }

    /// <summary>Finds the endpoints that the changes since the last call affect.</summary>
    private void Replan(bool recompiles)
    {
        var (directory, view, input) = (_models.Directory.Current, _node.View.Current, _models.Policy.GetInput());
        if (_plan is null || recompiles)
            _lastCompiled = Now;
        if (_plan is null)
        {
            _plan = new(input, directory, view);
            MarkAllChanged();
        }
        else
        {
            _changed.UnionWith(_plan.Update(input, directory, view, recompiles, _shared.IsOpen));
        }

        if (IsLoading)
        {
            _waitingSince = Now;
        }
        else if (_waitingSince is { } since && (HasPassed(since, GracePeriod) || KnowsPeers()))
        {
            _waitingSince = null;
            MarkAllChanged();
        }

        WriteSharedGroups();
    }

    private void WriteSharedGroups(bool keepsOthers = true) =>
        _shared.Write(_plan!.Compiler.Members, keepsPeers: _waitingSince is not null, keepsOthers);

    /// <summary>Sharing does not begin while only the containers' own sets have some of the peers.</summary>
    private ContainerFilter Share(ContainerFilter container)
    {
        var shared = container.ToShared();
        var mayCreate = _waitingSince is null && _installed.Count >= SharedGroupKeeper.MinContainers;
        if (shared.SharesGroups && _shared.TryOpen(_plan!.Compiler.Input.Host, mayCreate))
            MarkAllChanged();
        WriteSharedGroups();
        return _shared.IsOpen ? shared : container;
    }

    private void MarkAllChanged() => _changed.UnionWith(_installed.Keys.Concat(_plan!.View.Endpoints.Keys));

    /// <summary>A change of the rules ends the wait too, so that a removal is never delayed.</summary>
    private bool KnowsPeers() =>
        _plan!.Compiler.Input.Rules.Rules.Revision != _startRevision
        || (
            _models.Compared.Current.Version > 0
            && _models.Kernel.Current.IsScanComplete
            && _models.Catalogue.Current.Hosts.Keys.All(host => DirectoryListing.IsCurrent(host, _models))
        );

    /// <param name="mode">The mode of a write that is due even if the filters have not changed, or null.</param>
    private void UpdateContainer(EndpointId id, FilterMode? mode)
    {
        var (endpoint, last) = (_plan!.View.Endpoints.GetValueOrDefault(id), _installed.GetValueOrDefault(id));
        var isInherited = _inherited.Contains(id);
        if (isInherited && IsLoading && endpoint is { IsJoined: true, Names.Pod.Length: > 0 })
            return;
        var (container, onHost) = endpoint is null ? default : _plan.For(endpoint);
        if (last is not null && last.Container.Sandbox != container?.Sandbox)
        {
            if (Release(id) is { } fault)
                _installed[id] = last with { Result = new(fault) };
            last = null;
        }

        if (container is null)
            return;
        container = Share(container);
        var keepsPeers = isInherited && _waitingSince is not null;
        var resolver = _models.Dns.Policy.Exchange(endpoint!, container.Dns, keepsPeers);
        container = container with { Resolver = resolver, KeepsPeers = keepsPeers };

        // Keep equal objects, whose encoding is cached.
        var next = new Installed(container, onHost == last?.OnHost ? last?.OnHost : onHost, last?.Since ?? Now);
        var isSame = container == last?.Container;
        if (isSame && mode is null && (last!.Result?.Fault is null || !HasPassed(last.Written, RetryInterval)))
        {
            _installed[id] = last with { Container = container, OnHost = next.OnHost };
            return;
        }

        _models.Policy.HasFilters = true;
        var isMoving = endpoint!.IsHandedOver && last?.Result?.HasLink != true;
        var result = _tables.Value.Apply(container, isMoving ? FilterMode.Prepare : mode ?? FilterMode.Update);
        if (_overdue.Remove(id) && result.HasSandbox)
            next = next with { Since = Now };
        _installed[id] = next with { Result = result, Written = Now };
        _awaited.Remove(id);
        var isUnprotected = result.Fault is null ? !result.HasSandbox : _quarantines.Contains(id);
        var parent = container.HasNat
            ? PrivateLink.GetEndName(container.Network)
            : _plan.View.Networks.GetValueOrDefault(container.Network)?.Parent?.Name;
        _quarantines.Set(
            id,
            isUnprotected && container.Sandbox.Inode == 0 ? Quarantine.For(container.Filter, parent) : null
        );
        if (result.TrackingFault is { } untracked)
            _untracked = (untracked, GetName(id), Now);
        if (isMoving && result is { Fault: null, HasLink: false } && !HasPassed(next.Since, GracePeriod))
            _awaited.Add(id);
        else if (container.Sandbox.Inode == 0 && result is { Fault: null, HasSandbox: false })
            _overdue.Add(id);
        var wasComplete = isSame && last!.Result is { Fault: null, HasLink: true } && mode == FilterMode.Verify;
        if (result.WasMissing && isInherited && last is { Result: null } && endpoint.Names.Pod.Length > 0)
            _podsWereOpen = Now;
        else if ((result.WasMissing && last is not null) || (result.HasChanged && wasComplete))
            _gaps[GetName(id)] = Now;
    }

    private void WriteQuarantines() => _quarantines.Write(() => _inherited.Any(id => _installed[id].Result is null));

    private void UpdateRemote()
    {
        var planned = _plan!.ForOtherHosts();
        if (planned == _remote.Planned)
            return;

        // Keep equal objects, whose encoding is cached.
        var last = _remote.Filters.ToHashSet();
        _remote = (planned, [.. planned.Select(filter => last.TryGetValue(filter, out var same) ? same : filter)]);
    }

    private IEnumerable<EndpointFilter> GetHostFilters() =>
        _installed.Values.Select(i => i.OnHost).OfType<EndpointFilter>().Concat(_remote.Filters);

    private void UpdateHost(FilterMode? mode)
    {
        // Containers that the journal lacks keep their filters until they are adopted.
        var keepsOthers = MayHaveOthers;

        // So do the containers of other hosts, until their feeds have arrived.
        keepsOthers = keepsOthers || (_waitingSince is not null && _plan!.Compiler.AdmitsHostByAddress);

        // A join can precede the first update of the other endpoints.
        keepsOthers = keepsOthers || _remote.Planned is null;
        var host = new HostFilter([.. GetHostFilters()], keepsOthers);
        if (!host.Endpoints.IsEmpty)
            host = host with { Members = _plan!.Compiler.Members, KeepsPeers = _waitingSince is not null };
        else if (_host.Filter == HostFilter.Empty)
            host = HostFilter.Empty;
        var isSame = host == _host.Filter && _host.Fault is null;
        if (!isSame || (mode is not null && !host.Endpoints.IsEmpty))
        {
            var result = _tables.Value.Apply(host, mode ?? FilterMode.Update);
            if (result.WasMissing && _host.Filter is null)
                _hostWasOpen = _node.RebootedAt is null ? Now : null;
            else if ((result.WasMissing && !_host.Filter!.Endpoints.IsEmpty) || (isSame && result.HasChanged))
                _gaps[$"host {_node.HostName}"] = Now;
            _host = (host, host.Endpoints.IsEmpty ? GetRemovalFault(result.Fault) : result.Fault);
            if (!host.Endpoints.IsEmpty && result.Fault is null)
                _hostWatch ??= _tables.Value.Watch(_onHostTableDeleted);
        }

        _models.Policy.HasFilters =
            _installed.Count > 0 || _host != (HostFilter.Empty, null) || _quarantines.Fault is not null;
    }

    private IEnumerable<Denial> ReadDenials(ContainerFilter? place)
    {
        var now = _node.Clock.GetUtcNow();
        var lookups = place is null ? [] : _models.Dns.Policy.ReadDenials(place.Endpoint, now);
        return _tables
            .Value.ReadDenials(place)
            .Concat(lookups)
            .Select(d => d with { Recorder = place?.Endpoint, Last = now - d.Idle });
    }

    /// <summary>A kernel without nftables has no table to remove.</summary>
    private static KernelFault? GetRemovalFault(KernelFault? fault) =>
        fault is { Class: FaultClass.Unsupported } ? null : fault;

    private void Forget(EndpointId endpoint)
    {
        _models.Dns.Policy.Remove(endpoint);
        _quarantines.Set(endpoint, null);
        _installed.Remove(endpoint);
        _inherited.Remove(endpoint);
        _awaited.Remove(endpoint);
        _overdue.Remove(endpoint);
    }

    private bool HasPassed(long since, TimeSpan time) => _node.Clock.GetElapsedTime(since) >= time;

    private string GetName(EndpointId id) =>
        _node.View.Current.Endpoints.GetValueOrDefault(id) is { } e
            ? $"endpoint {e.Names.GetDisplayName(e.Name)}"
            : $"endpoint {id.Short}";

    /// <param name="Since">When the endpoint first needed filters, or got its overdue namespace.</param>
    private sealed record Installed(ContainerFilter Container, EndpointFilter? OnHost, long Since)
    {
        /// <summary>The result of the last write, or null if this process has made none.</summary>
        public FilterResult? Result { get; init; }

        public long Written { get; init; }
    }
}

using IpvlanActors.Domain.Recovery;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Registry;

/// <summary>
/// Repairs the registry from the state that hosts report, using <see cref="RegistryMerge"/>. Normally it merges one
/// host's state while the registry keeps serving. If the registry has lost events, a full recovery runs instead: no
/// address blocks are assigned until every host has reported.
/// </summary>
internal sealed class RegistryRecovery
{
    private const int MaxNamedHosts = 5;

    private readonly IRegistry _registry;
    private readonly NodeContext _node;
    private readonly IHostDirectory _hosts;
    private readonly ReportCollector _collector;
    private readonly Dictionary<HostId, HostReport> _reports = [];
    private readonly HashSet<HostId> _declaredLost = [];

    /// <summary>Callbacks to run once each host's report is merged. Until then the host gets no blocks.</summary>
    private readonly Dictionary<HostId, Action?> _afterReport = [];

    private Action? _afterMerge;

    public RegistryRecovery(IRegistry registry, NodeContext node, IHostDirectory hosts)
    {
        (_registry, _node, _hosts) = (registry, node, hosts);
        _collector = new(registry, hosts);
        Writer = new(
            registry,
            node,
            s => RegistryMerge.Run(node.Now(), s, _reports.Values, BuildMergeContext()),
            OnMergeCompleted
        );
    }

    public MergeWriter Writer { get; }

    /// <summary>Members whose registration was refused. A full recovery does not wait for them.</summary>
    public HashSet<HostId> Rejected { get; } = [];

    public bool IsAwaiting(HostId host) => _afterReport.ContainsKey(host);

    /// <summary>Starts rebuilding the registry from all hosts' state if its journal appears to be incomplete.</summary>
    /// <param name="isTakeover">Whether another registry has run since this journal was last used.</param>
    public void CheckJournal(bool isTakeover)
    {
        var models = _node.ReadModels;
        var reason =
            models.View.Current.Host.MustConfirm ? "its journal was copied, moved or restored"
            : models.LostCommits.Current is { Length: > 0 } lost ? $"its database has lost commits ({lost})"
            : isTakeover ? "it replaces an earlier registry"
            : GetStaleReason(_node.HostName, models.Catalogue.Current.Cluster, models.Catalogue.Current.Version);
        if (reason is null)
            return;
        _registry.Decide(new RegisterHost(_node.Now(), _node.HostName) { FollowsUpdates = true }, _ => { });
        _registry.Decide(
            new BeginRegistryRecovery(_node.Now(), reason, _registry.Version),
            PersistCallback.OnSuccess(() => models.LostCommits.Current = "")
        );
    }

    /// <summary>
    /// Starts a full recovery if a registering host has seen newer cluster state than the registry has.
    /// </summary>
    public void CheckVersion(RegisterHostRequest request)
    {
        if (GetStaleReason(request.Name, request.Cluster, request.SeenVersion) is { } reason)
            _registry.Decide(new BeginRegistryRecovery(_node.Now(), reason, _registry.Version), _ => { });
    }

    /// <summary>Fetches and merges a new report from the host.</summary>
    /// <param name="onMerged">Runs after the merge, which may have started a full recovery.</param>
    public void MergeHostReport(HostId host, Action? onMerged = null)
    {
        _afterReport[host] = _afterReport.GetValueOrDefault(host) + onMerged;
        _collector.Request(host);
    }

    /// <summary>Requests the host's state if a recovery or a conflict needs it. Called at every registration.</summary>
    public void Poll(HostId host)
    {
        var isRecovering = _registry.PendingState.IsDoubted;
        _node.ReadModels.RecoveringHosts.Current = isRecovering ? [.. _registry.PendingState.Hosts.Keys] : [];
        if (isRecovering ? !_reports.ContainsKey(host) : IsInConflict(host))
            _collector.Request(host);
        else if (isRecovering && host == _node.Host)
            Merge(); // the membership may have changed
    }

    public void DeclareLost(HostId host) => _declaredLost.Add(host);

    public void Receive(HostReportPart part)
    {
        if (_collector.Receive(part) is not { } report)
            return;
        _reports[report.Host] = report;
        Merge(_afterReport.Remove(report.Host, out var onMerged) ? onMerged : null);
    }

    public void Merge(Action? onMerged = null)
    {
        _afterMerge += onMerged;
        Writer.Start();
    }

    /// <summary>
    /// Merges the hosts' reported state again. Call after removing a host or network, which may resolve an ownership
    /// conflict or complete a recovery.
    /// </summary>
    public void Reevaluate(Action onMerged)
    {
        if (_registry.PendingState is { IsDoubted: false, Conflicts.IsEmpty: true })
            onMerged();
        else
            Merge(onMerged);
    }

    public void OnEventPersisted(RegistryEvent @event)
    {
        switch (@event)
        {
            case RegistryDoubted e:
                _registry.Log.Error("the registry is suspended until all hosts report their state: {Reason}", e.Why);
                _reports.Clear();
                _collector.Clear();
                break;
            case RegistryTrusted:
                _registry.Log.Warning(
                    "registry recovery complete: all hosts have reported their state. Resuming at version {Version}",
                    _registry.Version
                );
                break;
            case HostForgotten e:
                _reports.Remove(e.Id);
                _afterReport.Remove(e.Id);
                break;
            case ConflictsChanged e:
                foreach (var conflict in e.Conflicts)
                    _registry.Log.Warning("conflict: {Conflict} {Advice}", conflict.Text, conflict.Advice);
                break;
        }
    }

    /// <summary>The reply to requests during a full recovery.</summary>
    public RegistryRefused Refuse()
    {
        var state = _registry.PendingState;
        var missing = state
            .Hosts.Where(h => !_reports.ContainsKey(h.Key) && !state.GetSuccessors(h.Key).Any(_reports.ContainsKey))
            .Select(h => h.Value.Name)
            .Order(StringComparer.Ordinal)
            .ToList();
        var more = missing.Count > MaxNamedHosts ? $" and {missing.Count - MaxNamedHosts} more" : "";
        var names = missing.Count == 0 ? "the other members" : string.Join(", ", missing.Take(MaxNamedHosts)) + more;
        return new(
            new Refusal(
                RefusalCodes.NotReady,
                "the registry is recovering and accepts no changes until all hosts report their state. Waiting for "
                    + $"{names}. Start those hosts, or run 'ipvlanctl cluster forget HOST' for any that are "
                    + "permanently gone."
            )
        );
    }

    private string? GetStaleReason(string host, Guid cluster, long version) =>
        (cluster == default || cluster == _registry.PendingState.Cluster) && version > _registry.Version
            ? $"host {host} has seen version {version} of the catalogue, and its journal ends at {_registry.Version}"
            : null;

    private bool IsInConflict(HostId host) => _registry.State.Conflicts.Any(c => c.Hosts.Contains(host));

    private MergeContext BuildMergeContext()
    {
        var members = _hosts.Members.ToHashSet();
        members.UnionWith(
            _registry.State.Hosts.Keys.Where(h => !members.Contains(h) && _hosts.Find(h) is not null).ToList()
        );
        members.RemoveWhere(h => Rejected.Contains(h) && !_registry.State.Hosts.ContainsKey(h));
        return new([.. members]) { DeclaredLost = [.. _declaredLost] };
    }

    private void OnMergeCompleted(MergeResult result)
    {
        foreach (var forgotten in result.RegistryEvents.OfType<HostForgotten>())
            _hosts.DownUnreachable(forgotten.Id);

        // Discard the state that hosts reported, unless it is still needed to resolve an ownership conflict.
        foreach (var (host, report) in _reports.Where(_ => !_registry.State.IsDoubted).ToList())
        {
            if (!IsInConflict(host) || (!report.IsLegacy && report.Catalogue.Cluster != _registry.State.Cluster))
                _reports.Remove(host);
        }

        (var onMerged, _afterMerge) = (_afterMerge, null);
        _registry.Resume();
        onMerged?.Invoke();
    }
}

using System.Runtime.Serialization;
using IpvlanActors.Domain.Feeds;
using IpvlanActors.Domain.Recovery;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Registry;

// Recovery: repairs the registry from the state that hosts report, using RegistryMerge. Normally one host's state is
// merged while the registry keeps serving. If the registry has lost events, a full recovery runs instead: no address
// blocks are assigned until every host has reported.
internal sealed partial class RegistryActor : IWithTimers
{
    private const int MaxNamedHosts = 5;

    /// <summary>The lookups for one report last about as long as its host waits before it registers again.</summary>
    private const int MaxLookups = 25;
    private static readonly TimeSpan LookupInterval = TimeSpan.FromMilliseconds(200);

    private readonly Dictionary<HostId, HostReport> _reports = [];
    private readonly Dictionary<HostId, FeedReassembler> _partialReports = [];
    private readonly HashSet<HostId> _declaredLost = [];

    /// <summary>Callbacks to run once each host's report is merged. Until then the host gets no blocks.</summary>
    private readonly Dictionary<HostId, Action?> _afterReport = [];

    /// <summary>Members whose registration was refused. A full recovery does not wait for them.</summary>
    private readonly HashSet<HostId> _rejectedHosts = [];

    /// <summary>The merge that is being journaled, or null. Meanwhile, nothing is served or published.</summary>
    private PendingMerge? _merge;

    public ITimerScheduler Timers { get; set; } = null!;

    private bool IsAwaitingReport(HostId host) => _afterReport.ContainsKey(host);

    /// <summary>Starts rebuilding the registry from all hosts' state if its journal appears to be incomplete.</summary>
    /// <param name="isTakeover">Whether another registry has run since this journal was last used.</param>
    private void CheckJournal(bool isTakeover)
    {
        var (models, loss) = (node.ReadModels, node.ReadModels.LostCommits);
        var reason =
            models.View.Current.Host.MustConfirm && !hosts.HasVoters ? "its journal was copied, moved or restored"
            : loss is not null ? $"its database has lost commits ({loss.Details})"
            : isTakeover ? "it replaces an earlier registry"
            : GetStaleReason(node.HostName, models.Catalogue.Current.Cluster, models.Catalogue.Current.Version);
        if (reason is null)
            return;
        Decide(new RegisterHost(node.Now(), node.HostName), _ => { });
        Decide(
            new BeginRegistryRecovery(node.Now(), reason, Version),
            PersistCallback.OnSuccess(() => node.Writers.RecordedLoss.Update(recorded => loss ?? recorded))
        );
    }

    /// <summary>
    /// Starts a full recovery if a registering host has seen newer cluster state than the registry has.
    /// </summary>
    private void CheckVersion(RegisterHostRequest request)
    {
        if (GetStaleReason(request.Name, request.Cluster, request.SeenVersion) is { } reason)
            Decide(new BeginRegistryRecovery(node.Now(), reason, Version), _ => { });
    }

    /// <summary>Fetches and merges a new report from the host.</summary>
    /// <param name="onMerged">Runs after the merge, which may have started a full recovery.</param>
    private void MergeHostReport(HostId host, Action? onMerged = null)
    {
        _afterReport[host] = _afterReport.GetValueOrDefault(host) + onMerged;
        RequestReport(host);
    }

    /// <summary>Requests the host's state if a recovery or a conflict needs it. Called at every registration.</summary>
    private void RequestReportIfNeeded(HostId host)
    {
        var isRecovering = PendingState.IsInRecovery;
        node.Writers.RecoveringHosts.Current = isRecovering ? [.. PendingState.Hosts.Keys] : [];
        if (isRecovering ? !_reports.ContainsKey(host) : IsInConflict(host))
            RequestReport(host);
        else if (isRecovering && host == node.Host)
            Merge(); // the membership may have changed
    }

    /// <summary>
    /// Asks a host for the next missing part of its state report. Called whenever the host re-registers, which retries
    /// lost messages. A host that joined through another member can register before gossip has announced it here.
    /// </summary>
    private void RequestReport(HostId host, int lookups = 0)
    {
        _partialReports.TryAdd(host, FeedReassembler.Empty);
        Timers.Cancel(host);
        if (hosts.Find(host) is { } member)
            member.Tell(new HostReportRequest(_partialReports[host].Parts.Count), Self);
        else if (lookups < MaxLookups)
            Timers.StartSingleTimer(host, new LookUpHost(host, lookups + 1), LookupInterval);
    }

    private void OnReportPart(HostReportPart message)
    {
        var (host, part) = message;
        if (!_partialReports.TryGetValue(host, out var assembly))
            return;
        var isRestart = part.Number == 0 && !assembly.Parts.Any(p => p.Digest == part.Digest);
        if (!isRestart && part.Number != assembly.Parts.Count)
            return; // a duplicate

        (_partialReports[host], var delta) = assembly.Add(part, HostReportParts.MaxItems);
        if (delta is null)
        {
            RequestReport(host);
            return;
        }

        _partialReports.Remove(host);
        try
        {
            _reports[host] = HostReportParts.Assemble(host, delta);
        }
        catch (SerializationException e)
        {
            Log.Error("failed to parse the state report from host {Host}: {Reason}", host, e.Message);
            return;
        }

        // The other side of a split has forgotten this host. The merge cannot remove the registry's own host.
        if (
            _reports[host].Catalogue is var seen
            && seen.Cluster == State.Cluster
            && seen.HasRetired(node.Host)
            && !State.Tombstones.IsRetired(node.Host)
        )
        {
            _reports.Remove(host);
            node.Ended.TrySetResult(IdentityEnd.Retired);
            return;
        }

        Merge(_afterReport.Remove(host, out var onMerged) ? onMerged : null);
    }

    /// <summary>Merges the collected reports into the registry. A merge that is in progress starts over.</summary>
    private void Merge(Action? onMerged = null)
    {
        var isRunning = _merge is not null;
        _merge ??= new();
        _merge.IsStale = true;
        _merge.OnMerged += onMerged;
        if (!isRunning)
            BeginMerge(_merge);
    }

    /// <summary>
    /// Merges the hosts' reported state again. Call after removing a host or network, which may resolve an ownership
    /// conflict or complete a recovery.
    /// </summary>
    private void MergeAgain(Action onMerged)
    {
        if (PendingState is { IsInRecovery: false, Conflicts.IsEmpty: true })
            onMerged();
        else
            Merge(onMerged);
    }

    private void TrackRecovery(RegistryEvent @event)
    {
        switch (@event)
        {
            case RegistryDoubted e:
                Log.Error("the registry is suspended until all hosts report their state: {Reason}", e.Why);
                _reports.Clear();
                _partialReports.Clear();
                break;
            case RegistryTrusted:
                Log.Warning(
                    "registry recovery complete: all hosts have reported their state. Resuming at version {Version}",
                    Version
                );
                break;
            case HostForgotten e:
                _reports.Remove(e.Id);
                _afterReport.Remove(e.Id);
                break;
            case ConflictsChanged e:
                foreach (var conflict in e.Conflicts)
                    Log.Warning("conflict: {Conflict} {Advice}", conflict.Text, conflict.Advice);
                break;
        }
    }

    /// <summary>The reply to requests during a full recovery.</summary>
    private RegistryRefused RefuseDuringRecovery()
    {
        var state = PendingState;
        var missing = state
            .Hosts.Where(h => !_reports.ContainsKey(h.Key) && !state.GetSuccessors(h.Key).Any(_reports.ContainsKey))
            .OrderBy(h => h.Value.Name, StringComparer.Ordinal)
            .ToList();
        var absent = missing.FindAll(h => !hosts.IsRunning(h.Key));
        missing = absent.Count > 0 ? absent : missing;
        var more = missing.Count > MaxNamedHosts ? $" and {missing.Count - MaxNamedHosts} more" : "";
        var names =
            missing.Count == 0
                ? "the other members"
                : string.Join(", ", missing.Take(MaxNamedHosts).Select(h => h.Value.Name)) + more;
        return Refuse(
            RefusalCodes.NotReady,
            "the registry is recovering and accepts no changes until all hosts report their state. Waiting for "
                + $"{names}. "
                + (
                    absent.Count > 0
                        ? "Start or reconnect those hosts. Run 'ipvlanctl cluster forget HOST' only for one that is "
                            + "permanently gone."
                        : "If this persists, run 'ipvlanctl doctor' there."
                )
        );
    }

    private string? GetStaleReason(string host, Guid cluster, long version) =>
        (cluster == default || cluster == PendingState.Cluster) && version > Version
            ? $"host {host} has seen version {version} of the catalogue, and its journal ends at {Version}"
            : null;

    private bool IsInConflict(HostId host) => State.Conflicts.Any(c => c.Hosts.Contains(host));

    private MergeContext BuildMergeContext()
    {
        var members = hosts.Members.ToHashSet();
        members.UnionWith(State.Hosts.Keys.Where(h => !members.Contains(h) && hosts.Find(h) is not null).ToList());
        members.RemoveWhere(h => _rejectedHosts.Contains(h) && !State.Hosts.ContainsKey(h));
        return new([.. members]) { DeclaredLost = [.. _declaredLost] };
    }

    /// <summary>Waits for pending journal writes by queuing an empty command behind them.</summary>
    private void BeginMerge(PendingMerge merge) =>
        Decide(
            new ApplyRegistryMerge(node.Now(), PendingState, []),
            PersistCallback.OnSuccess(() => WriteNetworks(merge))
        );

    /// <summary>
    /// Journals the networks' events first, then the registry's. A concurrent change repeats the merge. If a write
    /// fails, the registry restarts and hosts resend their state.
    /// </summary>
    private void WriteNetworks(PendingMerge merge)
    {
        var snapshot = new RegistrySnapshot(State, LastSequenceNr, _reported.Journals);
        var result = RegistryMerge.Run(node.Now(), snapshot, _reports.Values, BuildMergeContext());
        (merge.Basis, merge.Events, merge.IsStale) = (State, result.RegistryEvents, false);
        foreach (var events in result.NetworkEvents)
        {
            merge.Writing.Add(events.Key);
            GetNetworkActor(events.Key)
                .Tell(new WriteNetworkMerge(new(node.Now(), snapshot.Journal(events.Key).State, [.. events])));
        }

        if (merge.Writing.Count == 0)
            WriteRegistry(merge);
    }

    private void OnNetworkMergeWritten(NetworkMergeWritten written)
    {
        if (_merge is null)
            return;
        _merge.IsStale |= !written.IsAccepted;
        if (_merge.Writing.Remove(written.Network) && _merge.Writing.Count == 0)
            WriteRegistry(_merge);
    }

    private void WriteRegistry(PendingMerge merge)
    {
        if (merge.IsStale)
        {
            BeginMerge(merge);
            return;
        }

        Decide(new ApplyRegistryMerge(node.Now(), merge.Basis, merge.Events), refusal =>
        {
            if (refusal is null && !merge.IsStale)
                CompleteMerge(merge);
            else if (!RefusalCodes.HasStopped(refusal?.Code))
                BeginMerge(merge);
        });
    }

    private void CompleteMerge(PendingMerge merge)
    {
        _merge = null;
        foreach (var forgotten in merge.Events.OfType<HostForgotten>())
            hosts.DownUnreachable(forgotten.Id);

        // Discard the state that hosts reported, unless it is still needed to resolve an ownership conflict.
        foreach (var (host, report) in _reports.Where(_ => !State.IsInRecovery).ToList())
        {
            if (report.Catalogue.Cluster != State.Cluster || !IsInConflict(host))
                _reports.Remove(host);
        }

        Resume();
        merge.OnMerged?.Invoke();
    }

    private sealed record LookUpHost(HostId Host, int Lookups);

    private sealed class PendingMerge
    {
        /// <summary>The state from which <see cref="Events"/> were computed.</summary>
        public RegistryState Basis { get; set; } = RegistryDecider.Initial;

        public ImmutableArray<RegistryEvent> Events { get; set; } = [];

        /// <summary>The networks that have not yet journaled their part.</summary>
        public HashSet<NetworkId> Writing { get; } = [];

        /// <summary>Whether a report or a network has changed since the merge was computed.</summary>
        public bool IsStale { get; set; }

        public Action? OnMerged { get; set; }
    }
}

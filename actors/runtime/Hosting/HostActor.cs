using Akka.Persistence;
using IpvlanActors.Domain.Clustering;
using IpvlanActors.Runtime.Clustering.Membership;
using IpvlanActors.Runtime.Clustering.Merge;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.EventSourcing;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.Routes;

namespace IpvlanActors.Runtime.Hosting;

/// <summary>
/// Journals the host's identity, its start count and whether its state is confirmed. A copied, moved or restored
/// journal may be stale. To confirm it, the host first registers, then checks the journal against a copy of the
/// registry's state that is no older than that registration.
/// </summary>
internal sealed class HostActor(NodeContext node)
    : DeciderActor<HostDecider, HostCommand, HostEvent, HostState>(PersistenceIds.Host),
        IWithTimers
{
    /// <summary>How long an address request waits for the registry to confirm this host's address blocks.</summary>
    private static readonly TimeSpan ConfirmationTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan SaveTimeout = TimeSpan.FromSeconds(10);
    private readonly TaskCompletionSource<Done> _confirmation = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private HostKnown? _known;
    private RegistryWait? _wait;
    private bool _accepted;
    private string _fence = "";

    /// <summary>The catalogue of the last <see cref="StoreMembers"/>, which an older one must not undo.</summary>
    private (Guid Cluster, long Version) _stored;

    /// <summary>The list of hosts if it is newer than the journal's, or null.</summary>
    private ImmutableArray<KnownMember>? _listed;

    public ITimerScheduler Timers { get; set; } = null!;

    private ImmutableArray<KnownMember> Members => _listed ?? PendingState.Cluster?.Members ?? [];

    private HostState ListedState => _listed is { } members ? State.WithMembers(members) : State;

    /// <summary>
    /// Re-creates the actor after a journal failure. The new actor needs no <see cref="Start"/>: the host registers
    /// periodically, so the registry's confirmation arrives again.
    /// </summary>
    public static Supervised Supervised(NodeContext node) => new(Props.Create<HostActor>(node));

    protected override void PreStart()
    {
        Context.System.EventStream.Subscribe(Self, typeof(CatalogueCompared));
        base.PreStart();
    }

    protected override void OnEventPersisted(HostEvent @event) => node.View.Update(view => view.With(ListedState));

    /// <summary>Republishes the host's state after replay, because a failed write may have reached the disk.</summary>
    protected override void OnRecover(object message)
    {
        base.OnRecover(message);
        if (message is not RecoveryCompleted)
            return;

        // The view has the stored list, from the start of the daemon or from this actor's predecessor.
        if (
            node.View.Current.Host.Cluster is { } known
            && HostDecider.NeedsNoEvent(new(node.Now(), known.Id, known.Term, known.Members), State)
            && known.Term == State.Cluster!.Term
        )
        {
            _listed = known.Members;
        }

        node.View.Update(view => view with { Host = ListedState });
    }

    protected override void OnCommand(object message)
    {
        switch (message)
        {
            case Start:
                var starter = Sender;
                if (State.BootId.Length > 0 && State.BootId != node.BootId)
                    AwaitConfirmation();
                Decide(new StartHost(node.Now(), node.BootId, node.Journal), refusal =>
                {
                    UpdateFence();
                    starter.Tell((object?)refusal ?? State);
                });
                break;
            case HostKnown known:
                OnAccepted(known);
                PersistMembers(known.Cluster, known.Term, []);
                break;
            case ClusterDiscovered met:
                _wait?.OnPeerResponded();
                PersistMembers(met.Id, met.Term, met.Voters);
                break;
            case VotersAnnounced { Leadership: var leadership }:
                PersistMembers(leadership.Cluster, leadership.Term, leadership.Voters);
                break;
            case StoreMembers store:
                Store(store, Sender);
                break;
            case MemberGone gone:
                var remaining = KnownMembers.GetAll(node.ReadModels).Where(m => m.Host != gone.Host);
                Remember(new(node.Now(), default, 0, [.. remaining]), static _ => { });
                break;
            case SetRegistryAllowed here:
                Decide(new AllowRegistry(node.Now(), here.IsAllowed), _ => UpdateFence());
                break;
            case PersistPromotion persist:
                var replyTo = Sender;
                Decide(persist.Command, refusal => replyTo.Reply(refusal));
                break;
            case PersistMerge merge:
                Merge(merge, Sender);
                break;
            case RegistryRefused refused:
                node.Writers.Registration.Current = node.ReadModels.Registration.Current with
                {
                    Refusal = refused.Reason,
                };
                UpdateFence();
                break;
            case CatalogueCompared:
                ConfirmIfCompared();

                // The first list that has a new host can arrive after the reply to its registration.
                if (!Members.Any(m => m.Host == node.Host))
                    PersistMembers(default, 0, []);
                break;
            case MembersUpdated:
                UpdateFence();
                PersistMembers(default, 0, []);
                break;
            case ListSaved saved:
                OnListSaved(saved);
                break;
            case PollConfirmation:
                OnPollConfirmation();
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    /// <summary>
    /// Waits for the registry after a reboot, because the host's blocks may have been reassigned while it was down. If
    /// no registry is available, the host continues with the state in its journal.
    /// </summary>
    private void AwaitConfirmation()
    {
        _wait = new(node);
        node.Writers.Confirmation.Current = _confirmation.Task;
        Timers.StartPeriodicTimer(new PollConfirmation(), new PollConfirmation(), PollInterval);
    }

    /// <summary>
    /// Unblocks address requests once the wait for the registry times out. They then get a temporary refusal whenever a
    /// registry reply is still expected, even if the cluster is only discovered later.
    /// </summary>
    private void OnPollConfirmation()
    {
        _wait!.Update();
        if (_wait.Elapsed < ConfirmationTimeout)
            return;
        SetAwaitingRegistry(_wait.IsReplyExpected);
        _confirmation.TrySetResult(Done.Instance);
        UpdateFence();
    }

    private void SetAwaitingRegistry(bool isReplyExpected)
    {
        if (
            node.ReadModels.Registration.Current is var registration
            && registration.IsAwaitingConfirmation != isReplyExpected
        )
        {
            node.Writers.Registration.Current = registration with { IsAwaitingConfirmation = isReplyExpected };
        }
    }

    /// <summary>
    /// Handles a successful registration. If the registry reports an equal or higher start count, another process has
    /// used this host's ID. An equal count is ignored if this process has already registered.
    /// </summary>
    private void OnAccepted(HostKnown known)
    {
        var newerIncarnation = known.LaterIncarnation == State.Incarnation && _accepted ? 0 : known.LaterIncarnation;
        _accepted |= newerIncarnation == 0;
        node.Writers.Accepted.Current = (known.Cluster, known.Version);
        _known = known with { LaterIncarnation = newerIncarnation };
        node.Writers.Registration.Current = node.ReadModels.Registration.Current with
        {
            Refusal = null,
            NewerIncarnation = newerIncarnation,
        };
        ConfirmIfCompared();
        UpdateFence();
    }

    /// <summary>Persists the cluster's members, keeping the old list until the registry sends a current one.</summary>
    private void PersistMembers(Guid cluster, long term, ImmutableArray<HostId> voters)
    {
        // While two clusters merge, the cached registry state still lists the hosts of the previous cluster.
        var catalogue = node.ReadModels.Catalogue.Current;
        var isCurrent =
            (catalogue.Cluster == default || catalogue.Cluster == (cluster == default ? State.Cluster?.Id : cluster))
            && !IsOutdated(catalogue);
        var hasCurrentMembers = _accepted && isCurrent && node.ReadModels.Cluster.Current.Registry is not null;
        var members = hasCurrentMembers ? KnownMembers.FromCatalogue(node.ReadModels) : Members;

        // The cluster's first host may have no member list yet. Record it, so that it can re-form the cluster later.
        if (members.IsEmpty && _accepted && node.ReadModels.Cluster.Current.Members is [{ IsSelf: true } self])
        {
            var address = KnownMembers.HostPort(self.Address);
            members = [new(node.Host, node.HostName, address) { MajorVersion = self.Version?.Major ?? 0 }];
        }

        if (hasCurrentMembers || cluster != default)
            Remember(new(node.Now(), cluster, term, members) { Voters = voters }, static _ => { });
    }

    /// <summary>Journals the cluster, or only replaces the stored list of hosts if nothing else has changed.</summary>
    private void Remember(RememberCluster command, Action<Refusal?> callback)
    {
        if (!HostDecider.NeedsNoEvent(command, PendingState))
        {
            _listed = null;
            Decide(command, callback);
            return;
        }

        var hasChanged = !command.Members.SequenceEqual(Members);
        _listed = hasChanged ? command.Members : _listed;
        WhenPersisted(refusal =>
        {
            if (refusal is null && hasChanged && _listed is not null)
                SaveList(callback);
            else
                callback(refusal);
        });
    }

    private void SaveList(Action<Refusal?> callback)
    {
        node.View.Update(view => view with { Host = ListedState });
        var metadata = new SnapshotMetadata(PersistenceIds.Members, LastSequenceNr, node.Clock.GetUtcNow().UtcDateTime);
        SnapshotStore
            .Ask(new SaveSnapshot(metadata, new ClusterRemembered(node.Now(), ListedState.Cluster!)), SaveTimeout)
            .PipeTo(
                Self,
                success: reply => new ListSaved(metadata.SequenceNr, (reply as SaveSnapshotFailure)?.Cause, callback),
                failure: cause => new ListSaved(metadata.SequenceNr, cause, callback)
            );
    }

    /// <summary>After a failure, the next update of the list differs from the journal's and is saved again.</summary>
    private void OnListSaved(ListSaved saved)
    {
        if (saved.Failure is { } cause)
        {
            _listed = null;
            saved.Callback(new(RefusalCodes.JournalFailed, $"cannot store the list of hosts: {cause.Message}"));
            return;
        }

        SnapshotStore.Tell(new DeleteSnapshots(PersistenceIds.Members, new(saved.SequenceNr - 1)));
        saved.Callback(null);
    }

    private bool IsOutdated(Catalogue catalogue) =>
        _stored.Version > catalogue.Version && (catalogue.Cluster == _stored.Cluster || catalogue.Cluster == default);

    private void Store(StoreMembers request, IActorRef replyTo)
    {
        var (catalogue, members) = (request.Catalogue, Members);
        var cluster = PendingState.Cluster?.Id ?? default;
        if (!IsOutdated(catalogue) && (cluster == default || cluster == catalogue.Cluster))
        {
            _stored = (catalogue.Cluster, catalogue.Version);
            members = KnownMembers.FromCatalogue(node.ReadModels, catalogue, request.Addresses);
        }

        Remember(new(node.Now(), default, 0, members), refusal => replyTo.Reply(refusal));
    }

    /// <summary>
    /// Journals a cluster merge and the new registry host atomically, so a crash cannot leave two registries.
    /// </summary>
    private void Merge(PersistMerge merge, IActorRef replyTo) =>
        PersistAsBatch(() =>
        {
            if (merge.Registry is { } registry)
                Decide(new RecordPromotion(merge.Cluster.Stamp, registry), static _ => { });
            Remember(merge.Cluster, refusal => replyTo.Reply(refusal));
        });

    private void ConfirmIfCompared()
    {
        if (_known is not { } known || !node.ReadModels.Compared.Current.Includes(known.Cluster, known.Version))
            return;
        Timers.Cancel(new PollConfirmation());
        if (!State.MustConfirm && known.LaterIncarnation == 0)
        {
            SetAwaitingRegistry(isReplyExpected: false);
            _confirmation.TrySetResult(Done.Instance);
            return;
        }

        // Waiting requests would be refused if they resumed before the confirmation is journaled.
        _known = null;
        Decide(new ConfirmHost(node.Now(), known.LaterIncarnation + 1), refusal =>
        {
            node.Writers.Registration.Current = new(refusal, refusal is null ? 0 : known.LaterIncarnation);
            _confirmation.TrySetResult(Done.Instance);
            UpdateFence();
        });
    }

    /// <summary>
    /// Logs and publishes when address allocation is suspended (fenced) or resumes. On resuming, advertises routes.
    /// </summary>
    private void UpdateFence()
    {
        var fence = node.ReadModels.Fence?.Text ?? "";
        if (fence == _fence)
            return;
        _fence = fence;
        Context.System.EventStream.Publish(new FenceChanged());
        if (fence.Length > 0)
        {
            Log.Error("fenced: {Why}", fence);
            return;
        }

        Log.Warning("no longer fenced: address allocation resumed (incarnation {Incarnation})", State.Incarnation);
        Context.System.EventStream.Publish(new OwnRoutesChanged());
    }

    /// <summary>Increments the host's start count. The reply is the updated <see cref="HostState"/>.</summary>
    internal sealed record Start : IRequest<HostState>;

    private sealed record PollConfirmation;

    private sealed record ListSaved(long SequenceNr, Exception? Failure, Action<Refusal?> Callback);
}

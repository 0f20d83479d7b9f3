using Akka.Actor;
using Akka.Event;
using Akka.Persistence;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Runtime.Clustering;
using IpvlanActors.Runtime.EventSourcing;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.Networks;
using IpvlanActors.Runtime.Routes;

namespace IpvlanActors.Runtime;

/// <summary>
/// The journal of the host itself: who it is, how often it started, and whether the registry has confirmed what it
/// knows. A journal that was copied, moved or restored does not know what has happened since: it is confirmed once the
/// registry has accepted this host, and a catalogue no older than that answer has been compared with it.
/// </summary>
internal sealed class HostActor(NodeContext node)
    : DeciderActor<HostDecider, HostCommand, HostEvent, HostState>(PersistenceIds.Host),
        IWithTimers
{
    /// <summary>Whoever wants an address meanwhile is answered in this time.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan LookEvery = TimeSpan.FromSeconds(1);
    private readonly TaskCompletionSource<Done> _confirmation = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private HostKnown? _known;
    private RegistryWait? _wait;
    private bool _accepted;
    private string _fence = "";

    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>
    /// Stopped by a journal that failed it is made anew, or a host that must be confirmed would never be. It needs no
    /// other <see cref="Start"/>: what it was told it is told again, since the host registers all the time.
    /// </summary>
    public static Props Supervised(NodeContext node) => new Supervised(Props.Create<HostActor>(node)).Props;

    protected override void PreStart()
    {
        Context.System.EventStream.Subscribe(Self, typeof(CatalogueCompared));
        base.PreStart();
    }

    protected override void Happened(HostEvent @event) => node.View.Update(view => view.With(State));

    /// <summary>A write that was said to have failed may be on disk all the same.</summary>
    protected override void OnRecover(object message)
    {
        base.OnRecover(message);
        if (message is RecoveryCompleted)
            node.View.Update(view => view with { Host = State });
    }

    protected override void OnCommand(object message)
    {
        switch (message)
        {
            case Start:
                var asker = Sender;
                if (State.BootId.Length > 0 && State.BootId != node.BootId)
                    AwaitConfirmation();
                Decide(new StartHost(node.Now(), node.BootId, node.Journal), refusal =>
                {
                    Look();
                    asker.Tell((object?)refusal ?? State);
                });
                break;
            case HostKnown known:
                Accepted(known);
                Remember(known.Cluster, known.Term);
                break;
            case ClusterMet met:
                _wait?.Meet();
                Remember(met.Id, met.Term);
                break;
            case MemberGone gone:
                var left = KnownMembers.Of(node.ReadModels).Where(m => m.Host != gone.Host);
                Decide(new RememberCluster(node.Now(), default, 0, [.. left]), static _ => { });
                break;
            case RegistryHere here:
                Decide(new AllowRegistry(node.Now(), here.IsAllowed), _ => Look());
                break;
            case PersistPromotion persist:
                var replyTo = Sender;
                Decide(persist.Command, refusal => replyTo.Tell((object?)refusal ?? Done.Instance));
                break;
            case PersistMerge merge:
                Merge(merge, Sender);
                break;
            case RegistryRefused refused:
                node.ReadModels.Registration.Current = node.ReadModels.Registration.Current with
                {
                    Refusal = refused.Reason,
                };
                Look();
                break;
            case CatalogueCompared:
                ConfirmIfCompared();
                break;
            case MembersShown:
                Look();
                Remember(default, 0);
                break;
            case LookAgain:
                WaitOn();
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    /// <summary>
    /// A machine that was off may have been taken for dead, and its blocks given to others. The registry says so; where
    /// none is to be had, the host goes on with what its journal says.
    /// </summary>
    private void AwaitConfirmation()
    {
        _wait = new(node);
        node.ReadModels.Confirmation.Current = _confirmation.Task;
        Timers.StartPeriodicTimer(LookAgain.Instance, LookAgain.Instance, LookEvery);
    }

    /// <summary>
    /// Whoever waits is answered in time. But as long as the registry's word is on its way, also when others are found
    /// late, that is a refusal.
    /// </summary>
    private void WaitOn()
    {
        _wait!.Look();
        if (_wait.Elapsed < Patience)
            return;
        Await(_wait.IsComing);
        _confirmation.TrySetResult(Done.Instance);
        Look();
    }

    private void Await(bool isComing)
    {
        if (node.ReadModels.Registration.Current is var now && now.IsAwaited != isComing)
            node.ReadModels.Registration.Current = now with { IsAwaited = isComing };
    }

    /// <summary>
    /// A start on record that is not below this one is another instance's, unless this instance has been accepted with
    /// it before.
    /// </summary>
    private void Accepted(HostKnown known)
    {
        var later = known.Later == State.Incarnation && _accepted ? 0 : known.Later;
        _accepted |= later == 0;
        _known = known with { Later = later };
        node.ReadModels.Registration.Current = node.ReadModels.Registration.Current with
        {
            Refusal = null,
            Later = later,
        };
        ConfirmIfCompared();
        Look();
    }

    /// <summary>
    /// Nobody but the registry says that a host is gone; what was said before this start is in the journal.
    /// </summary>
    private void Remember(Guid cluster, long term)
    {
        // During a merge, the catalogue still lists the hosts of the previous cluster.
        var listed = node.ReadModels.Catalogue.Current.Cluster;
        var isCurrent = listed == default || listed == (cluster == default ? State.Cluster?.Id : cluster);
        var isTold = _accepted && isCurrent && node.ReadModels.Cluster.Current.Registry is not null;
        var members = isTold ? KnownMembers.Told(node.ReadModels) : State.Cluster?.Members ?? [];
        if (isTold || cluster != default)
            Decide(new RememberCluster(node.Now(), cluster, term, members), static _ => { });
    }

    /// <summary>Writes one batch, so that a crash cannot leave a second registry in the new cluster.</summary>
    private void Merge(PersistMerge merge, IActorRef replyTo) =>
        Together(() =>
        {
            if (merge.Registry is { } registry)
                Decide(new RecordPromotion(merge.Cluster.Stamp, registry), static _ => { });
            Decide(merge.Cluster, refusal => replyTo.Tell((object?)refusal ?? Done.Instance));
        });

    private void ConfirmIfCompared()
    {
        if (_known is not { } known || !node.ReadModels.Compared.Current.Includes(known.Cluster, known.Version))
            return;
        Await(isComing: false);
        Timers.Cancel(LookAgain.Instance);
        _confirmation.TrySetResult(Done.Instance);
        if (!State.MustConfirm && known.Later == 0)
            return;
        _known = null;
        Decide(new ConfirmHost(node.Now(), known.Later + 1), refusal =>
        {
            node.ReadModels.Registration.Current = new(refusal, refusal is null ? 0 : known.Later);
            Look();
        });
    }

    /// <summary>
    /// Says so, once, when this host becomes fenced and when it is no more; what it kept to itself is told then.
    /// </summary>
    private void Look()
    {
        var fence = node.ReadModels.Fence?.Text ?? "";
        if (fence == _fence)
            return;
        _fence = fence;
        Context.System.EventStream.Publish(FenceChanged.Instance);
        if (fence.Length > 0)
        {
            Log.Error("fenced: {Why}", fence);
            return;
        }

        Log.Warning("no longer fenced: counting on from start {Incarnation}", State.Incarnation);
        Context.System.EventStream.Publish(OwnRoutesChanged.Instance);
    }

    /// <summary>Answered by the <see cref="HostState"/> of the new incarnation.</summary>
    internal sealed class Start : INoSerializationVerificationNeeded
    {
        public static readonly Start Instance = new();
    }

    private sealed class LookAgain : INoSerializationVerificationNeeded
    {
        public static readonly LookAgain Instance = new();
    }
}

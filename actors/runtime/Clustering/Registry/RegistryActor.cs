using Akka.Persistence;
using IpvlanActors.Domain.Clustering;
using IpvlanActors.Domain.Recovery;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Clustering.Replication;
using IpvlanActors.Runtime.EventSourcing;

namespace IpvlanActors.Runtime.Clustering.Registry;

/// <summary>
/// The cluster singleton that records network names, subnets and hosts, and supervises the network actors. It assigns
/// nothing until all networks are loaded, or while its journal may be incomplete. The journal's unique key stops a
/// second instance at its first write. Helper classes handle the messages (see <see cref="IRegistry"/>).
/// </summary>
internal sealed class RegistryActor
    : DeciderActor<RegistryDecider, RegistryCommand, RegistryEvent, RegistryState>,
        IRegistry
{
    private readonly NodeContext _node;
    private readonly IActorRef _publisher;
    private readonly NetworkActors _actors;

    private readonly HostRegistration _registration;
    private readonly HostRemoval _removal;
    private readonly HostAdmission _admission;
    private readonly RegistryRecovery _recovery;
    private readonly RegisteredNetworks _networks;
    private readonly ReportedNetworks _reported = new();
    private long _publishedVersion = -1;
    private bool _isReady;

    public RegistryActor(NodeContext node, IHostDirectory hosts, IActorRef publisher)
        : base(PersistenceIds.Registry)
    {
        (_node, _publisher) = (node, publisher);
        _actors = new(Context, node, hosts);
        _recovery = new(this, node, hosts);
        _admission = new(this, node, hosts);
        _removal = new(this, node, hosts, _recovery);
        _registration = new(this, node, hosts, _recovery);
        _networks = new(this, node, _actors, _registration, _recovery, OnNetworksRecovered);
    }

    /// <summary>
    /// Restarts the registry after a journal failure, which Akka's singleton manager would not do. Messages from the
    /// failed instance's child actors are dropped, because they could make the new instance release a network name that
    /// is still in use.
    /// </summary>
    public static Supervised Supervised(NodeContext node, IHostDirectory hosts, IActorRef publisher) =>
        new(Props.Create<RegistryActor>(node, hosts, publisher))
        {
            ShouldRedeliver = static message => message is IRegistryRequest or CatalogueRequest,
            IsShutdownMessage = static message => message is Stop,
            ToReply = RegistryRefused.From,
            RestartingRefusal = new(
                RefusalCodes.RegistryUnreachable,
                "the registry is restarting after a failure. No changes were made. Find its host with "
                    + "'ipvlanctl cluster status', check the log there, then retry."
            ),
        };

    RegistryState IRegistry.State => State;

    RegistryState IRegistry.PendingState => PendingState;

    long IRegistry.Version => Version;

    ReportedNetworks IRegistry.Networks => _reported;

    RegistrySnapshot IRegistry.Snapshot => new(State, LastSequenceNr, _reported.Journals);

    IActorRef IRegistry.Self => Self;

    ILoggingAdapter IRegistry.Log => Log;

    IActorRef IRegistry.GetNetworkActor(NetworkId network) => _actors.Get(network);

    void IRegistry.Decide(RegistryCommand command, Action<Refusal?> then) => Decide(command, then);

    void IRegistry.Publish() => Publish();

    void IRegistry.Resume() => Resume();

    private long Version => LastSequenceNr + State.RetiredEvents + _reported.EventCount;

    protected override object ToReply(Refusal reason) => RegistryRefused.From(reason);

    protected override void OnRecover(object message)
    {
        base.OnRecover(message);
        if (message is not RecoveryCompleted)
            return;
        _networks.Recover();
        _node
            .FindNetworks(State.Networks.ContainsKey)
            .PipeTo(
                Self,
                success: found => new NetworksDiscovered(found, null),
                failure: e => new NetworksDiscovered([], e)
            );
    }

    protected override void OnEventPersisted(RegistryEvent @event)
    {
        if (RegistrySnapshot.GetRetiredNetwork(@event) is { } retired)
        {
            _reported.Remove(retired);
            _actors.Stop(retired);
        }

        if (@event is NetworkNameReserved reserved)
            _reported.UpdateEntry(reserved.Network);
        _recovery.OnEventPersisted(@event);
    }

    protected override void OnCommand(object message)
    {
        switch (message)
        {
            case NetworksDiscovered found:
                if (found.Failure is { } failure)
                    Log.Error(failure, "failed to scan the journal for networks that are missing from the registry");
                _networks.RecoverUnnamed(found.Networks);
                break;
            case NetworkChanged changed:
                _networks.OnNetworkChanged(changed);
                break;
            case NetworkStopped stopped:
                Log.Error(
                    "restarting the registry: failed to read or write the journal of network {Network}",
                    stopped.Network
                );
                Context.Stop(Self);
                break;
            case Stop:
                Context.Stop(Self);
                break;
            case IClusterMessage when !_isReady || _recovery.Writer.IsBusy:
                Stash.Stash();
                break;

            case RegisterHostRequest register:
                _registration.Register(register, Sender);
                break;
            case ForgetHostRequest forget:
                _removal.Forget(forget, Sender);
                break;
            case LeaveClusterRequest leave:
                _removal.Remove(leave.Stamp, leave.Stamp.Host, Sender);
                break;

            case ChangeAccessRequest access when !PendingState.IsDoubted:
                _admission.Handle(access, Sender);
                break;
            case IEnrolmentRequest enrolment:
                _admission.Handle(enrolment, Sender);
                break;

            case HostReportPart part:
                _recovery.Receive(part);
                break;
            case NetworkMergeWritten written:
                _recovery.Writer.OnNetworkWritten(written);
                break;
            case CatalogueRequest when PendingState.IsDoubted:
                break; // an incomplete catalogue is worse than none
            case IRegistryRequest when PendingState.IsDoubted:
                Sender.Tell(_recovery.Refuse());
                break;
            case CatalogueRequest:
                Sender.Tell(new CatalogueUpdate(BuildCatalogue()));
                break;

            case IRegistryRequest request:
                _networks.Handle(request, Sender);
                break;
            case NetworkReady ready:
                _networks.OnNetworkCreated(ready);
                break;
            case NetworkUpdateEnded ended:
                _networks.Updates.End(ended);
                break;
            case NetworkDeleted deleted:
                _networks.ReleaseName(deleted);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    /// <summary>Called once all networks have been recovered.</summary>
    private void OnNetworksRecovered()
    {
        Log.Info(
            "registry ready: {Networks} networks, {Hosts} hosts, version {Version}",
            State.Networks.Count,
            State.Hosts.Count,
            Version
        );

        // If the registry's journal is new or outdated, reuse this host's cluster ID with a higher generation number.
        var known = _node.View.Current.Host.Cluster ?? ClusterMemory.Empty;
        PersistAsBatch(() =>
        {
            _recovery.CheckJournal(isTakeover: known.Id != default && !State.IsCurrentFor(known.Id, known.Term));
            Decide(
                new InitializeCluster(_node.Now(), known.Id, known.Term, Guid.NewGuid()),
                PersistCallback.OnSuccess(StartServing)
            );
        });
    }

    private void StartServing()
    {
        _isReady = true;
        Log.Info("running the registry for cluster {Cluster:N}, term {Term}", State.Cluster, State.Term);
        _removal.ResumePending();
        var needsMerge = _reported.Journals.Any(n =>
            !State.Networks.ContainsKey(n.Key) || !n.Value.State.Contested.IsEmpty
        );
        if (needsMerge || !State.Conflicts.IsEmpty)
            _recovery.Merge();
        else
            Resume();
    }

    private void Resume()
    {
        Publish();
        Stash.UnstashAll();
    }

    /// <summary>Publishes the cluster state, except while startup, a merge or recovery leaves it incomplete.</summary>
    private void Publish()
    {
        if (
            !_isReady
            || _recovery.Writer.IsBusy
            || _publishedVersion == Version
            || State.IsDoubted
            || PendingState.IsDoubted
        )
        {
            return;
        }
        _publishedVersion = Version;
        _publisher.Tell(new PublishCatalogue(BuildCatalogue()));
    }

    private Catalogue BuildCatalogue() => State.ToCatalogue(Version, _reported.Entries);

    private sealed record NetworksDiscovered(ImmutableArray<NetworkId> Networks, Exception? Failure);

    /// <summary>Stops the singleton for a handover. A PoisonPill would overtake a pending write.</summary>
    internal sealed record Stop;
}

/// <summary>Tells the registry that a network actor stopped unexpectedly.</summary>
internal sealed record NetworkStopped(NetworkId Network);

/// <summary>
/// Manages the registry's child network actors. If one stops because its journal failed, the registry restarts and
/// recovers all of them. Otherwise anything waiting for that network would hang.
/// </summary>
internal sealed class NetworkActors(IActorContext context, NodeContext node, IHostDirectory hosts)
{
    /// <summary>Returns a network's actor, starting it if necessary.</summary>
    public IActorRef Get(NetworkId network)
    {
        var child = context.Child(network.Value);
        return child.IsNobody()
            ? context.WatchWith(
                context.ActorOf(Props.Create<NetworkActor>(node, network, hosts), network.Value),
                new NetworkStopped(network)
            )
            : child;
    }

    public void Stop(NetworkId network)
    {
        if (context.Child(network.Value) is var child && !child.IsNobody())
            context.Stop(context.Unwatch(child));
    }
}

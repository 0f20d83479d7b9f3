using Akka.Actor;
using Akka.Event;
using Akka.Persistence;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime.Endpoints;
using IpvlanActors.Runtime.EventSourcing;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.Routes;

namespace IpvlanActors.Runtime.Networks;

/// <summary>
/// Manages this host's part of one network: its parent link, address blocks and endpoints. The actor owns the journal
/// and delegates each message to a helper class that runs inside the actor (see <see cref="IHostNetwork"/>).
/// </summary>
internal sealed class HostNetworkActor
    : DeciderActor<HostNetworkDecider, HostNetworkCommand, HostNetworkEvent, HostNetworkState>,
        IHostNetwork,
        IWithTimers
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(30);

    private readonly NodeContext _node;
    private readonly NetworkId _network;
    private readonly NetworkServices _services;

    private readonly NetworkAttachment _attachment;
    private readonly NetworkRemoval _removal;
    private readonly HostAccess _hostAccess;

    private readonly AddressProbe _probe;
    private readonly BlockClaims _claims;
    private readonly BlockOwnership _ownership;
    private readonly BlockReserve _reserve;
    private readonly AddressLender _lender;
    private readonly AddressRelease _release;

    private readonly EndpointActors _endpoints;
    private readonly EndpointJoin _join;
    private readonly EndpointAdoption _adoption;
    private readonly AddressReservations _reservations;

    public HostNetworkActor(NodeContext node, NetworkId network, NetworkServices services)
        : base(PersistenceIds.HostNetwork(node.Host, network))
    {
        (_node, _network, _services) = (node, network, services);
        _endpoints = new(this, Context, node, services.Reconciler);

        _probe = new(this, node, services.Netlink);
        _claims = new(this, node, services, _probe, () => _ownership!.Compare());
        _ownership = new(this, node, services, _claims, _endpoints);
        _reserve = new(this, node, services, _claims);
        _lender = new(this, node, _ownership);
        _release = new(this, node, _endpoints);

        var addresses = new AddressAllocator(this, node, _claims, _reserve, _ownership, _endpoints);
        _join = new(this, node, services, addresses, _endpoints);
        _adoption = new(this, node, addresses, _endpoints);
        _reservations = new(this, node, addresses, _endpoints);

        _hostAccess = new(this, node, services);
        _attachment = new(this, node, services);
        _removal = new(this, node, services, _claims, _hostAccess);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>Each container adds two events, so the journal keeps growing over the years.</summary>
    protected override int SnapshotInterval => 2_000;

    NetworkId IHostNetwork.Id => _network;

    HostNetworkState IHostNetwork.State => State;

    HostNetworkState IHostNetwork.PendingState => PendingState;

    CatalogueEntry? IHostNetwork.Entry => _node.ReadModels.Catalogue.Current.Networks.GetValueOrDefault(_network);

    IActorRef IHostNetwork.Self => Self;

    ILoggingAdapter IHostNetwork.Log => Log;

    bool IHostNetwork.Decide(HostNetworkCommand command, Action<Refusal?> callback) => Decide(command, callback);

    void IHostNetwork.PersistAsBatch(Action decide) => PersistAsBatch(decide);

    void IHostNetwork.ContinueWith<T>(Task<T> task, Action<T> next, Action<Exception> failed) =>
        ActorContinuation.Schedule(task, Self, ReplyTo, next, failed);

    protected override void PreStart() =>
        Timers.StartPeriodicTimer(nameof(PeriodicCheck), PeriodicCheck.Instance, CheckInterval);

    protected override void OnRecover(object message)
    {
        base.OnRecover(message);
        if (message is not RecoveryCompleted)
            return;
        _node.View.Update(view => view.With(_network, State, events: 0));
        _release.ReleaseOrphans();
        _ownership.FenceEndpoints();
    }

    protected override void OnEventPersisted(HostNetworkEvent @event)
    {
        _node.View.Update(view => view.With(_network, State));
        if (State.Spec?.IsRouted != false)
            _services.Routes.Tell(OwnRoutesChanged.Instance);
        _hostAccess.OnEventPersisted(@event);
    }

    /// <summary>Triggers a reconciliation, which applies the journaled state and re-creates this actor.</summary>
    protected override void OnFault() => _services.Reconciler.Tell(new Reconcile(WithSandboxes: false));

    protected override void PostStop()
    {
        _claims.FailPending();
        base.PostStop();
    }

    protected override void OnCommand(object message)
    {
        switch (message)
        {
            case ActorContinuation step:
                step.Run();
                break;
            case PeriodicCheck:
                OnPeriodicCheck();
                break;

            case Attach attach:
                _attachment.Attach(attach, Sender);
                break;
            case Surrender:
                _removal.Surrender(Sender);
                break;
            case Detach:
                _removal.Detach(Sender);
                break;
            case Depart:
                _removal.LeaveCluster(Sender);
                break;
            case Bind bind:
                BindNetwork(bind, Sender);
                break;
            case Unbind unbind:
                UnbindNetwork(unbind, Sender);
                break;
            case HostAccess.HoldersChanged:
                _hostAccess.Sync();
                break;

            case CompareBlocks:
                _ownership.Compare();
                break;
            case Lend lend:
                _lender.Lend(lend, Sender);
                break;

            case Join join:
                _join.Join(join, Sender);
                break;
            case Adopt adopt:
                _ownership.Compare(); // takes the container's block from the catalogue
                _adoption.Adopt(adopt.Link, Sender);
                break;
            case Reserve reserve:
                _reservations.Reserve(reserve, Sender);
                break;
            case FreeReservation free:
                _reservations.Release(free, Sender);
                break;
            case AddressReservations.Expired expired:
                _reservations.Expire(expired);
                break;
            case Create create:
                _reservations.Create(create, Sender);
                break;

            case IEndpointMessage request:
                _endpoints.Tell(request.Endpoint, request, Sender);
                break;
            case EndpointEnded ended:
                _release.Release(ended);
                break;
            case EndpointActor.Passivate passivate:
                _endpoints.Stop(passivate.Endpoint);
                break;
            case Terminated terminated:
                if (!_endpoints.OnStopped(EndpointId.Parse(terminated.ActorRef.Path.Name)))
                    _release.ReleaseOrphans(); // The endpoint actor failed, possibly after a removal.
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void BindNetwork(Bind bind, IActorRef replyTo) =>
        Decide(new BindNetwork(_node.Now(bind.Caller), bind.Key, bind.IsCreator), refusal =>
        {
            _node.CrashPoint("network-bind.journaled");
            replyTo.Tell((object?)refusal ?? Done.Instance);
        });

    private void UnbindNetwork(Unbind unbind, IActorRef replyTo) =>
        Decide(new UnbindNetwork(_node.Now(unbind.Caller)), refusal => replyTo.Tell((object?)refusal ?? Done.Instance));

    /// <summary>Retries refused or lost operations and releases idle resources.</summary>
    private void OnPeriodicCheck()
    {
        _ownership.Compare();
        _reserve.ReleaseIdle();
        _release.ReleaseOrphans();
        _hostAccess.Sync();
        _probe.Reprobe();
    }
}

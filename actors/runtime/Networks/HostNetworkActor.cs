using Akka.Persistence;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Runtime.Endpoints;
using IpvlanActors.Runtime.EventSourcing;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.Networks.Blocks;
using IpvlanActors.Runtime.Networks.Lan;
using IpvlanActors.Runtime.Networks.Leases;
using IpvlanActors.Runtime.Routes;

namespace IpvlanActors.Runtime.Networks;

/// <summary>
/// Manages this host's part of one network: its parent link, address blocks and endpoints. The actor owns the journal
/// and delegates each message to a helper class that runs inside the actor (see <see cref="IHostNetwork"/>).
/// </summary>
internal sealed class HostNetworkActor
    : EntityActor<HostNetworkDecider, HostNetworkCommand, HostNetworkEvent, HostNetworkState>,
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
    private readonly LanAddressCheck _lan;

    private readonly BlockOwnership _ownership;
    private readonly BlockReserve _reserve;

    private readonly LeaseKeeper _leases;
    private readonly LeaseFailureMonitor _leaseFailures;
    private readonly LeaseRecovery _leaseRecovery;
    private readonly AddressRelease _release;
    private readonly AddressHandover _handover;

    private readonly EndpointActors _endpoints;
    private readonly EndpointAdmission _admission;
    private readonly AddressReservations _reservations;

    private bool _hasFailed;

    public HostNetworkActor(NodeContext node, NetworkId network, NetworkServices services)
        : base(PersistenceIds.HostNetwork(node.Host, network))
    {
        (_node, _network, _services) = (node, network, services);
        _endpoints = new(this, Context, node, services.Reconciler);

        _probe = new(this, node, services.Netlink);
        _lan = new(this, node, new(this, node, _probe));
        var claims = new BlockClaims(this, node, services, _probe);
        _ownership = new(this, node, services, claims, _endpoints);
        _reserve = new(this, node, services, claims);
        _release = new(this, node, _endpoints);

        _hostAccess = new(this, node, services);
        var deadHolders = new DeadHolders(this, node, services);
        _handover = new(this, node, services, _ownership, deadHolders);
        var reclaimer = new AddressReclaimer(this, node, claims, _ownership, deadHolders, _hostAccess);
        var dhcp = new DhcpClient(services.Netlink, node.Clock);
        (_leases, _leaseFailures) = (new(this, node, dhcp), new(this, node));
        var leaseAllocator = new LeaseAllocator(this, node, dhcp, _leases, _leaseFailures, deadHolders);
        _leaseRecovery = new(this, node, services, _leases, leaseAllocator);
        var addresses = new AddressAllocator(
            this,
            node,
            claims,
            _reserve,
            _ownership,
            _endpoints,
            reclaimer,
            _hostAccess,
            _lan,
            leaseAllocator
        );
        _admission = new(this, node, services, addresses);
        _reservations = new(this, node, addresses);

        _attachment = new(this, node, services, _hostAccess);
        _removal = new(this, node, services, claims, _hostAccess);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>
    /// The number of events between snapshots. Each container adds two events, so a full replay gets slow.
    /// </summary>
    protected override int SnapshotInterval => 2_000;

    NetworkId IHostNetwork.Id => _network;

    CatalogueEntry? IHostNetwork.Entry => _node.ReadModels.Catalogue.Current.Networks.GetValueOrDefault(_network);

    IActorRef IHostNetwork.Self => Self;

    protected override void PreStart() =>
        Timers.StartPeriodicTimer(nameof(PeriodicCheck), new PeriodicCheck(), CheckInterval);

    protected override void OnRecover(object message)
    {
        base.OnRecover(message);
        if (message is not RecoveryCompleted)
            return;
        _node.View.Update(view => view.With(_network, State, events: 0));
        _leases.OnRecovered();
        _release.ReleaseOrphans();
        _ownership.FenceEndpoints();
    }

    protected override void OnEventPersisted(HostNetworkEvent @event)
    {
        _node.View.Update(view => view.With(_network, State));
        if (State.Spec?.IsRouted != false || @event is NetworkUpdateApplied)
            _services.Routes.Tell(new OwnRoutesChanged());
        if (@event is BlockReceived)
            _ownership.Invalidate(); // The block may have been revoked while it was being claimed.
        _hostAccess.OnEventPersisted(@event);
        _leases.OnEventPersisted(@event);
        if (@event is NetworkDetached)
            _leaseFailures.Clear();
    }

    protected override void OnFault() => _hasFailed = true;

    /// <summary>
    /// After a failure, requests a sync of the kernel with the journal, which also causes this actor to be re-created.
    /// </summary>
    protected override void PostStop()
    {
        base.PostStop();
        _leaseFailures.Clear(); // Its record is not journaled, so the next instance could not end the condition.
        if (_hasFailed)
            _services.Reconciler.Tell(new Reconcile(WithSandboxes: false));
    }

    protected override void OnRequest(object message)
    {
        switch (message)
        {
            case PeriodicCheck:
                OnPeriodicCheck();
                break;
            case LeaseKeeper.CheckDue:
                _leases.Check();
                _leaseRecovery.Check();
                _leaseFailures.Check();
                break;

            case Attach attach:
                Run(_attachment.Attach(attach), (to, refusal) => to.Tell(new AttachResult(_network, refusal)));
                break;
            case Surrender { Update: { } update }:
                Run(_removal.PrepareUpdate(update), Requests.Reply);
                break;
            case Surrender { Address: { } address }:
                Run(_handover.Surrender(address), Requests.Reply);
                break;
            case Surrender:
                Run(_removal.Surrender(), Requests.Reply);
                break;
            case Detach:
                Run(_removal.Detach(), (to, result) => to.Tell(result));
                break;
            case Depart:
                Run(_removal.LeaveCluster(), Requests.Reply);
                break;
            case Bind bind:
                Run(Bind(bind), Requests.Reply);
                break;
            case Unbind unbind:
                Run(Execute(new UnbindNetwork(_node.Now(unbind.Caller))), Requests.Reply);
                break;
            case HostAccess.HoldersChanged:
                _ = _hostAccess.Sync();
                break;

            case CompareBlocks:
                _ownership.Compare();
                break;
            case Lend lend:
                Run(_handover.Lend(lend), Requests.Reply);
                break;

            case Join join:
                Run(_admission.Join(join), ForwardToEndpoint);
                break;
            case Adopt adopt:
                _ownership.Compare(); // recovers the container's block if it is assigned to this host
                Run(_admission.Adopt(adopt.Link), ForwardToEndpoint);
                break;
            case Reserve reserve:
                Run(_reservations.Reserve(reserve), Requests.Reply);
                break;
            case FreeReservation free:
                Run(Execute(new ReleaseReservation(_node.Now(free.Caller), free.Address)), Requests.Reply);
                break;
            case AddressReservations.Expired expired:
                _reservations.Expire(expired);
                break;
            case Create create:
                Run(_admission.Create(create), ForwardToEndpoint);
                break;

            case IEndpointMessage request:
                _endpoints.Tell(request.Endpoint, request, Sender);
                break;
            case EndpointEnded ended:
                Run(_release.Release(ended), Requests.Reply);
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

    private void ForwardToEndpoint(IActorRef replyTo, Result<AdmittedEndpoint> admitted)
    {
        if (admitted.Refusal is { } refusal)
            replyTo.Tell(refusal);
        else
            _endpoints.Tell(admitted.Value.Endpoint, admitted.Value, replyTo);
    }

    private async ActorTask<Refusal?> Bind(Bind bind)
    {
        var refusal = await Execute(new BindNetwork(_node.Now(bind.Caller), bind.Key, bind.IsCreator));
        _node.CrashPoint("network-bind.journaled");
        return refusal;
    }

    /// <summary>Retries refused or lost operations and releases idle resources.</summary>
    private void OnPeriodicCheck()
    {
        _ownership.Compare();
        _reserve.ReleaseIdle();
        _release.ReleaseOrphans();
        _ = _hostAccess.Sync();
        _probe.Reprobe();
        _lan.Refresh();
    }
}

/// <summary>The members of <see cref="HostNetworkActor"/> that its helper classes use.</summary>
internal interface IHostNetwork : IEntity<HostNetworkCommand, HostNetworkState>
{
    NetworkId Id { get; }

    /// <summary>The network's definition and address block owners, as last received from the registry.</summary>
    CatalogueEntry? Entry { get; }

    IActorRef Self { get; }

    ITimerScheduler Timers { get; }
}

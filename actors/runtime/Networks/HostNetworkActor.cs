using Akka.Persistence;
using IpvlanActors.Domain.Dhcp;
using IpvlanActors.Domain.Macvlan;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Runtime.Dhcp;
using IpvlanActors.Runtime.Endpoints;
using IpvlanActors.Runtime.EventSourcing;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.Networks.Lan;
using IpvlanActors.Runtime.Routes;
using IpvlanActors.Runtime.Telemetry;

namespace IpvlanActors.Runtime.Networks;

/// <summary>
/// Manages this host's part of one network. The actor owns the network's journal, admits endpoints and is the parent of
/// their actors. Its components for blocks, addresses, LAN probes and leases run inside it and need no locks.
/// </summary>
internal sealed class HostNetworkActor
    : EntityActor<HostNetworkDecider, HostNetworkCommand, HostNetworkEvent, HostNetworkState>,
        IWithTimers
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan CooldownMargin = TimeSpan.FromMilliseconds(50);

    /// <summary>The usual time to journal an endpoint's names. A later one is found by the next lease check.</summary>
    private static readonly TimeSpan NamingDelay = TimeSpan.FromMilliseconds(500);

    /// <summary>The pause before a failed endpoint actor recovers. The journal may fail again at once.</summary>
    private static readonly TimeSpan RecoveryDelay = TimeSpan.FromSeconds(1);

    private readonly NodeContext _node;
    private readonly NetworkServices _services;
    private readonly NetworkLifecycle _lifecycle;
    private readonly HostBlocks _blocks;
    private readonly HostAccess _hostAccess;
    private readonly AddressProbe _probe;
    private readonly LanAddressCheck _lan;
    private readonly LeaseKeeper _leases;
    private readonly LeaseNamer _leaseNames;

    /// <summary>The endpoint actors that are stopping, each with the messages for its next instance.</summary>
    private readonly Dictionary<EndpointId, List<(object Message, IActorRef Sender)>> _stopping = [];

    private bool _hasFailed;

    public HostNetworkActor(NodeContext node, NetworkId network, NetworkServices services)
        : base(PersistenceIds.HostNetwork(node.Host, network))
    {
        (_node, Id, _services) = (node, network, services);
        _probe = new(this, node, services.Netlink);
        _lan = new(this, node, new(this, node, _probe));
        _blocks = new(this, node, services, _probe);
        _hostAccess = new(this, node, services);
        _lifecycle = new(this, node, services, _blocks, _hostAccess);

        var dhcp = new DhcpClient(services.Netlink, node.Clock, () =>
            node.View.Current.Endpoints.Values.Select(e => e.Spec.Mac).OfType<string>()
        );
        _leases = new(this, node, services, dhcp);
        _leaseNames = new(this, node, dhcp);
        LeaseAllocator = new(this, node, dhcp, _leases);
        Addresses = new(this, node, _blocks, _hostAccess, _lan);
    }

    public NetworkId Id { get; }

    /// <summary>The network's definition and address block owners, as last received from the registry.</summary>
    public CatalogueEntry? Entry => _node.ReadModels.Catalogue.Current.Networks.GetValueOrDefault(Id);

    public AddressAllocator Addresses { get; }

    /// <inheritdoc cref="NetworkLifecycle.Setup"/>
    public ActorTask<Refusal?>? Setup => _lifecycle.Setup;

    public LeaseAllocator LeaseAllocator { get; }

    public new IActorRef Self => base.Self;

    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>
    /// The number of events between snapshots. Each container adds two events, so a full replay gets slow. The interval
    /// grows with the state, which keeps the cost of snapshots per event constant.
    /// </summary>
    protected override int SnapshotInterval => Math.Max(2_000, State.Holders.Count + State.Blocks.Count);

    protected override void PreStart() =>
        Timers.StartPeriodicTimer(nameof(PeriodicCheck), new PeriodicCheck(), CheckInterval);

    protected override void OnRecover(object message)
    {
        base.OnRecover(message);
        if (message is not RecoveryCompleted)
            return;
        _node.View.Update(view => view.With(Id, State, events: 0));
        _leases.OnRecovered();
        CheckHolders();
        _blocks.FenceEndpoints();
    }

    protected override void OnEventPersisted(HostNetworkEvent @event)
    {
        _node.View.Update(view => view.With(Id, State));
        if (State.Spec?.IsRouted != false || @event is NetworkUpdateApplied)
            _services.Routes.Tell(new OwnRoutesChanged());
        if (@event is BlockReceived)
            _blocks.Invalidate(); // The block may have been revoked while it was being claimed.
        _hostAccess.OnEventPersisted(@event);
        _leases.OnEventPersisted(@event);
        if (@event is NetworkDetached)
            LeaseAllocator.ClearFailure();
    }

    protected override void OnFault() => _hasFailed = true;

    /// <summary>
    /// After a failure, requests a sync of the kernel with the journal, which also causes this actor to be re-created.
    /// </summary>
    protected override void PostStop()
    {
        base.PostStop();
        LeaseAllocator.ClearFailure(); // It is not journaled, so the next instance could not end the condition.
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
                _leaseNames.Check();
                LeaseAllocator.CheckFailure();
                break;

            case Attach attach:
                Run(_lifecycle.Attach(attach), (to, refusal) => to.Tell(new AttachResult(Id, refusal)));
                break;
            case Surrender { Update: { } update }:
                Run(_lifecycle.PrepareUpdate(update), Requests.Reply);
                break;
            case Surrender { Address: { } address }:
                Run(_blocks.Surrender(address), Requests.Reply);
                break;
            case Surrender:
                Run(_lifecycle.Surrender(), Requests.Reply);
                break;
            case Detach:
                Run(_lifecycle.Detach(), (to, result) => to.Tell(result));
                break;
            case Depart:
                Run(_lifecycle.LeaveCluster(), Requests.Reply);
                break;
            case Bind bind:
                Run(Bind(bind), Requests.Reply);
                break;
            case Unbind unbind:
                Run(
                    Execute(new UnbindNetwork(_node.Now(unbind.Caller)) { IsDeferred = unbind.IsDeferred }),
                    Requests.Reply
                );
                break;
            case BindingRecorded recorded:
                Run(Execute(new ConfirmBinding(_node.Now(recorded.Caller))), Requests.Reply);
                break;
            case HostAccess.HoldersChanged:
                _ = _hostAccess.Sync();
                break;

            case CompareBlocks:
                _blocks.Compare();
                break;
            case ExpectContainers:
                PrepareAddresses();
                break;
            case Lend lend:
                Run(_blocks.Lend(lend), Requests.Reply);
                break;

            case Join join:
                Admit(Join(join), static command => command.Endpoint);
                break;
            case Adopt adopt:
                _blocks.Compare(); // recovers the container's block if it is assigned to this host
                Admit(Adopt(adopt.Link), static adoption => adoption.Endpoint);
                break;
            case Reserve reserve:
                Run(Addresses.Reserve(reserve), Requests.Reply);
                break;
            case FreeReservation free:
                Run(Execute(new ReleaseReservation(_node.Now(free.Caller), free.Address)), Requests.Reply);
                break;
            case RemoveIfDead request:
                Run(RemoveIfDead(request), Requests.Reply);
                break;
            case ReservationExpired expired:
                Addresses.Expire(expired.Reservation);
                break;
            case Create create:
                Admit(Create(create), static command => command.Endpoint);
                break;
            case AwaitOutcome request:
                Run(FindActiveEndpoint(request.Name), (replyTo, active) =>
                {
                    if (active is { } endpoint)
                        TellEndpoint(endpoint, request, replyTo);
                    else
                        replyTo.Tell(Done.Instance);
                });
                break;

            case SetNames names when State.Spec is { UsesDhcp: true }:
                TellEndpoint(names.Endpoint, names, Sender);
                Timers.StartSingleTimer(nameof(SetNames), new LeaseKeeper.CheckDue(), NamingDelay);
                break;
            case IEndpointMessage request:
                TellEndpoint(request.Endpoint, request, Sender);
                break;
            case EndpointEnded ended:
                Run(Release(ended), Requests.Reply);
                break;
            case EndpointActor.Passivate passivate:
                StopEndpoint(passivate.Endpoint);
                break;
            case Terminated terminated:
                OnEndpointStopped(EndpointId.Parse(terminated.ActorRef.Path.Name));
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    /// <summary>Passes an admitted request to the endpoint's actor, which journals it and replies.</summary>
    private void Admit<T>(ActorTask<Result<T>> admission, Func<T, EndpointId> getEndpoint)
        where T : notnull
    {
        Run(admission, PassOn);

        void PassOn(IActorRef replyTo, Result<T> admitted)
        {
            if (admitted.Refusal is { } refusal)
                replyTo.Tell(refusal);
            else
                TellEndpoint(getEndpoint(admitted.Value), admitted.Value, replyTo);
        }
    }

    /// <summary>Validates a join and allocates its addresses.</summary>
    private async ActorTask<Result<JoinEndpoint>> Join(Join join)
    {
        var placement = await InspectSandbox(join);
        if (placement.Refusal is { } unsuitable)
            return unsuitable;

        using var span = Spans.Start("allocate addresses", join.Trace);
        var holder = await Addresses.Allocate(() =>
            Addresses.CreateCommand(ResolveEndpointId(join), join.Name, join.RequestedAddresses, join.Caller) with
            {
                MustBeNew = join.MustBeNew,
                Identity = ContainerIdentity.Of(join.Endpoint, join.Name, join.Names, join.Interface),
                HostName = LeaseRules.SelectHostName(join.Names.HostName, _node.HostName),
                Mac = join.Spec.Mac,
            }
        );
        if (holder.Refusal is { } refusal)
            return refusal;

        var allocated = State.GetAddresses(holder.Value);
        if (RequestedAddresses.GetUnsatisfied(join.RequestedAddresses, allocated) is { IsEmpty: false } unmet)
        {
            return new Refusal(
                RefusalCodes.EndpointExists,
                $"endpoint {join.Name} already exists with {string.Join(", ", allocated)}, not "
                    + $"{string.Join(", ", unmet.Select(RequestedAddresses.Format))}. Remove it first, or use "
                    + "another name."
            );
        }

        var lease = State.GetLease(holder.Value);
        if (lease is { Loss: not null }) // See LeaseRules.CanJoinWithoutLease.
            allocated = allocated.Remove(lease.Address);
        return new JoinEndpoint(
            _node.Now(join.Caller),
            holder.Value,
            Id,
            join.Name,
            RequestedAddresses.WithPrefixLengths(allocated, join.LinkPrefixes),
            join.Sandbox,
            join.Interface
        )
        {
            Spec = join.Spec,
            Names = join.Names,
            Lease = lease?.Options,
            Parent = placement.Value.Parent,
            OtherDefaults = placement.Value.OtherDefaults,
            Trace = join.Trace,
        };
    }

    /// <summary>Admits a container runtime's endpoint, which takes over its reserved addresses.</summary>
    private async ActorTask<Result<CreateEndpoint>> Create(Create create)
    {
        var (endpoint, name) = (create.Endpoint, create.Endpoint.Short);
        ImmutableArray<Prefix> requested = [.. new[] { create.Ip4, create.Ip6 }.OfType<Ip>().Select(Prefix.Single)];
        var holder = await Addresses.Allocate(() =>
            Addresses.CreateCommand(endpoint, name, requested, create.Caller) with
            {
                ConsumesReservation = true,
            }
        );
        if (holder.Refusal is { } refusal)
            return refusal;

        var allocated = State.GetAddresses(endpoint);
        if (PublishedPorts.GetNotice(create.Ports, allocated) is { } note)
            Log.Warning("endpoint {Endpoint} of network {Network}: {Note}", name, State.Spec?.Name, note);
        return new CreateEndpoint(_node.Now(create.Caller), endpoint, Id, name, allocated)
        {
            Ports = create.Ports,
            Spec = create.Spec,
            Lease = State.GetLease(endpoint)?.Options,
        };
    }

    /// <summary>
    /// Admits a container link that is missing from a lost or outdated journal. Its addresses go through normal
    /// allocation, so that the registry decides ownership.
    /// </summary>
    private async ActorTask<Result<AdoptEndpoint>> Adopt(OrphanedLink link)
    {
        if (PendingState.Spec is not { } spec)
            return AddressAllocator.NotAttached;
        var copy = spec.UsesDhcp ? await LeaseAllocator.FindCopy(link) : (Result<Lease>?)null;
        if (copy?.Refusal is { } missing)
            return missing;

        var lease = copy?.Value;
        var requested = link.GetRequestedAddresses(spec);
        if (requested.IsEmpty)
        {
            return new Refusal(
                RefusalCodes.AddressInvalid,
                $"container link {link.Slave.Link.Name} has no address in a subnet of network {spec.Name}"
            );
        }

        var name = link.ChooseName(n => PendingState.FindHolderByName(n) is { } id && id != link.Endpoint);
        var holder = await Addresses.Allocate(
            () => Addresses.CreateCommand(link.Endpoint, name, requested) with { Lease = lease },
            isAdoption: true
        );
        if (holder.Refusal is { } refusal)
            return refusal;

        _node.CrashPoint("endpoint-adopt.allocated");
        var allocated = State.GetAddresses(link.Endpoint);
        Log.Warning(
            "the container at {Path} has link {Link} with {Addresses}, which is missing from the journal. Adopting "
                + "it as endpoint {Name}",
            link.Sandbox.Path,
            link.Slave.Link.Name,
            string.Join(", ", allocated),
            name
        );
        return new AdoptEndpoint(
            link.Endpoint,
            link.CreateAdoptionCommands(_node.Now(), name, allocated, spec, lease?.Options)
        );
    }

    /// <summary>Waits for the allocations in progress, then returns the named endpoint if it is active.</summary>
    private async ActorTask<EndpointId?> FindActiveEndpoint(string name)
    {
        await WaitForOperations();
        return PendingState.FindHolderByName(name) is { } endpoint && IsActive(endpoint) ? endpoint : null;
    }

    /// <summary>Returns whether an endpoint may still change the view. Its actor does so before it stops.</summary>
    private bool IsActive(EndpointId endpoint) =>
        !Context.Child(endpoint.Value).IsNobody() || _node.View.UncertainEndpoints.ContainsKey(endpoint);

    /// <summary>An existing endpoint with the same name keeps its ID and addresses.</summary>
    private EndpointId ResolveEndpointId(Join join) => PendingState.FindHolderByName(join.Name) ?? join.Endpoint;

    /// <summary>
    /// Reads the container's links from the kernel if it holds the parent link or other endpoints. The journal could
    /// mislead: it may still list the endpoints of a dead container that had the same namespace inode.
    /// </summary>
    private async ActorTask<Result<Placement>> InspectSandbox(Join join)
    {
        var endpoint = ResolveEndpointId(join);
        var isShared =
            !join.Sandbox.IsHost && _node.View.Current.GetEndpointsIn(join.Sandbox).Any(e => e.Endpoint != endpoint);
        if (!isShared && PendingState.Parent is not { Made: ParentKind.Container })
            return new Placement(null, Families.None);

        var sandbox = await WaitFor(_services.Netlink.ReadSandbox(join.Sandbox), NetworkServices.KernelFailure);
        if (sandbox.Refusal is { } failure)
            return failure;
        if (PendingState.Spec is not { } spec)
            return AddressAllocator.NotAttached;

        var view = _node.View.Current;
        var otherDefaults = ContainerRoutes.GetOtherDefaultFamilies(endpoint, join.Spec, sandbox.Value, view);
        if (PendingState.Parent is not { Made: ParentKind.Container } parent)
            return new Placement(null, otherDefaults);
        var (link, refusal) = ParentRules.ResolveInSandbox(sandbox.Value, spec, parent.Name, view);
        return link is null ? refusal! : new Placement(link, otherDefaults);
    }

    /// <summary>Releases the addresses of an endpoint that was removed or whose creation failed.</summary>
    private async ActorTask<Result<EndpointState>> Release(EndpointEnded ended)
    {
        StopEndpoint(ended.Endpoint);
        var last = ended.Result.Refusal is null ? ended.Result.Value : null;
        var refusal = await Execute(
            new ReleaseAddresses(_node.Now(), ended.Endpoint)
            {
                Identity = last is null ? null : ContainerIdentity.Of(last),
                Mac = MacRules.KeepIfDerived(last?.Spec.Mac),
            }
        );
        _node.CrashPoint("endpoint-rm.released");

        // The check returns a borrowed address after its cooldown, unless it is kept.
        Timers.StartSingleTimer("cooldown", new PeriodicCheck(), _node.AddressCooldown + CooldownMargin);
        return refusal ?? ended.Result;
    }

    /// <summary>Recovers the endpoints whose last write has an unknown outcome, and releases orphans.</summary>
    private void CheckHolders()
    {
        foreach (var endpoint in State.Holders.Keys.Where(_node.View.UncertainEndpoints.ContainsKey))
            StartEndpoint(endpoint);
        ReleaseOrphans(State.Holders.Keys);
    }

    /// <summary>
    /// Releases addresses that have no endpoint, left by a failure between journaling the allocation and journaling the
    /// endpoint. Skips allocations in progress, recognized by their endpoint actor or reservation timer.
    /// </summary>
    private void ReleaseOrphans(IEnumerable<EndpointId> candidates)
    {
        if (!ReferenceEquals(State, PendingState))
            return;
        foreach (var endpoint in candidates.Where(IsOrphan).ToList())
        {
            var holder = State.Holders[endpoint];
            Log.Warning(
                "releasing orphaned addresses {Addresses}: endpoint {Name} does not exist",
                string.Join(", ", holder.Addresses),
                holder.Name
            );
            _ = Execute(new ReleaseAddresses(_node.Now(), endpoint));
        }

        bool IsOrphan(EndpointId endpoint) =>
            State.Holders.ContainsKey(endpoint)
            && !IsActive(endpoint) // Must precede the read of the view.
            && !_node.View.Current.Endpoints.ContainsKey(endpoint)
            && !Timers.IsTimerActive(endpoint);
    }

    /// <summary>
    /// Removes an endpoint whose namespace is gone when its address is needed, instead of at the next scan of all
    /// containers. Such endpoints remain after a missed CNI DEL or a reboot.
    /// </summary>
    public async ActorTask RemoveIfDead(EndpointId? holder)
    {
        if (
            holder is not { } endpoint
            || _node.View.Current.Endpoints.GetValueOrDefault(endpoint)
                is not { IsJoined: true, Sandbox: { IsHost: false } sandbox } state
        )
        {
            return;
        }

        // Within one boot, only the container runtime knows whether an endpoint that it manages still exists.
        var isGone = state.IsHandedOver ? sandbox.BootId != _node.BootId : await IsGone(endpoint, sandbox);
        if (isGone)
        {
            var removal = Self.Request(new SandboxGone(Id, endpoint, sandbox), NetworkServices.KernelTimeout);
            await WaitFor(removal, NetworkServices.KernelFailure);
        }
    }

    private async ActorTask<Refusal?> RemoveIfDead(RemoveIfDead request)
    {
        await RemoveIfDead(request.Endpoint);
        return null;
    }

    /// <summary>A namespace whose path was removed is still alive if another path leads to the link.</summary>
    private async ActorTask<bool> IsGone(EndpointId endpoint, Sandbox sandbox)
    {
        var observed = await WaitFor(_services.Netlink.ReadSandbox(sandbox), NetworkServices.KernelFailure);
        var alias = Ownership.SlaveAlias(Id, endpoint);
        return observed.Refusal is null
            && !observed.Value.Exists
            && !observed.Value.Slaves.Any(s => s.Link.Alias == alias);
    }

    /// <summary>Sends a message to an endpoint's actor, or to its next instance if it is stopping.</summary>
    public void TellEndpoint(EndpointId endpoint, object message, IActorRef sender)
    {
        if (_stopping.TryGetValue(endpoint, out var buffered))
            buffered.Add((message, sender));
        else
            StartEndpoint(endpoint).Tell(message, sender);
    }

    /// <summary>Returns an endpoint's actor, starting it if necessary. It stops when idle or after a removal.</summary>
    public IActorRef StartEndpoint(EndpointId endpoint)
    {
        if (Context.Child(endpoint.Value) is var child && !child.IsNobody())
            return child;
        var props = Props.Create<EndpointActor>(_node, endpoint, _services.Reconciler);
        return Context.Watch(Context.ActorOf(props, endpoint.Value));
    }

    public void StopEndpoint(EndpointId endpoint)
    {
        // Only Terminated ends the buffering, and an actor that has already stopped does not send it again.
        if (Context.Child(endpoint.Value) is var child && !child.IsNobody() && _stopping.TryAdd(endpoint, []))
            child.Tell(new EndpointActor.Stop());
    }

    private void OnEndpointStopped(EndpointId endpoint)
    {
        _stopping.Remove(endpoint, out var buffered);
        foreach (var (message, sender) in buffered ?? [])
        {
            // Reject a buffered request if its endpoint has been removed: its addresses are no longer held.
            if (EndpointActor.NeedsAddresses(message) && !PendingState.Holders.ContainsKey(endpoint))
                sender.Tell(EndpointActor.JustRemoved);
            else
                TellEndpoint(endpoint, message, sender);
        }

        if (_node.View.UncertainEndpoints.ContainsKey(endpoint))
            Timers.StartSingleTimer(nameof(RecoveryDelay), new PeriodicCheck(), RecoveryDelay);
        ReleaseOrphans([endpoint]);
    }

    private async ActorTask<Refusal?> Bind(Bind bind)
    {
        var refusal = await Execute(
            new BindNetwork(_node.Now(bind.Caller), bind.Key, bind.IsCreator)
            {
                Pools = bind.Pools,
                Protection = bind.Protection,
            }
        );
        _node.CrashPoint("network-bind.journaled");
        if (refusal is null && bind.ExpectsContainers)
            PrepareAddresses();
        return refusal;
    }

    private void PrepareAddresses()
    {
        if (!PendingState.IsAttached)
            return;
        _blocks.ClaimFirst();
        if (Setup is not { IsCompleted: false }) // A probe needs the parent link.
            _lan.ProbeFirst();
    }

    /// <summary>Retries refused or lost operations and releases idle resources.</summary>
    private void OnPeriodicCheck()
    {
        _blocks.Compare();
        _blocks.ReleaseIdle();
        CheckHolders();
        _ = _hostAccess.Sync();
        _probe.Reprobe();
        _lan.Refresh();
    }

    /// <summary>The parent link inside the container, if any, and the families that have a default route.</summary>
    private sealed record Placement(LinkName? Parent, Families OtherDefaults);
}

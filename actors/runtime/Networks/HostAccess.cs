using IpvlanActors.Domain.Macvlan;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Runtime.Endpoints;
using IpvlanActors.Runtime.EventSourcing;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.Networks.Lan;

namespace IpvlanActors.Runtime.Networks;

/// <summary>
/// Implements the <c>host_access</c> option, which lets the host reach its containers. While the network has local
/// containers, the host gets its own endpoint and a route to each of them.
/// </summary>
internal sealed class HostAccess(HostNetworkActor network, NodeContext node, NetworkServices services)
{
    private const string Advice = "Check the options host_access and host_address. Each host needs its own address.";

    /// <summary>The addresses that the host's endpoint has left to containers, which it must not take again.</summary>
    private readonly HashSet<Ip> _vacated = [];

    private bool _isChanging;
    private string _lastRefusal = "";

    /// <summary>
    /// Adds the host's endpoint after the first container joins and removes it after the last leaves.
    /// </summary>
    public async ActorTask Sync()
    {
        if (_isChanging)
            return;
        if (
            !network.PendingState.IsAttached
            || (HostEndpoint.IsInDesiredState(network.PendingState, node.View.Current) && HasConfiguredAddresses())
        )
        {
            Report("");
            return;
        }

        _isChanging = true;
        var change = network.PendingState.FindHolderByName(HostEndpoint.Name) is { } hostEndpoint
            ? Remove(hostEndpoint)
            : Join(network.Self, GetRequestedAddresses());
        var reply = await network.WaitFor(change, NetworkServices.KernelFailure);
        _isChanging = false;
        if ((reply.Refusal ?? reply.Value.Refusal) is { } refusal)
        {
            Report(refusal.Text);
            return;
        }

        services.Reconciler.Tell(new Reconcile(WithSandboxes: false)); // Adds routes to all local containers.
        await Sync();
    }

    /// <summary>Adds or removes the host's route to an allocated, released or lost address, also for NAT.</summary>
    public void OnEventPersisted(HostNetworkEvent @event)
    {
        (Ip, bool)? change = @event switch
        {
            AddressAllocated e => (e.Address, e.Kind != AddressKind.Reserved && e.EndpointName != HostEndpoint.Name),
            AddressReleased e => (e.Address, false),
            LeaseLost e => (e.Address, false),
            _ => null,
        };
        if (change is not var (address, isDesired))
            return;
        if (network.State.Spec is { HasNat: true })
            services.Reconciler.Tell(new OwnRoute(DesiredPrivateLinks.RouteTo(network.State, address), isDesired));
        if (network.State.Spec is not { HasHostAccess: true })
            return;

        // The address of a lost lease may belong to another endpoint by the time it is released.
        var isReassigned = @event is AddressReleased && network.State.FindLease(address) is not null;
        if (!isReassigned && HostEndpoint.IsJoined(network.State, node.View.Current))
            services.Reconciler.Tell(new OwnRoute(HostEndpoint.RouteTo(network.Id, address), isDesired));
        network.Self.Tell(new HoldersChanged());
    }

    /// <summary>Removes the host's endpoint if it is the last one, so that it does not block detaching.</summary>
    public async ActorTask RemoveIfLast()
    {
        if (
            network.PendingState.FindHolderByName(HostEndpoint.Name) is { } hostEndpoint
            && network.PendingState.Holders.Count == 1
        )
        {
            await network.WaitFor(Remove(hostEndpoint), NetworkServices.KernelFailure);
        }
    }

    /// <summary>
    /// Removes the host's endpoint if a container requests the address that it got automatically. It then joins again
    /// with another address.
    /// </summary>
    public async ActorTask Vacate(Ip address)
    {
        if (
            network.PendingState is { Spec: { } spec } state
            && state.FindHolderByName(HostEndpoint.Name) is { } hostEndpoint
            && state.FindHolder(address) == hostEndpoint
            && !HostAddressOption.GetAll(spec).Contains(address)
        )
        {
            _vacated.Add(address);
            await network.WaitFor(Remove(hostEndpoint), NetworkServices.KernelFailure);
        }
    }

    /// <summary>Excludes configured host addresses for containers, and vacated ones for the host.</summary>
    public AllocateAddresses Restrict(AllocateAddresses command)
    {
        if (network.PendingState.Spec is not { HasHostAccess: true } spec)
            return command;
        var isHost = command.EndpointName == HostEndpoint.Name;
        var configured = HostAddressOption.GetAll(spec).Where(a => !isHost || FindConfigured(a.Family) != a);

        // The last kernel report may still list the addresses of a removed host endpoint. The journal tracks those.
        var kernel = node.ReadModels.Kernel.Current.Observed;
        var link = kernel.Link(Ownership.HostSlaveName(network.Id))?.Index;
        var own = kernel.Addresses.Where(a => a.LinkIndex == link).Select(a => a.Address.Address);
        var excluded = command.ExcludedAddresses.RemoveRange(own);
        return command with
        {
            ExcludedAddresses = isHost ? excluded.AddRange(_vacated.Except(HostAddressOption.GetAll(spec))) : excluded,
            Held = command.Held.SetItems(configured.Select(a => KeyValuePair.Create(a, "the host_address option"))),
        };
    }

    private Ip? FindConfigured(IpFamily family) =>
        HostAddressOption.Find(network.PendingState.Spec!, node.HostName, family);

    private ImmutableArray<Prefix> GetRequestedAddresses() =>
        RequestedAddresses.OnePerFamily(FindConfigured(IpFamily.V4), FindConfigured(IpFamily.V6));

    private bool HasConfiguredAddresses() =>
        network.PendingState.FindHolderByName(HostEndpoint.Name) is not { } hostEndpoint
        || RequestedAddresses
            .GetUnsatisfied(GetRequestedAddresses(), network.PendingState.GetAddresses(hostEndpoint))
            .IsEmpty;

    private Task<Result<EndpointState>> Remove(EndpointId hostEndpoint) =>
        network.Self.Request(new Remove(network.Id, hostEndpoint), NetworkServices.KernelTimeout);

    private async Task<Result<EndpointState>> Join(IActorRef self, ImmutableArray<Prefix> addresses)
    {
        var mac = network.PendingState.Spec is { HasOwnMacs: true } spec ? MacRules.ForHost(node.Host, spec) : null;
        var host = await services.Netlink.IdentifyHost();
        if (host.Sandbox is null)
            return new Refusal(RefusalCodes.KernelRefused, host.Fault!.Text);
        var join = new Join(
            network.Id,
            EndpointId.From(Guid.NewGuid()),
            HostEndpoint.Name,
            addresses,
            host.Sandbox,
            Ownership.HostSlaveName(network.Id)
        )
        {
            Spec = new() { Mac = mac },
        };
        var added = new AddedAddresses(node, services.Netlink);
        return await added.Join(join, attempt => self.Request(attempt, NetworkServices.KernelTimeout), Guid.NewGuid);
    }

    /// <summary>Reports a failure, or clears it if the text is empty. The change is retried periodically.</summary>
    private void Report(string refusal)
    {
        if (_lastRefusal == refusal)
            return;
        _lastRefusal = refusal;
        var text = $"this host cannot reach its containers in network {network.PendingState.Spec?.Name}: {refusal}";
        node.ReadModels.Reported.Set(
            $"{HealthCodes.HostAccessFailed} {network.Id}",
            refusal.Length == 0 ? [] : [HealthCondition.Error(HealthCodes.HostAccessFailed, text, Advice)]
        );
    }

    /// <summary>
    /// Schedules a call to <see cref="Sync"/>, which adds or removes the host's own endpoint, after the current event.
    /// </summary>
    internal sealed record HoldersChanged;
}

using IpvlanActors.Domain.Dhcp;
using IpvlanActors.Domain.Routes;
using IpvlanActors.Runtime.EventSourcing;
using IpvlanActors.Runtime.Networks.Lan;

namespace IpvlanActors.Runtime.Networks;

/// <summary>
/// Allocates an endpoint's addresses from this host's blocks. Claims a new block if they are full, and borrows an
/// address from another host if no block is free.
/// </summary>
internal sealed class AddressAllocator(
    HostNetworkActor network,
    NodeContext node,
    HostBlocks blocks,
    HostAccess hostAccess,
    LanAddressCheck lan
)
{
    /// <summary>How long to wait for the catalogue that ends a loan. It normally takes milliseconds.</summary>
    private static readonly TimeSpan CatalogueTimeout = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Docker creates the endpoint or releases the address within milliseconds. An older reservation means that Docker
    /// crashed in between.
    /// </summary>
    private static readonly TimeSpan ReservationLifetime = TimeSpan.FromMinutes(1);

    public static Refusal NotAttached { get; } =
        new(
            RefusalCodes.NetworkDegraded,
            "the network is not attached on this host. Run 'ipvlanctl network inspect' to see why."
        );

    /// <summary>Whether an allocation would neither be refused nor wait for the registry's confirmation.</summary>
    public bool CanAllocateNow => node.ReadModels.Confirmation.Current.IsCompleted && CheckCanAllocate() is null;

    /// <summary>Whether the registry has fenced this host, so that waiting for its confirmation is pointless.</summary>
    private bool IsRejected => node.ReadModels.Registration.Current.Refusal is { Code: RefusalCodes.Fenced };

    /// <param name="createCommand">Called for each attempt, because the state may change in between.</param>
    /// <param name="isAdoption">Whether a running container already has the addresses, so they are not probed.</param>
    /// <returns>The ID of the endpoint or reservation, once its addresses are persisted.</returns>
    public async ActorTask<Result<EndpointId>> Allocate(Func<AllocateAddresses> createCommand, bool isAdoption = false)
    {
        if (network.Setup is { IsCompleted: false } setup)
            await setup; // Address probes and DHCP need the parent link.
        return network.PendingState.Spec is { UsesDhcp: true } && !isAdoption
            ? await network.LeaseAllocator.Allocate(createCommand)
            : await ClaimAndPersist(createCommand, isAdoption);
    }

    /// <summary>Allocates the addresses that come from blocks, and journals them with any DHCP lease.</summary>
    public async ActorTask<Result<EndpointId>> ClaimAndPersist(
        Func<AllocateAddresses> createCommand,
        bool isAdoption = false
    )
    {
        var retry = AllocationRetryState.None;
        var attempt = lan.Begin();
        var hasReclaimed = false;
        while (network.PendingState.IsAttached)
        {
            var command = lan.ExcludeOccupied(hostAccess.Restrict(Prepare(createCommand, retry)));
            if (!isAdoption)
                command = ExcludeLeased(command);
            var isNew = !network.PendingState.Holders.ContainsKey(command.Endpoint);
            var confirmation = node.ReadModels.Confirmation.Current;
            var isConfirming = !confirmation.IsCompleted;
            if (isNew && (!isConfirming || IsRejected) && CheckCanAllocate() is { } suspended)
                return suspended;
            if (isNew && isConfirming)
            {
                await network.WaitFor(confirmation);
                continue;
            }

            if (!hasReclaimed && IsObstructed(command))
            {
                hasReclaimed = true;
                if (await Reclaim(command) is { } retained)
                    return retained;
                continue;
            }

            if (AddressSelector.FindBlockToClaim(command, network.PendingState) is not { } need)
            {
                if (isAdoption || lan.Check(command, attempt) is not { } probe)
                    return await Persist(command, createsEndpoint: isNew && !command.IsReservation, isAdoption);
                if (await probe is { } occupied)
                    return occupied;
                continue;
            }

            if (await blocks.Claim(need) is { } refusal)
            {
                if (retry.NextAttempt(need, refusal, GetLendableAddresses) is not { } next)
                    return HoldForCooldown(command, refusal);
                retry = next;
            }
        }

        return NotAttached;
    }

    /// <param name="requested">One prefix per address to allocate. See <see cref="RequestedAddresses"/>.</param>
    /// <param name="caller">The user, token, certificate or container runtime to record as the requester.</param>
    public AllocateAddresses CreateCommand(
        EndpointId endpoint,
        string name,
        ImmutableArray<Prefix> requested,
        string caller = Stamp.Node
    ) => new(node.Now(caller), endpoint, name, requested, node.ReadModels.OwnAddresses, [], node.AddressCooldown);

    /// <summary>Reserves an address for Docker, which requests it shortly before it creates the endpoint.</summary>
    public async ActorTask<Result<InterfaceAddress>> Reserve(Reserve reserve)
    {
        var reservation = EndpointId.From(Guid.NewGuid());
        var requested = RequestedAddresses.ForFamily(reserve.Family, reserve.RequestedAddress);
        var allocated = await Allocate(() =>
            CreateCommand(reservation, "reserved-" + reservation.Short, [requested], reserve.Caller) with
            {
                IsReservation = true,
                Identity = reserve.Identity,
                Mac = reserve.Mac,
                HostName = LeaseRules.SelectHostName(reserve.HostName, node.HostName),
            }
        );
        if (allocated.Refusal is { } refusal)
            return refusal;

        node.CrashPoint("address-reserve.journaled");
        network.Timers.StartSingleTimer(reservation, new ReservationExpired(reservation), ReservationLifetime);
        if (network.State.GetAddresses(reservation) is [var address])
            return address;
        return new Refusal(
            RefusalCodes.NoFamily,
            $"network {network.State.Spec!.Name} has no {reserve.Family.Name()} subnet. Disable that address "
                + "family, or use another network."
        );
    }

    /// <summary>Releases a reservation that no endpoint has used.</summary>
    public void Expire(EndpointId reservation)
    {
        if (network.PendingState.Holders.GetValueOrDefault(reservation) is not { } holder)
            return;
        network.Log.Warning(
            "releasing {Addresses} of network {Network}: the reservation expired before an endpoint was created",
            string.Join(", ", holder.Addresses),
            network.State.Spec?.Name
        );
        _ = network.Execute(new ReleaseAddresses(node.Now(), reservation));
    }

    /// <summary>
    /// Makes a refusal temporary if an unknown Docker container needs the registry only because the free addresses are
    /// in cooldown. That happens after a power cut, when all containers start together.
    /// </summary>
    private Refusal HoldForCooldown(AllocateAddresses command, Refusal refusal) =>
        refusal.Code == RefusalCodes.RegistryUnreachable
        && command is { IsReservation: true, Identity: null, RequestedAddresses: [{ IsSingle: false } requested] }
        && network.PendingState.IsAttached
        && AddressSelector.Choose(requested, command, network.PendingState).Address is not null
            ? new TemporaryRefusal(refusal.Code, refusal.Text)
            : refusal;

    private AllocateAddresses Prepare(Func<AllocateAddresses> createCommand, AllocationRetryState retry)
    {
        // Read address conflicts first: a registry update that resolves a conflict may also reassign an address block.
        var conflicts = node.ReadModels.Conflicts;
        blocks.CompareIfChanged();
        var command = createCommand();
        return command with
        {
            ExhaustedSubnets = retry.Exhausted,
            Lendable = retry.Lendable,
            Conflicts = conflicts,
            OtherHosts = node.ReadModels.OtherHosts.Current,
            Held = AddedAddresses
                .GetHolders(node.ReadModels, network.Id, command.Endpoint)
                .SetItems(BlockCheck.GetRevokedLoans(network.Entry, command.Stamp.At, node.BlockCooldown))
                .SetItems(node.ReadModels.Kernel.Current.Orphans.GetAddressesExcept(command.Endpoint)),
        };
    }

    private AllocateAddresses ExcludeLeased(AllocateAddresses command) =>
        LeaseOverlapRules.ExcludeLeased(
            command,
            network.PendingState,
            node.View.Current,
            node.ReadModels.Directory.Current,
            node.ReadModels.Catalogue.Current
        );

    /// <summary>Returns why this host may not allocate now, or null if it may.</summary>
    public Refusal? CheckCanAllocate() =>
        node.ReadModels.AllocationRefusal
        ?? node.ReadModels.Kernel.Current.ScanRefusal
        ?? CheckNotRemoved()
        ?? CheckUpToDate();

    /// <summary>An endpoint under the old definition could prevent the update or take a reserved address.</summary>
    private Refusal? CheckUpToDate()
    {
        if (
            network is not { Entry.Spec: { } next, PendingState.Spec: { } current }
            || !next.Supersedes(current)
            || UpdateImpact.Of(current, next, node.HostName).IsEmpty
        )
        {
            return null;
        }

        var text = $"this host has not applied the last update of network {current.Name}.";
        return node.ReadModels.AttachFailures.Current.GetValueOrDefault(network.Id) is { } failure
            ? new Refusal(RefusalCodes.NotReady, $"{text} {failure.Text}")
            : new TemporaryRefusal(RefusalCodes.NotReady, $"{text} Retry shortly.");
    }

    private Refusal? CheckNotRemoved() =>
        node.ReadModels.Catalogue.Current.Tombstones.IsRemoved(network.Id)
            ? new(
                RefusalCodes.NetworkUnknown,
                $"network {network.PendingState.Spec!.Name} has been removed from the cluster. "
                    + $"Restore it with 'ipvlanctl network recover {network.Id.Short}'."
            )
            : null;

    private async ActorTask<Result<EndpointId>> Persist(
        AllocateAddresses command,
        bool createsEndpoint,
        bool isAdoption
    )
    {
        if (createsEndpoint)
            network.StartEndpoint(command.Endpoint); // The actor recovers while the addresses are persisted.

        // The endpoint's first event follows before any link or reply, so one fsync is enough for both.
        var refusal = await (
            createsEndpoint && !isAdoption ? network.ExecuteProvisionally(command) : network.Execute(command)
        );
        node.CrashPoint("endpoint-join.allocated");
        if (createsEndpoint && refusal is not null)
            network.StopEndpoint(command.Endpoint);
        if (!RefusalCodes.HasStopped(refusal?.Code)) // Otherwise the network actor is about to stop.
            blocks.ClaimAhead();
        return refusal is null ? command.Endpoint : refusal;
    }

    private ImmutableArray<Ip> GetLendableAddresses(Prefix subnet)
    {
        var peers = node.ReadModels.Peers.Current;
        return network.Entry is { } entry && entry.Spec.Subnets.FirstOrDefault(s => s.Prefix == subnet) is { } spec
            ? LoanCandidates.Find(
                spec,
                entry,
                node.Host,
                host => peers.GetState(host) == PeerState.Live,
                Random.Shared.Next()
            )
            : [];
    }

    /// <summary>Returns whether the name, a requested address or a previous address is taken.</summary>
    private bool IsObstructed(AllocateAddresses command) =>
        network.PendingState.Holders.ContainsKey(command.Endpoint)
            ? command.MustBeNew
            : GetRequested(command).Any(a => FindHolder(a) is not null || IsLentOut(a))
                || GetRemembered(command).Any(a => FindHolder(a) is not null);

    /// <summary>
    /// Frees a wanted address before an allocation is decided, if its holder no longer needs it: a dead endpoint, the
    /// host's own endpoint, or a host that borrowed it.
    /// </summary>
    /// <returns>A refusal if a borrower did not return a requested address, or null to decide the allocation.</returns>
    private async ActorTask<Refusal?> Reclaim(AllocateAddresses command)
    {
        if (network.PendingState.Holders.ContainsKey(command.Endpoint))
        {
            await network.RemoveIfDead(command.Endpoint);
            return null;
        }

        foreach (var address in GetRequested(command).Union(GetRemembered(command)).ToList())
            await network.RemoveIfDead(FindHolder(address));
        foreach (var address in GetRequested(command))
        {
            await hostAccess.Vacate(address);
            if (IsLentOut(address) && await Recall(address) is { } refusal)
                return refusal;
        }

        return null;
    }

    private static IEnumerable<Ip> GetRequested(AllocateAddresses command) =>
        command.RequestedAddresses.Where(r => r.IsSingle).Select(r => r.First);

    private IEnumerable<Ip> GetRemembered(AllocateAddresses command) =>
        network.PendingState.Remembered.GetAddresses(command.Identity).AsEnumerable();

    private EndpointId? FindHolder(Ip address) =>
        network.PendingState.FindReservation(address) is null ? network.PendingState.FindHolder(address) : null;

    private bool IsLentOut(Ip address) =>
        network.PendingState.FindBlock(address)?.Value.Lent.GetValueOrDefault(address) is { IsInUse: false };

    /// <summary>
    /// Claims an address that this host has lent out, which makes the registry recall it. The loan ends here only when
    /// the catalogue omits it. The claim itself is refused as not ready if the block contains other loans.
    /// </summary>
    private async ActorTask<Refusal?> Recall(Ip address)
    {
        var refusal = await blocks.Claim(new(network.PendingState.Spec!.FindSubnet(address)!.Prefix, address));
        if (refusal is { Code: not RefusalCodes.NotReady })
            return refusal.Code == RefusalCodes.AddressElsewhere ? refusal : null;

        var timeout = Task.Delay(CatalogueTimeout, node.Clock);
        while (!timeout.IsCompleted)
        {
            var change = node.ReadModels.Catalogue.NextChange;
            blocks.CompareIfChanged();
            if (!IsLentOut(address))
                break;
            await network.WaitFor(Task.WhenAny(change, timeout));
        }

        return null;
    }
}

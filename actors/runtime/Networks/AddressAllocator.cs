using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Routes;
using IpvlanActors.Runtime.Endpoints;
using IpvlanActors.Runtime.EventSourcing;
using IpvlanActors.Runtime.Networks.Blocks;
using IpvlanActors.Runtime.Networks.Lan;
using IpvlanActors.Runtime.Networks.Leases;

namespace IpvlanActors.Runtime.Networks;

/// <summary>
/// Allocates an endpoint's addresses from this host's blocks. Claims a new block if they are full, and borrows an
/// address from another host if no block is free.
/// </summary>
internal sealed class AddressAllocator(
    IHostNetwork network,
    NodeContext node,
    BlockClaims claims,
    BlockReserve reserve,
    BlockOwnership ownership,
    EndpointActors endpoints,
    AddressReclaimer reclaimer,
    HostAccess hostAccess,
    LanAddressCheck lan,
    LeaseAllocator leases
)
{
    public static Refusal NotAttached { get; } =
        new(
            RefusalCodes.NetworkDegraded,
            "the network is not attached on this host. Run 'ipvlanctl network inspect' to see why."
        );

    /// <param name="createCommand">Called for each attempt, because the state may change in between.</param>
    /// <param name="isAdoption">Whether a running container already has the addresses, so they are not probed.</param>
    /// <returns>The ID of the endpoint or reservation, once its addresses are persisted.</returns>
    public ActorTask<Result<EndpointId>> Allocate(Func<AllocateAddresses> createCommand, bool isAdoption = false) =>
        network.PendingState.Spec is { UsesDhcp: true }
            ? leases.Allocate(createCommand, CheckCanAllocate, withLease => ClaimAndPersist(withLease, isAdoption))
            : ClaimAndPersist(createCommand, isAdoption);

    private async ActorTask<Result<EndpointId>> ClaimAndPersist(Func<AllocateAddresses> createCommand, bool isAdoption)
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
            if (isNew && CheckCanAllocate() is { } suspended)
                return suspended;
            if (isNew && node.ReadModels.Confirmation.Current is { IsCompleted: false } confirmation)
            {
                await network.WaitFor(confirmation);
                continue;
            }

            if (!hasReclaimed && reclaimer.IsObstructed(command))
            {
                hasReclaimed = true;
                if (await reclaimer.Reclaim(command) is { } retained)
                    return retained;
                continue;
            }

            if (AddressSelector.FindBlockToClaim(command, network.PendingState) is not { } need)
            {
                if (isAdoption || lan.Check(command, attempt) is not { } probe)
                    return await Persist(command, createsEndpoint: isNew && !command.IsReservation);
                if (await probe is { } occupied)
                    return occupied;
                continue;
            }

            if (await claims.Claim(need) is { } refusal)
            {
                if (retry.NextAttempt(need, refusal, GetLendableAddresses) is not { } next)
                    return refusal;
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

    private AllocateAddresses Prepare(Func<AllocateAddresses> createCommand, AllocationRetryState retry)
    {
        // Read address conflicts first: a registry update that resolves a conflict may also reassign an address block.
        var conflicts = node.ReadModels.Conflicts;
        ownership.CompareIfChanged();
        var command = createCommand();
        return command with
        {
            ExhaustedSubnets = retry.Exhausted,
            Lendable = retry.Lendable,
            Conflicts = conflicts,
            OtherHosts = node.ReadModels.OtherHosts.Current,
            Held = AddedAddresses
                .GetHolders(node.ReadModels, network.Id, command.Endpoint)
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

    private Refusal? CheckCanAllocate() =>
        node.ReadModels.Fence ?? node.ReadModels.Kernel.Current.ScanRefusal ?? CheckNotRemoved() ?? CheckUpToDate();

    /// <summary>An endpoint under the old definition could prevent the update or take a reserved address.</summary>
    private Refusal? CheckUpToDate() =>
        network is { Entry.Spec: { } next, PendingState.Spec: { } current }
        && next.Supersedes(current)
        && !UpdateImpact.Of(current, next, node.HostName).IsEmpty
            ? new(
                RefusalCodes.NotReady,
                $"this host has not applied the last update of network {current.Name}. "
                    + (node.ReadModels.AttachFailures.Current.GetValueOrDefault(network.Id)?.Text ?? "Retry shortly.")
            )
            : null;

    private Refusal? CheckNotRemoved() =>
        node.ReadModels.Catalogue.Current.Tombstones.IsRemoved(network.Id)
            ? new(
                RefusalCodes.NetworkUnknown,
                $"network {network.PendingState.Spec!.Name} has been removed from the cluster. "
                    + $"Restore it with 'ipvlanctl network recover {network.Id.Short}'."
            )
            : null;

    private async ActorTask<Result<EndpointId>> Persist(AllocateAddresses command, bool createsEndpoint)
    {
        if (createsEndpoint)
            endpoints.Start(command.Endpoint); // The actor recovers while the addresses are persisted.
        var refusal = await network.Execute(command);
        node.CrashPoint("endpoint-join.allocated");
        if (createsEndpoint && refusal is not null)
            endpoints.Stop(command.Endpoint);
        if (!RefusalCodes.HasStopped(refusal?.Code)) // Otherwise the network actor is about to stop.
            reserve.ClaimAhead();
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
}

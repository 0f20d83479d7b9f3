using System.Collections.Immutable;
using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Routes;
using IpvlanActors.Runtime.Endpoints;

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
    EndpointActors endpoints
)
{
    public static Refusal NotAttached { get; } =
        new(
            RefusalCodes.NetworkDegraded,
            "the network is not attached on this host. Run 'ipvlanctl network inspect' to see why."
        );

    /// <param name="command">Builds the command. Called for each attempt, because state may change in between.</param>
    /// <param name="callback">
    /// Called with the holder once its addresses are persisted. On failure, <paramref name="replyTo"/> receives the
    /// refusal instead.
    /// </param>
    public void Allocate(Func<AllocateAddresses> command, Action<EndpointId> callback, IActorRef replyTo) =>
        TryAllocate(new(command, AllocationRetryState.None, callback, replyTo));

    /// <param name="requested">One address for each: see <see cref="RequestedAddresses"/>.</param>
    /// <param name="caller">See <see cref="Stamp.Asker"/>.</param>
    public AllocateAddresses CreateCommand(
        EndpointId endpoint,
        string name,
        ImmutableArray<Prefix> requested,
        string caller = Stamp.Node
    ) => new(node.Now(caller), endpoint, name, requested, node.ReadModels.OwnAddresses, [], node.AddressCooldown);

    private void TryAllocate(Allocation allocation)
    {
        if (!network.PendingState.IsAttached)
        {
            allocation.ReplyTo.Tell(NotAttached);
            return;
        }

        // Read the conflicts first: the catalogue that ends one may also take a block away.
        var conflicts = node.ReadModels.Conflicts;
        ownership.CompareIfChanged();
        var command = allocation.Command();
        command = command with
        {
            ExhaustedSubnets = allocation.Shortage.Exhausted,
            Lendable = allocation.Shortage.Lendable,
            Conflicts = conflicts,
            OtherHosts = node.ReadModels.OtherHosts.Current,
            Held = node.ReadModels.Kernel.Current.Orphans.GetAddressesExcept(command.Endpoint),
        };
        var isKnown = network.PendingState.Holders.ContainsKey(command.Endpoint);
        if (
            !isKnown
            && (node.ReadModels.Fence ?? node.ReadModels.Kernel.Current.ScanRefusal ?? CheckNotRemoved()) is { } fence
        )
        {
            allocation.ReplyTo.Tell(fence);
        }
        else if (!isKnown && node.ReadModels.Confirmation.Current is { IsCompleted: false } confirmation)
        {
            network.ContinueWith(
                confirmation,
                _ => TryAllocate(allocation),
                e => allocation.ReplyTo.Tell(NetworkServices.KernelTimeoutRefusal(e))
            );
        }
        else if (AddressSelector.FindBlockToClaim(command, network.PendingState) is { } need)
        {
            claims.Claim(need, refusal => OnClaimCompleted(need, refusal, allocation));
        }
        else
        {
            Decide(command, isNew: !command.IsReservation && !isKnown, allocation);
        }
    }

    private Refusal? CheckNotRemoved() =>
        node.ReadModels.Catalogue.Current.Tombstones.IsRemoved(network.Id)
            ? new(
                RefusalCodes.NetworkUnknown,
                $"network {network.PendingState.Spec!.Name} has been removed from the cluster. "
                    + $"Restore it with 'ipvlanctl network recover {network.Id.Short}'."
            )
            : null;

    private void Decide(AllocateAddresses command, bool isNew, Allocation allocation)
    {
        if (isNew)
            endpoints.Start(command.Endpoint); // The actor recovers while the addresses are persisted.
        network.Decide(command, refusal =>
        {
            node.CrashPoint("endpoint-join.allocated");
            if (refusal is null)
                allocation.OnAllocated(command.Endpoint);
            else
                allocation.ReplyTo.Tell(refusal);
            if (isNew && refusal is not null)
                endpoints.Stop(command.Endpoint);
            if (!RefusalCodes.HasStopped(refusal?.Code)) // the network's actor is about to stop
                reserve.ClaimAhead();
        });
    }

    private void OnClaimCompleted(BlockNeed need, Refusal? refusal, Allocation allocation)
    {
        if (refusal is null)
            TryAllocate(allocation);
        else if (allocation.Shortage.NextAttempt(need, refusal, GetLendableAddresses) is { } shortage)
            TryAllocate(allocation with { Shortage = shortage });
        else
            allocation.ReplyTo.Tell(refusal);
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

    private sealed record Allocation(
        Func<AllocateAddresses> Command,
        AllocationRetryState Shortage,
        Action<EndpointId> OnAllocated,
        IActorRef ReplyTo
    );
}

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
    /// <param name="then">
    /// Called with the holder once its addresses are persisted. On failure, <paramref name="asker"/> receives the
    /// refusal instead.
    /// </param>
    public void Allocate(Func<AllocateAddresses> command, Action<EndpointId> then, IActorRef asker) =>
        Try(new(command, Shortage.None, then, asker));

    /// <param name="wishes">One address for each: see <see cref="RequestedAddresses"/>.</param>
    /// <param name="asker">See <see cref="Stamp.Asker"/>.</param>
    public AllocateAddresses CommandFor(
        EndpointId endpoint,
        string name,
        ImmutableArray<Prefix> wishes,
        string asker = Stamp.Node
    ) => new(node.Now(asker), endpoint, name, wishes, node.ReadModels.OwnAddresses, [], node.AddressCooldown);

    private void Try(Allocation allocation)
    {
        if (!network.Decided.IsAttached)
        {
            allocation.Asker.Tell(NotAttached);
            return;
        }

        // Read the conflicts first: the catalogue that ends one may also take a block away.
        var conflicts = node.ReadModels.Conflicts;
        ownership.CompareIfChanged();
        var command = allocation.Command();
        command = command with
        {
            Exhausted = allocation.Shortage.Exhausted,
            Lendable = allocation.Shortage.Lendable,
            Conflicts = conflicts,
            OtherHosts = node.ReadModels.OtherHosts.Current,
            Held = node.ReadModels.Kernel.Current.Strays.AddressesOfOthers(command.Endpoint),
        };
        var isKnown = network.Decided.Holders.ContainsKey(command.Endpoint);
        if (
            !isKnown
            && (node.ReadModels.Fence ?? node.ReadModels.Kernel.Current.SurveyRefusal ?? WhyRemoved()) is { } fence
        )
        {
            allocation.Asker.Tell(fence);
        }
        else if (!isKnown && node.ReadModels.Confirmation.Current is { IsCompleted: false } confirmation)
        {
            network.Then(confirmation, _ => Try(allocation), e => allocation.Asker.Tell(NetworkServices.NoAnswer(e)));
        }
        else if (AddressChoice.Need(command, network.Decided) is { } need)
        {
            claims.Claim(need, refusal => Claimed(need, refusal, allocation));
        }
        else
        {
            Decide(command, isNew: !command.IsReservation && !isKnown, allocation);
        }
    }

    private Refusal? WhyRemoved() =>
        node.ReadModels.Catalogue.Current.Tombstones.IsRemoved(network.Id)
            ? new(
                RefusalCodes.NetworkUnknown,
                $"network {network.Decided.Spec!.Name} has been removed from the cluster. "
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
                allocation.Then(command.Endpoint);
            else
                allocation.Asker.Tell(refusal);
            if (isNew && refusal is not null)
                endpoints.Stop(command.Endpoint);
            if (!RefusalCodes.HasStopped(refusal?.Code)) // the network's actor is about to stop
                reserve.ClaimAhead();
        });
    }

    private void Claimed(BlockNeed need, Refusal? refusal, Allocation allocation)
    {
        if (refusal is null)
            Try(allocation);
        else if (allocation.Shortage.After(need, refusal, LendableIn) is { } shortage)
            Try(allocation with { Shortage = shortage });
        else
            allocation.Asker.Tell(refusal);
    }

    private ImmutableArray<Ip> LendableIn(Prefix subnet)
    {
        var peers = node.ReadModels.Peers.Current;
        return network.Entry is { } entry && entry.Spec.Subnets.FirstOrDefault(s => s.Prefix == subnet) is { } spec
            ? Lendable.In(spec, entry, node.Host, host => peers.StateOf(host) == PeerState.Live, Random.Shared.Next())
            : [];
    }

    private sealed record Allocation(
        Func<AllocateAddresses> Command,
        Shortage Shortage,
        Action<EndpointId> Then,
        IActorRef Asker
    );
}

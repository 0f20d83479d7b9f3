using IpvlanActors.Domain.Ipam;
using IpvlanActors.Runtime.EventSourcing;
using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Runtime.Networks.Blocks;

/// <summary>Answers the requests that move a single address from this host to another.</summary>
internal sealed class AddressHandover(
    IHostNetwork network,
    NodeContext node,
    NetworkServices services,
    BlockOwnership ownership,
    DeadHolders deadHolders
)
{
    public async ActorTask<Refusal?> Lend(Lend lend)
    {
        await deadHolders.RemoveIfDead(network.PendingState.FindHolder(lend.Address));
        return await ownership.Lend(lend);
    }

    /// <summary>Gives up a borrowed address, or a block of one address, unless an endpoint uses it.</summary>
    /// <returns>
    /// The claim that has ended in this host's journal, or no claim. A repeated recall gets the same claim, because the
    /// first reply may have been lost.
    /// </returns>
    public async ActorTask<Result<SurrenderResult>> Surrender(Ip address)
    {
        await deadHolders.RemoveIfDead(network.PendingState.FindHolder(address));
        if (node.ReadModels.Fence is { } fenced)
            return fenced;
        var single = Prefix.Single(address);
        if (network.PendingState.Blocks.GetValueOrDefault(single) is not { } held)
        {
            var isJournaled = !network.State.Blocks.ContainsKey(single);
            return new SurrenderResult(isJournaled ? [.. ownership.GetRecalled(single)] : []);
        }

        var persisted = network.Execute(LoanRetention.CreateSurrender(node.Now(), address, network.PendingState.Spec!));
        var isSurrendered = !network.PendingState.Blocks.ContainsKey(single);
        if (isSurrendered)
            ownership.AwaitTransfer(new(single, held.Epoch));
        if (await persisted is { } failure)
            return failure;
        if (!isSurrendered)
            return new SurrenderResult([]);
        node.CrashPoint("block-release.surrendered");
        services.Reconciler.Tell(new Reconcile(WithSandboxes: false)); // Removes the unreachable route.
        return new SurrenderResult([new(single, held.Epoch)]);
    }
}

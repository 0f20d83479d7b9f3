using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.EventSourcing;

namespace IpvlanActors.Runtime.Clustering.Registry;

/// <summary>
/// Deletes a network once every block owner has journaled the release of its blocks. Runs inside
/// <see cref="NetworkActor"/>.
/// </summary>
internal sealed class NetworkDeletion(IClusterNetwork network, NodeContext node, IHostDirectory hosts)
{
    /// <summary>Deletion is in progress, so no more blocks are granted.</summary>
    public bool IsInProgress { get; private set; }

    public async ActorTask<Refusal?> Delete(RemoveNetwork command)
    {
        if (IsInProgress)
            return new(RefusalCodes.NetworkRemoving, "the network is already being removed.");
        // The decider checks again, because an update can arrive while the hosts release their blocks.
        if (NetworkDecider.CheckRevision(command, network.PendingState) is { } stale)
            return stale;

        IsInProgress = true;
        var users = network.State.GetClaimants().Union(BlockOwners.GetLanHosts(network.State.Spec, node, hosts));
        var replies = await network.WaitFor(Task.WhenAll(users.Select(RequestSurrender)));
        var objection = BlockOwners.CombineRefusals(replies);
        foreach (var reply in replies.Where(r => r.Refusal is null))
        {
            // If no host objects, release every address block assigned to this host, even those it did not list.
            _ = Release(reply.Host, objection is null ? [.. network.State.GetClaims(reply.Host)] : reply.Claims);
        }

        if (objection is not null)
        {
            IsInProgress = false;
            await network.Execute(new ReleaseBlocks(command.Stamp, [])); // Waits until the releases are persisted.
            return objection;
        }

        var refusal = await network.Execute(command);
        node.CrashPoint("network-rm.removed");
        network.NotifyRegistry();
        IsInProgress = refusal is null;
        return refusal;
    }

    private Task<BlocksSurrendered> RequestSurrender(HostId host) =>
        BlockOwners.Ask(hosts, host, network.Id, new SurrenderRequest(network.Id), "the network is unused");

    private async ActorTask Release(HostId host, ImmutableArray<Claim> claims)
    {
        await network.Execute(new ReleaseBlocks(new(node.Now().At, host), claims));
        network.NotifyRegistry();
    }
}

using IpvlanActors.Domain.Ipam;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.EventSourcing;
using IpvlanActors.Runtime.Networks.Blocks;

namespace IpvlanActors.Runtime.Networks;

/// <summary>
/// Removes a network from this host in two steps. The host releases its address blocks, then tears the network down
/// once the registry has removed it. A host that leaves the cluster does both in one step.
/// </summary>
internal sealed class NetworkRemoval(
    IHostNetwork network,
    NodeContext node,
    NetworkServices services,
    BlockClaims claims,
    HostAccess hostAccess
)
{
    public async ActorTask<Result<SurrenderResult>> Surrender()
    {
        await hostAccess.RemoveIfLast();
        if (claims.SurrenderRefusal is { } busy)
            return busy;

        // Limit the reply's size. If the network's removal fails, the unlisted blocks are released when this host next
        // compares its blocks with the registry's.
        ImmutableArray<Claim> released =
        [
            .. network
                .PendingState.Blocks.Take(ReleaseBlocksRequest.MaxClaims)
                .Select(b => new Claim(b.Key, b.Value.Epoch)),
        ];
        var refusal = await network.Execute(new SurrenderBlocks(node.Now()));
        node.CrashPoint("network-rm.surrendered");
        return refusal is null ? new SurrenderResult(released) : WithContainerNames(refusal);
    }

    /// <summary>Releases only the blocks that an update affects.</summary>
    public async ActorTask<Result<SurrenderResult>> PrepareUpdate(PrepareUpdateRequest update)
    {
        await hostAccess.RemoveIfLast();
        var command = new PrepareUpdate(node.Now(), update.Spec, node.HostName);
        var decision = HostNetworkDecider.Decide(command, network.PendingState);
        if (decision is Decision<HostNetworkEvent>.Refused refused)
            return WithContainerNames(refused.Reason);
        if (update.IsDryRun)
            return new SurrenderResult([]);
        if ((claims.SurrenderRefusal ?? await network.Execute(command)) is { } refusal)
            return refusal;
        var released = ((Decision<HostNetworkEvent>.Accepted)decision).Events.OfType<BlockSurrendered>();
        return new SurrenderResult([
            .. released.Take(ReleaseBlocksRequest.MaxClaims).Select(e => new Claim(e.Block, e.Epoch)),
        ]);
    }

    public async ActorTask<DetachResult> Detach()
    {
        await hostAccess.RemoveIfLast();
        var previous = network.State;
        var refusal = await network.Execute(new DetachNetwork(node.Now()));
        node.CrashPoint("network-rm.detached");
        if (refusal is not null)
        {
            network.Log.Error("failed to detach removed network {Network}: {Refusal}", network.Id, refusal.Text);
            return new(network.Id);
        }

        // The reconciler retries kernel changes that fail, so the result does not matter.
        await network.WaitFor(services.SyncKernel(new(network.Id, previous)), NetworkServices.KernelFailure);
        node.CrashPoint("network-rm.unlinked");
        return new(network.Id);
    }

    public async ActorTask<Refusal?> LeaveCluster()
    {
        await hostAccess.RemoveIfLast();
        if (claims.SurrenderRefusal is { } busy)
            return busy;

        var refusal = await network.Execute(new DetachNetwork(node.Now()));
        node.CrashPoint("cluster-leave.surrendered");
        if (refusal is null)
            await network.WaitFor(services.Reconcile(), NetworkServices.KernelFailure);
        return refusal;
    }

    /// <summary>Replaces the generated names in a refusal with those that the container runtime uses.</summary>
    private Refusal WithContainerNames(Refusal refusal)
    {
        var text = refusal.Text;
        foreach (var endpoint in node.View.Current.GetEndpoints(network.Id))
        {
            var name = endpoint.Names.GetDisplayName(endpoint.Name);
            if (name != endpoint.Name && text.IndexOf(endpoint.Name, StringComparison.Ordinal) is >= 0 and var start)
                text = text[..start] + name + text[(start + endpoint.Name.Length)..];
        }

        var ownName = network.State.Spec?.Name;
        if (node.ReadModels.DockerNetworkNames.Current.GetValueOrDefault(network.Id) is { } docker && docker != ownName)
            text = text.Replace($"network {ownName} ", $"network {docker} ({ownName}) ", StringComparison.Ordinal);
        return refusal with { Text = text };
    }
}

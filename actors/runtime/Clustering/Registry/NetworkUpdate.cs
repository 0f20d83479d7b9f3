using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.EventSourcing;

namespace IpvlanActors.Runtime.Clustering.Registry;

/// <summary>
/// Journals a network's next revision once the hosts whose addresses it affects have agreed. Other hosts are not asked,
/// so they may be down. Runs inside <see cref="NetworkActor"/>.
/// </summary>
internal sealed class NetworkUpdate(IClusterNetwork network, NodeContext node, IHostDirectory hosts)
{
    /// <summary>Hosts are releasing blocks for an update, so no more blocks are granted.</summary>
    public bool IsInProgress { get; private set; }

    public async ActorTask<Refusal?> Run(UpdateNetworkRequest request)
    {
        if (network.PendingState is not { Exists: true, Spec: { } current } state)
            return new(RefusalCodes.NetworkUnknown, "the network has been removed.");
        if (!current.Equals(request.Spec) && NetworkDecider.CheckRevision(request.Spec, current) is { } stale)
            return stale;

        var catalogue = node.ReadModels.Catalogue.Current;
        var affected = state
            .GetClaimants()
            .Select(host => (Host: host, Impact: UpdateImpact.Of(current, request.Spec, catalogue.HostName(host))))
            .Where(h => !h.Impact.IsEmpty)
            .Where(h => state.GetClaims(h.Host).Select(c => c.Block).Concat(state.Contested.Keys).Any(h.Impact.Affects))
            .Select(h => h.Host)
            .Union(
                BlockOwners
                    .GetLanHosts(current, node, hosts)
                    .Where(host => UpdateImpact.Of(current, request.Spec, catalogue.HostName(host)).AffectsAllHosts)
            )
            .ToList();
        IsInProgress = affected.Count > 0 && !request.IsDryRun;
        var refusal = affected.Count > 0 ? await Prepare(request, affected) : null;
        if (refusal is null && !request.IsDryRun)
        {
            refusal = await network.Execute(new UpdateNetwork(request.Stamp, request.Spec));
            node.CrashPoint("network-update.journaled");
        }

        IsInProgress = false;
        network.NotifyRegistry();
        return refusal;
    }

    private async ActorTask<Refusal?> Prepare(UpdateNetworkRequest request, List<HostId> affected)
    {
        var prepare = new PrepareUpdateRequest(network.Id, request.Spec, request.IsDryRun);
        var replies = await network.WaitFor(
            Task.WhenAll(
                affected.Select(host =>
                    BlockOwners.Ask(hosts, host, network.Id, prepare, "the affected addresses are unused")
                )
            )
        );
        foreach (var reply in replies.Where(r => !r.Claims.IsEmpty))
            await network.Execute(new ReleaseBlocks(new(node.Now().At, reply.Host), reply.Claims));
        return BlockOwners.CombineRefusals(replies);
    }
}

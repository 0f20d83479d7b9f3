using System.Collections.Immutable;
using Akka.Actor;
using Akka.Event;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime.Clustering;

namespace IpvlanActors.Runtime.Networks;

/// <summary>
/// Removes a network from this host. Each host surrenders its blocks before the network is removed from the cluster,
/// and detaches it afterwards. A host that leaves the cluster does both in one step.
/// </summary>
internal sealed class NetworkRemoval(
    IHostNetwork network,
    NodeContext node,
    NetworkServices services,
    BlockClaims claims,
    HostAccess hostAccess
)
{
    public void Surrender(IActorRef replyTo) => hostAccess.RemoveIfLast(() => SurrenderNow(replyTo));

    public void Detach(IActorRef replyTo) => hostAccess.RemoveIfLast(() => DetachNow(replyTo));

    public void LeaveCluster(IActorRef replyTo) => hostAccess.RemoveIfLast(() => Leave(replyTo));

    private void SurrenderNow(IActorRef replyTo)
    {
        if (claims.SurrenderRefusal is { } busy)
        {
            replyTo.Tell(busy);
            return;
        }

        // If the removal fails, blocks beyond this limit are released when the next catalogue still lists them.
        ImmutableArray<Claim> released =
        [
            .. network
                .PendingState.Blocks.Take(ReleaseBlocksRequest.MaxClaims)
                .Select(b => new Claim(b.Key, b.Value.Epoch)),
        ];
        network.Decide(new SurrenderBlocks(node.Now()), refusal =>
        {
            node.CrashPoint("network-rm.surrendered");
            replyTo.Tell((object?)refusal ?? new SurrenderResult(released));
        });
    }

    private void DetachNow(IActorRef replyTo)
    {
        var previous = network.State;
        network.Decide(new DetachNetwork(node.Now()), refusal =>
        {
            node.CrashPoint("network-rm.detached");
            if (refusal is null)
            {
                network.ContinueWith(
                    services.SyncKernel(new(network.Id, previous)),
                    _ => OnDetached(replyTo),
                    _ => OnDetached(replyTo)
                );
                return;
            }

            network.Log.Error("failed to detach removed network {Network}: {Refusal}", network.Id, refusal.Text);
            replyTo.Tell(new DetachResult(network.Id));
        });
    }

    private void Leave(IActorRef replyTo)
    {
        if (claims.SurrenderRefusal is { } busy)
        {
            replyTo.Tell(busy);
            return;
        }

        network.Decide(new DetachNetwork(node.Now()), refusal =>
        {
            node.CrashPoint("cluster-leave.surrendered");
            if (refusal is not null)
                replyTo.Tell(refusal);
            else
                network.ContinueWith(
                    services.Reconcile(),
                    _ => replyTo.Tell(Done.Instance),
                    _ => replyTo.Tell(Done.Instance)
                );
        });
    }

    private void OnDetached(IActorRef replyTo)
    {
        node.CrashPoint("network-rm.unlinked");
        replyTo.Tell(new DetachResult(network.Id));
    }
}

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
    public void GiveUpBlocks(IActorRef asker) => hostAccess.LeaveFirst(() => GiveUp(asker));

    public void Detach(IActorRef asker) => hostAccess.LeaveFirst(() => DetachNow(asker));

    public void LeaveCluster(IActorRef asker) => hostAccess.LeaveFirst(() => Leave(asker));

    private void GiveUp(IActorRef asker)
    {
        if (claims.WhyNotGivenUp is { } busy)
        {
            asker.Tell(busy);
            return;
        }

        // If the removal fails, blocks beyond this limit are released when the next catalogue still lists them.
        ImmutableArray<Claim> given =
        [
            .. network
                .Decided.Blocks.Take(ReleaseBlocksRequest.MostClaims)
                .Select(b => new Claim(b.Key, b.Value.Epoch)),
        ];
        network.Decide(new SurrenderBlocks(node.Now()), refusal =>
        {
            node.CrashPoint("network-rm.surrendered");
            asker.Tell((object?)refusal ?? new BlocksGivenUp(given));
        });
    }

    private void DetachNow(IActorRef asker)
    {
        var before = network.State;
        network.Decide(new DetachNetwork(node.Now()), refusal =>
        {
            node.CrashPoint("network-rm.detached");
            if (refusal is null)
            {
                network.Then(
                    services.FollowInKernel(new(network.Id, before)),
                    _ => Detached(asker),
                    _ => Detached(asker)
                );
                return;
            }

            network.Log.Error("failed to detach removed network {Network}: {Refusal}", network.Id, refusal.Text);
            asker.Tell(new DetachResult(network.Id));
        });
    }

    private void Leave(IActorRef asker)
    {
        if (claims.WhyNotGivenUp is { } busy)
        {
            asker.Tell(busy);
            return;
        }

        network.Decide(new DetachNetwork(node.Now()), refusal =>
        {
            node.CrashPoint("cluster-leave.surrendered");
            if (refusal is not null)
                asker.Tell(refusal);
            else
                network.Then(services.Reconcile(), _ => asker.Tell(Done.Instance), _ => asker.Tell(Done.Instance));
        });
    }

    private void Detached(IActorRef asker)
    {
        node.CrashPoint("network-rm.unlinked");
        asker.Tell(new DetachResult(network.Id));
    }
}

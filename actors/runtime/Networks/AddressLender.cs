using Akka.Actor;
using IpvlanActors.Domain.Ipam;

namespace IpvlanActors.Runtime.Networks;

/// <summary>
/// Lends individual addresses from this host's blocks to hosts that have run out of addresses in a subnet with no free
/// blocks.
/// </summary>
internal sealed class AddressLender(IHostNetwork network, NodeContext node, BlockOwnership ownership)
{
    public void Lend(Lend lend, IActorRef replyTo)
    {
        if ((node.ReadModels.Fence ?? node.ReadModels.Kernel.Current.ScanRefusal) is { } fence)
        {
            replyTo.Tell(fence);
            return;
        }

        var address = new LendOutAddress(node.Now(), lend.Address, lend.To, lend.Epoch, node.ReadModels.OwnAddresses)
        {
            OtherHosts = node.ReadModels.OtherHosts.Current,
            Held = node.ReadModels.Kernel.Current.Orphans.Addresses,
        };
        network.Decide(address, refusal =>
        {
            node.CrashPoint("loan.lent-out");
            replyTo.Tell((object?)refusal ?? Done.Instance);
            ownership.Compare(); // The loan may have ended while the request was in transit.
        });
    }
}

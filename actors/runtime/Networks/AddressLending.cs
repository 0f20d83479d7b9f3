using Akka.Actor;
using IpvlanActors.Domain.Ipam;

namespace IpvlanActors.Runtime.Networks;

/// <summary>
/// Lends individual addresses from this host's blocks to hosts that have run out of addresses in a subnet with no free
/// blocks.
/// </summary>
internal sealed class AddressLending(IHostNetwork network, NodeContext node, BlockOwnership ownership)
{
    public void Lend(Lend lend, IActorRef asker)
    {
        if ((node.ReadModels.Fence ?? node.ReadModels.Kernel.Current.SurveyRefusal) is { } fence)
        {
            asker.Tell(fence);
            return;
        }

        var address = new LendOutAddress(node.Now(), lend.Address, lend.To, lend.Epoch, node.ReadModels.OwnAddresses)
        {
            OtherHosts = node.ReadModels.OtherHosts.Current,
            Held = node.ReadModels.Kernel.Current.Strays.Addresses,
        };
        network.Decide(address, refusal =>
        {
            node.CrashPoint("loan.lent-out");
            asker.Tell((object?)refusal ?? Done.Instance);
            ownership.Compare(); // The loan may have ended while the request was in transit.
        });
    }
}

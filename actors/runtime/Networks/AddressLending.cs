using Akka.Actor;
using IpvlanActors.Domain.Ipam;

namespace IpvlanActors.Runtime.Networks;

/// <summary>
/// Lends single addresses of this host's blocks to other hosts, which find no free ones in a subnet without free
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
            ownership.Compare(); // the request may have been on its way until its loan was over
        });
    }
}

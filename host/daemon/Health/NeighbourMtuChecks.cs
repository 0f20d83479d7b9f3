using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Kernel;

namespace IpvlanActors.Daemon.Health;

/// <summary>
/// Finds networks whose option <c>mtu</c> is below that of another network on their parent. ipvlan drops a packet from
/// the same host that exceeds the receiver's MTU, without an error. TCP is not affected, so only doctor reports this.
/// </summary>
internal static class NeighbourMtuChecks
{
    public const string Check = "local-mtu";

    public static IEnumerable<HealthCondition> Run(HostView view, ObservedKernel kernel) =>
        from network in view.Networks.Values
        where network is { Spec: { IsRouted: true, Settings.Mtu: not null }, Holders.IsEmpty: false }
        let parent = network.Parent is { } link ? kernel.Link(link.Name) : null
        where parent is not null
        let mtu = network.Spec!.Settings.Mtu
        from other in view.GetNetworksOnParent(network)
        let otherMtu = other.Spec!.Settings.Mtu ?? other.Spec.GetDefaultMtu(parent.Mtu)
        where otherMtu > mtu && !other.Holders.IsEmpty
        select CheckResult.Warning(
            Check,
            $"network {network.Spec!.Name} has MTU {mtu}, so the kernel drops larger datagrams that it receives from "
                + $"this host's containers in network {other.Spec!.Name}, which has MTU {otherMtu}",
            $"If these containers exchange large UDP datagrams, run 'ipvlanctl network update -o mtu={mtu} "
                + $"{other.Spec!.Name}'."
        );
}

namespace IpvlanActors.Daemon.Health;

/// <summary>
/// Finds networks whose option <c>mtu</c> is below that of a sender. ipvlan drops a packet that exceeds the receiver's
/// MTU without an error, if it comes from the same host. TCP is not affected, so only doctor reports this.
/// </summary>
internal static class NeighbourMtuChecks
{
    public static IEnumerable<HealthCondition> Run(HostView view, ObservedKernel kernel)
    {
        foreach (var network in view.Networks.Values.Where(n => !n.Holders.IsEmpty))
        {
            if (
                network is not { Spec: { IsRouted: true, HasNat: false, Settings.Mtu: { } mtu } spec, Parent: { } link }
                || kernel.Link(link.Name) is not { } parent
            )
            {
                continue;
            }

            var loss = $"network {spec.Name} has MTU {mtu}, so the kernel drops larger datagrams that it receives";
            var others = view.GetNetworksOnParent(network).Where(n => !n.Holders.IsEmpty).Select(n => n.Spec!);
            foreach (var other in others.Where(other => !other.HasNat))
            {
                if ((other.Settings.Mtu ?? other.GetDefaultMtu(parent.Mtu)) is var otherMtu && otherMtu > mtu)
                {
                    yield return CheckResult.Warning(
                        $"{loss} from this host's containers in network {other.Name}, which has MTU {otherMtu}",
                        $"If these containers exchange large UDP datagrams, run 'ipvlanctl network update -o mtu={mtu} "
                            + $"{other.Name}'."
                    );
                }
            }
        }
    }
}

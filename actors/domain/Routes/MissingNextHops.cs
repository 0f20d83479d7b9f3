using IpvlanActors.Domain.Hosts;

namespace IpvlanActors.Domain.Routes;

/// <summary>Finds routed networks that have no next hop to advertise even though their parent link is up.</summary>
public static class MissingNextHops
{
    /// <summary>Returns a description of each problem and how to fix it.</summary>
    public static IEnumerable<string> Find(HostView view, ObservedKernel kernel)
    {
        foreach (
            var network in view.Networks.Values.Where(n =>
                n is { Spec.IsRouted: true, Parent: not null, Holders.IsEmpty: false }
            )
        )
        {
            if (kernel.Link(network.Parent!.Name) is not { Up: true })
                continue; // Reported elsewhere.
            foreach (
                var family in network
                    .Blocks.Keys.Select(b => b.Family)
                    .Distinct()
                    .Where(f => RouteOrigin.SelectNextHop(network, f, kernel) is null)
            )
            {
                yield return FormatProblem(network.Spec!.Name, network.Parent.Name, family);
            }
        }
    }

    private static string FormatProblem(string network, LinkName parent, IpFamily family) =>
        $"cannot advertise {family.Name()} routes for network {network} to other hosts: parent {parent} has no "
        + $"{family.Name()} address or IPv6 link-local address to use as the next hop. "
        + $"Enable IPv6 on the link (net.ipv6.conf.{parent}.disable_ipv6 = 0), or assign it an address.";
}

using IpvlanActors.Daemon.Http.Contract;
using IpvlanActors.Daemon.Probe;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Watching;

namespace IpvlanActors.Daemon.Checkup;

/// <summary>A host whose containers are reached through a tunnel.</summary>
internal sealed record TunnelPeer(string Name, Ip Address);

/// <summary>
/// Checks that tunnels carry full-size TCP packets. VXLAN offload on some network cards corrupts them while pings still
/// work.
/// </summary>
internal static class TunnelChecks
{
    private const string Check = "tunnel";

    /// <summary>The maximum number of peers to test. A local fault shows with any peer.</summary>
    private const int Most = 32;

    public static async Task<IReadOnlyList<DoctorFinding>> Try(Fabric fabric, ReadModels models)
    {
        var peers = Peers(models);
        if (fabric.End is not { } self || peers.Length == 0)
            return [];
        if (!TunnelInside.Has(self))
        {
            var text = $"no tunnel was tested: {Ownership.TunnelBridge} has no IPv6 address here";
            return [Finding.Warning(Check, text, "Enable IPv6 on that link to test the tunnels.")];
        }

        Random.Shared.Shuffle(peers);
        var tried = await Task.WhenAll(
            peers.Take(Most).Select(async p => (p, await TunnelProbe.Try(self with { Address = p.Address })))
        );
        return [.. Of(tried, peers.Length, self, LinkOf(self, models.Kernel.Current.Observed))];
    }

    /// <param name="all">The total number of peers, including untested ones.</param>
    /// <param name="link">The link through which this host reaches its peers.</param>
    public static IEnumerable<DoctorFinding> Of(
        IReadOnlyCollection<(TunnelPeer Peer, TunnelCarries Carries)> tried,
        int all,
        TunnelEnd self,
        string link
    )
    {
        var offload = $"ethtool -K {link} tx-udp_tnl-segmentation off tx-udp_tnl-csum-segmentation off";
        foreach (var (peer, carries) in tried)
        {
            var name = $"{peer.Name} ({peer.Address})";
            if (carries == TunnelCarries.SmallPackets)
            {
                yield return Finding.Error(
                    Check,
                    $"the tunnel to {name} drops or corrupts full-size TCP packets, although small packets and pings "
                        + "pass",
                    $"The likely cause is NIC offloading. Run '{offload}' on both hosts. If that does not help, the "
                        + "path drops large packets: see the path-mtu check on the other host."
                );
            }
            else if (carries == TunnelCarries.PingsOnly)
            {
                yield return Finding.Error(
                    Check,
                    $"pings pass through the tunnel to {name}, but TCP connections fail",
                    $"Allow incoming TCP port {self.Port} on {Ownership.TunnelBridge} in the firewall of {peer.Name} "
                        + "(needed only for this check). If containers cannot connect either, the NIC is corrupting "
                        + $"checksums: run '{offload}' on both hosts."
                );
            }
            else if (carries == TunnelCarries.Nothing)
            {
                yield return Finding.Error(
                    Check,
                    $"no response through the tunnel to {name}",
                    $"Allow UDP port {self.Port} in both directions between {self.Address} and {peer.Address}, on both "
                        + "hosts and on the routers between them."
                );
            }
        }

        var fine = tried.Where(t => t.Carries == TunnelCarries.Everything).Select(t => t.Peer.Name).ToList();
        if (fine.Count == 0)
            yield break;
        var names = string.Join(", ", fine.Order(StringComparer.Ordinal));
        var rest = all > tried.Count ? $"; {tried.Count} of {all} tunnels were tested" : "";
        yield return Finding.Fine(Check, $"full-size TCP packets pass through the tunnel to {names}{rest}");
    }

    /// <summary>Returns the reachable tunnel peers. The cluster checks report unreachable ones.</summary>
    private static TunnelPeer[] Peers(ReadModels models)
    {
        var hosts = models.Hops.Current.Where(h => h.IsBeyond).Select(h => h.Address).ToHashSet();
        return
        [
            .. models
                .Cluster.Current.Members.Where(m =>
                    m is { IsSelf: false, Reachable: true, Ip: { } ip } && hosts.Contains(ip)
                )
                .Select(m => new TunnelPeer(NodeProblems.Name(m, models), m.Ip!.Value)),
        ];
    }

    private static string LinkOf(TunnelEnd self, ObservedKernel kernel) =>
        kernel.Addresses.FirstOrDefault(a => a.Address.Address == self.Address) is { } on
        && kernel.Link(on.LinkIndex) is { } link
            ? link.Name.Value
            : "LINK";
}

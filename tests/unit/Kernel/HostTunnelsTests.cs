using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using Xunit;

namespace IpvlanActors.Tests.Unit.Kernel;

public sealed class HostTunnelsTests
{
    /// <summary>The tunnel next hop encodes an IPv6 host's address in 32 bits, so two hosts can collide.</summary>
    [Fact]
    public void Tunnel_next_hop_collision_is_resolved_deterministically()
    {
        var (first, second) = ("2001:db8:60:995e:6496:4f48:d15c:6a07", "2001:db8:b4:be65:783f:c963:2e6a:4b45");
        Assert.Equal([first], GetTunnelHosts(first, second));
        Assert.Equal([first], GetTunnelHosts(second, first));
        Assert.Equal([first, "2001:db8::1"], GetTunnelHosts("2001:db8::1", first));
    }

    [Fact]
    public void Parent_may_send_only_to_its_own_subnets_and_probe_the_hosts()
    {
        var (eth0, vlan, unused) = (LinkName.Parse("eth0"), LinkName.Parse("eth0.20"), LinkName.Parse("eth1"));
        var (first, second, host) = (Prefix.Parse("10.1.0.0/16"), Prefix.Parse("10.2.0.0/16"), Ip.Parse("192.0.2.3"));
        var tunnels = HostTunnels.Create(
            new(Ip.Parse("198.51.100.1"), 4055),
            [Route.ViaTunnel(first, host, eth0), Route.ViaTunnel(second, host, vlan)],
            [(first, eth0), (second, vlan), (Prefix.Parse("10.3.0.0/16"), unused)],
            hasInnerAddresses: true
        )!;
        Assert.Equal(
            [new(eth0, first), new(vlan, second), new(Ownership.TunnelBridge, TunnelHop.InnerAddresses)],
            tunnels.Destinations.Where(d => !d.IsProbeOnly).OrderBy(d => d.Link)
        );
        Assert.Equal([eth0, vlan], tunnels.Destinations.Where(d => d.IsProbeOnly).Select(d => d.Link).Order());
    }

    private static IEnumerable<string> GetTunnelHosts(params string[] hosts) =>
        HostTunnels
            .Create(
                new(Ip.Parse("2001:db8::5"), 4055),
                hosts.Select(
                    (h, i) => Route.ViaTunnel(Prefix.Parse($"10.1.{i}.0/26"), Ip.Parse(h), LinkName.Parse("eth0"))
                ),
                []
            )!
            .Hosts.Select(h => h.ToString())
            .Order(StringComparer.Ordinal);
}

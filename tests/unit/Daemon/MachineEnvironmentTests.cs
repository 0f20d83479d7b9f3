using IpvlanActors.Daemon.Machine;
using Xunit;

namespace IpvlanActors.Tests.Unit.Daemon;

/// <summary>
/// Tests discovery of the host's routes and name servers, which automatically chosen subnets must not overlap.
/// </summary>
public class MachineEnvironmentTests
{
    [Fact]
    public void Route_table_parser_skips_default_routes_and_routes_to_whole_private_ranges()
    {
        const string Routes = """
            Iface	Destination	Gateway 	Flags	RefCnt	Use	Metric	Mask		MTU	Window	IRTT
            eth0	00000000	0100000A	0003	0	0	0	00000000	0	0	0
            ppp0	00000000	00000000	0001	0	0	50	00000000	0	0	0
            tun1	00000000	00000000	0001	0	0	0	00000080	0	0	0
            tun1	00000080	00000000	0001	0	0	0	00000080	0	0	0
            eth0	0000000A	00000000	0001	0	0	0	00FFFFFF	0	0	0
            wg0	000012AC	00000000	0001	0	0	0	0000FFFF	0	0	0
            wg0	090013AC	00000000	0005	0	0	0	FFFFFFFF	0	0	0
            eth0	000014AC	0200000A	0003	0	0	4213	0000FFFF	0	0	0
            eth0	0000000A	0200000A	0003	0	0	0	000000FF	0	0	0
            eth0	000010AC	0200000A	0003	0	0	0	0000F0FF	0	0	0
            *	000015AC	00000000	0201	0	0	4215	0000FFFF	0	0	0
            """;
        Assert.Equal(
            ["10.0.0.0/24", "172.18.0.0/16", "172.19.0.9/32", "172.20.0.0/16"],
            MachineEnvironment.ParseRoutedPrefixes(Routes.Split('\n')).Select(p => p.ToString())
        );
    }

    [Fact]
    public void Unreachable_default_route_is_ignored_when_choosing_the_default_link()
    {
        string[] routes =
        [
            "Iface	Destination	Gateway 	Flags	RefCnt	Use	Metric	Mask		MTU	Window	IRTT",
            "*	00000000	00000000	0200	0	0	0	00000000	0	0	0",
            "eth1	00000000	0100000A	0003	0	0	200	00000000	0	0	0",
            "eth0	00000000	0100000A	0003	0	0	100	00000000	0	0	0",
        ];
        Assert.Equal("eth0", MachineEnvironment.FindDefaultLink4(routes).ToString());
        Assert.Null(MachineEnvironment.FindDefaultLink4(routes[..2]));
    }

    [Fact]
    public void Name_servers_are_parsed_from_resolver_configuration()
    {
        string[] lines =
        [
            "# made by a tool",
            "nameserver 172.18.0.53",
            " nameserver\t2001:db8::53",
            "search lan",
            "nameserver",
            "nameserver fe80::1%eth0",
        ];
        Assert.Equal(
            ["172.18.0.53/32", "2001:db8::53/128"],
            MachineEnvironment.ParseNameServers(lines).Select(p => p.ToString())
        );
        // Reading the test machine's real files must not throw.
        Assert.NotNull(MachineEnvironment.GetUsedPrefixes().ToArray());
    }
}

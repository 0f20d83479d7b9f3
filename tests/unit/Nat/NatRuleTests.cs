using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Nat;

/// <summary>Tests the pure rules of NAT: options, port syntax, conflicts and stale connections.</summary>
public sealed class NatRuleTests
{
    [Fact]
    public void Ports_that_a_runtime_lists_singly_become_ranges_with_the_same_ports()
    {
        var random = new Random(61);
        var mappings = Enumerable
            .Range(10_000, 10_001)
            .Where(port => port != 15_000)
            .SelectMany(port => new[] { $"{port}:{port}/udp", $"{port}:{port}/tcp" })
            .Append("15000:80/tcp")
            .OrderBy(_ => random.Next())
            .ToList();

        var ports = PortRules.Read([.. mappings], [])!;

        Assert.Equal(5, ports.All.Count);
        Assert.Equal(mappings.Order(), ports.All.SelectMany(p => p.Split(), (_, p) => $"{p}").Order());
        Assert.Equal(ports, PortRules.Read([.. ports.ToString().Split(' ')], []));
    }

    [Theory]
    [InlineData("1-65535:1-65535/udp", "1-65535:1-65535/udp")]
    [InlineData("2000-3000:2000-3000 80:81 2500-4000:2500-4000", "2000-4000:2000-4000/tcp 80:81/tcp")]
    [InlineData("81-82:81-82 80:80", "81:81/tcp 82:82/tcp 80:80/tcp")]
    [InlineData("8080:80", "8080:80/tcp")]
    [InlineData("53:53/udp 53:53 53:53/tcp", "53:53/udp 53:53/tcp")]
    [InlineData("127.0.0.1:65534-65535:1-2", "127.0.0.1:65534:1/tcp 127.0.0.1:65535:2/tcp")]
    [InlineData("[::]:80:80 0.0.0.0:80:81", "[::]:80:80/tcp 0.0.0.0:80:81/tcp")]
    [InlineData("10.0.0.1:80:80 10.0.0.2:80:81", "10.0.0.1:80:80/tcp 10.0.0.2:80:81/tcp")]
    public void Ports_are_parsed(string text, string expected) =>
        Assert.Equal(expected, PortRules.Read([.. text.Split(' ')], [])?.ToString());

    [Theory]
    [InlineData("", "cannot publish port ''")]
    [InlineData("80", "The host port is required")]
    [InlineData("0:80", "from 1 to 65535")]
    [InlineData("65536:80", "from 1 to 65535")]
    [InlineData("80:80/sctp", "'80:80/sctp'")]
    [InlineData(":80:80", "':80:80'")]
    [InlineData("2001:db8::1:80:80", "'2001:db8::1:80:80'")]
    [InlineData("80:80/TCP", "'tcp' or 'udp', in lower case")]
    [InlineData("fd00::1:8603:80/udp", "IPv6 address in brackets")]
    [InlineData("localhost:8604:80", "must be an IPv4 address")]
    [InlineData("10.0.0.1:0:80", "from 1 to 65535")]
    [InlineData("81-80:81-80", "'81-80:81-80'")]
    [InlineData("80-81:80", "same length")]
    [InlineData("1-1025:2-1026", "at most 1024")]
    [InlineData("1-2000:1-2000 1999:80", "same host port")]
    [InlineData("80:80 10.0.0.1:80:81", "same host port")]
    [InlineData("10.0.0.1:80:80 0.0.0.0:80:81", "same host port")]
    public void Invalid_ports_are_refused(string text, string reason)
    {
        var refusals = new List<Refusal>();
        Assert.Null(PortRules.Read([.. text.Split(' ')], refusals));
        Assert.Contains(reason, Assert.Single(refusals).Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(PortProtocol.Udp, "192.0.2.9", "192.0.2.1", 53, true)]
    [InlineData(PortProtocol.Udp, "192.0.2.9", "192.0.2.1", 54, false)]
    [InlineData(PortProtocol.Tcp, "192.0.2.9", "192.0.2.1", 53, false)]
    [InlineData(PortProtocol.Udp, "192.0.2.1", "192.0.2.9", 53, false)]
    [InlineData(PortProtocol.Tcp, "10.9.0.2", "192.0.2.9", 80, true)]
    [InlineData(PortProtocol.Tcp, "10.9.0.2", "192.0.2.1", 80, false)]
    [InlineData(PortProtocol.Tcp, "10.9.0.2", "10.9.0.70", 80, false)]
    public void Only_untranslated_connections_that_a_rule_matches_are_stale(
        PortProtocol protocol,
        string source,
        string destination,
        ushort port,
        bool isStale
    )
    {
        var (host, subnet, target) = (Ip.Parse("192.0.2.1"), Prefix.Parse("10.9.0.0/24"), Ip.Parse("10.9.0.3"));
        var rules = new NatRules([subnet], [subnet], [new(new(PortProtocol.Udp, null, 53, 53), target)]);
        var connection = new TrackedConnection(protocol, Ip.Parse(source), Ip.Parse(destination), port)
        {
            ReplySource = Ip.Parse(destination),
            ReplyDestination = Ip.Parse(source),
        };
        Assert.Equal(isStale, rules.IsBypassedBy(connection, a => a == host));
        Assert.False(rules.IsBypassedBy(connection with { ReplySource = target }, a => a == host));
        Assert.Equal(
            isStale && destination == $"{host}",
            rules.IsBypassedBy(connection with { HasReply = true }, a => a == host)
        );
    }

    [Theory]
    [InlineData("10.9.0.2", "10.9.0.70", false, false)]
    [InlineData("10.8.0.2", "10.9.0.2", true, true)]
    [InlineData("10.9.0.2", "10.8.0.2", true, false)]
    [InlineData("192.0.2.7", "10.9.0.2", false, true)]
    [InlineData("192.0.2.2", "10.9.0.2", false, false)] // another host
    [InlineData("192.0.2.1", "10.9.0.2", false, false)] // this host
    [InlineData("10.9.0.2", "192.0.2.7", false, false)]
    public void Connection_ends_when_the_isolation_stops_admitting_it(
        string source,
        string destination,
        bool endsAtStart,
        bool endsAtUpdate
    )
    {
        var (web, routed, host) = (Prefix.Parse("10.9.0.0/24"), Prefix.Parse("10.8.0.0/24"), Ip.Parse("192.0.2.1"));
        var rules = new NatRules([web], [routed, web], [])
        {
            Openings = [new(web, web)],
            Hosts = [Ip.Parse("192.0.2.2")],
        };
        var previous = rules with
        {
            Openings = [new(web, web), new(routed, web), new(Prefix.Parse("192.0.2.0/24"), web)],
        };
        var connection = new TrackedConnection(PortProtocol.Tcp, Ip.Parse(source), Ip.Parse(destination), 80)
        {
            ReplySource = Ip.Parse(destination),
        };
        Assert.Equal(endsAtStart, rules.Revokes(null, connection, a => a == host));
        Assert.Equal(endsAtUpdate, rules.Revokes(previous, connection, a => a == host));
    }

    [Theory]
    [InlineData("nat=on", "nat=on", false)]
    [InlineData("nat=on", "nat=on nat_allow=from", true)]
    [InlineData("nat=on", "nat=on nat_allow=10.0.0.0/8", true)]
    [InlineData("nat=on nat_allow=to", "nat=on", false)]
    [InlineData("nat=on", "nat=on policy=closed", true)]
    [InlineData("nat=on", "nat=on policy=audit", false)]
    [InlineData("nat=on policy=closed", "nat=on", false)]
    [InlineData("nat=on policy=closed", "ipvlan_mode=l3", true)]
    [InlineData("nat=on", "ipvlan_mode=l2", true)]
    [InlineData("nat=on", "ipvlan_mode=l3", false)]
    [InlineData("nat=on nat_allow=to", "ipvlan_mode=l3", true)]
    [InlineData("ipvlan_mode=l3", "nat=on", false)]
    [InlineData("ipvlan_mode=l3", "ipvlan_mode=l3", true)]
    public void Network_reaches_another_only_if_that_is_opened(string source, string target, bool isAllowed)
    {
        var client = NetworkSpecReader.Read(Request($"parent=eth0 {source}")).Spec! with { Name = "from" };
        var server = NetworkSpecReader.Read(Request($"parent=eth0 {target}")).Spec! with { Name = "to" };
        Assert.Equal(isAllowed, NatReach.Allows(client, server));
        Assert.Equal(isAllowed && !client.HasNat, NatReach.Allows(client with { Internal = true }, server));
    }

    [Theory]
    [InlineData(80, "10.9.0.3", false)]
    [InlineData(80, "10.9.0.4", true)]
    [InlineData(80, "172.17.0.2", false)] // Docker's bridge
    [InlineData(81, "10.9.0.4", false)] // a NodePort
    public void Connection_to_a_published_port_is_misdirected_if_it_leads_to_another_container(
        ushort port,
        string server,
        bool isMisdirected
    )
    {
        var (host, subnet, client) = (Ip.Parse("192.0.2.1"), Prefix.Parse("10.9.0.0/24"), Ip.Parse("192.0.2.9"));
        var rules = new NatRules([subnet], [subnet], [new(new(PortProtocol.Tcp, null, 80, 80), Ip.Parse("10.9.0.3"))]);
        var connection = new TrackedConnection(PortProtocol.Tcp, client, host, port)
        {
            ReplySource = Ip.Parse(server),
            ReplyDestination = client,
        };
        Assert.Equal(isMisdirected, rules.IsMisdirected(connection, a => a == host));
    }

    [Theory]
    [InlineData("nat=only", "[::]:80:80", "", null)]
    [InlineData("nat=full", "[::1]:80:80", "docker", null)]
    [InlineData("nat=on", "[::1]:80:80", "", null)]
    [InlineData("nat=only policy=audit", "[::]:80:80", "", "hide the clients")]
    [InlineData("nat=only", "[::]:80:80", "podman", "may bind the port")]
    [InlineData("nat=only", "[::]:1-2000:1-2000", "", "limited to 1024")]
    public void IPv6_port_of_an_IPv4_network_needs_a_relay(string options, string port, string runtime, string? reason)
    {
        var network = NetworkSpecReader.Read(Request($"parent=eth0 {options}")).Spec!;
        var refusal = PortRules.CheckNetwork(PortRules.Read([port], [])!, network, runtime);
        Assert.Matches(reason ?? "^$", refusal?.Text ?? "");
    }

    [Theory]
    [InlineData("nat_allow=192.0.2.0/24", "it requires nat=on")]
    [InlineData("nat=on nat_allow=192.0.2.1,192.0.2.300", "'192.0.2.300' is not valid")]
    [InlineData("nat=on nat_allow=192.0.2.1-192.0.2.9", "'192.0.2.1-192.0.2.9' is not valid")]
    [InlineData("nat=on nat_allow=192.0.2.7/24", "without host bits")]
    [InlineData("com.docker.network.host_ipv4=192.0.2.7", "it requires nat=on")]
    [InlineData("nat=on com.docker.network.host_ipv4=fd00::7", "Use an IPv4 address")]
    public void Invalid_exception_or_outgoing_address_is_refused(string options, string reason) =>
        Assert.Matches(reason, Assert.Single(NetworkSpecReader.Read(Request($"parent=eth0 {options}")).Refusals).Text);

    private static NetworkRequest Request(string options) =>
        TestNode
            .BuildCreate("web", "10.9.0.0/24", [.. options.Split(' ').Select(o => (o.Split('=')[0], o.Split('=')[1]))])
            .Request;
}

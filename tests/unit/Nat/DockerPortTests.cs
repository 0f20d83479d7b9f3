using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Tests.Unit.Docker;
using Xunit;

namespace IpvlanActors.Tests.Unit.Nat;

public sealed class DockerPortTests : DockerPluginTestBase
{
    [Fact]
    public async Task Docker_port_is_published_from_the_join_on_and_after_a_restart()
    {
        await CreateNetwork('a', "10.1.0.0/24", ("parent", "eth0"), ("nat", "on"));
        await CallOk("NetworkDriver.CreateEndpoint", Endpoint('a', 'b', "10.1.0.2/24", options: Ports(8080, 8080)));
        Assert.Empty(Machine.Kernel.Nat!.Forwards);
        await CallOk("NetworkDriver.Join", Join('a', 'b'));
        var rules = Machine.Kernel.Nat;
        Assert.Equal("127.0.0.1:8080:53/udp", Assert.Single(rules.Forwards).Port.ToString());

        await Machine.Stop();
        Machine.Kernel.FlushRuleset();
        await Restart();
        Assert.Equal(rules, Machine.Kernel.Nat);
    }

    [Theory]
    [InlineData(0, 0, 61000)]
    [InlineData(8080, 8090, 8080)]
    public async Task Host_port_is_chosen_among_those_without_a_socket_or_an_endpoint(int first, int last, int lowest)
    {
        await CreateNetwork('a', "10.1.0.0/24", ("parent", "eth0"), ("nat", "on"));
        Machine.Kernel.BoundPorts.Add((ushort)lowest);

        await Task.WhenAll(
            "23".Select(n =>
                CallOk("NetworkDriver.CreateEndpoint", Endpoint('a', n, $"10.1.0.{n}/24", options: Ports(first, last)))
            )
        );

        Assert.Equal(
            [$"127.0.0.1:{lowest + 1}:53/udp", $"127.0.0.1:{lowest + 2}:53/udp"],
            Node.View.Endpoints.Values.Select(e => $"{e.Spec.Published}").Order(StringComparer.Ordinal)
        );
    }

    [Fact]
    public async Task Too_many_ports_are_refused_before_any_is_chosen()
    {
        await CreateNetwork('a', "10.1.0.0/24", ("parent", "eth0"), ("nat", "on"));
        var bindings = Enumerable.Repeat("""{"Proto":17,"Port":53,"HostPort":8080,"HostPortEnd":8081}""", 1025);
        var options = $$"""{"com.docker.network.portmap":[{{string.Join(',', bindings)}}]}""";
        var error = await CallForError(
            "NetworkDriver.CreateEndpoint",
            Endpoint('a', 'b', "10.1.0.2/24", options: options)
        );
        Assert.Contains("at most 1024 ports", error, StringComparison.Ordinal);
    }

    [Fact]
    public void Overlapping_ranges_are_refused_before_they_are_split_into_ports()
    {
        var ranges =
            from first in Enumerable.Range(1, 200)
            from last in Enumerable.Range(775, 250)
            select $"{first}-{last}:{first}-{last}";
        var refusals = new List<Refusal>();
        Assert.Null(PortRules.Read([.. ranges], refusals));
        Assert.Contains("the limit is 1000000", Assert.Single(refusals).Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Range_without_a_free_host_port_is_refused()
    {
        await CreateNetwork('a', "10.1.0.0/24", ("parent", "eth0"), ("nat", "on"));
        Machine.Kernel.BoundPorts.Add(8080);
        Machine.Kernel.BoundPorts.Add(8081);
        var request = Endpoint('a', 'b', "10.1.0.2/24", options: Ports(8080, 8081));
        var error = await CallForError("NetworkDriver.CreateEndpoint", request);
        Assert.Contains("every host port in that range is in use", error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Ports_are_published_while_the_network_is_the_gateway_also_across_restarts()
    {
        await CreateNetwork('a', "10.1.0.0/24", ("parent", "eth0"), ("nat", "on"));
        await CallOk("NetworkDriver.CreateEndpoint", Endpoint('a', 'b', "10.1.0.2/24"));
        await CallOk("NetworkDriver.Join", Join('a', 'b'));
        var request = Endpoint('a', 'b', "", options: Ports(0, 0));

        await CallOk("NetworkDriver.ProgramExternalConnectivity", request);
        await CallOk("NetworkDriver.ProgramExternalConnectivity", request);

        Assert.Equal("127.0.0.1:61000:53/udp", Assert.Single(Machine.Kernel.Nat!.Forwards).Port.ToString());
        await Machine.Stop();
        await Restart();
        Assert.Single(Machine.Kernel.Nat.Forwards);

        await CallOk("NetworkDriver.RevokeExternalConnectivity", IdRequest('a', 'b'));
        Assert.Empty(Machine.Kernel.Nat.Forwards);
        await Machine.Stop();
        await Restart();
        Assert.Null(Assert.Single(Node.View.Endpoints).Value.Spec.Published);
    }

    [Fact]
    public async Task Container_in_two_networks_publishes_a_port_until_its_gateway_changes()
    {
        foreach (var (network, subnet) in new[] { ('a', "10.1.0"), ('c', "10.2.0") })
        {
            await CreateNetwork(network, $"{subnet}.0/24", ("parent", "eth0"), ("nat", "on"));
            var request = Endpoint(network, network, $"{subnet}.2/24", options: Ports(8080, 8080));
            await CallOk("NetworkDriver.CreateEndpoint", request);
            await CallOk("NetworkDriver.Join", Join(network, network));
        }

        Assert.Single(Machine.Kernel.Nat!.Reserved);
        await CallOk("NetworkDriver.RevokeExternalConnectivity", IdRequest('a', 'a'));
        Assert.Empty(Machine.Kernel.Nat.Reserved);

        await CallOk("NetworkDriver.ProgramExternalConnectivity", Endpoint('c', 'c', "", options: Ports(8080, 8080)));
        Assert.Equal("10.2.0.2", $"{Assert.Single(Machine.Kernel.Nat.Forwards).Target}");
    }

    [Fact]
    public async Task Port_leads_to_the_network_with_the_default_route_even_if_it_was_joined_later()
    {
        foreach (var (network, subnet, route) in new[] { ('a', "10.1.0", "no"), ('c', "10.2.0", "yes") })
        {
            await CreateNetwork(network, $"{subnet}.0/24", ("parent", "eth0"), ("nat", "on"), ("default_route", route));
            var request = Endpoint(network, network, $"{subnet}.2/24", options: Ports(8080, 8080));
            await CallOk("NetworkDriver.CreateEndpoint", request);
            await CallOk("NetworkDriver.Join", Join(network, network));
        }

        Assert.Equal("10.2.0.2", $"{Machine.Kernel.Nat!.Forwards[0].Target}");
    }

    [Fact]
    public async Task Long_range_survives_a_restart_and_is_avoided_when_a_host_port_is_chosen()
    {
        await CreateNetwork('a', "10.1.0.0/24", ("parent", "eth0"), ("nat", "full"));
        var mappings = Enumerable
            .Range(49152, 16384)
            .Select(port => $$"""{"Proto":17,"Port":{{port}},"HostPort":{{port}},"HostPortEnd":{{port}}}""");
        var options = $$"""{"com.docker.network.portmap":[{{string.Join(',', mappings)}}]}""";
        await CallOk("NetworkDriver.CreateEndpoint", Endpoint('a', 'b', "10.1.0.2/24", options: options));

        await Machine.Stop();
        await Restart();

        Assert.Equal("49152-65535:49152-65535/udp", $"{Assert.Single(Node.View.Endpoints).Value.Spec.Published}");
        await CallOk("NetworkDriver.CreateEndpoint", Endpoint('a', 'c', "10.1.0.3/24", options: Ports(0, 0)));
        Assert.Contains("127.0.0.1:32768:53/udp", Node.View.Endpoints.Values.Select(e => $"{e.Spec.Published}"));
    }

    private static string Ports(int first, int last) =>
        $$"""
            {"com.docker.network.portmap":[{"Proto":17,"Port":53,"HostIP":"127.0.0.1","HostPort":{{first}},"HostPortEnd":{{last}}}]}
            """;
}

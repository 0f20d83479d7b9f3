using System.Text.Json.Nodes;
using IpvlanActors.Runtime.Watching;
using Xunit;

namespace IpvlanActors.Tests.Unit.Cni;

public sealed partial class PodmanTests
{
    [Fact]
    public async Task Ports_are_published_on_a_NAT_network_although_Podman_has_bound_them()
    {
        var network = await CreateNetwork("""{"subnet":"10.1.0.0/16"}""", """{"parent":"eth0","nat":"on"}""");
        _cni.Host.Container("c1");
        _cni.Host.Kernel.BoundPorts.Add(8080);
        var ports = JsonNode.Parse(
            """[{"host_ip":"","host_port":8080,"container_port":80,"protocol":"tcp,udp","range":2}]"""
        );
        using var warnings = new MemoryStream();
        (await Run(Container(network, ("port_mappings", ports)), ["setup", "/run/netns/c1"], warnings)).Result();
        Assert.Equal(
            ["8080:80/tcp", "8081:81/tcp", "8080:80/udp", "8081:81/udp"],
            _cni.Host.Kernel.Nat!.Forwards.Select(f => f.Port.ToString())
        );
        Assert.Equal(0, warnings.Length);
    }

    [Fact]
    public async Task Internal_NAT_network_gets_no_ports_no_gateway_and_no_warning()
    {
        var definition = Network("""{"subnet":"10.1.0.0/16"}""", """{"parent":"eth0","nat":"on","metric":"50"}""");
        definition["internal"] = true;
        var ports = JsonNode.Parse(
            """[{"host_ip":"","host_port":8080,"container_port":80,"protocol":"tcp","range":1}]"""
        );
        using var warnings = new MemoryStream();
        _cni.Host.Container("c1");

        var network = (await Run(definition, ["create"], warnings)).Result();
        var result = await Run(Container(network, ("port_mappings", ports)), ["setup", "/run/netns/c1"], warnings);

        Assert.Null(result.Result()["interfaces"]!["eth0"]!["subnets"]![0]!["gateway"]);
        var endpoint = Assert.Single(_cni.Node.View.Endpoints).Value;
        Assert.Null(endpoint.Spec.Published);
        Assert.DoesNotContain(StateItems.GetRoutes(endpoint, _cni.Node.Context.ReadModels), r => r.IsDefault);
        Assert.Equal(0, warnings.Length);
    }

    [Fact]
    public async Task NAT_network_reports_its_gateway_and_accepts_a_MAC_address()
    {
        var network = await CreateNetwork("""{"subnet":"10.1.0.0/16"}""", """{"parent":"eth0","nat":"on"}""");
        _cni.Host.Container("c1");
        var parent = _cni.Host.Kernel.Observe([]).Links.Single(l => l.Name.Value == "eth0").Mac;

        // The third is what 'podman network reload' requests for a container from version 1.2.
        foreach (
            var (requested, expected) in new[]
            {
                ("", "02:d4:"),
                ("02:AA:00:00:00:01", "02:aa:00:00:00:01"),
                (parent, "02:d4:"),
            }
        )
        {
            var container = Container(network);
            container["network_options"]!["static_mac"] = requested;
            var link = (await Run(container, "setup", "/run/netns/c1")).Result()["interfaces"]!["eth0"]!;
            Assert.StartsWith(expected, $"{link["mac_address"]}", StringComparison.Ordinal);
            Assert.Equal("10.1.0.1", $"{link["subnets"]![0]!["gateway"]}");
            await Run(container, "teardown", "/run/netns/c1");
        }
    }
}

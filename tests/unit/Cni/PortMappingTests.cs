using System.Text;
using System.Text.Json.Nodes;
using Xunit;

namespace IpvlanActors.Tests.Unit.Cni;

/// <summary>Tests the <c>portMappings</c> capability, which Kubernetes fills from <c>hostPort</c>.</summary>
public sealed class PortMappingTests : IAsyncLifetime
{
    private const string Mappings = """
        {"portMappings":[{"hostPort":8080,"containerPort":80,"protocol":"tcp"},{"containerPort":81},
          {"HostPort":53,"ContainerPort":53,"Protocol":"UDP","HostIP":"10.0.0.1"}]}
        """;

    private CniNode _cni = null!;

    public async Task InitializeAsync()
    {
        _cni = await CniNode.Start();
        _cni.Host.Container("c1");
    }

    public Task DisposeAsync() => _cni.DisposeAsync().AsTask();

    [Fact]
    public async Task ADD_publishes_the_ports_on_a_NAT_network()
    {
        var result = await _cni.AddOrThrow(Conf(hasNat: true), "c1");
        Assert.Equal(["8080:80/tcp", "10.0.0.1:53:53/udp"], _cni.Host.Kernel.Nat!.Forwards.Select(f => $"{f.Port}"));
        Assert.Equal(0, (await _cni.Check(Conf(hasNat: true), result, "c1")).Exit);
    }

    [Fact]
    public async Task ADD_joins_a_NAT_network_with_any_spelling_and_reports_its_gateway_and_MAC_address()
    {
        _cni.Host.Container("c2");
        var first = await _cni.AddOrThrow(_cni.Conf(keys: [("nat", "only")]), "c1");
        var conf = _cni.Conf(keys: [("nat", true), ("mode", "l3s"), ("mac", "02:aa:00:00:00:01")]);

        var second = await _cni.AddOrThrow(conf, "c2");

        Assert.StartsWith("02:d4:", $"{first["interfaces"]![0]!["mac"]}", StringComparison.Ordinal);
        Assert.Equal("02:aa:00:00:00:01", $"{second["interfaces"]![0]!["mac"]}");
        var gateway = $"{Assert.Single(_cni.Node.View.Networks).Value.Spec!.Subnets[0].Gateway}";
        Assert.Equal(gateway, $"{second["ips"]![0]!["gateway"]}");
        Assert.Contains(second["routes"]!.AsArray(), r => $"{r!["dst"]} {r["gw"]}" == $"0.0.0.0/0 {gateway}");
        Assert.Equal(0, (await _cni.Check(conf, second, "c2")).Exit);
    }

    [Fact]
    public async Task ADD_refuses_a_host_address_and_warns_of_other_ports_if_the_configuration_omits_NAT()
    {
        var conf = Conf(hasNat: false);
        conf.Remove("nat");
        using var warnings = new MemoryStream();
        Assert.Equal(7, (await _cni.Add(conf, "c1")).Error().Code);
        conf["runtimeConfig"]!["portMappings"]!.AsArray().RemoveAt(2);

        (await _cni.Run("ADD", conf, "c1", warnings: warnings)).Result();

        Assert.Contains(
            "portMappings has no effect",
            Encoding.UTF8.GetString(warnings.ToArray()),
            StringComparison.Ordinal
        );
        Assert.Null(Assert.Single(_cni.Node.View.Endpoints).Value.Spec.Published);
    }

    [Fact]
    public async Task ADD_fails_if_the_configuration_disables_NAT()
    {
        Assert.Equal(7, (await _cni.Add(Conf(hasNat: false), "c1")).Error().Code);
        Assert.Empty(_cni.Node.View.Endpoints);
    }

    private JsonObject Conf(bool hasNat) =>
        _cni.Conf(keys: [("nat", hasNat), ("runtimeConfig", CniNode.ParseObject(Mappings))]);
}

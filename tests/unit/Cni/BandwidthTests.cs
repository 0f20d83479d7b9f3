using System.Text.Json.Nodes;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Runtime.Health;
using Xunit;

namespace IpvlanActors.Tests.Unit.Cni;

/// <summary>Tests the <c>bandwidth</c> capability, which Kubernetes populates from pod annotations.</summary>
public sealed class BandwidthTests : IAsyncLifetime
{
    private const string WarningStart = "pods run without a requested bandwidth limit: ";

    private CniNode _cni = null!;

    public async Task InitializeAsync() => _cni = await CniNode.Start();

    public Task DisposeAsync() => _cni.DisposeAsync().AsTask();

    /// <summary>The burst values are the ones containerd and CRI-O send to mean "unspecified".</summary>
    [Theory]
    [InlineData("""{"ingressRate":100000000,"ingressBurst":20000000}""", "ingress 100mbit (burst 20mbit)")]
    [InlineData("""{"ingressRate":100000000,"ingressBurst":4294967295}""", "ingress 100mbit (burst 25mbit)")]
    [InlineData("""{"IngressRate":100000000,"IngressBurst":4294967295}""", "ingress 100mbit (burst 25mbit)")]
    [InlineData("""{"egressRate":10000000,"egressBurst":34359738360}""", "egress 10mbit (burst 2.5mbit)")]
    [InlineData(
        """{"ingressRate":1000000,"egressRate":10000000000}""",
        "ingress 1mbit (burst 1mbit), egress 10gbit (burst 2.5gbit)"
    )]
    [InlineData("""{"ingressRate":0,"ingressBurst":0,"egressRate":0,"egressBurst":0}""", null)]
    [InlineData("""{"unshapedSubnets":[]}""", null)]
    public async Task ADD_applies_the_bandwidth_limits_requested_by_the_runtime(string bandwidth, string? limits)
    {
        _cni.Host.Container("c1");
        var conf = _cni.Conf(keys: ("runtimeConfig", CniNode.ParseObject($$"""{"bandwidth":{{bandwidth}}}""")));
        var result = await _cni.AddOrThrow(conf, "c1");
        Assert.Equal(limits, Assert.Single(_cni.Node.View.Endpoints).Value.Spec.Bandwidth?.ToString());
        Assert.Equal(0, (await _cni.Check(conf, result, "c1")).Exit);
        if (limits is null)
            return;
        _cni.Node.KernelGate.IsReadOnly = true;
        _cni.Host.Kernel.SetBandwidth("/run/netns/c1", "eth0", new Bandwidth(null, null));
        Assert.Equal(101, (await _cni.Check(conf, result, "c1")).Error().Code);
        _cni.Node.KernelGate.IsReadOnly = false;
    }

    [Theory]
    [InlineData("""{"ingressRate":"10M"}""", 7, "ingressRate: must be an integer")]
    [InlineData("""{"ingressRate":1000}""", 7, "--ingress-rate 1000: must be between 20kbit")]
    [InlineData("""{"egressBurst":1000000}""", 7, "requires --egress-rate")]
    [InlineData("""{"egressRate":1000000,"shapedSubnets":["10.0.0.0/8"]}""", 2, "Remove shapedSubnets")]
    public async Task ADD_with_invalid_limits_fails_without_creating_an_endpoint(
        string bandwidth,
        int code,
        string text
    )
    {
        _cni.Host.Container("c1");
        var (actualCode, message) = (
            await _cni.Add(
                _cni.Conf(keys: ("runtimeConfig", CniNode.ParseObject($$"""{"bandwidth":{{bandwidth}}}"""))),
                "c1"
            )
        ).Error();
        Assert.Equal(code, actualCode);
        Assert.Contains(text, message, StringComparison.Ordinal);
        Assert.Empty(_cni.Node.View.Endpoints);
    }

    [Theory]
    [InlineData("l3", 1_000_000, 0, "ingress 1mbit (burst 1mbit)", null)]
    [InlineData("l3s", 1_000_000, 0, null, "ingress")]
    [InlineData("l3s", 1_000_000, 2_000_000, "egress 2mbit (burst 1mbit)", "ingress")]
    [InlineData("l3", 1_000_000, 1000, "ingress 1mbit (burst 1mbit)", "egress")]
    [InlineData("l3", 0, 1000, null, "egress")]
    [InlineData("l3", 1000, 1000, null, "both")]
    public async Task ADD_omits_only_the_optional_limits_that_are_invalid(
        string mode,
        int ingress,
        int egress,
        string? limits,
        string? omitted
    )
    {
        await AddPod(CreateOptionalConf(mode, ingress, egress));

        Assert.Equal(limits, Assert.Single(_cni.Node.View.Endpoints).Value.Spec.Bandwidth?.ToString());
        Assert.Equal(omitted is null ? null : $"{WarningStart}shop/web ({omitted})", FindWarning());
    }

    [Fact]
    public async Task ADD_omits_an_optional_limit_whose_module_is_missing()
    {
        var fault = KernelText.LimitsUnsupportedFault("tc filter add", null);
        for (var attempt = 0; attempt < 20; attempt++)
            _cni.Host.Kernel.FailNext(op => op is PlugSlave { Slave.Spec.Bandwidth.Ingress: not null }, fault);

        await AddPod(CreateOptionalConf("l3", 1_000_000, 2_000_000));

        Assert.Equal($"{WarningStart}shop/web (ingress)", FindWarning());
    }

    [Fact]
    public async Task Omitted_limit_is_reported_across_a_restart_until_DEL()
    {
        var conf = CreateOptionalConf("l3s", 1_000_000, 2_000_000);
        await AddPod(conf);
        await _cni.KillNode();
        await _cni.StartNode();

        var limits = Assert.Single(_cni.Node.View.Endpoints).Value.Spec.Bandwidth;
        Assert.Equal("egress 2mbit (burst 1mbit)", limits?.ToString());
        Assert.Equal($"{WarningStart}shop/web (ingress)", FindWarning());
        Assert.Equal(0, (await _cni.Delete(conf, "c1")).Exit);
        Assert.Null(FindWarning());
    }

    private JsonObject CreateOptionalConf(string mode, int ingress, int egress)
    {
        var limits = new JsonObject { ["ingressRate"] = ingress, ["egressRate"] = egress };
        var runtime = new JsonObject { ["bandwidth"] = limits };
        return _cni.Conf(keys: [("mode", mode), ("bandwidthOptional", true), ("runtimeConfig", runtime)]);
    }

    private Task<JsonNode> AddPod(JsonObject conf)
    {
        _cni.Host.Container("c1");
        return _cni.AddOrThrow(conf, "c1", "IgnoreUnknown=1;K8S_POD_NAMESPACE=shop;K8S_POD_NAME=web");
    }

    private string? FindWarning() =>
        NodeHealth
            .Evaluate(_cni.Node.DaemonNode.Context.ReadModels)
            .SingleOrDefault(c => c.Code == HealthCodes.BandwidthUnenforced)
            ?.Text;
}

using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Endpoints;

/// <summary>Tests parsing and enforcement of endpoint bandwidth limits.</summary>
public sealed class BandwidthTests : IAsyncLifetime
{
    private const string Web = "/run/netns/web";
    private const long Mega = 1_000_000;
    private static readonly Bandwidth Limits = new(new(100 * Mega, 25 * Mega), new(1000 * Mega, 250 * Mega));
    private readonly TestHost _host = new();
    private TestNode _node = null!;

    public async Task InitializeAsync()
    {
        _node = await _host.Start();
        await _node.Create("one", "192.168.1.0/24", ("parent", "eth0"));
        _host.Container("web");
    }

    public Task DisposeAsync() => _host.DisposeAsync().AsTask();

    [Theory]
    [InlineData("0", 0)]
    [InlineData("64000", 64_000, "64kbit")]
    [InlineData("64000bit", 64_000, "64kbit")]
    [InlineData("100mbit", 100_000_000)]
    [InlineData("2.5Gbit", 2_500_000_000, "2.5gbit")]
    [InlineData("1tbit", 1_000_000_000_000)]
    [InlineData("1234567", 1_234_567, "1234567bit")]
    public void Bit_counts_are_parsed_and_formatted_with_tc_units(string text, long bits, string? formatted = null)
    {
        Assert.True(BitCount.TryParse(text, out var parsed));
        Assert.Equal((bits, formatted ?? text), (parsed, BitCount.Format(parsed)));
    }

    [Theory]
    [InlineData("")]
    [InlineData("mbit")]
    [InlineData("100M")]
    [InlineData("100 mbit")]
    [InlineData("-1mbit")]
    [InlineData("1e3mbit")]
    [InlineData("0.5")]
    [InlineData("99999999999tbit")]
    [InlineData("99999999999999999999999999999999999999")]
    public void Malformed_bit_count_is_rejected(string text) => Assert.False(BitCount.TryParse(text, out _));

    [Fact]
    public async Task Limits_survive_a_restart_and_are_restored_by_a_repair()
    {
        await _node.AssertSuccess<EndpointReply>(Join(100 * Mega, 0, 1000 * Mega, 0));
        Assert.Equal(Limits, ObserveLimits());

        await _node.Stop();
        _host.Kernel.SetBandwidth(Web, "eth0", null);
        _node = await _host.Start();
        Assert.Null(ObserveLimits());
        await _node.AssertSuccess<EndpointReply>(new RepairEndpointCommand("web"));
        Assert.Equal(Limits, ObserveLimits());

        _host.Kernel.SetBandwidth(Web, "eth0", Limits with { Ingress = new(200 * Mega, 25 * Mega) });
        Assert.Contains(
            "limited to ingress 100mbit (burst 25mbit), egress 1gbit (burst 250mbit).",
            (await _node.AssertRefused(new CheckEndpointCommand("web", "one"))).Text,
            StringComparison.Ordinal
        );
        await _node.AssertSuccess<EndpointReply>(new RepairEndpointCommand("web"));
        Assert.Equal(Limits, ObserveLimits());
        await _node.AssertSuccess<EndpointReply>(new CheckEndpointCommand("web", "one"));
    }

    [Fact]
    public async Task External_limit_is_kept_in_a_direction_that_the_endpoint_does_not_limit()
    {
        await _node.Join("one", "web");
        _host.Kernel.SetBandwidth(Web, "eth0", Limits);
        await _node.Reconcile();
        Assert.Equal(Limits, ObserveLimits());

        _host.Container("half");
        await _node.AssertSuccess<EndpointReply>(Join(0, 0, 1000 * Mega, 0) with { Netns = "half", Name = "half" });
        _host.Kernel.SetBandwidth("/run/netns/half", "eth0", Limits);
        Assert.Empty((await _node.Reconcile()).Problems);
        Assert.Equal(Limits, ObserveLimits("/run/netns/half"));
    }

    [Theory]
    [InlineData(19_999, 0, "--ingress-rate 19999: must be between 20kbit and 1tbit")]
    [InlineData(-1, 0, "--ingress-rate -1: must be between 20kbit")]
    [InlineData(2_000_000_000_000, 0, "--ingress-rate 2000000000000: must be between 20kbit and 1tbit")]
    [InlineData(0, 5_000_000, "--ingress-burst 5mbit: requires --ingress-rate")]
    [InlineData(100_000_000, 8000, "--ingress-burst 8000: must be between 1mbit and 6gbit (bits) at a rate of 100mbit")]
    [InlineData(100_000_000, 6_000_000_001, "The default is 25mbit")]
    public async Task Invalid_limit_is_refused(long rate, long burst, string text)
    {
        var refusal = await _node.AssertRefusedWithoutChanges(Join(rate, burst, 0, 0));
        Assert.Equal(RefusalCodes.BandwidthInvalid, refusal.Code);
        Assert.Contains(text, refusal.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task NAT_network_supports_ingress_limits_whichever_mode_it_names()
    {
        await _node.Create("shop", "10.1.0.0/16", ("parent", "eth0"), ("nat", "on"), ("ipvlan_mode", "l3s"));
        await _node.AssertSuccess<EndpointReply>(Join(100 * Mega, 0, 0, 0) with { Network = "shop" });
        Assert.Equal(new Bandwidth(Limits.Ingress, null), ObserveLimits());
    }

    [Fact]
    public async Task L3S_supports_only_egress_limits()
    {
        await _node.Create("strict", "10.1.0.0/16", ("parent", "eth0.7"), ("ipvlan_mode", "l3s"));
        var refusal = await _node.AssertRefusedWithoutChanges(Join(100 * Mega, 0, 0, 0) with { Network = "strict" });
        Assert.Equal(RefusalCodes.BandwidthInvalid, refusal.Code);
        Assert.Contains("network strict uses mode l3s", refusal.Text, StringComparison.Ordinal);
        await _node.AssertSuccess<EndpointReply>(Join(0, 0, 100 * Mega, 0) with { Network = "strict" });
        Assert.Equal(new Bandwidth(null, Limits.Ingress), ObserveLimits());
    }

    /// <summary>
    /// The default burst size grows with the rate, so extreme rates reach its lower and upper bounds.
    /// </summary>
    [Fact]
    public async Task Default_burst_size_stays_within_bounds_for_the_lowest_and_highest_rates()
    {
        await _node.AssertSuccess<EndpointReply>(Join(RateLimit.MinRate, 0, RateLimit.MaxRate, 0));
        Assert.Equal(
            new Bandwidth(new(RateLimit.MinRate, Mega), new(RateLimit.MaxRate, uint.MaxValue * 8L)),
            ObserveLimits()
        );
    }

    private static JoinEndpointCommand Join(long ingress, long ingressBurst, long egress, long egressBurst) =>
        TestNode.BuildJoin("one", "web") with
        {
            Spec = new() { Bandwidth = Bandwidth.Create(ingress, ingressBurst, egress, egressBurst) },
        };

    private Bandwidth? ObserveLimits(string path = Web) =>
        Assert
            .Single(_host.Kernel.Observe([_host.Kernel.ResolveSandbox(path).Sandbox!]).Sandboxes.Single().Slaves)
            .Bandwidth;
}

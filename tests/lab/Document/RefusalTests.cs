using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Document;

/// <summary>
/// Verifies that a rejected command exits with code 1, names the input and the violated rule, and changes neither the
/// journal nor the kernel.
/// </summary>
public class RefusalTests(RefusalTests.ExistingNetworkFixture fixture)
    : IClassFixture<RefusalTests.ExistingNetworkFixture>
{
    /// <summary>
    /// Arguments for <c>network create</c>, the input that the error must name, and a regex for the rule.
    /// </summary>
    public static TheoryData<string, string, string> BadNetworks =>
        new()
        {
            // options
            { "--subnet=192.168.113.0/24 -o parent=eth0 -o ipvlan_mode=bogus bad", "bogus", "l2.*l3" },
            { "--subnet=192.168.113.0/24 -o parent=eth0 -o ipvlan_flag=bogus bad", "bogus", "bridge.*private.*vepa" },
            { "--subnet=192.168.113.0/24 -o parent=eth0 -o bogus=1 bad", "bogus", "unknown network option" },
            { "--subnet=192.168.113.0/24 -o parent=eth0 -o mtu=12 bad", "12", "68 to 65535" },
            { "--subnet=192.168.113.0/24 -o parent=eth0 -o mtu=abc bad", "abc", "68 to 65535" },
            // Invalid parent links, which are rejected before any change is made.
            { "--subnet=192.168.113.0/24 -o parent=lo bad", "parent=lo", "loopback" },
            { "--subnet=192.168.113.0/24 -o parent=lo.10 bad", "lo.10", "loopback" },
            { "--subnet=192.168.113.0/24 -o parent=nope bad", "nope", "not found" },
            { "--subnet=192.168.113.0/24 -o parent=nope.10 bad", "nope", "base interface nope was not found" },
            { "--subnet=192.168.113.0/24 -o parent=eth0.0 bad", "eth0.0", "1.*4094" },
            { "--subnet=192.168.113.0/24 -o parent=eth0.4095 bad", "4095", "1.*4094" },
            { "--subnet=192.168.113.0/24 -o parent=eth0.abc bad", "abc", "valid vlan id" },
            { "--subnet=192.168.113.0/24 -o parent=averylongname0.10 bad", "averylongname0.10", "15" },
            // subnets, gateways, ranges and auxiliary addresses
            { "--subnet=192.168.113.0/33 -o parent=eth0 bad", "192.168.113.0/33", "CIDR" },
            { "--subnet=nonsense -o parent=eth0 bad", "nonsense", "CIDR" },
            {
                "--subnet=192.168.113.0/24 --subnet=192.168.113.128/25 -o parent=eth0 bad",
                "192.168.113.128/25",
                "overlap"
            },
            {
                "--subnet=192.168.113.0/24 --gateway=192.168.114.1 -o parent=eth0 bad",
                "192.168.114.1",
                "no matching subnet"
            },
            {
                "--subnet=192.168.113.0/24 --gateway=192.168.113.1 --gateway=192.168.113.2 -o parent=eth0 bad",
                "192.168.113.2",
                "only one per subnet"
            },
            {
                "--subnet=192.168.113.0/24 --gateway=192.168.113.255 -o parent=eth0 bad",
                "192.168.113.255",
                "broadcast"
            },
            {
                "--subnet=192.168.113.0/24 --gateway=2001:db8::1 -o parent=eth0 bad",
                "2001:db8::1",
                "no matching subnet"
            },
            { "--subnet=192.168.113.0/24 --gateway=nonsense -o parent=eth0 bad", "nonsense", "must be an IP address" },
            {
                "--subnet=192.168.113.0/24 --ip-range=192.168.114.0/25 -o parent=eth0 bad",
                "192.168.114.0/25",
                "no matching subnet"
            },
            {
                "--subnet=192.168.113.0/24 --ip-range=192.168.112.0/22 -o parent=eth0 bad",
                "192.168.112.0/22",
                "bigger than"
            },
            {
                "--subnet=192.168.113.0/24 --aux-address=r1=192.168.114.9 -o parent=eth0 bad",
                "192.168.114.9",
                "no matching subnet"
            },
            {
                "--subnet=192.168.113.0/24 --aux-address=r1=nonsense -o parent=eth0 bad",
                "nonsense",
                "not an IP address"
            },
            { "--ipv4=false -o parent=eth0 bad", "ipv4", "requires an IPv6 subnet" },
            { "--ipv4=false --subnet=192.168.113.0/24 -o parent=eth0 bad", "192.168.113.0/24", "cannot be combined" },
            // Conflicts with the fixture's existing network, which is named "there".
            { "--subnet=192.168.113.0/24 -o parent=eth0 there", "there", "exists|taken|in use" },
            { "--subnet=192.168.60.128/25 -o parent=eth0 bad", "192.168.60.128/25", "overlap" },
            { "--subnet=192.168.113.0/24 -o parent=eth0.60 -o ipvlan_mode=l3 bad", "eth0.60", "requires l3/bridge" },
            {
                "--subnet=192.168.113.0/24 -o parent=eth0.60 -o ipvlan_flag=private bad",
                "eth0.60",
                "requires l2/private"
            },
        };

    /// <summary>
    /// Arguments for <c>endpoint join</c> without the namespace, the input that the error must name, and a regex for
    /// the rule.
    /// </summary>
    public static TheoryData<string, string, string> BadJoins =>
        new()
        {
            { "nosuch", "nosuch", "network nosuch not found" },
            { "there --ip=192.168.61.5", "192.168.61.5", "no configured subnet" },
            { "there --ip=192.168.60.2", "192.168.60.2", "already in use" },
            { "there --ip=192.168.60.1", "192.168.60.1", "reserved as the gateway" },
            { "there --ip=192.168.60.0", "192.168.60.0", "is the network address" },
            { "there --ip=192.168.60.255", "192.168.60.255", "is the broadcast address" },
            { "there --ip=192.168.60.9", "192.168.60.9", "auxiliary address" },
            { "there --ip=nonsense", "nonsense", "invalid IPv4 address" },
            { "there --ip6=2001:db8::1", "2001:db8::1", "no configured subnet" },
            { "there --ip6=fe80::1", "fe80::1", "link-local" },
            { "there --ip=2001:db8::1", "2001:db8::1", "IPv4" },
            { "there --ifname=averylongname016", "averylongname016", "15" },
            { "there --ifname=lo", "--ifname lo", "must not be 'lo'" },
        };

    [LabTheory]
    [MemberData(nameof(BadNetworks))]
    public Task Network_create_rejects_invalid_arguments(string arguments, string input, string rule) =>
        AssertRejected($"network create {arguments}", input, rule);

    [LabTheory]
    [MemberData(nameof(BadJoins))]
    public async Task Endpoint_join_rejects_invalid_arguments(string arguments, string input, string rule)
    {
        await AssertRejected(LabHost.JoinCommand(fixture.UnconnectedContainer, arguments), input, rule);
        Assert.Equal(["lo"], (await fixture.UnconnectedContainer.Snapshot()).Links.Select(l => l.Name));
    }

    [LabFact]
    public Task Join_to_a_missing_namespace_is_rejected() =>
        AssertRejected(
            "endpoint join there --netns /run/netns/nosuch",
            "/run/netns/nosuch",
            "namespace|exist|not found"
        );

    [LabFact]
    public Task A_network_with_endpoints_is_not_removed() =>
        AssertRejected("network rm there", "there", "has active endpoints");

    [LabTheory]
    [InlineData("network rm nosuch", "network nosuch not found")]
    [InlineData("endpoint rm nosuch", "endpoint nosuch not found")]
    [InlineData("endpoint leave nosuch", "endpoint nosuch not found")]
    public Task Removing_an_unknown_object_is_rejected(string line, string rule) =>
        AssertRejected(line, "nosuch", rule);

    [LabFact]
    public Task All_validation_errors_are_reported_together() =>
        AssertRejected(
            "network create --subnet=nonsense -o ipvlan_mode=bogus -o parent=eth0.4095 bad",
            "nonsense",
            "(?s)bogus.*4095|4095.*bogus"
        );

    [LabFact]
    public async Task Usage_error_exits_with_code_2()
    {
        Assert.Equal(2, (await fixture.Host.Ctl.Run("network create --nosuchoption bad")).ExitCode);
        Assert.Equal(2, (await fixture.Host.Ctl.Run("nosuchcommand")).ExitCode);
    }

    private Task AssertRejected(string line, string input, string rule) =>
        fixture.Host.AssertRejected(line, input, rule, fixture.Kernel, fixture.EventCount);

    /// <summary>
    /// Provides a network named "there" with one endpoint, and an unconnected container. Rejected commands must change
    /// nothing, so the state is not reset between tests.
    /// </summary>
    public sealed class ExistingNetworkFixture : IAsyncLifetime
    {
        private readonly SingleHostFixture _hostFixture = new();

        public LabHost Host => _hostFixture.Host;

        public Container UnconnectedContainer { get; private set; } = null!;

        public NetnsSnapshot Kernel { get; private set; } = null!;

        public long EventCount { get; private set; }

        public async Task InitializeAsync()
        {
            await _hostFixture.InitializeAsync();
            if (Machine.SkipReason is not null)
                return;
            await Host.CreateNetwork("--subnet=192.168.60.0/24 --aux-address=r1=192.168.60.9 -o parent=eth0.60 there");
            await Host.RunContainer("there --ip=192.168.60.2");
            UnconnectedContainer = await Host.NewContainer();
            EventCount = await Host.WaitForStartupEvents();
            Kernel = await Host.Namespace.Snapshot();
        }

        public Task DisposeAsync() => _hostFixture.DisposeAsync();
    }
}

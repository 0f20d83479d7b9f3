using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Clients;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Runtime.Watching;
using IpvlanActors.Tests.Unit.Runtime;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Dhcp;

/// <summary>Tests how a running node recovers from lost leases and from failed requests for new ones.</summary>
[Trait("run", "ci")]
public sealed class LeaseRecoveryTests : IAsyncLifetime
{
    private const string First = "192.168.1.100";
    private const string Other = "192.168.1.200";
    private static readonly TimeSpan PastRenewalTime = TimeSpan.FromSeconds(401);

    private readonly OffsetClock _clock = new();
    private readonly TestHost _host = new();
    private TestNode _node = null!;

    private IEnumerable<HealthCondition> Conditions =>
        NodeHealth.Evaluate(_node.Context.ReadModels).Where(c => c.Code.StartsWith("lease-", StringComparison.Ordinal));

    public async Task InitializeAsync()
    {
        _host.Clock = _clock;
        _node = await _host.Start();
        var request = TestNode.BuildCreate("lan", "", ("parent", "eth0"), ("addresses", "dhcp")).Request;
        await _node.AssertSuccess<NetworkReply>(new CreateNetworkCommand(request with { Subnets = [] }));
    }

    public Task DisposeAsync() => _host.DisposeAsync().AsTask();

    [Theory]
    [InlineData("")]
    [InlineData(EndpointNames.Podman)]
    public async Task Another_address_is_applied_if_the_runtime_allows_it(string runtime)
    {
        await Join(runtime);
        (_host.Dhcp.Refused, _host.Dhcp.Substitute) = (First, Other);

        await RestartAt(PastRenewalTime);

        await WaitUntilConfigured(Other);
        Assert.False(KernelHas(First));
        var events = await _node.AssertSuccess<WatchReply>(new WatchCommand { Events = WatchCommand.Beginning });
        var sent = ClientMapper.ToProto(events.Events.Last(e => e.Subject is not null));
        var typed = Client.Events.TypedEvents.FromHost(new() { Name = sent.Name }, new(), sent.Subject);
        Assert.Equal([$"{Other}/24"], Assert.IsType<Client.Events.EndpointReaddressed>(typed).Addresses);
        await _node.AssertSuccess<EndpointReply>(new RemoveEndpointCommand("c1"));
        await Eventually.True(() => _host.Dhcp.Released.Contains(Other), "the new lease is released");
        Assert.Empty(Assert.Single(_node.View.Networks).Value.Holders);
    }

    [Theory]
    [InlineData(EndpointNames.Cni, "", "Restart container web.")]
    [InlineData(EndpointNames.Kubernetes, "web-0", "Delete pod web-0")]
    public async Task Container_is_named_until_its_own_address_is_offered(string runtime, string pod, string advice)
    {
        await Join(runtime, pod);
        (_host.Dhcp.Refused, _host.Dhcp.Substitute) = (First, Other);

        await RestartAt(PastRenewalTime);

        var condition = await WaitForCondition(HealthCodes.LeaseLost, $"now offers {Other}");
        Assert.StartsWith(advice, condition.Advice, StringComparison.Ordinal);
        Assert.False(KernelHas(First));
        Assert.DoesNotContain(Other, _host.Dhcp.Granted);
        _host.Dhcp.Substitute = null;
        await WaitUntilConfigured(First);
    }

    [Fact]
    public async Task Expired_lease_leaves_the_link_without_an_address_and_is_regained_after_a_restart()
    {
        await Join("");
        _host.Dhcp.IsSilent = true;

        await RestartAt(TimeSpan.FromDays(1));

        await WaitForCondition(HealthCodes.LeaseLost, "it expired");
        await Eventually.True(() => !KernelHas(First), "the address is removed");
        Assert.Empty((await _node.Reconcile()).Differences);
        Assert.True(KernelHas("type ipvlan"));
        Assert.False(KernelHas("via 192.168.1.1"));

        await RestartAt(TimeSpan.FromDays(2));
        await WaitForCondition(HealthCodes.LeaseLost, "it expired");
        _host.Dhcp.IsSilent = false;
        await WaitUntilConfigured(First);
    }

    [Fact]
    public async Task Renewal_without_a_carrier_blames_the_parent_and_resumes_when_it_is_back()
    {
        await Join("");
        _host.Kernel.SetCarrier("eth0", false);
        _host.Dhcp.IsSilent = true;

        await RestartAt(PastRenewalTime);

        var condition = await WaitForCondition(HealthCodes.LeaseUnrenewed, "eth0 has no carrier");
        Assert.DoesNotContain("server", condition.Text + condition.Advice, StringComparison.Ordinal);
        _host.Dhcp.IsSilent = false;
        _host.Kernel.SetCarrier("eth0", true);
        await Eventually.True(() => !Conditions.Any(), "the lease is renewed");
    }

    [Fact]
    public async Task Renewal_at_startup_waits_until_the_VLAN_link_has_been_created()
    {
        var network = await _node.Create("tagged", "", ("parent", "eth0.50"), ("addresses", "dhcp"));
        await _node.Join("tagged", _host.Container("c1"), "c1");
        var expiry = GetExpiry();
        await _host.Stop();
        _host.Kernel.RemoveLink("eth0.50");

        await RestartAt(PastRenewalTime);

        await Eventually.True(() => Conditions.Any() || GetExpiry() > expiry, "the renewal has ended");
        Assert.Empty(Conditions);

        DateTimeOffset GetExpiry() => _node.View.Networks[network].GetLeases().Single().Lease.Term.ExpiresAt;
    }

    [Fact]
    public async Task Failed_join_is_reported_until_a_server_responds_and_the_probe_takes_no_lease()
    {
        _host.Kernel.RenameLink("eth0", "away");

        var refusal = await _node.AssertRefused(TestNode.BuildJoin("lan", _host.Container("c1")));

        Assert.Equal(RefusalCodes.LeaseFailed, refusal.Code);
        await WaitForCondition(HealthCodes.LeaseFailed, refusal.Text);
        _host.Kernel.RenameLink("away", "eth0");
        await Eventually.True(() => !Conditions.Any(), "the condition ends");
        Assert.True(_host.Dhcp.NextHost > 100, "the server made no offer");
        Assert.Empty(_host.Dhcp.Granted);
    }

    private Task<EndpointReply> Join(string runtime, string pod = "")
    {
        var names = new EndpointNames
        {
            Runtime = runtime,
            Container = pod.Length == 0 ? "web" : "",
            Pod = pod,
        };
        return _node.AssertSuccess<EndpointReply>(
            TestNode.BuildJoin("lan", _host.Container("c1")) with
            {
                Names = names,
            }
        );
    }

    private async Task RestartAt(TimeSpan offset)
    {
        await _host.Stop();
        _clock.WallOffset = offset;
        _node = await _host.Start();
    }

    private bool KernelHas(string text) => _host.Kernel.ToString().Contains(text, StringComparison.Ordinal);

    private async Task WaitUntilConfigured(string address)
    {
        await Eventually.True(
            () => _node.View.Endpoints.Values.Single().Addresses is [var a] && a.Address.ToString() == address,
            $"the endpoint has {address}"
        );
        Assert.True(KernelHas($"addr add {address}/24") && KernelHas("default via 192.168.1.1"), $"{_host.Kernel}");
        await Eventually.True(() => !Conditions.Any(), "the conditions end");
    }

    private async Task<HealthCondition> WaitForCondition(string code, string text)
    {
        HealthCondition? found = null;
        await Eventually.True(
            () => (found = Conditions.FirstOrDefault(c => c.Text.Contains(text, StringComparison.Ordinal))) is not null,
            $"a condition mentions '{text}'"
        );
        Assert.Equal(code, found!.Code);
        return found;
    }
}

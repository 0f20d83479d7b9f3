using IpvlanActors.Domain.Dhcp;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Reconciling;
using IpvlanActors.Tests.Unit.Runtime;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Dhcp;

/// <summary>
/// Tests leases in a running node. After moving the clock, a test restarts the node or joins another container, which
/// makes the node check its leases.
/// </summary>
public sealed class LeaseKeeperTests : IAsyncLifetime
{
    private const string FirstAddress = "192.168.1.100";
    private static readonly TimeSpan PastRenewalTime = TimeSpan.FromSeconds(401);

    private readonly OffsetClock _clock = new();
    private readonly TestHost _host = new();
    private TestNode _node = null!;

    private HostNetworkState Network => Assert.Single(_node.View.Networks).Value;

    public async Task InitializeAsync()
    {
        _host.Clock = _clock;
        _node = await _host.Start();
    }

    public Task DisposeAsync() => _host.DisposeAsync().AsTask();

    [Fact]
    public async Task Lease_is_renewed_after_a_downtime_longer_than_its_term_and_released_with_its_endpoint()
    {
        await CreateNetwork();
        var endpoint = await Join("c1");
        await _host.Stop();
        _clock.WallOffset = TimeSpan.FromDays(1);

        _node = await _host.Start();

        await Eventually.True(() => GetLease(endpoint).Term.ExpiresAt > _clock.GetUtcNow(), "the lease is renewed");
        await Remove("c1");
        await Eventually.True(() => _host.Dhcp.Released.Contains(FirstAddress), "the lease is released");
    }

    [Fact]
    public async Task Only_earlier_leases_move_back_when_the_clock_is_set_back()
    {
        await CreateNetwork();
        var earlier = await Join("c1");
        _clock.WallOffset = TimeSpan.FromDays(-1);

        var later = await Join("c2");

        var now = _clock.GetUtcNow();
        Assert.All([earlier, later], e => Assert.InRange(GetLease(e).Term.ExpiresAt, now, now.AddHours(1)));
        Assert.All([earlier, later], e => Assert.InRange(GetLease(e).Term.RenewAt, now, now.AddHours(1)));
    }

    [Fact]
    public async Task Lost_lease_loses_its_host_route_and_is_not_released_for_its_successor()
    {
        await CreateNetwork(("host_access", "true"));
        var join = TestNode.BuildJoin("lan", _host.Container("c1")) with { Names = new() { Runtime = "cni" } };
        var lost = (await _node.AssertSuccess<EndpointReply>(join)).Endpoint;
        await Eventually.True(HasHostRoute, "the host has a route to the container");
        (_host.Dhcp.Refused, _host.Dhcp.Substitute) = (FirstAddress, "192.168.1.200");
        _clock.WallOffset = PastRenewalTime;

        await Join("c2");

        await Eventually.True(() => _node.View.Endpoints[lost.Endpoint].Addresses.IsEmpty, "the address is removed");
        await Eventually.True(() => !HasHostRoute(), "the host route is removed");
        Assert.DoesNotContain(HostEndpoint.Routes(Network), r => r.Destination.Contains(lost.Addresses[0].Address));

        (_host.Dhcp.Refused, _host.Dhcp.NextHost) = (null, 100);
        Assert.Equal(lost.Addresses[0], (await Join("c3")).Addresses[0]);
        await Remove("c1");
        await WaitForReleases();
        Assert.DoesNotContain(FirstAddress, _host.Dhcp.Released);
        await Eventually.True(HasHostRoute, "the host has a route to the successor");

        bool HasHostRoute() => _host.Kernel.ToString().Contains($"{FirstAddress}/32", StringComparison.Ordinal);
    }

    [Fact]
    public async Task Restored_journal_does_not_release_the_lease_of_a_container_that_it_lacks()
    {
        await CreateNetwork();
        var address = (await Join("c1", name: "web")).Addresses[0];
        await _node.AssertSuccess<EndpointReply>(new LeaveEndpointCommand("web"));
        var backup = _host.Backup();
        await Remove("web");
        Assert.Equal(address, (await Join("c2", name: "web")).Addresses[0]);
        await _host.Restore(backup);
        _host.Dhcp.Released.Clear();
        _node = await _host.Start();
        await Eventually.True(
            () => _node.Context.ReadModels.Kernel.Current.Orphans.Addresses.ContainsKey(address.Address),
            "the running container is found"
        );

        await Remove("web");

        await WaitForReleases();
        Assert.DoesNotContain(FirstAddress, _host.Dhcp.Released);
    }

    [Fact]
    public async Task Host_requests_no_lease_while_allocation_is_suspended()
    {
        await CreateNetwork();
        await _node.WaitUntilConsistent();
        await _host.Restore(_host.Backup());
        _host.IsRegistryUnreachable = true;
        _node = await _host.Start();

        var refusal = await _node.AssertRefused(TestNode.BuildJoin("lan", _host.Container("c1")));

        Assert.Contains("suspended", refusal.Text, StringComparison.Ordinal);
        Assert.Equal(100, _host.Dhcp.NextHost);
    }

    /// <summary>
    /// Joins a container, because a new lease waits for all earlier releases. Joins fail briefly after a restore.
    /// </summary>
    private Task WaitForReleases()
    {
        _host.Dhcp.NextHost = 150;
        var join = TestNode.BuildJoin("lan", _host.Container("last"));
        return Eventually.True(async () => await _node.Ask(join) is EndpointReply, "another container joins");
    }

    private Task<NetworkReply> CreateNetwork(params (string, string)[] options)
    {
        var request = TestNode.BuildCreate("lan", "", [("parent", "eth0"), ("addresses", "dhcp"), .. options]).Request;
        return _node.AssertSuccess<NetworkReply>(new CreateNetworkCommand(request with { Subnets = [] }));
    }

    private Task<EndpointState> Join(string container, string? name = null) =>
        _node.Join("lan", _host.Container(container), name);

    private Task<EndpointReply> Remove(string name) =>
        _node.AssertSuccess<EndpointReply>(new RemoveEndpointCommand(name));

    private Lease GetLease(EndpointState endpoint) => Network.GetLease(endpoint.Endpoint)!;
}

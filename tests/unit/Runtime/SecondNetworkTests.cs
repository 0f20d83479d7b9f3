using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Listings;
using IpvlanActors.Runtime.Endpoints;
using IpvlanActors.Runtime.Watching;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>Tests containers in several networks, and endpoints whose links are deleted.</summary>
public sealed class SecondNetworkTests : IAsyncLifetime
{
    private readonly TestHost _host = new();
    private TestNode _node = null!;

    public async Task InitializeAsync()
    {
        _node = await _host.Start();
        await _node.Create("one", "192.168.1.0/24", ("parent", "eth0"));
        _host.Container("c1");
    }

    public Task DisposeAsync() => _host.DisposeAsync().AsTask();

    [Fact]
    public async Task Default_route_uses_the_first_network_across_restarts()
    {
        await _node.Create("two", "192.168.2.0/24", ("parent", "eth0"));
        await _node.Join("one", "c1");
        await _node.AssertSuccess<EndpointReply>(Second("two"));
        Assert.Equal((1, 0), (Routes("c1"), Routes("second")));
        await _node.WaitUntilConsistent();

        await _node.Stop();
        _node = await _host.Start();
        await _node.WaitUntilConsistent();
        Assert.Equal((1, 0), (Routes("c1"), Routes("second")));
    }

    [Fact]
    public async Task Default_route_moves_permanently_to_the_second_network_when_the_first_is_disconnected()
    {
        await _node.Create("two", "192.168.2.0/24", ("parent", "eth0"));
        await _node.Join("one", "c1");
        await _node.AssertSuccess<EndpointReply>(Second("two"));

        await _node.AssertSuccess<EndpointReply>(new LeaveEndpointCommand("c1"));
        Assert.Equal(["default via 192.168.2.1 dev eth1 proto 3"], Defaults());
        await _node.Join("one", "c1");
        Assert.Equal(["default via 192.168.2.1 dev eth1 proto 3"], Defaults());
        Assert.Equal((0, 1), (Routes("c1"), Routes("second")));

        await _node.Stop();
        _node = await _host.Start();
        await _node.WaitUntilConsistent();
        Assert.Equal((0, 1), (Routes("c1"), Routes("second")));
        await _node.AssertSuccess<EndpointReply>(new RemoveEndpointCommand("second"));
        Assert.Equal(["default via 192.168.1.1 dev eth0 proto 3"], Defaults());
    }

    /// <summary>Podman brings a container's networks up in any order.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Default_route_uses_the_endpoint_that_requests_it(bool isLast)
    {
        await _node.Create("two", "192.168.2.0/24", ("parent", "eth0"));
        var wanted = Second("two") with { Spec = new() { BringsDefault = true } };
        if (isLast)
        {
            await _node.Join("one", "c1");
            await _node.AssertSuccess<EndpointReply>(wanted);
        }
        else
        {
            await _node.AssertSuccess<EndpointReply>(wanted);
            await _node.Join("one", "c1");
        }

        Assert.Equal(["default via 192.168.2.1 dev eth1 proto 3"], Defaults());
        Assert.Equal((0, 1), (Routes("c1"), Routes("second")));
        await _node.WaitUntilConsistent();

        await _node.Stop();
        _node = await _host.Start();
        await _node.WaitUntilConsistent();
        Assert.Equal((0, 1), (Routes("c1"), Routes("second")));

        await _node.AssertSuccess<EndpointReply>(new RemoveEndpointCommand("second"));
        Assert.Equal(["default via 192.168.1.1 dev eth0 proto 3"], Defaults());
        await _node.WaitUntilConsistent();
    }

    [Fact]
    public async Task Endpoint_that_opts_out_never_provides_the_default_route()
    {
        await _node.AssertSuccess<EndpointReply>(Second("one") with { Spec = new() { BringsDefault = false } });
        Assert.Empty(Defaults());
        await _node.Create("two", "192.168.2.0/24", ("parent", "eth0"));
        await _node.Join("two", "c1");
        Assert.Equal(["default via 192.168.2.1 dev eth0 proto 3"], Defaults());

        await _node.AssertSuccess<EndpointReply>(new RemoveEndpointCommand("c1"));
        Assert.Empty(Defaults());
        await _node.WaitUntilConsistent();
    }

    [Fact]
    public async Task Request_for_the_default_route_is_refused_if_another_program_installed_one()
    {
        _host.Kernel.AddSandboxLink("/run/netns/c1", "veth0");
        var foreign = Route.Default(IpFamily.V4, Ip.Parse("10.9.0.1"), LinkName.Parse("veth0"));
        _host.Kernel.AddSandboxRoute("/run/netns/c1", foreign);
        var refusal = await _node.AssertRefused(Second("one") with { Spec = new() { BringsDefault = true } });
        Assert.Equal(RefusalCodes.InterfaceExists, refusal.Code);
        Assert.Equal([foreign.ToString()], Defaults());
    }

    [Fact]
    public async Task Default_route_that_another_program_provided_and_deleted_is_replaced_only_by_a_repair()
    {
        await _node.Create("two", "192.168.2.0/24", ("parent", "eth0"));
        var first = await _node.Join("one", "c1");
        await _node.AssertSuccess<EndpointReply>(Second("two"));
        _host.Kernel.AddSandboxLink("/run/netns/c1", "veth0");
        var foreign = Route.Default(IpFamily.V4, Ip.Parse("10.9.0.1"), LinkName.Parse("veth0")) with { Metric = 100 };
        _host.Kernel.AddSandboxRoute("/run/netns/c1", foreign);
        await _node.Networks.Ask<EndpointState>(new Leave(first.Network, first.Endpoint), TimeSpan.FromSeconds(10));
        await _node.Reconcile();
        Assert.Equal([foreign.ToString()], Defaults());

        _host.Kernel.RemoveSandboxRoute("/run/netns/c1", foreign);
        await _node.Reconcile();
        Assert.Empty(Defaults());
        await _node.AssertSuccess<EndpointReply>(new RepairEndpointCommand("second"));
        Assert.Equal(["default via 192.168.2.1 dev eth1 proto 3"], Defaults());
    }

    [Fact]
    public async Task Connecting_a_container_to_two_networks_concurrently_installs_one_default_route()
    {
        await _node.Create("two", "192.168.2.0/24", ("parent", "eth0"));
        await Task.WhenAll(_node.Join("one", "c1"), _node.AssertSuccess<EndpointReply>(Second("two")));
        Assert.Single(Defaults());
        await _node.WaitUntilConsistent();
    }

    /// <summary>
    /// The kernel can reuse a namespace's inode number before the daemon notices that it was destroyed.
    /// </summary>
    [Fact]
    public async Task Container_gets_a_default_route_when_it_reuses_the_namespace_inode_of_a_dead_container()
    {
        var dead = await _node.Join("one", "c1");
        _host.EndContainer("c1");
        _host.Kernel.AddSandbox("/run/netns/c1", dead.Sandbox!.Inode);
        await _node.Join("one", "c1", "other");
        Assert.Equal(1, Routes("other"));
    }

    [Fact]
    public async Task Second_network_provides_the_IPv6_default_route_when_the_first_is_IPv4_only()
    {
        await _node.AssertSuccess<NetworkReply>(
            new CreateNetworkCommand(
                TestNode.BuildCreate("two", "192.168.2.0/24", ("parent", "eth0")).Request with
                {
                    Subnets = ["192.168.2.0/24", "2001:db8:2::/64"],
                }
            )
        );
        await _node.Join("one", "c1");
        await _node.AssertSuccess<EndpointReply>(Second("two"));
        Assert.Equal(
            "default via 2001:db8:2::1 dev eth1 proto 3 metric 1024",
            Assert.Single(StateItems.GetRoutes(Named("second"), _node.Context.ReadModels)).ToString()
        );
        await _node.WaitUntilConsistent();
    }

    [Fact]
    public async Task Conflicting_foreign_default_route_is_reported_with_a_fix()
    {
        _host.Kernel.AddSandboxLink("/run/netns/c1", "veth0");
        _host.Kernel.AddSandboxRoute(
            "/run/netns/c1",
            Route.Default(IpFamily.V4, Ip.Parse("10.9.0.1"), LinkName.Parse("veth0"))
        );
        var refusal = await _node.AssertRefused(TestNode.BuildJoin("one", "c1"));
        Assert.Equal(RefusalCodes.InterfaceExists, refusal.Code);
        Assert.Contains(
            "'default via 10.9.0.1 dev veth0 proto 3' already exists in /run/netns/c1",
            refusal.Text,
            StringComparison.Ordinal
        );
        Assert.Contains("-o default_route=no", refusal.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Endpoint_is_degraded_but_stays_joined_while_its_parent_is_missing()
    {
        await _node.Join("one", "c1");
        Assert.Equal("joined", new EndpointListBuilder(_node.Context.ReadModels).GetSummary(Named("c1")).State);
        Assert.NotEqual(0, StateItems.GetLink(Named("c1"), _node.Context.ReadModels)?.Mtu);

        _host.Kernel.RemoveLink("eth0");
        await _node.Reconcile();
        var item = Assert.Single(EndpointListBuilder.Build(_node.Context.ReadModels));
        var shown = Assert.IsType<EndpointSummary>(item.Row);
        Assert.Equal("degraded", shown.State);
        Assert.Contains("eth0", shown.Reason, StringComparison.Ordinal);
        Assert.True(item.Endpoint!.IsJoined);

        _host.Kernel.AddLink("eth0", "10.0.0.1/24");
        await _node.Reconcile();
        await Eventually.True(
            () => new EndpointListBuilder(_node.Context.ReadModels).GetSummary(Named("c1")).State == "joined",
            "the endpoint's link is restored"
        );
    }

    /// <summary>A "namespace gone" notification can arrive after the endpoint has moved to a new namespace.</summary>
    [Fact]
    public async Task Endpoint_stays_joined_when_a_namespace_other_than_its_own_is_reported_gone()
    {
        var endpoint = await _node.Join("one", "c1");
        _node.Networks.Tell(new SandboxGone(endpoint.Network, endpoint.Endpoint, endpoint.Sandbox! with { Inode = 1 }));
        await _node.AssertSuccess<EndpointReply>(new CheckEndpointCommand("c1", "one"));
        Assert.True(Named("c1").IsJoined);
    }

    private static JoinEndpointCommand Second(string network) => new(network, "c1", "second", null, null, "eth1");

    private EndpointState Named(string name) => _node.View.Endpoints.Values.Single(e => e.Name == name);

    /// <summary>Returns the container's default routes on all links.</summary>
    private IEnumerable<string> Defaults() =>
        _host
            .Kernel.ToString()
            .Split('\n')
            .Where(l => l.Contains("route add default", StringComparison.Ordinal))
            .Select(l => l[l.IndexOf("default", StringComparison.Ordinal)..]);

    private int Routes(string name) =>
        StateItems.GetRoutes(Named(name), _node.Context.ReadModels).Count(r => r.Destination.IsDefault);
}

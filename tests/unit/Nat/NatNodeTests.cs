using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Runtime;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Nat;

/// <summary>Tests how a node maintains the NAT table, link and routes in the fake kernel.</summary>
public sealed class NatNodeTests : IAsyncLifetime
{
    private static readonly (string, string)[] NatOptions = [("parent", "eth0"), ("nat", "on")];
    private readonly TestHost _host = new();
    private TestNode _node = null!;

    private IEnumerable<string> Forwards => _host.Kernel.Nat!.Forwards.Select(f => $"{f.Port} {f.Target}");

    public async Task InitializeAsync() => _node = await _host.Start();

    public Task DisposeAsync() => _host.DisposeAsync().AsTask();

    [Fact]
    public async Task Host_without_NAT_networks_refuses_ports_and_never_reads_nftables()
    {
        await _node.Create("web", "10.9.0.0/24", ("parent", "eth0"), ("ipvlan_mode", "l3s"));
        var refusal = await _node.AssertRefusedWithoutChanges(Join("a", "8080:80"));
        Assert.Contains("network web does not use NAT", refusal.Text, StringComparison.Ordinal);
        await _node.AssertSuccess<EndpointReply>(Join("b"));
        await _node.Reconcile();
        Assert.Equal(0, _host.Kernel.NatReads);
    }

    [Fact]
    public async Task Table_follows_the_networks_and_leaves_nothing_behind()
    {
        var before = _host.Kernel.ToString();
        await _node.Create("web", "10.9.0.0/24", NatOptions);
        await _node.Create("lan", "10.7.0.0/24", ("parent", "eth0.7"));
        await _node.Create("routed", "10.8.0.0/24", ("parent", "eth0"), ("ipvlan_mode", "l3s"));
        var (web, routed) = (Prefix.Parse("10.9.0.0/24"), Prefix.Parse("10.8.0.0/24"));
        var rules = new NatRules([web], [routed, web], []) { Openings = [new(web, web)] };
        Assert.Equal(rules with { Parents = [LinkName.Parse("eth0")] }, _host.Kernel.Nat);

        foreach (var name in new[] { "lan", "routed", "web" })
            Assert.IsNotType<Refused>(await _node.Ask(new RemoveNetworkCommand(name)));
        await Eventually.True(() => _host.Kernel.Nat is null && _host.Kernel.ToString() == before, "NAT is removed");
    }

    [Fact]
    public async Task Table_opens_a_network_to_the_prefixes_and_existing_networks_that_it_lists()
    {
        await _node.Create("web", "10.9.0.0/24", [.. NatOptions, ("nat_allow", "192.0.2.7,fd00::7,proxy,routed")]);
        Assert.Equal(["10.9.0.0/24 > 10.9.0.0/24", "192.0.2.7/32 > 10.9.0.0/24"], GetOpenings());

        await _node.Create("proxy", "10.7.0.0/24", NatOptions);
        await _node.Create("routed", "10.8.0.0/24", ("parent", "eth0"), ("ipvlan_mode", "l3s"));

        Assert.Equal(
            [
                "10.7.0.0/24 > 10.7.0.0/24",
                "10.9.0.0/24 > 10.8.0.0/24",
                "10.7.0.0/24 > 10.9.0.0/24",
                "10.8.0.0/24 > 10.9.0.0/24",
                "10.9.0.0/24 > 10.9.0.0/24",
                "192.0.2.7/32 > 10.9.0.0/24",
            ],
            GetOpenings()
        );
        Assert.Equal(Prefix.Parse("192.0.2.7/32"), Assert.Single(_host.Kernel.Nat!.GetClients()).Source);
        Assert.Equal(0, (await _node.Reconcile()).Writes);

        IEnumerable<string> GetOpenings() => _host.Kernel.Nat!.Openings.Select(o => $"{o.Source} > {o.Destination}");
    }

    [Fact]
    public async Task Join_and_leave_without_ports_do_not_write_the_table()
    {
        await _node.Create("web", "10.9.0.0/24", NatOptions);
        var before = CountWrites();

        await _node.AssertSuccess<EndpointReply>(Join("a"));
        await _node.Reconcile();
        await _node.AssertSuccess<EndpointReply>(new RemoveEndpointCommand("a"));
        await _node.Reconcile();

        Assert.Equal(before, CountWrites());

        int CountWrites() => _host.Kernel.Log.Count(line => line.StartsWith("nft ", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Port_is_published_before_the_join_returns_and_closed_before_the_removal_returns()
    {
        await _node.Create("web", "10.9.0.0/24", NatOptions);
        await _node.AssertSuccess<EndpointReply>(Join("a", "8080:80"));
        Assert.Equal(["8080:80/tcp 10.9.0.2"], Forwards);
        Assert.Contains(_host.Kernel.Observe([]).Routes, r =>
            $"{r}".StartsWith("10.9.0.2/32 dev ipvnat-", StringComparison.Ordinal)
        );
        Assert.Equal(0, (await _node.Reconcile()).Writes);

        await _node.AssertSuccess<EndpointReply>(new RemoveEndpointCommand("a"));
        Assert.Empty(Forwards);
        Assert.Contains("conntrack -D (10.9.0.2)", _host.Kernel.Log);
    }

    [Fact]
    public async Task Table_is_restored_after_a_flush_with_or_without_a_restart()
    {
        await _node.Create("web", "10.9.0.0/24", NatOptions);
        await _node.AssertSuccess<EndpointReply>(Join("a", "8080:80"));
        var rules = _host.Kernel.Nat;
        _host.Kernel.FlushRuleset();
        await Eventually.True(() => Equals(rules, _host.Kernel.Nat), "the table is restored");

        await _host.Stop();
        _host.Kernel.FlushRuleset();
        _node = await _host.Start();
        Assert.Equal(rules, _host.Kernel.Nat);
    }

    [Fact]
    public async Task Host_port_has_only_one_owner()
    {
        await _node.Create("web", "10.9.0.0/24", NatOptions);
        JoinEndpointCommand[] joins = [Join("a", "8080:80"), Join("b", "8080:80"), Join("c", "10.0.0.1:8080:81")];
        var replies = await Task.WhenAll(joins.Select(_node.Ask));
        Assert.Equal(
            [RefusalCodes.PortInUse, RefusalCodes.PortInUse],
            replies.OfType<Refused>().Select(r => r.Reasons[0].Code)
        );
        await _node.AssertSuccess<EndpointReply>(joins[Array.FindIndex(replies, r => r is EndpointReply)]);
        await _node.AssertSuccess<EndpointReply>(Join("d", "8080:80/udp"));

        _host.Kernel.BoundPorts.Add(22);
        var refusal = await _node.AssertRefused(Join("e", "22:22"));
        Assert.Contains("a process on this host is using port 22", refusal.Text, StringComparison.Ordinal);
        Assert.Equal(2, Forwards.Count());
    }

    [Theory]
    [InlineData("", "8080:80 127.0.0.1:53:53/udp", "0.0.0.0:8080:80/tcp 127.0.0.1:53:53/udp")]
    [InlineData("", "80-81:80-81", "0.0.0.0:80:80/tcp 0.0.0.0:81:81/tcp")]
    [InlineData("", "10000-20000:10000-20000/udp", "0.0.0.0:10000-20000:10000-20000/udp")]
    [InlineData("podman", "8080:80", "")]
    public async Task Ports_are_reserved_unless_the_runtime_may_bind_them(string runtime, string ports, string expected)
    {
        await _node.Create("web", "10.9.0.0/24", NatOptions);

        await _node.AssertSuccess<EndpointReply>(
            Join("a", ports.Split(' ')) with
            {
                Names = new() { Runtime = runtime },
            }
        );

        Assert.Equal(expected, string.Join(' ', _host.Kernel.Nat!.Reserved));
        await _node.AssertSuccess<EndpointReply>(new RemoveEndpointCommand("a"));
        Assert.Empty(_host.Kernel.Nat.Reserved);
    }

    [Fact]
    public async Task Reserved_port_does_not_refuse_a_repeated_join_or_the_containers_second_network()
    {
        await _node.Create("web", "10.9.0.0/24", NatOptions);
        await _node.Create("back", "10.8.0.0/24", NatOptions);
        var join = Join("a", "8080:80");
        await _node.AssertSuccess<EndpointReply>(join);

        await _node.AssertSuccess<EndpointReply>(join);
        await _node.AssertSuccess<EndpointReply>(
            new JoinEndpointCommand("back", "a", "a2", null, null, "eth1") { Publish = ["8080:80"] }
        );

        Assert.Single(_host.Kernel.Nat!.Reserved);
    }

    [Theory]
    [InlineData(CallerRole.Attach, false)]
    [InlineData(CallerRole.Client, false)]
    [InlineData(CallerRole.Admin, true)]
    public async Task Only_an_administrator_can_claim_that_a_runtime_has_bound_the_port(CallerRole role, bool joins)
    {
        await _node.Create("web", "10.9.0.0/24", NatOptions);
        _host.Kernel.BoundPorts.Add(22);
        var join = Join("a", "22:22") with { Names = new() { Runtime = "podman" } };

        var reply = await _node.Ask(new CommandEnvelope(join, default) { Principal = new("agent") { Role = role } });

        Assert.Equal(joins ? null : RefusalCodes.PortInUse, (reply as Refused)?.Reasons[0].Code);
    }

    [Theory]
    [InlineData(CallerRole.Connect, false)]
    [InlineData(CallerRole.Attach, true)]
    public async Task Join_with_the_connect_role_adds_no_default_route(CallerRole role, bool hasDefault)
    {
        await _node.Create("web", "10.9.0.0/24", NatOptions);
        var request = new CommandEnvelope(Join("a"), default) { Principal = new("agent") { Role = role } };

        var sandbox = Assert.IsType<EndpointReply>(await _node.Ask(request)).Endpoint.Sandbox!;

        var routes = ((IKernel)_host.Kernel).ObserveSandbox(sandbox).Slaves.SelectMany(slave => slave.Routes);
        Assert.Equal(hasDefault, routes.Any(route => route.IsDefault));
    }

    [Fact]
    public async Task Join_is_rolled_back_if_its_port_cannot_be_published()
    {
        await _node.Create("web", "10.9.0.0/24", NatOptions);
        _node.KernelGate.BeforeApply = ops =>
        {
            if (ops.Any(op => op is SetNat { Rules.Forwards.IsEmpty: false }))
            {
                _host.Kernel.FailNext(
                    op => op is SetNat { Rules.Forwards.IsEmpty: false },
                    new(FaultClass.Unsupported, 0, "no nft") { SuggestedFix = "Install it." }
                );
            }
        };
        var refusal = await _node.AssertRefused(Join("a", "8080:80"));
        Assert.Equal(RefusalCodes.KernelLacks, refusal.Code);
        Assert.Contains("no nft. Install it.", refusal.Text, StringComparison.Ordinal);
        Assert.Empty(_node.View.Endpoints);
    }

    [Fact]
    public async Task Network_is_not_created_if_nft_is_missing()
    {
        var before = _host.Kernel.ToString();
        var fault = new KernelFault(FaultClass.Unsupported, 0, "no nft") { SuggestedFix = "Install it." };
        _node.KernelGate.BeforeApply = _ => _host.Kernel.FailNext(op => op is SetNat, fault);
        var refusal = await _node.AssertRefused(TestNode.BuildCreate("web", "10.9.0.0/24", NatOptions));
        Assert.Equal((RefusalCodes.KernelLacks, "no nft. Install it."), (refusal.Code, refusal.Text));
        await Eventually.True(
            () => _node.View.Networks.Count == 0 && _host.Kernel.ToString() == before,
            "the network is rolled back"
        );
    }

    [Fact]
    public async Task Only_traffic_that_leaves_the_routed_networks_counts_as_masqueraded()
    {
        await _node.Create("web", "10.9.0.0/24", NatOptions);
        await _node.Create("routed", "10.8.0.0/24", ("parent", "eth0"), ("ipvlan_mode", "l3s"));
        Assert.True(DesiredNat.IsMasqueraded(_node.View, Ip.Parse("10.9.0.2"), Ip.Parse("192.0.2.1")));
        Assert.False(DesiredNat.IsMasqueraded(_node.View, Ip.Parse("10.9.0.2"), Ip.Parse("10.8.0.2")));
        Assert.False(DesiredNat.IsMasqueraded(_node.View, Ip.Parse("10.8.0.2"), Ip.Parse("192.0.2.1")));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Refusal_to_turn_NAT_off_explains_the_change_of_mode(bool sharesParent)
    {
        await _node.Create("web", "10.9.0.0/24", NatOptions);
        await _node.AssertSuccess<EndpointReply>(Join("a"));
        if (sharesParent)
            await _node.Create("shop", "10.8.0.0/24", NatOptions);
        var refusal = await _node.AssertRefused(new UpdateNetworkCommand("web", new() { RemoveOptions = ["nat"] }));
        Assert.Contains("unless you add '-o ipvlan_mode=l3'", refusal.Text, StringComparison.Ordinal);
    }

    private JoinEndpointCommand Join(string container, params string[] ports)
    {
        _host.Container(container);
        return TestNode.BuildJoin("web", container, container) with { Publish = [.. ports] };
    }
}

using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>
/// Tests address ownership in a two-host cluster when a host lends an address to the other, leaves or is forcibly
/// removed.
/// </summary>
[Trait("run", "ci")]
public sealed class OwnershipClusterTests : IAsyncLifetime
{
    private readonly ClusterHost _one;
    private readonly ClusterHost _two;
    private NetworkId _network;

    public OwnershipClusterTests()
    {
        var (first, second) = (FreePort.Next(), FreePort.Next());
        _one = new("h1", "10.0.0.1", first, first);
        _two = new("h2", "10.0.0.2", second, first);
    }

    public async Task InitializeAsync()
    {
        await _one.Start();
        await _two.Start();
        await Eventually.True(() => _two.ReadModels.Catalogue.Current.Hosts.Count == 2, "both hosts are registered");
        _network = Assert
            .IsType<NetworkReply>(
                await _one.Ask(TestNode.BuildCreate("web", "10.1.0.0/16", ("parent", "eth0"), ("ipvlan_mode", "l3")))
            )
            .Network;
        await Eventually.True(
            () => _two.View.Networks.ContainsKey(_network),
            "the network is attached on the other host"
        );
    }

    public async Task DisposeAsync()
    {
        await _two.DisposeAsync();
        await _one.DisposeAsync();
    }

    [Fact]
    public async Task Host_can_borrow_an_address_from_the_block_of_another_host_and_return_it()
    {
        Assert.Equal(Prefix.Parse("10.1.0.0/26"), await _one.Join("web", "c1"));
        Assert.Equal(Prefix.Parse("10.1.0.9/32"), await _two.Join("web", "c2", "10.1.0.9"));
        await Eventually.True(
            () =>
                _one
                    .Kernel.ToString()
                    .Contains(
                        Route
                            .ToPeer(Prefix.Parse("10.1.0.9/32"), Ip.Parse("10.0.0.2"), LinkName.Parse("eth0"))
                            .ToString(),
                        StringComparison.Ordinal
                    ),
            "the owner routes the address to its borrower"
        );
        Assert.Contains(
            Ip.Parse("10.1.0.9"),
            _one.View.Networks[_network].Blocks[Prefix.Parse("10.1.0.0/26")].Lent.Keys
        );

        var used = Assert.IsType<Refused>(await _two.Ask(TestNode.BuildJoin("web", "c3", ip: "10.1.0.2")));
        Assert.Equal(RefusalCodes.SandboxInvalid, Assert.Single(used.Reasons).Code);
        _two.Kernel.AddSandbox("/run/netns/c3");
        used = Assert.IsType<Refused>(await _two.Ask(TestNode.BuildJoin("web", "c3", ip: "10.1.0.2")));
        Assert.Equal(RefusalCodes.AddressInUse, Assert.Single(used.Reasons).Code);
        Assert.Contains("h1", used.Reasons[0].Text, StringComparison.Ordinal);

        Assert.IsType<EndpointReply>(await _two.Ask(new RemoveEndpointCommand("c2")));
        Assert.Equal(Prefix.Parse("10.1.0.0/26"), await _one.Join("web", "c4", "10.1.0.9"));
        Assert.Empty(_one.View.Networks[_network].Blocks[Prefix.Parse("10.1.0.0/26")].Lent);
        Assert.DoesNotContain(Prefix.Parse("10.1.0.9/32"), _two.View.Networks[_network].Blocks.Keys);
    }

    /// <summary>The usable addresses of the /30 blocks are .2 to .3, .4 to .7, .8 to .11 and .12 to .14.</summary>
    [Fact]
    public async Task Host_without_blocks_borrows_addresses_until_the_subnet_is_exhausted()
    {
        var small = Assert
            .IsType<NetworkReply>(
                await _one.Ask(
                    TestNode.BuildCreate(
                        "small",
                        "10.9.0.0/28",
                        ("parent", "eth0"),
                        ("ipvlan_mode", "l3"),
                        ("block_size", "30")
                    )
                )
            )
            .Network;
        await Eventually.True(() => _two.View.Networks.ContainsKey(small), "the network is attached on the other host");
        for (var n = 1; n <= 11; n++)
            await _one.Join("small", $"a{n}");
        await Eventually.True(
            () => _two.ReadModels.Catalogue.Current.Networks[small].Blocks.Count == 4,
            "the other host knows that no block is left"
        );

        var borrowed = new[] { await _two.Join("small", "b1"), await _two.Join("small", "b2") };
        Assert.Equal([Prefix.Parse("10.9.0.13/32"), Prefix.Parse("10.9.0.14/32")], borrowed.Order());
        var refused = Assert.IsType<Refused>(await _two.TryJoin("small", "b3"));
        Assert.Equal(RefusalCodes.AddressesExhausted, Assert.Single(refused.Reasons).Code);
        Assert.Contains("Remove some of its endpoints on this host", refused.Reasons[0].Text, StringComparison.Ordinal);

        Assert.IsType<EndpointReply>(await _two.Ask(new RemoveEndpointCommand("b1")));
        await Eventually.True(
            () => _two.ReadModels.Catalogue.Current.Networks[small].Blocks.Count == 5,
            "one borrowed address is returned"
        );
        Assert.Contains(await _two.Join("small", "b3"), borrowed);
        foreach (var endpoint in new[] { "b2", "b3" })
            Assert.IsType<EndpointReply>(await _two.Ask(new RemoveEndpointCommand(endpoint)));
        await Eventually.True(
            () => _one.View.Networks[small].Blocks.Values.All(b => b.Lent.IsEmpty),
            "both borrowed addresses are returned"
        );
        Assert.Empty(_two.View.Networks[small].Blocks);
    }

    [Fact]
    public async Task No_container_gets_the_address_of_another_host()
    {
        await _one.Join("web", "c1");
        await _two.Join("web", "c2"); // both hosts now advertise their addresses
        await Eventually.True(
            () => _one.ReadModels.OtherHosts.Current.ContainsKey(Ip.Parse("10.0.0.2")),
            "the first host knows the address of the second"
        );
        var lan = Assert
            .IsType<NetworkReply>(await _one.Ask(TestNode.BuildCreate("lan", "10.0.0.0/24", ("parent", "eth0.7"))))
            .Network;
        await _one.Join("lan", "c3");
        Assert.Equal(["10.0.0.3/24"], _one.View.GetEndpoints(lan).Single().Addresses.Select(a => a.ToString()));
        var refused = Assert.IsType<Refused>(await _one.TryJoin("lan", "c4", "10.0.0.2"));
        Assert.Contains("10.0.0.2 belongs to host h2", Assert.Single(refused.Reasons).Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Forcibly_removed_host_loses_its_routes_and_is_not_admitted_again()
    {
        var block = await _two.Join("web", "c2");
        await Eventually.True(
            () => _one.ReadModels.Catalogue.Current.Networks[_network].Blocks.ContainsKey(block),
            "h1's catalogue has h2's block"
        );
        var alive = Assert.IsType<Refused>(await _one.Ask(new ForgetHostCommand("h2")));
        Assert.Equal(RefusalCodes.HostAlive, Assert.Single(alive.Reasons).Code);

        await _two.Stop();
        await Eventually.True(
            () => _one.ReadModels.Cluster.Current.Members.All(m => m.Reachable == m.IsSelf),
            "the other host is unreachable"
        );
        Assert.Equal("h2", Assert.IsType<HostReply>(await _one.Ask(new ForgetHostCommand("h2"))).Name);
        await Eventually.True(
            () => !_one.Kernel.ToString().Contains("via 10.0.0.2", StringComparison.Ordinal),
            "the route to h2 is withdrawn"
        );
        await Eventually.True(
            () => _one.ReadModels.Cluster.Current.Members.Length == 1,
            "the forgotten host is no longer a member"
        );

        await _two.Start();
        await Eventually.True(() => _two.Node.Context.Ended.Task.IsCompleted, "h2 learns of its retirement");
        Assert.Single(_one.ReadModels.Catalogue.Current.Hosts);
    }

    [Fact]
    public async Task Forced_removal_of_a_stopping_host_succeeds_once_it_has_stopped()
    {
        await Eventually.True(IsUp, "the other host is a full member");
        var stopped = _two.Stop();
        await Eventually.True(() => !IsUp(), "the other host starts to leave");
        var reply = await _one.Ask(new ForgetHostCommand("h2"));
        Assert.True(reply is HostReply, (reply as Refused)?.Reasons[0].ToString());
        await stopped;

        bool IsUp() => _one.ReadModels.Cluster.Current.Members.Any(m => m is { IsSelf: false, Status: "Up" });
    }

    [Fact]
    public async Task Rebooted_host_does_not_allocate_from_a_block_it_lost_while_down()
    {
        var block = await _two.Join("web", "c2");
        await _two.Ask(new RemoveEndpointCommand("c2"));
        await _two.Stop();
        await Eventually.True(
            () => _one.ReadModels.Cluster.Current.Members.All(m => m.Reachable == m.IsSelf),
            "the other host is unreachable"
        );
        var id = _one.ReadModels.Catalogue.Current.Hosts.Single(h => h.Value.Name == "h2").Key.ToString();
        Assert.IsType<HostReply>(await _one.Ask(new ForgetHostCommand(id[..12]))); // an ID prefix is accepted

        _two.BootId = "another boot";
        await _two.Start();
        await _two.ReturnAsNewHost();
        await Eventually.True(() => _two.View.Networks.ContainsKey(_network), "h2 has joined again");
        Assert.NotEqual(block, await _two.Join("web", "c3"));
        await _one.Stop();
        await _two.Stop();
        _two.BootId = "yet another";
        await _two.Start();
        await _two.Join("web", "c4"); // no registry is reachable, so the host uses its local state
    }

    [Fact]
    public async Task A_host_that_comes_back_at_another_address_leaves_no_dead_member_behind()
    {
        await _two.Join("web", "c2");
        await _two.Stop();
        _two.Port = FreePort.Next();
        await _two.Start();
        await Eventually.True(
            () =>
                _one.ReadModels.Cluster.Current.Members is { Length: 2 } all
                && all.All(m => m is { Reachable: true, Status: "Up" }),
            "the member at the new address replaces the old one"
        );
        await Eventually.True(() => _two.ReadModels.Fence is null, "h2 registers again and is no longer fenced");
        await _two.Join("web", "c3");
    }

    [Fact]
    public async Task Leaving_host_releases_its_blocks_and_is_unregistered()
    {
        await _two.Join("web", "c2");
        var used = Assert.IsType<Refused>(await _two.Ask(new LeaveClusterCommand()));
        Assert.Contains("name:\"c2\"", Assert.Single(used.Reasons).Text, StringComparison.Ordinal);
        Assert.Equal(
            RefusalCodes.RegistryHere,
            Assert.Single(Assert.IsType<Refused>(await _one.Ask(new LeaveClusterCommand())).Reasons).Code
        );
        await _two.Ask(new RemoveEndpointCommand("c2"));

        Assert.Equal("h2", Assert.IsType<HostReply>(await _two.Ask(new LeaveClusterCommand())).Name);
        Assert.Empty(_two.View.Networks);
        Assert.DoesNotContain("proto 213", _two.Kernel.ToString(), StringComparison.Ordinal);
        await Eventually.True(
            () => _one.ReadModels.Catalogue.Current is { Hosts.Count: 1 } c && c.Networks[_network].Blocks.IsEmpty,
            "h2 is unregistered and its blocks are released"
        );
        await Eventually.True(() => _one.ReadModels.Cluster.Current.Members.Length == 1, "h2 is no longer a member");
        Assert.IsType<Refused>(await _two.Ask(TestNode.BuildJoin("web", "c2")));

        await _two.Stop();
        await _two.Start();
        await Eventually.True(() => _two.View.Networks.ContainsKey(_network), "h2 attaches the network again");
        await _two.Join("web", "c2");
    }
}

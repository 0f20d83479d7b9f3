using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Networks;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>Tests a complete node, from commands down to the fake kernel.</summary>
public sealed class NodeTests : IAsyncLifetime
{
    private const string Subnet = "10.1.0.0/24";
    private static readonly (string, string)[] L3 = [("parent", "eth0"), ("ipvlan_mode", "l3")];
    private static readonly (string, string)[] OnVlan = [("parent", "eth0.10"), ("ipvlan_mode", "l3")];
    private readonly TestHost _host = new();
    private TestNode _node = null!;
    private volatile bool _refuses;

    public async Task InitializeAsync() => _node = await _host.Start();

    public Task DisposeAsync() => _host.DisposeAsync().AsTask();

    [Fact]
    public async Task Next_address_block_is_requested_before_the_current_one_is_full()
    {
        var network = await _node.Create("web", Subnet, L3);
        for (var n = 1; n <= 6; n++)
            await _node.Join("web", _host.Container($"c{n}"));
        Assert.Single(_node.View.Networks[network].Blocks);
        await _node.Join("web", _host.Container("c7"));
        await Eventually.True(() => _node.View.Networks[network].Blocks.Count == 2, "a second block is claimed");
        await _node.WaitUntilConsistent();
    }

    [Fact]
    public async Task Full_network_id_takes_precedence_over_an_identical_name()
    {
        var web = await _node.Create("web", Subnet, L3);
        var namesake = await _node.Create(web.Value, "10.2.0.0/24", L3);
        await _node.AssertSuccess<NetworkReply>(new RemoveNetworkCommand(web.Value));
        Assert.Equal([namesake], _node.View.Networks.Keys);
        await _node.AssertSuccess<NetworkReply>(new RemoveNetworkCommand(web.Value));
        Assert.Empty(_node.View.Networks);
    }

    [Fact]
    public async Task Removing_a_network_and_its_endpoint_restores_the_kernel_state()
    {
        _host.Container("c1");
        var before = _host.Kernel.ToString();
        await _node.Create("web", Subnet, OnVlan);
        Assert.Equal("10.1.0.2/24", Assert.Single((await _node.Join("web", "c1")).Addresses).ToString());
        await _node.WaitUntilConsistent();
        var joined = _host.Kernel.ToString();

        Assert.Equal(
            EndpointStage.Left,
            (await _node.AssertSuccess<EndpointReply>(new LeaveEndpointCommand("c1"))).Endpoint.Stage
        );
        await _node.WaitUntilConsistent();
        await _node.Join("web", "c1");
        Assert.Equal(joined, _host.Kernel.ToString());
        Assert.Equal(
            EndpointStage.Removed,
            (await _node.AssertSuccess<EndpointReply>(new RemoveEndpointCommand("c1"))).Endpoint.Stage
        );
        await _node.AssertSuccess<NetworkReply>(new RemoveNetworkCommand("web"));
        await _node.WaitUntilConsistent();
        Assert.Equal(before, _host.Kernel.ToString());
    }

    [Fact]
    public async Task Concurrent_removals_of_an_endpoint_all_get_a_reply()
    {
        await _node.Create("web", Subnet, L3);
        await _node.Join("web", _host.Container("c1"));
        var replies = await Task.WhenAll(Enumerable.Range(0, 5).Select(_ => _node.Ask(new RemoveEndpointCommand("c1"))))
            .WaitAsync(TimeSpan.FromSeconds(10));
        Assert.All(replies, a =>
            Assert.True(
                a is EndpointReply or Refused { Reasons: [{ Code: RefusalCodes.EndpointUnknown }] },
                a.ToString()
            )
        );
        await _node.WaitUntilConsistent();
    }

    [Fact]
    public async Task Invalid_commands_are_refused_and_change_nothing()
    {
        var c1 = _host.Container("c1");
        await _node.Create("web", Subnet, L3);
        await _node.Join("web", c1);
        var c2 = _host.Container("c2");
        await _node.WaitUntilConsistent();
        (INodeCommand Command, string Code)[] invalidCommands =
        [
            (TestNode.BuildCreate("web", "10.2.0.0/24", L3), RefusalCodes.NetworkExists),
            (TestNode.BuildCreate("web2", "10.1.0.128/25", L3), RefusalCodes.SubnetTaken),
            (TestNode.BuildCreate("web2", "10.0.0.0/16", L3), RefusalCodes.SubnetTaken),
            (TestNode.BuildCreate("web2", "10.2.0.0/24", ("parent", "eth9")), RefusalCodes.ParentMissing),
            (
                TestNode.BuildCreate("web2", "10.2.0.0/24", ("parent", "eth0"), ("ipvlan_mode", "l2")),
                RefusalCodes.ParentInUse
            ),
            (TestNode.BuildCreate("web2", "10.2.0.0/24", ("colour", "red")), RefusalCodes.OptionUnknown),
            (new RemoveNetworkCommand("web"), RefusalCodes.NetworkInUse),
            (new RemoveNetworkCommand("none"), RefusalCodes.NetworkUnknown),
            (TestNode.BuildJoin("none", c2), RefusalCodes.NetworkUnknown),
            (TestNode.BuildJoin("web", "none"), RefusalCodes.SandboxInvalid),
            (TestNode.BuildJoin("web", c2, ip: "10.1.0.2"), RefusalCodes.AddressInUse),
            (TestNode.BuildJoin("web", c2, ip: "10.1.0.1"), RefusalCodes.AddressReserved),
            (TestNode.BuildJoin("web", c2, ip: "10.7.0.1"), RefusalCodes.AddressInvalid),
            (TestNode.BuildJoin("web", c2, name: "c1"), RefusalCodes.EndpointExists),
            (TestNode.BuildJoin("web", c1, ip: "10.1.0.9"), RefusalCodes.EndpointExists),
            (
                TestNode.BuildJoin("web", c2, ip: "10.1.0.9") with
                {
                    Addresses = ["10.1.0.8"],
                },
                RefusalCodes.AddressInvalid
            ),
            (TestNode.BuildJoin("web", c2) with { Addresses = ["10.1.0.8", "10.1.0.8"] }, RefusalCodes.AddressInvalid),
            (TestNode.BuildJoin("web", c2) with { Addresses = ["10.1.0.8/24"] }, RefusalCodes.AddressInvalid),
            (TestNode.BuildJoin("web", c2) with { Addresses = ["10.1.0.0/25"] }, RefusalCodes.AddressInvalid),
            (TestNode.BuildJoin("web", c2) with { Addresses = ["10.1.0.8", "10.1.0.2"] }, RefusalCodes.AddressInUse),
            (TestNode.BuildJoin("web", c2) with { Addresses = ["127.0.0.1"] }, RefusalCodes.AddressInvalid),
            (
                TestNode.BuildJoin("web", c2) with
                {
                    Addresses = [.. Enumerable.Repeat("10.1.0.0/24", 33)],
                },
                RefusalCodes.AddressInvalid
            ),
            (TestNode.BuildJoin("web", c1) with { Addresses = ["10.1.0.2", "10.1.0.3"] }, RefusalCodes.EndpointExists),
            (new LeaveEndpointCommand("none"), RefusalCodes.EndpointUnknown),
            (new RemoveEndpointCommand("none"), RefusalCodes.EndpointUnknown),
        ];
        foreach (var (command, code) in invalidCommands)
            Assert.Equal((command, code), (command, (await _node.AssertRefusedWithoutChanges(command)).Code));
        await _node.WaitUntilConsistent();
    }

    [Fact]
    public async Task One_of_two_concurrent_endpoints_with_the_same_name_is_refused()
    {
        await _node.Create("web", Subnet, L3);
        var (one, two) = (_host.Container("c1"), _host.Container("c2"));
        var replies = await Task.WhenAll(
            _node.Ask(TestNode.BuildJoin("web", one, "same")),
            _node.Ask(TestNode.BuildJoin("web", two, "same"))
        );
        Assert.Single(replies, a => a is EndpointReply);
        Assert.Equal(RefusalCodes.EndpointExists, Assert.Single(replies.OfType<Refused>()).Reasons[0].Code);
        await _node.WaitUntilConsistent();
        Assert.Single(_node.View.Endpoints);
    }

    [Fact]
    public async Task Connecting_a_container_to_the_same_network_again_changes_nothing()
    {
        await _node.Create("web", Subnet, L3);
        var c1 = _host.Container("c1");
        var first = await _node.Join("web", c1);
        await _node.WaitUntilConsistent();
        var (kernel, events, writes) = (_host.Kernel.ToString(), _node.View.Events, _host.Kernel.Attempts);

        Assert.Equal(first.Endpoint, (await _node.Join("web", c1)).Endpoint);

        Assert.Equal((kernel, events, writes), (_host.Kernel.ToString(), _node.View.Events, _host.Kernel.Attempts));
    }

    [Fact]
    public async Task Containers_connected_concurrently_get_distinct_addresses()
    {
        await _node.Create("web", "10.1.0.0/16", L3);
        var containers = Enumerable.Range(0, 100).Select(n => _host.Container($"c{n}")).ToList();
        var joined = await Task.WhenAll(containers.Select(c => _node.Join("web", c)));
        Assert.Equal(100, joined.SelectMany(j => j.Addresses).Distinct().Count());
        await _node.WaitUntilConsistent();
        Assert.Equal(2, (await _node.Catalogue()).Networks.Single().Value.Blocks.Count);

        await Task.WhenAll(containers.Select(c => _node.AssertSuccess<EndpointReply>(new RemoveEndpointCommand(c))));
        await _node.WaitUntilConsistent();
        await _node.AssertSuccess<NetworkReply>(new RemoveNetworkCommand("web"));
    }

    [Fact]
    public async Task New_endpoint_is_rolled_back_when_the_kernel_refuses_its_link()
    {
        await _node.Create("web", Subnet, L3);
        await _node.Join("web", _host.Container("c1"));
        var c2 = _host.Container("c2");
        await _node.WaitUntilConsistent();
        var before = _host.Kernel.ToString();
        InjectKernelFault<PlugSlave>(Errno.EPERM);

        Assert.Equal(RefusalCodes.KernelRefused, (await _node.AssertRefused(TestNode.BuildJoin("web", c2))).Code);

        ClearKernelFault();
        await _node.WaitUntilConsistent();
        Assert.Equal(before, _host.Kernel.ToString());
        Assert.Single(_node.View.Endpoints);
        Assert.Equal("10.1.0.3/24", Assert.Single((await _node.Join("web", c2)).Addresses).ToString());
    }

    [Fact]
    public async Task Endpoint_keeps_its_addresses_when_the_kernel_refuses_a_rejoin()
    {
        await _node.Create("web", Subnet, L3);
        var c1 = _host.Container("c1");
        await _node.Join("web", c1);
        await _node.Ask(new LeaveEndpointCommand(c1));
        InjectKernelFault<PlugSlave>(Errno.EPERM);
        await _node.AssertRefused(TestNode.BuildJoin("web", c1));
        ClearKernelFault();
        Assert.Equal(EndpointStage.Failed, Assert.Single(_node.View.Endpoints.Values).Stage);
        Assert.Equal("10.1.0.2/24", Assert.Single((await _node.Join("web", c1)).Addresses).ToString());
        await _node.WaitUntilConsistent();
    }

    [Fact]
    public async Task Interface_conflict_and_missing_module_have_distinct_error_codes()
    {
        await _node.Create("web", Subnet, L3);
        var c1 = _host.Container("c1");
        _host.Kernel.AddSandboxLink("/run/netns/c1", "eth0");
        var taken = await _node.AssertRefused(TestNode.BuildJoin("web", c1));
        Assert.Equal(RefusalCodes.InterfaceExists, taken.Code);
        Assert.StartsWith("link eth0 already exists in", taken.Text, StringComparison.Ordinal);
        InjectKernelFault<PlugSlave>(Errno.EOPNOTSUPP);
        Assert.Equal(
            RefusalCodes.KernelLacks,
            (await _node.AssertRefused(TestNode.BuildJoin("web", _host.Container("c2")))).Code
        );
        ClearKernelFault();
        await _node.WaitUntilConsistent();
        Assert.Empty(_node.View.Endpoints);
    }

    [Fact]
    public async Task Shared_vlan_is_deleted_with_its_last_network()
    {
        var before = _host.Kernel.ToString();
        await _node.Create("one", Subnet, OnVlan);
        await _node.Create("two", "10.2.0.0/24", OnVlan);
        Assert.Single(_host.Kernel.Log, l => l.Contains("type vlan", StringComparison.Ordinal));

        await _node.AssertSuccess<NetworkReply>(new RemoveNetworkCommand("one"));
        await _node.WaitUntilConsistent();
        Assert.Contains("eth0.10", _host.Kernel.ToString(), StringComparison.Ordinal);
        await _node.AssertSuccess<NetworkReply>(new RemoveNetworkCommand("two"));
        await _node.WaitUntilConsistent();
        Assert.Equal(before, _host.Kernel.ToString());
    }

    [Fact]
    public async Task Network_creation_is_rolled_back_when_the_kernel_refuses_it()
    {
        var before = _host.Kernel.ToString();
        InjectKernelFault<CreateVlan>(Errno.EPERM);
        Assert.Equal(
            RefusalCodes.KernelRefused,
            (await _node.AssertRefused(TestNode.BuildCreate("web", Subnet, OnVlan))).Code
        );
        ClearKernelFault();
        await _node.WaitUntilConsistent();
        Assert.Equal(before, _host.Kernel.ToString());
        Assert.Empty((await _node.Catalogue()).Networks);
        await _node.Create("web", Subnet, OnVlan);
        await _node.WaitUntilConsistent();
    }

    [Fact]
    public async Task An_endpoint_whose_namespace_is_gone_is_released()
    {
        await _node.Create("web", Subnet, L3);
        await _node.Join("web", _host.Container("c1"));
        _host.EndContainer("c1");
        await _node.Reconcile();
        await _node.WaitUntilConsistent();
        Assert.Empty(_node.View.Endpoints);
        Assert.Empty(_node.View.Networks.Values.Single().Holders);
    }

    [Fact]
    public async Task Slaves_are_restored_when_their_parent_is_recreated()
    {
        await _node.Create("web", Subnet, OnVlan);
        await _node.Join("web", _host.Container("c1"));
        await _node.WaitUntilConsistent();
        var expected = _host.Kernel.ToString();
        _host.Kernel.RemoveLink("eth0");
        _host.Kernel.AddLink("eth0", "10.0.0.1/24", "2001:db8::1/64");
        await _node.Reconcile();
        await _node.WaitUntilConsistent();
        Assert.Equal(expected, _host.Kernel.ToString());
    }

    [Fact]
    public async Task Restart_makes_no_changes_to_an_up_to_date_kernel()
    {
        await _node.Create("web", Subnet, OnVlan);
        await _node.Join("web", _host.Container("c1"));
        await _node.Create("alone", "10.3.0.0/24");
        await _node.WaitUntilConsistent();
        var (kernel, writes, incarnation) = (
            _host.Kernel.ToString(),
            _host.Kernel.Attempts,
            _node.View.Host.Incarnation
        );

        _node = await _host.Start();

        await _node.WaitUntilConsistent();
        Assert.Equal((kernel, writes), (_host.Kernel.ToString(), _host.Kernel.Attempts));
        Assert.Equal(incarnation + 1, _node.View.Host.Incarnation);
    }

    [Fact]
    public async Task Only_one_of_two_concurrent_attaches_with_conflicting_modes_succeeds()
    {
        const int Parents = 10;
        var networks = Enumerable
            .Range(0, 2 * Parents)
            .ToSortedMap(
                static _ => NetworkId.From(Guid.NewGuid()),
                n => new CatalogueEntry(
                    Spec(
                        $"10.{n + 1}.0.0/24",
                        $"parent=eth0.{1 + (n / 2)} ipvlan_mode={(n % 2 == 0 ? "l3" : "l2")}",
                        name: $"n{n}"
                    ),
                    DateTimeOffset.UnixEpoch,
                    PrefixMap<BlockOwner>.Empty
                )
            );
        await _node.Catalogue(); // let the registry's initial catalogue arrive first
        _node.Networks.Tell(new CatalogueUpdate(Catalogue.Empty with { Version = 99, Networks = networks }));
        await Eventually.NoProblems(() =>
            (_node.View.Networks.Count, _node.Context.ReadModels.AttachFailures.Current.Count)
                is var (attached, waiting)
            && attached + waiting == 2 * Parents
                ? []
                : [$"{attached} networks are attached and {waiting} are waiting"]
        );
        Assert.Equal(Parents, _node.View.Networks.Values.Select(n => n.Parent!.Name).Distinct().Count());
        Assert.Equal(Parents, _node.View.Networks.Count);
        Assert.Empty(_node.View.Attaching);
    }

    [Fact]
    public async Task Refused_cluster_leave_keeps_all_networks_attached()
    {
        await _node.Create("idle", Subnet, L3);
        var used = await _node.Create("used", "10.2.0.0/24", L3);
        await _node.WaitUntilConsistent();
        var reserved = Assert.IsType<InterfaceAddress>(
            await _node.Networks.Ask<object>(new Reserve(used, IpFamily.V4, null), TimeSpan.FromSeconds(10))
        );
        Assert.Equal(RefusalCodes.NetworkInUse, (await _node.AssertRefused(new LeaveClusterCommand())).Code);
        await _node.Networks.Ask<object>(new FreeReservation(used, reserved.Address), TimeSpan.FromSeconds(10));
        await _node.WaitUntilConsistent();
        Assert.Equal(2, _node.View.Networks.Count);
    }

    /// <summary>
    /// Fails the operation repeatedly, because a background reconciler pass could consume a single injected fault.
    /// </summary>
    private void InjectKernelFault<T>(int errno)
        where T : KernelOp
    {
        _refuses = true;
        for (var n = 0; n < 20; n++)
            _host.Kernel.FailNext(op => _refuses && op is T, Errno.Fault(errno, "injected"));
    }

    private void ClearKernelFault() => _refuses = false;
}

using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Runtime.Networks;
using IpvlanActors.Tests.Unit.Endpoints;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Runtime;

[Trait("run", "ci")]
public sealed class LanAddressCheckTests : IAsyncLifetime
{
    private const string Printer = "02:00:00:00:00:0a";
    private const string Router = "02:00:00:00:00:01";

    private readonly TestHost _host = new();
    private TestNode _node = null!;

    public async Task InitializeAsync() => _node = await _host.Start();

    public async Task DisposeAsync() => await _host.DisposeAsync();

    [Fact]
    public async Task Occupied_addresses_are_skipped_across_blocks_even_if_they_share_a_MAC_address()
    {
        for (var n = 2; n <= 100; n++)
            _host.Kernel.SetProbeResponse($"10.1.0.{n}", Printer);
        await CreateLan();
        Assert.Equal("10.1.0.101", await Join("a"));
        Assert.InRange(_host.Kernel.AddressProbes.Count, 1, 12);
        Assert.DoesNotContain(NodeHealth.Evaluate(_node.Context.ReadModels), c => c.Code == HealthCodes.AddressInUse);
    }

    [Fact]
    public async Task Requested_address_is_refused_with_the_MAC_address_until_its_device_is_gone()
    {
        _host.Kernel.SetProbeResponse("10.1.0.5", Printer);
        await CreateLan();
        await Join("a");
        var refusal = await _node.AssertRefused(TestNode.BuildJoin("lan", _host.Container("b"), ip: "10.1.0.5"));
        Assert.Equal(RefusalCodes.AddressInUse, refusal.Code);
        Assert.Contains($"10.1.0.5 is used by the device {Printer}", refusal.Text, StringComparison.Ordinal);

        _host.Kernel.SetProbeResponse("10.1.0.5", null);
        Assert.Equal("10.1.0.5", await Join("c", "10.1.0.5"));
    }

    [Fact]
    public async Task Refusal_names_the_endpoint_if_another_host_lists_the_requested_address()
    {
        _host.Kernel.SetProbeResponse("10.1.0.5", Printer);
        await CreateLan();
        var (directory, entry) = (_node.Context.Writers.Directory, DirectoryScene.Entry(HostB, 1, "10.1.0.5"));
        directory.Current = DirectoryScene.Publish(directory.Current, HostB, entry);
        var text = (await _node.AssertRefused(TestNode.BuildJoin("lan", _host.Container("b"), ip: "10.1.0.5"))).Text;
        Assert.Contains($"Endpoint {entry.DisplayName} on host ", text, StringComparison.Ordinal);
        Assert.DoesNotContain("proxy ARP", text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Join_waits_for_the_parent_link_of_a_network_that_is_being_attached()
    {
        using var gate = new ManualResetEventSlim();
        _node.KernelGate.BeforeApply = ops => gate.Wait(ops.Any(op => op is CreateVlan) ? Timeout.Infinite : 0);
        var creation = _node.Create("lan", "10.1.0.0/24", ("parent", "eth0.30"));
        await Eventually.True(() => _node.KernelGate.Batches.Any(b => b.Any(op => op is CreateVlan)), "a VLAN");

        var join = Join("a");
        await Task.Delay(300);
        var early = _host.Kernel.AddressProbes.Count;
        gate.Set();
        await creation;

        Assert.Equal((0, "10.1.0.2"), (early, await join));
        Assert.NotEmpty(_host.Kernel.AddressProbes);
        _node.KernelGate.BeforeApply = _ => { };
    }

    [Fact]
    public async Task Later_joins_do_not_wait_for_a_probe()
    {
        await CreateLan();
        await Join("first");
        _host.Kernel.ProbeCompletion = new TaskCompletionSource().Task;
        for (var n = 3; n < 3 + ProbeWindow.MinSize; n++)
            Assert.Equal($"10.1.0.{n}", await Join($"c{n}"));

        // A join that waited would have continued unchecked after the probe's timeout, and started another probe.
        await Eventually.True(() => _host.Kernel.AddressProbes.Count > 1, "the next addresses are probed");
        Assert.Equal(2, _host.Kernel.AddressProbes.Count);
    }

    [Fact]
    public async Task Concurrent_requests_for_addresses_share_a_probe()
    {
        var network = await _node.Create("lan", "10.1.0.0/16", ("parent", "eth0"), ("block_size", "24"));
        await Join("first");
        var gate = new TaskCompletionSource();
        _host.Kernel.ProbeCompletion = gate.Task;
        for (var n = 0; n < 20; n++)
            _node.Networks.Tell(new Reserve(network, IpFamily.V4, I($"10.1.0.{250 - n}")), ActorRefs.Nobody);

        // The network handles requests in order, so all of the above are waiting once this one completes.
        await _node.Networks.Ask<Done>(new FreeReservation(network, I("10.1.0.61")));
        gate.SetResult();
        await Eventually.True(() => _node.View.Networks[network].Holders.Count == 21, "all addresses are reserved");
        Assert.Equal([1, 19], _host.Kernel.AddressProbes.Skip(1).Select(p => p.Length));
    }

    [Fact]
    public async Task Addresses_are_probed_ahead_for_an_external_allocator()
    {
        await CreateLan();
        for (var n = 20; n < 40; n++)
            await Join($"c{n}", $"10.1.0.{n}");
        Assert.Equal(4, _host.Kernel.AddressProbes.Count(p => p is [var only] && only < I("10.1.0.40")));
    }

    [Fact]
    public async Task Proxy_is_ignored_and_a_device_behind_it_is_skipped()
    {
        _host.Kernel.ProxyMac = Router;
        _host.Kernel.SetProbeResponse("10.1.0.2", Printer);
        await CreateLan();
        Assert.Equal("10.1.0.3", await Join("a"));
        Assert.Equal("10.1.0.50", await Join("b", "10.1.0.50"));
    }

    [Fact]
    public async Task Join_succeeds_when_the_probe_fails()
    {
        _host.Kernel.ProbeCompletion = Task.FromException(new IOException("no carrier"));
        await CreateLan();
        Assert.Equal("10.1.0.2", await Join("a"));
        Assert.NotEmpty(_host.Kernel.AddressProbes);
    }

    [Theory]
    [InlineData("parent=eth0 address_probe=off")]
    [InlineData("parent=eth0 ipvlan_mode=l3")]
    [InlineData("ipvlan_mode=l2")]
    public async Task Network_is_not_probed_if_it_opts_out_or_has_no_LAN(string options)
    {
        _host.Kernel.SetProbeResponse("10.1.0.2", Printer);
        await _node.Create(
            "lan",
            "10.1.0.0/24",
            [.. options.Split(' ').Select(o => (o.Split('=')[0], o.Split('=')[1]))]
        );
        Assert.Equal("10.1.0.2", await Join("a"));
        Assert.Empty(_host.Kernel.AddressProbes);
    }

    [Fact]
    public async Task Exhausted_network_names_a_device_and_uses_its_address_once_it_is_gone()
    {
        _host.Kernel.SetProbeResponse("10.1.0.2", Printer);
        await _node.Create("lan", "10.1.0.0/30", ("parent", "eth0"));
        var refusal = await _node.AssertRefused(TestNode.BuildJoin("lan", _host.Container("a")));
        Assert.Equal(RefusalCodes.AddressesExhausted, refusal.Code);
        Assert.Contains(Printer, refusal.Text, StringComparison.Ordinal);

        _host.Kernel.SetProbeResponse("10.1.0.2", null);
        Assert.Equal("10.1.0.2", await Join("b"));
    }

    [Fact]
    public async Task Later_conflict_is_reported_until_it_ends_and_a_reply_from_a_second_port_is_ignored()
    {
        var secondPort = $"02:00:00:00:00:{_host.Kernel.AddLink("eth1"):x2}";
        var network = await _node.Create("lan", "10.1.0.0/24", ("parent", "eth0"), ("host_access", "true"));
        var address = await Join("web");
        await Eventually.True(
            () =>
                _node.View.Endpoints.Count == 2
                && _node.Context.ReadModels.Kernel.Current.Observed.Links.Any(l => l.Mac == secondPort),
            "the host has its address and its second port"
        );
        var own = _node.View.Endpoints.Values.Single(e => e.Name == "@host").Addresses[0].Address;
        _host.Kernel.SetProbeResponse($"{own}", secondPort);
        _host.Kernel.SetProbeResponse(address, Printer);
        await CheckUntil(() => GetConflicts().Count > 0, "the conflict is reported");
        Assert.Equal(
            $"address 10.1.0.2 of endpoint web in network lan is also used by the device {Printer}",
            Assert.Single(GetConflicts()).Text
        );

        _host.Kernel.SetProbeResponse("10.1.0.2", null);
        await CheckUntil(() => GetConflicts().Count == 0, "the conflict clears");

        List<HealthCondition> GetConflicts() =>
            [.. NodeHealth.Evaluate(_node.Context.ReadModels).Where(c => c.Code == HealthCodes.AddressConflict)];

        Task CheckUntil(Func<bool> condition, string description) =>
            Eventually.True(
                () =>
                {
                    _node.System.ActorSelection($"/user/node/networks/*/{network}").Tell(new PeriodicCheck());
                    return condition();
                },
                description
            );
    }

    [Fact]
    public async Task Running_container_is_adopted_although_its_address_gets_a_reply()
    {
        await CreateLan();
        var backup = _host.Backup();
        _host.Kernel.SetProbeResponse(await Join("web"), Printer);
        await _host.Restore(backup);
        _node = await _host.Start();
        await Eventually.True(() => _node.View.Endpoints.Values.Any(e => e.IsJoined), "the container is adopted");
    }

    [Fact]
    public async Task One_scan_finds_a_foreign_link_in_either_family_and_its_result_is_not_reused()
    {
        var create = TestNode.BuildCreate("lan", "10.1.0.0/24", ("parent", "eth0"));
        await _node.AssertSuccess<NetworkReply>(
            new CreateNetworkCommand(create.Request with { Subnets = ["10.1.0.0/24", "fd00:1::/64"] })
        );
        var join = TestNode.BuildJoin("lan", _host.Container("a"), ip: "10.1.0.5") with { Ip6 = "fd00:1::5" };

        _host.Kernel.ForeignLinkAddresses = [I("fd00:1::5")];
        var refusal = await _node.AssertRefused(join);
        Assert.Contains("fd00:1::5 is used by the link foreign0", refusal.Text, StringComparison.Ordinal);
        var scan = Assert.Single(_host.Kernel.LocalScans, s => s.Addresses.Contains(I("fd00:1::5")));
        Assert.Contains(I("10.1.0.5"), scan.Addresses);

        _host.Kernel.ForeignLinkAddresses = [];
        await _node.AssertSuccess<EndpointReply>(join);
    }

    private Task<NetworkId> CreateLan() => _node.Create("lan", "10.1.0.0/24", ("parent", "eth0"));

    private async Task<string> Join(string container, string? ip = null) =>
        (await _node.Join("lan", _host.Container(container), ip: ip)).Addresses[0].Address.ToString();
}

using System.Collections.Immutable;
using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Feeds;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Listings;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Clustering.Replication;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.Networks;
using IpvlanActors.Runtime.State;
using IpvlanActors.Runtime.Watching;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>Tests how the node treats changes that a container makes to its own link.</summary>
public sealed class ContainerChangeTests : IAsyncLifetime
{
    private const string Container = "/run/netns/c1";

    private static readonly Route Default = Route.Default(IpFamily.V4, I("192.168.1.1"), Link("eth0"));
    private static readonly Route OtherGateway = Default with { NextHop = I("192.168.1.99") };

    private readonly TestHost _host = new();
    private TestNode _node = null!;

    private EndpointSummary Shown =>
        (EndpointSummary)Assert.Single(EndpointListBuilder.Build(_node.Context.ReadModels)).Row;

    private ObservedSlave Slave => Assert.Single(_host.Kernel.Observe([_host.Sandboxes[0]]).Sandboxes[0].Slaves);

    public async Task InitializeAsync()
    {
        _node = await _host.Start();
        await _node.Create("lan", "192.168.1.0/24", ("parent", "eth0"));
        _host.Container("c1");
        await _node.Join("lan", "c1");
    }

    public Task DisposeAsync() => _host.DisposeAsync().AsTask();

    [Fact]
    public async Task Deleted_default_route_is_shown_and_stays_deleted_across_a_restart_until_it_is_repaired()
    {
        _host.Kernel.RemoveSandboxRoute(Container, Default);
        await _node.Reconcile();
        await _node.Stop();
        _node = await _host.Start();
        Assert.Empty(Slave.Routes);
        Assert.Equal(("joined", $"route '{Default}' is missing"), (Shown.State, Shown.Differences));

        await _node.AssertSuccess<EndpointReply>(new RepairEndpointCommand("c1"));
        Assert.Equal(Default, Assert.Single(Slave.Routes));
        Assert.Empty(Shown.Differences);
    }

    [Fact]
    public async Task Replaced_gateway_is_no_problem_of_the_host_and_is_replaced_again_by_a_repair()
    {
        _host.Kernel.RemoveSandboxRoute(Container, Default);
        _host.Kernel.AddSandboxRoute(Container, OtherGateway);
        var report = await _node.Reconcile();
        Assert.Empty(report.Failed);
        Assert.Empty(report.Problems);
        Assert.Equal($"route '{Default}' was replaced by '{OtherGateway}'", Shown.Differences);

        await _node.AssertSuccess<EndpointReply>(new RepairEndpointCommand("c1"));
        Assert.Equal(Default, Assert.Single(Slave.Routes));
    }

    [Fact]
    public async Task Repair_is_refused_without_degrading_the_host_when_another_link_has_the_default_route()
    {
        _host.Kernel.RemoveSandboxRoute(Container, Default);
        _host.Kernel.AddSandboxLink(Container, "tun0");
        _host.Kernel.AddSandboxRoute(Container, Route.Default(IpFamily.V4, null, Link("tun0")));
        await _node.Reconcile();

        var refusal = await _node.AssertRefused(new RepairEndpointCommand("c1"));
        Assert.Contains("dev tun0", refusal.Text, StringComparison.Ordinal);
        Assert.Empty(_node.Context.ReadModels.Kernel.Current.Failed);
        Assert.Equal(("joined", $"route '{Default}' is missing"), (Shown.State, Shown.Differences));
    }

    [Fact]
    public async Task Repair_is_refused_for_an_endpoint_that_has_left()
    {
        await _node.AssertSuccess<EndpointReply>(new LeaveEndpointCommand("c1"));
        var refusal = await _node.AssertRefused(new RepairEndpointCommand("c1"));
        Assert.Equal(RefusalCodes.RequestInvalid, refusal.Code);
    }

    [Fact]
    public async Task Continuous_repair_restores_a_deleted_route()
    {
        await SetOption("repair", "continuous");
        _host.Kernel.RemoveSandboxRoute(Container, Default);
        await _node.Reconcile();
        Assert.Equal(Default, Assert.Single(Slave.Routes));
    }

    [Fact]
    public async Task Mtu_update_reaches_a_container_without_restoring_its_deleted_route()
    {
        _host.Kernel.RemoveSandboxRoute(Container, Default);
        await SetOption("mtu", "1400");
        Assert.Equal(1400, Slave.Link.Mtu);
        Assert.IsNotType<Refused>(await _node.Ask(new UpdateNetworkCommand("lan", new() { RemoveOptions = ["mtu"] })));
        await _node.Reconcile();
        Assert.Equal(1500, Slave.Link.Mtu);
        Assert.Empty(Slave.Routes);
    }

    /// <summary>A host receives an update both from the catalogue and from the command that made it.</summary>
    [Fact]
    public async Task Repeated_update_is_acknowledged_only_after_the_first_has_been_applied()
    {
        var (id, network) = Assert.Single(_node.View.Networks);
        var options = ImmutableSortedDictionary
            .Create<string, string>(StringComparer.Ordinal)
            .Add("mtu", "1400")
            .Add("host_access", "true");
        var (spec, _) = NetworkEditor.Apply(
            network.Spec!,
            new()
            {
                Add = new() { Name = "", Options = options },
            }
        );
        var granted = new NetworkGranted(id, spec!, Noon, (await _node.Catalogue()).Version);
        var isBlocked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var resume = new ManualResetEventSlim();
        _node.KernelGate.BeforeApply = ops =>
        {
            if (ops.Any(op => op is PlugSlave) && isBlocked.TrySetResult())
                resume.Wait(TimeSpan.FromMinutes(1));
        };

        var first = Apply();
        await isBlocked.Task.WaitAsync(TimeSpan.FromMinutes(1));
        var second = Apply();
        await Task.Delay(300); // Gives a premature reply time to arrive.
        resume.Set();

        Assert.Equal((1400, 1400), (await first, await second));

        async Task<int> Apply()
        {
            Assert.Null((await _node.Networks.Ask<AttachResult>(granted, TimeSpan.FromMinutes(1))).Refusal);
            return Slave.Link.Mtu;
        }
    }

    [Fact]
    public async Task Mtu_update_keeps_an_mtu_that_the_container_has_set()
    {
        _host.Kernel.SetSandboxMtu(Container, "eth0", 1280);
        await SetOption("mtu", "1400");
        Assert.Equal("MTU is 1280 instead of 1400", Shown.Differences);
    }

    [Fact]
    public async Task Route_to_an_added_subnet_reaches_a_container_once()
    {
        await _node.Create("side", "10.5.0.0/24", ("parent", "eth0"), ("default_route", "no"));
        _host.Container("c2");
        await _node.Join("side", "c2");
        var change = new NetworkChange
        {
            Add = new() { Name = "", Subnets = ["10.6.0.0/24"] },
        };
        Assert.IsNotType<Refused>(await _node.Ask(new UpdateNetworkCommand("side", change)));
        await _node.Reconcile();
        var added = Route.InContainer(P("10.6.0.0/24"), I("10.5.0.1"), Link("eth0"));
        Assert.Equal(added, Assert.Single(GetRoutes()));

        _host.Kernel.RemoveSandboxRoute("/run/netns/c2", added);
        await _node.Reconcile();
        Assert.Empty(GetRoutes());

        IEnumerable<Route> GetRoutes() => _host.Kernel.Observe([_host.Sandboxes[1]]).Sandboxes[0].Slaves[0].Routes;
    }

    [Fact]
    public async Task Endpoint_stays_degraded_across_host_only_runs_while_its_link_cannot_be_recreated()
    {
        _node.KernelGate.IsReadOnly = true;
        _host.Kernel.RemoveSandboxLink(Container, "eth0");
        await _node.Reconcile();
        await _node.Reconciler.Ask<KernelReport>(new Reconcile(WithSandboxes: false), TimeSpan.FromMinutes(1));
        Assert.Equal("degraded", Shown.State);
    }

    [Fact]
    public async Task Directory_lists_an_endpoint_as_degraded_while_its_parent_is_missing()
    {
        var own = new OwnEndpointFeed(_node.Context.Host, _host.BootId);
        var feed = Feed.Empty;
        Assert.False(await IsListedAsDegraded());
        _host.Kernel.RemoveLink("eth0");
        Assert.True(await IsListedAsDegraded());
        _host.Kernel.AddLink("eth0");
        Assert.False(await IsListedAsDegraded());

        async Task<bool> IsListedAsDegraded()
        {
            var degraded = new LinkProblemIndex(await _node.Reconcile()).FindEndpoints(_node.View);
            feed = own.Update(feed, _node.View, SortedMap<NetworkId, string>.Empty, degraded);
            var host = _node.Context.Host;
            return Assert.Single(EndpointDirectory.Empty.With(host, feed).GetEndpoints(host)).IsDegraded;
        }
    }

    [Fact]
    public async Task Endpoint_is_not_ready_while_its_parent_has_no_carrier()
    {
        foreach (var hasCarrier in new[] { false, true })
        {
            _host.Kernel.SetCarrier("eth0", hasCarrier);
            var degraded = new LinkProblemIndex(await _node.Reconcile(), _node.View).FindEndpoints(_node.View);

            Assert.Equal(hasCarrier, degraded.IsEmpty);
            Assert.Equal(hasCarrier ? ("joined", true) : ("degraded", false), (Shown.State, Shown.Ready));
        }
    }

    [Fact]
    public async Task Check_and_repair_accept_a_route_that_a_chained_plugin_moved_to_another_table()
    {
        _host.Kernel.RemoveSandboxRoute(Container, Default);
        await _node.AssertRefused(new CheckEndpointCommand("c1", "lan"));
        _host.Kernel.AddSandboxRoute(Container, Default with { Table = 100 });
        await _node.AssertSuccess<EndpointReply>(new CheckEndpointCommand("c1", "lan"));

        await _node.AssertSuccess<EndpointReply>(new RepairEndpointCommand("c1"));

        Assert.Equal(Default with { Table = 100 }, Assert.Single(Slave.Routes));
        Assert.Empty(Shown.Differences);
    }

    [Fact]
    public async Task Check_does_not_read_the_whole_host()
    {
        const int Checks = 20;
        var before = _host.Kernel.HostReads;

        for (var n = 0; n < Checks; n++)
            await _node.AssertSuccess<EndpointReply>(new CheckEndpointCommand("c1", "lan"));

        Assert.InRange(_host.Kernel.HostReads - before, 0, Checks / 2); // The reconciler may run meanwhile.
    }

    private async Task SetOption(string key, string value)
    {
        var options = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal).Add(key, value);
        var change = new NetworkChange
        {
            Add = new() { Name = "", Options = options },
        };
        Assert.IsNotType<Refused>(await _node.Ask(new UpdateNetworkCommand("lan", change)));
        await _node.Reconcile();
    }
}

using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Reconciling;
using IpvlanActors.Runtime;
using IpvlanActors.Tests.Unit.Support;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>Tests network updates on two hosts. The registry runs on the first.</summary>
[Trait("run", "ci")]
public sealed class NetworkUpdateTests : IAsyncLifetime
{
    private readonly ClusterHost _one;
    private readonly ClusterHost _two;

    public NetworkUpdateTests()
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
        Assert.IsType<NetworkReply>(
            await _one.Ask(TestNode.BuildCreate("web", "10.1.0.0/30", ("parent", "eth0"), ("ipvlan_mode", "l3")))
        );
        await Eventually.True(() => _two.View.Networks.Count == 1, "h2 attaches the network");
    }

    public async Task DisposeAsync()
    {
        await _two.DisposeAsync();
        await _one.DisposeAsync();
    }

    [Fact]
    public async Task Subnet_is_added_to_a_full_network_and_removed_once_no_host_uses_it()
    {
        await _one.Join("web", "c1");
        Assert.IsType<Refused>(await _two.TryJoin("web", "c2"));

        await Update(_two, Add("10.2.0.0/24"));
        var block = await _two.Join("web", "c2");
        await WaitForKernel(_one, $"{block} via 10.0.0.2");
        Assert.True(P("10.2.0.0/24").Contains(block));
        await AssertRefused(_one, TestNode.BuildCreate("db", "10.2.0.0/16"), RefusalCodes.SubnetTaken, "web");

        var remove = new NetworkChange { RemoveSubnets = ["10.2.0.0/24"] };
        var address = _two.View.Endpoints.Values.Single().Addresses[0].Address;
        var reserve = new NetworkChange { Add = Request() with { AuxAddresses = [new("printer", $"{address}")] } };
        await AssertRefused(_one, Command(remove) with { IsDryRun = true }, RefusalCodes.NetworkInUse, "c2", "host h2");
        await AssertRefused(_one, Command(remove), RefusalCodes.NetworkInUse, "c2", "host h2");
        await AssertRefused(_one, Command(reserve), RefusalCodes.NetworkInUse, $"reserve {address}");
        await AssertRefused(_one, new RemoveNetworkCommand("web"), RefusalCodes.NetworkInUse, "host h1", "host h2");

        Assert.IsType<EndpointReply>(await _two.Ask(new RemoveEndpointCommand("c2")));
        Assert.IsType<NetworkUpdatedReply>(await _one.Ask(Command(remove) with { IsDryRun = true }));
        Assert.Equal(1, GetSpec(_one).Revision);
        Assert.Equal(2, (await Update(_one, remove)).Revision);
        await WaitForKernel(_one, "10.2.0.0", isPresent: false);
        await WaitForKernel(_two, "10.2.0.0", isPresent: false);
        Assert.IsType<NetworkReply>(await _one.Ask(TestNode.BuildCreate("db", "10.2.0.0/16")));
        await AssertRefused(_two, Command(Add("10.2.5.0/24")), RefusalCodes.SubnetTaken, "network db");
        await AssertRefused(_two, Command(Add("10.0.0.0/24")), RefusalCodes.SubnetTaken, "host's subnet");
    }

    [Fact]
    public async Task Options_apply_to_running_endpoints_and_reach_a_host_that_was_down()
    {
        await _one.Join("web", "c1");
        await _two.Stop();
        await Eventually.True(() => _one.ReadModels.Cluster.Current.Members.Length == 1, "h2 has left");
        _two.Kernel.AddLink("ens5", "10.0.0.3/24");

        await AssertRefused(_one, Command(Add(options: "parent@h1=eth0.7")), RefusalCodes.NetworkInUse, "the parent");
        var reply = await Update(_one, Add("10.2.0.0/24", "mtu=1300 host_access=true parent@h2=ens5.30 parent@h9=x"));

        Assert.Collection(
            reply.Warnings,
            text => Assert.Contains("parent@h9", text, StringComparison.Ordinal),
            text => Assert.Contains("network inspect", text, StringComparison.Ordinal)
        );
        var jumbo = await _one.Ask(Command(Add(options: "mtu=9000")) with { IsDryRun = true });
        Assert.Contains(Assert.IsType<NetworkUpdatedReply>(jumbo).Warnings, text =>
            text.StartsWith("mtu=9000 exceeds", StringComparison.Ordinal)
        );
        await WaitForKernel(_one, "mtu 1300");
        await Eventually.True(() => HasHostEndpoint(_one), "h1 gets its own endpoint");
        Assert.Equal(["h1 ready eth0 1", "h2 unknown  "], await ListHosts());
        await _two.Start();
        await Eventually.True(() => GetSpec(_two).Revision == 1, "h2 follows", seconds: 30);
        await WaitForKernel(_two, "ens5.30");
        Assert.Equal(["h1 ready eth0 1", "h2 ready ens5.30 1"], await ListHosts());

        await Update(_two, new() { RemoveOptions = ["host_access"], Add = Request(options: "parent@h2=eth0") });
        await WaitForKernel(_two, "ens5.30", isPresent: false);
        await Eventually.True(() => !HasHostEndpoint(_one), "h1 removes its own endpoint");
    }

    [Fact]
    public async Task Host_that_cannot_apply_an_update_is_degraded_until_the_cause_is_fixed()
    {
        await Update(_one, Add(options: "parent@h2=10.7.0.0/24"));
        await Eventually.True(() => !_two.ReadModels.AttachFailures.Current.IsEmpty, "h2 reports the failure");
        Assert.Equal(["h1 ready eth0 1", "h2 degraded eth0 0"], await ListHosts());
        Assert.Contains(
            "10.7.0.0/24",
            Assert.IsType<Refused>(await _two.TryJoin("web", "c2")).Reasons[0].Text,
            StringComparison.Ordinal
        );

        _two.Kernel.AddLink("ens5", "10.7.0.2/24");

        await Eventually.True(() => _two.ReadModels.AttachFailures.Current.IsEmpty, "h2 applies the update");
        Assert.Equal(["h1 ready eth0 1", "h2 ready ens5 1"], await ListHosts());
    }

    [Fact]
    public async Task Update_survives_a_restore_of_the_registry_from_an_earlier_backup()
    {
        var backup = _one.Backup();
        await Update(_two, Add("10.2.0.0/24", "mtu=1300"));
        var block = await _two.Join("web", "c2", "10.2.0.9");

        await _one.Kill();
        _one.Restore(backup);
        await _one.Start();

        await Eventually.True(() => GetSpec(_one).Equals(GetSpec(_two)), "h1 recovers the update", seconds: 60);
        Assert.Equal((1, 1300), (GetSpec(_one).Revision, GetSpec(_one).Settings.Mtu));
        await WaitForKernel(_one, $"{block} via 10.0.0.2");
        await Eventually.True(
            () => _one.ReadModels.Registration.Current is { Refusal: null, IsPending: false },
            "the registry completes its recovery"
        );
        await AssertRefused(_one, TestNode.BuildCreate("db", "10.2.0.0/16"), RefusalCodes.SubnetTaken, "web");
    }

    private static NetworkChange Add(string subnets = "", string options = "") =>
        new() { Add = Request(subnets, options) };

    private static UpdateNetworkCommand Command(NetworkChange change) => new("web", change);

    private static NetworkSpec GetSpec(ClusterHost host) =>
        host.View.Networks.Values.Single(n => n.Spec!.Name == "web").Spec!;

    private static bool HasHostEndpoint(ClusterHost host) =>
        host.View.Endpoints.Values.Any(e => e.Name == HostEndpoint.Name);

    private static async Task<NetworkUpdatedReply> Update(ClusterHost host, NetworkChange change)
    {
        var reply = await host.Ask(Command(change));
        Assert.Empty((reply as Refused)?.Reasons ?? []);
        return Assert.IsType<NetworkUpdatedReply>(reply);
    }

    private static async Task AssertRefused(
        ClusterHost host,
        INodeCommand command,
        string code,
        params string[] texts
    ) => Domains.Refused(code, Assert.IsType<Refused>(await host.Ask(command)).Reasons[0], texts);

    private static Task WaitForKernel(ClusterHost host, string text, bool isPresent = true) =>
        Eventually.NoProblems(() =>
            host.Kernel.ToString() is var state && state.Contains(text, StringComparison.Ordinal) == isPresent
                ? []
                : [$"expected {(isPresent ? "" : "no ")}'{text}' in {state}"]
        );

    private async Task<IEnumerable<string>> ListHosts() =>
        Assert
            .IsType<NetworkHostsReply>(await _one.Ask(new ListNetworkHostsCommand("web")))
            .Hosts.Select(h => $"{h.Host} {h.State} {h.Parent} {h.Revision}");
}

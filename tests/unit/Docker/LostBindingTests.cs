using IpvlanActors.Api.Docker;
using IpvlanActors.Daemon.Jobs;
using IpvlanActors.Daemon.Runtimes.Docker;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Domain.Runtimes;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Runtime.State;
using IpvlanActors.Tests.Unit.Ctl;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Docker;

public sealed class LostBindingTests : DockerPluginTestBase
{
    private const string Subnet = "10.1.0.0/24";

    private ReadModels Models => Node.Context.ReadModels;

    private NetworkId? Bound => BindRules.Find(Id('a'), Node.View);

    [Fact]
    public async Task Container_starts_after_restoring_a_backup_older_than_the_Docker_network()
    {
        var web = await Node.Create("web", Subnet);
        var backup = Machine.Backup();
        var pool = await CreateNetwork('a', Subnet, ("network", "web"));
        await using var engine = await StartEngine();
        await Machine.Restore(backup);
        await Restart();
        Assert.Null(Bound);

        await using var reconciler = StartReconciler(engine);

        await Eventually.True(() => Bound == web, "the binding is rebuilt");
        Assert.False(Node.View.Networks[web].Binding is { IsMaker: true });
        await Eventually.True(() => !Models.IsFenced, "the registry confirms the restored host's blocks");
        await StartContainer(pool, 'a', 'b', "10.1.0.2/24");
    }

    [Fact]
    public async Task Docker_network_is_mapped_to_an_ipvland_network_that_appears_later()
    {
        await Node.Create("other", "10.2.0.0/24");
        await using var engine = await StartEngine();
        await using var reconciler = StartReconciler(engine);
        await Eventually.True(() => engine.Requests.Any(a => a.Request == "GET /networks"), "dockerd is polled");
        var id = NetworkDriver.ToNetworkId(Id('a'));

        await Node.AssertSuccess<NetworkReply>(TestNode.BuildCreate("web", Subnet) with { Id = id });

        await Eventually.True(() => Bound == id, "the binding is rebuilt");
        Assert.True(Node.View.Networks[id].Binding is { IsMaker: true });
    }

    [Theory]
    [InlineData("ipvland", true)]
    [InlineData("ipvlan", false)]
    public async Task Docker_network_without_an_ipvland_network_is_reported_until_it_has_one(string driver, bool isOurs)
    {
        await using var engine = await StartEngine(driver);
        using var api = new DockerApi(engine.Socket);
        var reconciler = CreateReconciler(api, gracePeriod: TimeSpan.Zero);

        Assert.True(await reconciler.Poll(CancellationToken.None));
        Assert.Equal(isOurs, IsReported());

        var id = NetworkDriver.ToNetworkId(Id('a'));
        await Node.AssertSuccess<NetworkReply>(TestNode.BuildCreate("web", Subnet) with { Id = id });
        await Rebuild(engine, id);
        Assert.True(await reconciler.Poll(CancellationToken.None));
        Assert.False(IsReported());

        bool IsReported() =>
            NodeHealth.Evaluate(Models).Any(c => c.Text.StartsWith("Docker network web ", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Docker_network_is_remapped_to_its_recovered_network_not_a_new_one_of_that_name(bool isLabelled)
    {
        var web = await Node.Create("web", Subnet);
        await using var engine = await StartEngine(label: isLabelled ? web : null);
        await Remove(web);
        var other = await Node.Create("web", Subnet);
        await Rebuild(engine, other);
        Assert.Null(Bound);

        await Remove(other);
        var recovered = (await Node.AssertSuccess<NetworkReply>(new RecoverNetworkCommand(web.Value))).Network;
        await Rebuild(engine, recovered);

        Assert.Equal(recovered, Bound);
        using var api = new DockerApi(engine.Socket);
        Assert.True(await CreateReconciler(api, isMirroring: true).Poll(CancellationToken.None));
        Assert.All(engine.Requests, a => Assert.StartsWith("GET", a.Request, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("ipvland:latest", Subnet, true)]
    [InlineData("ipvlan", Subnet, false)]
    [InlineData("ipvland", "10.2.0.0/24", false)]
    public async Task Rebinding_requires_the_same_driver_and_subnet(string driver, string subnet, bool isBound)
    {
        var web = await Node.Create("web", subnet);
        await using var engine = await StartEngine(driver);
        await Rebuild(engine, web);
        Assert.Equal(isBound, Bound == web);
    }

    [Fact]
    public async Task Docker_network_matches_a_newer_network_of_the_same_name_only_after_a_cluster_merge()
    {
        var web = await Node.Create("web", Subnet);
        var catalogue = await Node.Catalogue();
        var earlier = catalogue.Networks[web].Created.AddMinutes(-1);
        var unified = Tombstones.Create([new ReplacedNetwork(NetworkId.From(Guid.NewGuid()), web)]);

        Assert.False(DockerDecider.HadNameAt(web, earlier, catalogue));
        Assert.True(DockerDecider.HadNameAt(web, earlier, catalogue with { Tombstones = unified }));
    }

    private static async Task<FakeNode> StartEngine(string driver = "ipvland", NetworkId? label = null)
    {
        var labels = label is { } id ? $$"""{"ipvland.network":"{{id.Value}}"}""" : "null";
        var network = $$"""
            {"Id":"{{Id('a')}}","Name":"web","Driver":"{{driver}}","Labels":{{labels}},"Options":{"network":"web"},
             "Created":"{{TimeProvider.System.GetUtcNow().UtcDateTime.ToString("O")[..^1]}}12Z",
             "IPAM":{"Config":[{"Subnet":"{{Subnet}}"}]} }
            """;
        return (await FakeNode.Start()).On("GET /networks", $"[{network}]").On($"GET /networks/{Id('a')}", network);
    }

    private JobRunner StartReconciler(FakeNode engine)
    {
        var jobs = new JobRunner(Node.DaemonNode);
        var api = jobs.Own(new DockerApi(engine.Socket));
        jobs.Start(CreateReconciler(api).Job);
        return jobs;
    }

    private async Task Remove(NetworkId id)
    {
        await Node.AssertSuccess<NetworkReply>(new RemoveNetworkCommand(id.Value));
        await Eventually.True(() => Models.Catalogue.Current.Tombstones.IsRemoved(id), "the removal is listed");
    }

    private async Task Rebuild(FakeNode engine, NetworkId id)
    {
        await Eventually.True(
            () => Node.View.Networks.ContainsKey(id) && Models.Catalogue.Current.Networks.ContainsKey(id),
            "the network is attached"
        );
        using var api = new DockerApi(engine.Socket);
        Assert.True(await CreateReconciler(api).Poll(CancellationToken.None));
    }
}

using System.Text.Json.Nodes;
using IpvlanActors.Api.Docker;
using IpvlanActors.Daemon.Runtimes.Docker;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Runtimes;
using IpvlanActors.Journal.Mapping;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Runtime.State;
using IpvlanActors.Tests.Unit.Ctl;
using IpvlanActors.Tests.Unit.Runtime;
using IpvlanActors.Tests.Unit.Support;
using Microsoft.AspNetCore.Http;
using Xunit;

namespace IpvlanActors.Tests.Unit.Docker;

/// <summary>Docker's calls while the registry is down.</summary>
[Trait("run", "ci")]
public sealed class OutageTests : DockerPluginTestBase
{
    private const string Subnet = "10.1.0.0/24";
    private static readonly (string, string)[] Routed = [("parent", "eth0"), ("ipvlan_mode", "l3")];

    private ReadModels Models => Node.Context.ReadModels;

    private HostNetworkState Attached => Assert.Single(Node.View.Networks).Value;

    [Fact]
    public async Task Address_request_after_a_power_cut_is_held_until_the_wait_for_the_registry_ends()
    {
        var pool = await CreateNetwork('a', Subnet, Routed);
        await RunContainer(pool, 'a');
        var boot = new RebootedHost(Machine);
        await Restart();
        await boot.Fence(Node);

        var response = await boot.AssertHeld(Docker.Call("IpamDriver.RequestAddress", Address(pool, "")));

        Assert.True(response.ContainsKey("Address"), response.ToJsonString());
    }

    [Fact]
    public async Task Unknown_container_waits_for_a_cooldown_instead_of_failing_without_the_registry()
    {
        var clock = new OffsetClock();
        Machine.Clock = clock;
        var pool = await CreateNetwork('a', Subnet, [.. Routed, ("block_size", "29")]);
        await RunContainer(pool, 'a');
        await SetRegistry(isUp: false);
        Models.Writers.Registration.Current = new(new(RefusalCodes.RegistryUnreachable, "timed out"), 0);
        while (Attached.Blocks.Any(b => b.Value.FreeSince == 0)) // Until every free address is in cooldown.
        {
            var address = Text(await CallOk("IpamDriver.RequestAddress", Address(pool, "")), "Address");
            await CallOk("IpamDriver.ReleaseAddress", Address(pool, address.Split('/')[0]));
            clock.WallOffset -= TimeSpan.FromHours(1); // No cooldown ends before the clock is set forward.
        }

        var request = CallOk("IpamDriver.RequestAddress", Address(pool, ""));
        await Assert.ThrowsAsync<TimeoutException>(() => request.WaitAsync(TimeSpan.FromMilliseconds(300)));
        clock.WallOffset = Node.Context.AddressCooldown;

        Assert.Equal("10.1.0.2/24", Text(await request, "Address"));
    }

    [Theory]
    [InlineData("")]
    [InlineData("shop")]
    public async Task Network_is_removed_and_created_again_without_the_registry(string name)
    {
        (string, string)[] options = name.Length == 0 ? Routed : [.. Routed, ("network", name)];
        await RunContainer(await CreateNetwork('a', Subnet, options), 'a');
        await SetRegistry(isUp: false);

        await Delete('a');
        await RunContainer(await CreateNetwork('b', Subnet, options), 'b');
        await Delete('b');
        await Restart();
        await RunContainer(await CreateNetwork('c', Subnet, options), 'c');
        Assert.Equal<string>([Id('a'), Id('b')], Attached.Binding!.Replaced);
        Assert.Equal(Attached.Binding, HostNetworkMapping.ToProto(Attached).ToDomain().Binding);

        await SetRegistry(isUp: true);
        Assert.Equal(new(Id('c'), IsMaker: false) { Pools = [Attached.Spec!.Subnets[0].Prefix] }, Attached.Binding);
        Assert.True(NetworkUsers.Contains(Attached.Spec!, NetworkUsers.ForDocker(Id('c'))));
        await Delete('c');
        Assert.Empty(Node.View.Networks);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Deferred_removal_completes_when_the_registry_is_back(bool wasCreatedAgain)
    {
        await CreateNetwork('a', Subnet, Routed);
        await SetRegistry(isUp: false);
        await Delete('a');
        if (wasCreatedAgain)
        {
            await CreateNetwork('b', Subnet, Routed);
            await Delete('b');
        }

        Assert.True(Attached.Binding!.IsRemoved);
        await SetRegistry(isUp: true);

        Assert.Empty(Node.View.Networks);
        Assert.Empty((await Node.Catalogue()).Networks);
    }

    [Fact]
    public async Task Shared_network_is_joined_again_without_the_registry_and_keeps_only_the_new_user()
    {
        await Node.Create("web", Subnet, Routed);
        var cached = await Node.Catalogue();
        await RunContainer(await CreateNetwork('a', Subnet, Routed), 'a');
        await SetRegistry(isUp: false);
        Models.Writers.Catalogue.Current = cached; // The cache is written lazily, so it may lack the first user.
        await Delete('a');
        await RunContainer(await CreateNetwork('b', Subnet, Routed), 'b');

        await SetRegistry(isUp: true);

        Assert.Equal(["ipvland.user.docker-bbbbbbbbbbbb"], Attached.Spec!.Labels.Keys);
        await Delete('b');
        Assert.Empty(Attached.Spec!.Labels);
    }

    [Fact]
    public async Task Network_is_not_reused_while_Docker_has_it_or_for_another_definition()
    {
        await CreateNetwork('a', Subnet, Routed);
        await SetRegistry(isUp: false);
        await CallForCreateError(Routed);
        await Delete('a');
        await CallForCreateError([.. Routed, ("mtu", "1400")]);
        Assert.Null(BindRules.Find(Id('b'), Node.View));

        async Task CallForCreateError((string, string)[] options) =>
            Assert.Contains(
                "the registry is unreachable",
                await CallForError("NetworkDriver.CreateNetwork", Network('b', Subnet, options)),
                StringComparison.Ordinal
            );
    }

    [Fact]
    public async Task Network_without_a_subnet_gets_the_default_subnet_of_the_removed_one()
    {
        var subnet = Text(await CallOk("IpamDriver.RequestPool", Pool("")), "Pool");
        await CreateNetwork('a', subnet, Routed);
        await CreateNetwork('b', Subnet, Routed);
        await SetRegistry(isUp: false);
        Models.Writers.Registration.Current = new(new(RefusalCodes.RegistryUnreachable, "timed out"), 0);
        await Delete('a');
        await Delete('b');

        Assert.Equal(subnet, Text(await CallOk("IpamDriver.RequestPool", Pool("")), "Pool"));
    }

    [Fact]
    public async Task Container_whose_restart_needed_the_registry_is_started_when_it_is_back()
    {
        var pool = await CreateNetwork('a', Subnet, Routed);
        await SetRegistry(isUp: false);
        Models.Writers.Registration.Current = new(new(RefusalCodes.RegistryUnreachable, "timed out"), 0);
        await using var engine = await StartEngine(await CallForError("IpamDriver.RequestAddress", Address(pool, "")));
        using var api = new DockerApi(engine.Socket);
        var reconciler = CreateReconciler(api);

        Assert.True(await reconciler.Poll(CancellationToken.None));
        Assert.DoesNotContain(engine.Requests, r => r.Request == "POST /containers/c1/start");

        Models.Writers.Registration.Current = new(null, 0);
        Assert.True(reconciler.IsDue);
        Assert.True(await reconciler.Poll(CancellationToken.None));
        Assert.Single(engine.Requests, r => r.Request == "POST /containers/c1/start");
    }

    [Theory]
    [InlineData(RefusalCodes.OutcomeUnknown, HealthCodes.DiskHung)]
    [InlineData(RefusalCodes.JournalFailed, HealthCodes.JournalUnwritable)]
    public async Task Container_whose_restart_met_a_failed_disk_is_started_when_it_works(string code, string condition)
    {
        await CreateNetwork('a', Subnet, Routed);
        Models.Reported.Set("test", [HealthCondition.Error(condition, "the disk has failed", "Repair it.")]);
        await using var engine = await StartEngine($"remote: {DockerJson.Failure([new(code, "no write")])["Err"]}");
        using var api = new DockerApi(engine.Socket);
        var reconciler = CreateReconciler(api);

        Assert.True(await reconciler.Poll(CancellationToken.None));
        Assert.DoesNotContain(engine.Requests, r => r.Request == "POST /containers/c1/start");
        Assert.Contains(NodeHealth.Evaluate(Models), c => c.Code == HealthCodes.ContainerStopped);

        Models.Reported.Set("test", []);
        Assert.True(reconciler.IsDue);
        Assert.True(await reconciler.Poll(CancellationToken.None));
        Assert.Single(engine.Requests, r => r.Request == "POST /containers/c1/start");
    }

    [Fact]
    public async Task Container_whose_parent_was_missing_is_started_when_it_appears()
    {
        var pool = await CreateNetwork('a', Subnet, ("parent", "eth0"));
        Machine.Kernel.RemoveLink("eth0");
        await Eventually.True(() => !Models.Kernel.Current.Problems.IsEmpty, "the parent is reported as missing");
        var address = Text(await CallOk("IpamDriver.RequestAddress", Address(pool, "")), "Address");
        var error = await CallForError("NetworkDriver.CreateEndpoint", Endpoint('a', 'b', address));
        await using var engine = await StartEngine($"remote: {error}");
        using var api = new DockerApi(engine.Socket);
        var reconciler = CreateReconciler(api);

        Assert.True(await reconciler.Poll(CancellationToken.None));
        Assert.DoesNotContain(engine.Requests, r => r.Request == "POST /containers/c1/start");
        Assert.Contains(NodeHealth.Evaluate(Models), c => c.Code == HealthCodes.ContainerStopped);

        Machine.Kernel.AddLink("eth0", "10.0.0.1/24");
        await Eventually.True(() => Models.Kernel.Current.Problems.IsEmpty, "the parent is back");
        Assert.True(reconciler.IsDue);
        Assert.True(await reconciler.Poll(CancellationToken.None));
        Assert.Single(engine.Requests, r => r.Request == "POST /containers/c1/start");
    }

    [Fact]
    public async Task Container_whose_network_was_missing_is_started_once_it_is_bound_again()
    {
        var pool = await CallOk("IpamDriver.RequestPool", Pool(Subnet, "web"));
        await using var engine = await StartEngine(await CallForError("IpamDriver.RequestAddress", Address(pool, "")));
        using var api = new DockerApi(engine.Socket);
        var reconciler = CreateReconciler(api);
        Assert.True(await reconciler.Poll(CancellationToken.None));
        Assert.DoesNotContain(engine.Requests, r => r.Request == "POST /containers/c1/start");

        await CreateNetwork('a', Subnet, Routed);

        Assert.True(await reconciler.Poll(CancellationToken.None));
        Assert.Single(engine.Requests, r => r.Request == "POST /containers/c1/start");
    }

    [Theory]
    [InlineData("failed to add endpoint: plugin \"ipvland\" not found", true)]
    [InlineData("dial unix /run/docker/plugins/ipvland.sock: connect: connection refused", true)]
    [InlineData("legacy plugin: Plugin.Activate: ipvland failed to start. [busy]", true)]
    [InlineData("Post \"http://plugin.moby.localhost/IpamDriver.RequestAddress\": context deadline exceeded", true)]
    [InlineData("Post \"http://%2Frun%2Fdocker%2Fplugins%2Fipvland.sock/NetworkDriver.Join\": EOF", true)]
    [InlineData("Post \"http://plugin.moby.localhost/NetworkDriver.Join\": dial unix /run/other.sock: refused", false)]
    [InlineData("Post \"http://plugin.moby.localhost/VolumeDriver.Mount\": context deadline exceeded", false)]
    [InlineData("error looking up volume plugin nfs: plugin \"nfs\" not found", false)]
    [InlineData("dial unix /run/docker/plugins/nfs.sock: connect: connection refused", false)]
    public async Task Container_that_failed_while_the_daemon_was_down_is_retried(string error, bool isStarted)
    {
        await CreateNetwork('a', Subnet, Routed);
        await using var engine = await StartEngine(error);
        engine.On("POST /containers/c1/start", """{"message":"failed"}""", status: 500);
        using var api = new DockerApi(engine.Socket);

        Assert.True(await CreateReconciler(api).Poll(CancellationToken.None));

        Assert.Equal(isStarted, engine.Requests.Any(r => r.Request == "POST /containers/c1/start"));
        Assert.Equal(isStarted, NodeHealth.Evaluate(Models).Any(c => c.Code == HealthCodes.ContainerStopped));
    }

    [Theory]
    [InlineData("remote: Address already in use.", true)]
    [InlineData("remote: the host is fenced [fenced]", false)]
    [InlineData("exec: no such file", false)]
    public async Task Permanently_refused_container_is_reported_until_it_runs(string error, bool isReported)
    {
        await CreateNetwork('a', Subnet, Routed);
        await using var engine = await StartEngine(error);
        using var api = new DockerApi(engine.Socket);
        var reconciler = CreateReconciler(api);

        Assert.True(await reconciler.Poll(CancellationToken.None));
        Assert.Equal(
            isReported ? ["container web is stopped despite its restart policy: Address already in use"] : [],
            GetReports()
        );

        engine.On("GET /containers/c1/json", """{"Name":"/web","HostConfig":{},"State":{"Status":"running"}}""");
        Assert.True(await reconciler.Poll(CancellationToken.None));
        Assert.Empty(GetReports());

        IEnumerable<string> GetReports() =>
            NodeHealth.Evaluate(Models).Where(c => c.Code == HealthCodes.ContainerStopped).Select(c => c.Text);
    }

    /// <summary>Simulates a dockerd whose only container has a restart policy, and has failed to start.</summary>
    private static async Task<FakeNode> StartEngine(string error)
    {
        var container = new JsonObject
        {
            ["Name"] = "/web",
            ["HostConfig"] = new JsonObject { ["RestartPolicy"] = new JsonObject { ["Name"] = "always" } },
            ["State"] = new JsonObject { ["Status"] = "exited", ["Error"] = error },
        };
        var engine = await FakeNode.Start();
        engine.On("GET /containers/c1/json", container.ToJsonString()).OnNoContent("POST /containers/c1/start");
        engine.On("GET /networks", "[]");
        engine.Fallback = (http, _) =>
            http.Response.WriteAsync(http.Request.Path == "/containers/json" ? """[{"Id":"c1"}]""" : "{}");
        return engine;
    }

    private async Task SetRegistry(bool isUp)
    {
        Machine.IsRegistryUnreachable = !isUp;
        await Restart();
        if (!isUp)
            return;
        await Eventually.True(() => !Models.Registration.Current.IsPending, "the host has registered");
        await new DockerBindingSynchronizer(new(Node.DaemonNode), Models, Node.System.Log).Run();
    }

    private Task<JsonObject> Delete(char network) => CallOk("NetworkDriver.DeleteNetwork", IdRequest(network));

    /// <summary>Starts and stops a container, whose endpoint has the same ID as its network.</summary>
    private async Task RunContainer(JsonObject pool, char network)
    {
        var address = Text(await CallOk("IpamDriver.RequestAddress", Address(pool, "")), "Address");
        await CallOk("NetworkDriver.CreateEndpoint", Endpoint(network, network, address));
        await CallOk("NetworkDriver.Join", Join(network, network));
        await StopContainer(pool, network, network, address.Split('/')[0]);
    }
}

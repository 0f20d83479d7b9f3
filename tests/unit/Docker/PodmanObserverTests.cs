using System.Text.Json.Nodes;
using IpvlanActors.Api.Docker;
using IpvlanActors.Daemon.Jobs;
using IpvlanActors.Daemon.Runtimes.Podman;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Listings;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Runtime.Watching;
using IpvlanActors.Tests.Unit.Ctl;
using IpvlanActors.Tests.Unit.Runtime;
using Microsoft.AspNetCore.Http;
using Xunit;

namespace IpvlanActors.Tests.Unit.Docker;

public sealed class PodmanObserverTests : DockerPluginTestBase
{
    private const string ContainerId = "0123456789ab";

    private EndpointState Joined => Assert.Single(Node.View.Endpoints).Value;

    [Fact]
    public async Task Compose_service_and_project_are_journaled_without_changing_the_join()
    {
        var names = new EndpointNames
        {
            Runtime = EndpointNames.Podman,
            ContainerId = ContainerId,
            Aliases = ["web"],
        };
        var before = await Join(names);

        await Inspect();
        await Machine.Stop();
        await Restart();

        Assert.Equal(names with { Project = "shop", Service = "web" }, Joined.Names);
        Assert.Equal((before.Joined, before.Spec), (Joined.Joined, Joined.Spec));
    }

    [Fact]
    public async Task Lookups_do_not_wait_for_the_socket_of_a_stopped_service()
    {
        await Join(new() { Runtime = EndpointNames.Podman, ContainerId = ContainerId });
        var path = Path.GetTempFileName();
        var inspector = new PodmanObserver(new(Node.DaemonNode, "podman"), Node.Context, path);
        Assert.True(inspector.IsPending(Joined.Endpoint));

        await Assert.ThrowsAsync<HttpRequestException>(() => inspector.Inspect(includesHealth: true));

        Assert.False(inspector.IsPending(Joined.Endpoint));
        File.Delete(path);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Lookups_wait_until_a_failing_service_has_described_the_container(bool closesConnection)
    {
        await Join(new() { Runtime = EndpointNames.Podman, ContainerId = ContainerId });
        const string Request = $"GET /containers/{ContainerId}/json";
        await using var podman = await FakeNode.Start();
        podman.On(Request, """{"message":"database is locked"}""", status: 500);
        if (closesConnection)
            podman.On(Request, http => Task.Run(http.Abort));
        var inspector = new PodmanObserver(new(Node.DaemonNode, "podman"), Node.Context, podman.Socket);

        await Assert.ThrowsAsync<HttpRequestException>(() => inspector.Inspect(includesHealth: true));
        Assert.True(inspector.IsPending(Joined.Endpoint));

        podman.On(Request, $$"""{"Id":"{{ContainerId}}","Name":"/web","NetworkSettings":{} }""");
        await inspector.Inspect(includesHealth: true);
        Assert.False(inspector.IsPending(Joined.Endpoint));
    }

    [Fact]
    public async Task Unhealthy_container_is_not_ready_until_it_recovers()
    {
        await Join(new() { Runtime = EndpointNames.Podman, ContainerId = ContainerId });
        foreach (var health in new[] { "unhealthy", "healthy" })
        {
            await Inspect(health);

            var shown = (EndpointSummary)Assert.Single(EndpointListBuilder.Build(Node.Context.ReadModels)).Row;
            Assert.Equal((health, health == "healthy"), (shown.Health, shown.Ready));
            Assert.Equal(health, Node.Context.ReadModels.ContainerHealth[Joined.Endpoint]);
        }
    }

    [Fact]
    public async Task Label_makes_a_member_of_a_service_address_which_is_not_ready_while_it_is_paused()
    {
        await Join(
            new() { Runtime = EndpointNames.Podman, ContainerId = ContainerId },
            ("service_address", "10.1.0.80@role=dns")
        );

        await Inspect();
        Assert.Equal<string>(["role=dns"], Joined.Names.Labels);
        Assert.Equal("", Node.Context.ReadModels.PodmanHealth.Current[Joined.Endpoint]);

        await Inspect(status: "paused");
        Assert.False(((EndpointSummary)Assert.Single(EndpointListBuilder.Build(Node.Context.ReadModels)).Row).Ready);
    }

    [Fact]
    public async Task Container_that_discovery_lists_is_polled_so_that_a_pause_is_noticed()
    {
        await Join(new() { Runtime = EndpointNames.Podman, ContainerId = ContainerId }, ("discovery", "on"));

        await Inspect();
        Assert.Equal("", Node.Context.ReadModels.PodmanHealth.Current[Joined.Endpoint]);

        await Inspect(status: "paused");
        Assert.Equal("unhealthy", Node.Context.ReadModels.Discovery.Containers.Current[Joined.Endpoint].Health);
    }

    [Fact]
    public async Task Warning_names_an_adopted_container_also_after_a_restart()
    {
        var data = Directory.CreateTempSubdirectory().FullName;
        Node.Context.ReadModels.Adopted.Add(await Join(EndpointNames.None));
        await Inspect();
        new AdoptionFile(Node.Context.ReadModels, data).Save();

        await Machine.Stop();
        await Restart();
        new AdoptionFile(Node.Context.ReadModels, data).Load();
        Directory.Delete(data, recursive: true);

        var warning = Assert.Single(NodeHealth.Evaluate(Node.Context.ReadModels), c =>
            c.Code == HealthCodes.ContainerAdopted
        );
        Assert.Contains("shop-web-1 (10.1.0.", warning.Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("no container with ID c1 found in database: no such container", true)]
    [InlineData("container has already been removed", true)]
    [InlineData("database is locked", false)]
    public async Task Only_a_removal_during_the_inspection_is_not_a_failure(string message, bool isRemoved)
    {
        await using var podman = await FakeNode.Start();
        podman.On("GET /containers/c1/json", $$"""{"message":"{{message}}"}""", status: 500);
        using var api = new DockerApi(podman.Socket);

        if (isRemoved)
            Assert.Null(await api.InspectContainer("c1"));
        else
            await Assert.ThrowsAsync<HttpRequestException>(() => api.InspectContainer("c1"));
    }

    private async Task<EndpointState> Join(EndpointNames names, (string, string)? setting = null)
    {
        var option = setting ?? ("nat", "on");
        await Node.AssertSuccess<NetworkReply>(TestNode.BuildCreate("shop", "10.1.0.0/24", ("parent", "eth0"), option));
        await Node.AssertSuccess<EndpointReply>(
            TestNode.BuildJoin("shop", Machine.Container("c1")) with
            {
                Names = names,
            }
        );
        return Joined;
    }

    private async Task Inspect(string health = "", string status = "running")
    {
        var container = $$"""
            {"Id":"{{ContainerId}}","Name":"/shop-web-1",
             "State":{"Status":"{{status}}","Health":{"Status":"{{health}}"} },
             "Config":{"Labels":{"role":"dns","tier":"x","traefik.enable":"true",
               "com.docker.compose.project":"shop","com.docker.compose.service":"web"} },
             "NetworkSettings":{"SandboxKey":"{{Joined.Sandbox!.Path}}",
               "Networks":{"shop":{"Aliases":["web"],"IPAddress":"{{Joined.Addresses[0].Address}}"} } } }
            """;
        var summary = JsonNode.Parse(container)!;
        summary["State"] = "running";
        await using var podman = await FakeNode.Start();
        podman.On($"GET /containers/{ContainerId}/json", container);
        podman.Fallback = (http, _) => http.Response.WriteAsync($"[{summary}]");
        var inspector = new PodmanObserver(new(Node.DaemonNode, "podman"), Node.Context, podman.Socket);
        Assert.Equal(
            Joined.Names is { Runtime: EndpointNames.Podman, Project: "" },
            inspector.IsPending(Joined.Endpoint)
        );
        await inspector.Inspect(includesHealth: true);
        Assert.False(inspector.IsPending(Joined.Endpoint));
    }
}

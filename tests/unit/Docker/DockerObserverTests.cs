using IpvlanActors.Api.Docker;
using IpvlanActors.Daemon.Jobs;
using IpvlanActors.Daemon.Runtimes.Docker;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Runtime.Policy;
using IpvlanActors.Runtime.Runtimes;
using IpvlanActors.Tests.Unit.Ctl;
using IpvlanActors.Tests.Unit.Runtime;
using Microsoft.AspNetCore.Http;
using Xunit;

namespace IpvlanActors.Tests.Unit.Docker;

public sealed class DockerObserverTests : DockerPluginTestBase
{
    [Fact]
    public async Task Container_is_named_although_its_first_inspection_fails()
    {
        var pool = await CreateNetwork('a', "10.1.0.0/24", ("parent", "eth0"));
        await StartContainer(pool, 'a', 'b', "10.1.0.2/24");
        var connected =
            $$"""{"Type":"network","Action":"connect","Actor":{"ID":"{{Id('a')}}","Attributes":{"container":"c"} } }""";
        var container = $$"""
            {"Id":"c","Name":"/db","Config":{"Hostname":"primary"},
             "NetworkSettings":{"Networks":{"dn":{"EndpointID":"{{Id('b')}}"} } } }
            """;
        var inspections = 0;
        await using var dockerd = await FakeNode.Start();
        dockerd.On("GET /networks", "[]");
        dockerd.On("GET /containers/c/json", context =>
        {
            context.Response.StatusCode = Interlocked.Increment(ref inspections) == 1 ? 500 : 200;
            return context.Response.WriteAsync(container);
        });
        await using var jobs = Watch(dockerd, connected + "\n");

        await Eventually.True(() => Node.View.Endpoints.Values.Any(e => e.Names.Container == "db"), "db is named");
        Assert.Equal<string>(["primary"], Assert.Single(Node.View.Endpoints.Values).Names.Aliases);
        Assert.Equal("primary", Assert.Single(Node.View.Endpoints.Values).Names.HostName);
    }

    [Fact]
    public async Task Label_is_recorded_only_while_a_rule_names_it_and_never_from_the_image()
    {
        var pool = await CreateNetwork('a', "10.1.0.0/24", ("parent", "eth0"));
        await StartContainer(pool, 'a', 'b', "10.1.0.2/24");
        var names = new EndpointNames
        {
            Runtime = EndpointNames.Docker,
            Container = "db",
            Labels = ["token=t"],
        };
        await Node.Ask(new NameEndpointCommand(Assert.Single(Node.View.Endpoints).Key, names));
        await using var dockerd = await FakeNode.Start();
        dockerd.On("GET /networks", "[]");
        dockerd.On(
            $"GET /networks/{Id('a')}",
            $$"""{"Name":"dn","Containers":{"c":{"Name":"db","EndpointID":"{{Id('b')}}"} } }"""
        );
        dockerd.On(
            "GET /containers/c/json",
            $$"""
            {"Id":"c","Name":"/db","Image":"i","Config":{"Labels":{"tier":"x","token":"t","role":"admin"} },
             "NetworkSettings":{"Networks":{"dn":{"EndpointID":"{{Id('b')}}"} } } }
            """
        );
        dockerd.On("GET /images/i/json", """{"Config":{"Labels":{"tier":"y","role":"admin"} } }""");
        RuleRequest rule = new("dn/tier=x", "dn/role=admin", []);

        await using var jobs = Watch(dockerd, "");

        await WaitForLabels();
        await Node.Ask(new ChangePolicyCommand([rule], []));
        await WaitForLabels("tier=x");
        await Node.Ask(new ChangePolicyCommand([], [rule]));
        await WaitForLabels();

        Task WaitForLabels(params string[] labels) =>
            Eventually.True(() => Node.View.Endpoints.Values.Single().Names.Labels.SequenceEqual(labels), "labelled");
    }

    [Fact]
    public async Task Network_that_is_bound_without_an_event_gets_its_name()
    {
        await using var dockerd = await FakeNode.Start();
        dockerd.On("GET /networks", $$"""[{"Id":"{{Id('a')}}","Name":"shop"}]""");
        await using var jobs = Watch(dockerd, "");
        await Eventually.True(
            () => dockerd.Requests.Any(r => r.Request.Contains("/containers/json", StringComparison.Ordinal)),
            "the watcher has listed the networks and moved on"
        );

        await CreateNetwork('a', "10.1.0.0/24", ("parent", "eth0"));

        await Eventually.True(
            () => Node.Context.ReadModels.DockerNetworkNames.Current.Values.Contains("shop"),
            "named"
        );
    }

    [Fact]
    public async Task Network_name_is_restored_from_its_containers_without_a_cache()
    {
        var pool = await CreateNetwork('a', "10.1.0.0/24", ("parent", "eth0"));
        await StartContainer(pool, 'a', 'b', "10.1.0.2/24");
        var names = new EndpointNames
        {
            Runtime = EndpointNames.Docker,
            Container = "db",
            Network = "shop",
        };
        await Node.Ask(new NameEndpointCommand(Assert.Single(Node.View.Endpoints).Key, names));

        Assert.Equal(["shop"], StoredNetworkNames.Restore(null, Node.Context.ReadModels).Values);
    }

    [Theory]
    [InlineData("False", "db", "db", "shop")]
    [InlineData("True", "job", "", "shop")]
    [InlineData("True", "db", "db", "shop")] // compose run --use-aliases
    [InlineData("", "job", "", "")] // an image that Compose has built
    public void Only_a_container_with_its_services_alias_belongs_to_the_service(
        string oneOff,
        string alias,
        string service,
        string project
    )
    {
        var labels = new Dictionary<string, string>
        {
            ["com.docker.compose.project"] = "shop",
            ["com.docker.compose.service"] = "db",
            ["com.docker.compose.oneoff"] = oneOff,
        };
        var networks = new DockerNetworkSettings(
            new() { ["shop_default"] = new(Aliases: [alias]), ["shared"] = new() }
        );
        var container = new DockerContainer("c", "/c", new("running", true, ""), new(labels), new("", null), networks);

        var names = DockerInspector.GetNames(container, "shared", new());

        Assert.Equal((service, project), (names.Service, names.Project));
    }

    private JobRunner Watch(FakeNode dockerd, string events)
    {
        dockerd.Fallback = async (context, _) =>
        {
            if (context.Request.Path.Value != "/events")
            {
                context.Response.StatusCode = StatusCodes.Status404NotFound;
                return;
            }

            await context.Response.WriteAsync(events);
            await context.Response.Body.FlushAsync();
            await Task.Delay(Timeout.InfiniteTimeSpan, context.RequestAborted);
        };

        var jobs = new JobRunner(Node.DaemonNode);
        var api = jobs.Own(new DockerApi(dockerd.Socket));
        var watcher = new DockerObserver(
            new(new(Node.DaemonNode), Node.Context.ReadModels, Node.Context.Writers.DockerContainers, api),
            Node.Context.ReadModels,
            Node.Context.Writers.DockerNetworkNames,
            api,
            new("/nonexistent"),
            Node.System.Log
        );
        jobs.Start(watcher.Job);
        return jobs;
    }
}

using System.Text.Json;
using System.Text.Json.Nodes;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Daemon.Features.Discovery;
using IpvlanActors.Daemon.Jobs;
using IpvlanActors.Daemon.Runtimes.Podman;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Discovery;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Runtime.State;
using IpvlanActors.Tests.Unit.Ctl;
using IpvlanActors.Tests.Unit.Runtime;
using Microsoft.AspNetCore.Http;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Discovery;

/// <summary>Follows containers from a simulated Podman socket through the feed to the discovery socket.</summary>
public sealed class DiscoveryServiceTests : IAsyncLifetime
{
    private static readonly (string, string) Enable = ("traefik.enable", "true");

    private readonly TestHost _host = new();
    private readonly DiscoveryClient _client = new();
    private TestNode _node = null!;
    private JobRunner _jobs = null!;
    private FakeNode _podman = null!;

    private ReadModels Models => _node.Context.ReadModels;

    private string SavedFile => Path.Combine(_client.Folder, "discovery");

    public async Task InitializeAsync()
    {
        _podman = await FakeNode.Start();
        await Start();
        await _node.Create("web", "10.1.0.0/24", ("parent", "eth0"), ("discovery", "on"));
        await Eventually.True(() => File.Exists(SavedFile), "the first listing is saved");
    }

    public async Task DisposeAsync()
    {
        await _jobs.DisposeAsync();
        await _podman.DisposeAsync();
        await _host.DisposeAsync();
        _client.Dispose();
    }

    [Fact]
    public async Task Container_is_listed_with_the_values_of_only_proxy_labels_and_listed_keys()
    {
        (string Key, string Value)[] shared =
        [
            ("Traefik.http.routers.a.rule", "Host(`ä.example`) && PathPrefix(`/`)"),
            ("caddy", "a.example"),
            ("caddy_1.respond", ""),
            (DiscoveredContainer.ProjectLabel, "shop"),
            ("prometheus.port", "9100"),
            ("scope", "internal"), // for a proxy's constraints
            ("auth.tier", "back end"),
            .. Enumerable.Range(0, 100).Select(n => ($"traefik.http.middlewares.m{n}.basicauth.users", "u:$apr1$x")),
        ];
        await Run("plain", "web", (DiscoveredContainer.ProjectLabel, "shop"), ("caddyshack", "1980"));
        await Run("app", "web", [.. shared, ("backup.token", "k3VQz8"), ("ipvland.discovery", "scope, auth.tier")]);

        await WaitForNames("app");
        var container = await _client.Get("/containers/app/json");
        var labels = container["Config"]!["Labels"]!.AsObject().Where(label => label.Key != "ipvland.host");
        Assert.Equal(
            Texts([.. shared, ("backup.token", ""), ("ipvland.discovery", "")]),
            Texts([.. labels.Select(label => (label.Key, $"{label.Value}"))])
        );
        Assert.Equal("80/tcp", Assert.Single(container["NetworkSettings"]!["Ports"]!.AsObject()).Key);
    }

    [Fact]
    public async Task Router_name_of_two_services_is_reported()
    {
        await Run("wiki", "web", ("traefik.http.routers.web.rule", "Host(`wiki`)"));
        await Run("blog", "web", ("traefik.http.routers.web.rule", "Host(`blog`)"));

        await Eventually.True(
            () => _node.Context.ReadModels.Reported.All.Any(c => c.Code == HealthCodes.DiscoveryConflict),
            "the conflict is reported"
        );
    }

    [Fact]
    public async Task Container_above_the_size_limit_is_omitted_with_a_warning_until_it_is_removed()
    {
        var overhead = new DiscoveredContainer("at", "at", "", ["80/tcp"], Texts(("traefik.a", ""))).Encode().Length;
        var value = new string('x', DiscoveredContainer.MaxBytes - overhead);
        await Run("up", "web", ("traefik.a", value + "x"));
        await Run("at", "web", ("traefik.a", value));

        await WaitForNames("at");
        await Eventually.True(() => FindOmissions().Any(), "the omission is reported");
        Assert.StartsWith("container up is not listed", Assert.Single(FindOmissions()).Text, StringComparison.Ordinal);

        await _node.AssertSuccess<EndpointReply>(new RemoveEndpointCommand("up"));
        await Eventually.True(() => !FindOmissions().Any(), "the warning clears");
    }

    [Fact]
    public async Task Labelled_Podman_container_in_the_network_of_another_is_reported_while_it_runs()
    {
        await Run("app", "web", Enable);
        await WaitForNames("app");
        var finder = new PodmanObserver(new(_node.DaemonNode, "podman"), _node.Context, _podman.Socket);
        var running = """[{"Id": "side", "Names": ["/side"], "Labels": {"traefik.enable": "true"} }]""";
        // The network mode has the full ID, of which the endpoint records the start.
        _podman.On(
            "GET /containers/side/json",
            """{"Id": "side", "HostConfig": {"NetworkMode": "container:app01"} }"""
        );
        _podman.Fallback = (http, _) => http.Response.WriteAsync(running);

        await finder.FindSidecars();
        await Eventually.True(() => FindOmissions().Any(), "the sidecar is reported");
        Assert.StartsWith(
            "container side is not listed for discovery, because it shares the network of ",
            Assert.Single(FindOmissions()).Text,
            StringComparison.Ordinal
        );
        Assert.Contains("'podman pod create'", Assert.Single(FindOmissions()).Advice, StringComparison.Ordinal);

        running = "[]";
        await finder.FindSidecars();
        await Eventually.True(() => !FindOmissions().Any(), "the warning clears");
    }

    [Fact]
    public async Task Labels_are_replicated_only_while_the_network_has_the_option()
    {
        await _node.Create("other", "10.2.0.0/24", ("parent", "eth0"));
        await Run("hidden", "other", Enable);
        await Run("app", "web", Enable);
        await WaitForNames("app");
        Assert.Single(Models.Directory.Current.GetDiscovered(_node.Context.Host));

        await SetDiscovery("other", "on");
        await SetDiscovery("web", "off");

        await WaitForNames("hidden");
        Assert.Single(Models.Directory.Current.GetDiscovered(_node.Context.Host));
    }

    [Fact]
    public async Task First_response_after_a_restart_lists_the_saved_containers_without_an_inspection()
    {
        await Run("app", "web", Enable);
        await Run("db", "web", Enable);
        await Eventually.True(() => File.ReadAllLines(SavedFile).Length == 2, "both are saved");
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(SavedFile));
        await _jobs.DisposeAsync();
        await File.AppendAllTextAsync(SavedFile, $"damaged\n{Endpoint('e').Value} AAAA\n");

        var names = _client.ListNames();
        await Start();

        Assert.Equal("app db", await names);
    }

    [Fact]
    public async Task Unusable_file_is_reported_and_prevents_neither_the_start_nor_the_listing()
    {
        await _jobs.DisposeAsync();
        File.Delete(SavedFile);
        File.CreateSymbolicLink(SavedFile, SavedFile);
        Directory.CreateDirectory(SavedFile + ".new");

        await Start();
        await Run("app", "web", Enable);

        await WaitForNames("app");
        await Eventually.True(
            () => Models.Reported.All.Any(c => c.Code == HealthCodes.Disk),
            "the failure is reported"
        );
    }

    [Fact]
    public async Task Containers_of_a_failed_host_stay_dead_until_its_daemon_is_back()
    {
        await Run("app", "web", Enable);
        await WaitForNames("app");
        var models = new ReadModels(new HostViewStore(_node.View));
        var (writers, builder) = (models.Writers, new DiscoveryListingBuilder(models));
        var (feed, hop) = (
            Models.Directory.Current.FindFeed(_node.Context.Host)!,
            new Hop(I("10.0.0.2"), Link("eth0"))
        );
        writers.DiscoveryNetworks.Current = Models.DiscoveryNetworks.Current;
        writers.Directory.Current = EndpointDirectory.Empty.With(HostB, feed);
        writers.Catalogue.Update(c => c with { Hosts = c.Hosts.SetItem(HostB, new("h2", feed.Mark.Incarnation)) });
        writers.Hops.Current = [hop];
        writers.OtherHosts.Current = [KeyValuePair.Create(hop.Address, HostB)];
        Assert.Equal("running", GetState()); // Only its daemon is unreachable.

        writers.Peers.Current = new([], [hop], "");
        Assert.Equal("dead", GetState());

        writers.Peers.Current = new([], [], "");
        Assert.Equal("dead", GetState());

        builder.OnReply(HostB); // A late reply does not count.
        writers.Cluster.Current = new([new(HostB, "b:1", "Up", true, false, false)], null);
        Assert.Equal("dead", GetState());

        builder.OnReply(Assert.Single(builder.Returning));
        Assert.Equal("running", GetState());

        string GetState() => Assert.Single(builder.Build(new HashSet<HostId>()).Containers).Value.State;
    }

    private async Task Start()
    {
        var defaults = DaemonSettings.Read(
            HoconFiles.Load(null, new Dictionary<string, string>()),
            _client.Folder,
            null
        );
        _node = await _host.Start(node => new DiscoveryFile(_client.Folder).Load(node.ReadModels));
        _jobs = new(_node.DaemonNode);
        _jobs.Start(new DiscoveryService(_node.Context, defaults with { DiscoverySocket = _client.Socket }).Job);
    }

    private Task WaitForNames(string names) =>
        Eventually.True(async () => await _client.ListNames() == names, $"the socket lists {names}");

    private IEnumerable<HealthCondition> FindOmissions() =>
        NodeHealth.Evaluate(Models).Where(c => c.Code == HealthCodes.DiscoveryOmitted);

    private Task<NetworkUpdatedReply> SetDiscovery(string network, string value) =>
        _node.AssertSuccess<NetworkUpdatedReply>(
            new UpdateNetworkCommand(
                network,
                new()
                {
                    Add = new() { Name = "", Options = Texts(("discovery", value)) },
                }
            )
        );

    private async Task Run(string name, string network, params (string, string)[] labels)
    {
        var container = JsonNode.Parse(
            $$"""
            {"Id": "{{name}}", "Name": "/{{name}}", "NetworkSettings": {},
             "Config": {"Env": ["KEY=secret"], "ExposedPorts": {"80/tcp": {} },
                        "Labels": {{JsonSerializer.Serialize(Texts(labels))}} } }
            """
        )!;
        _podman.On($"GET /containers/{name}/json", container.ToJsonString());
        var names = new EndpointNames { Runtime = EndpointNames.Podman, ContainerId = name };
        await _node.AssertSuccess<EndpointReply>(
            TestNode.BuildJoin(network, _host.Container(name)) with
            {
                Names = names,
            }
        );
        await new PodmanObserver(new(_node.DaemonNode, "podman"), _node.Context, _podman.Socket).Inspect(
            includesHealth: false
        );
    }
}

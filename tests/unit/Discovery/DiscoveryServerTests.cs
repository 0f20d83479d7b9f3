using System.Collections.Immutable;
using System.Text.Json.Nodes;
using IpvlanActors.Daemon.Features.Discovery;
using IpvlanActors.Domain.Discovery;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Health;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Discovery;

/// <summary>Tests the discovery socket's API with given listings.</summary>
public sealed class DiscoveryServerTests : IAsyncLifetime
{
    private static readonly ListedNetwork Web = new(Network('1'), "web");
    private static readonly ListedContainer App = Container("app", "h1", ("traefik.enable", "true"));
    private static readonly ListedContainer Db = Container("db", "h2", ("prometheus.job", "db"));
    private static readonly ListedContainer Lost = Container("lost", "h3") with { IsRunning = false };

    private readonly DiscoveryClient _client = new();
    private readonly DiscoveryServer _server;

    public DiscoveryServerTests() => _server = new(kestrel => kestrel.ListenUnixSocket(_client.Socket));

    public Task InitializeAsync() => _server.Start();

    public async Task DisposeAsync()
    {
        await _server.DisposeAsync();
        _client.Dispose();
    }

    [Fact]
    public async Task Routes_return_the_fields_that_proxies_read_with_any_version_prefix()
    {
        var ipv6Only = Db with { Connections = [new(Web, null, I("fd00::3"))] };
        _server.Publish(Listing(App with { Facts = App.Facts with { Health = "starting" } }, ipv6Only));

        using var ping = await _client.Http.SendAsync(new(HttpMethod.Head, "/_ping"));
        Assert.Equal(["1.47"], ping.EnsureSuccessStatusCode().Headers.GetValues("Api-Version"));
        Assert.Equal("OK", await _client.Http.GetStringAsync("/v1.24/_ping"));
        Assert.Equal("1.47", $"{(await _client.Get("/v1.41/version"))["ApiVersion"]}");
        Assert.Equal("inactive", $"{(await _client.Get("/info"))["Swarm"]!["LocalNodeState"]}");
        var network = Assert.Single((await _client.Get("/v1.47/networks")).AsArray())!;
        Assert.Equal($"web {Web.Id.Value}", $"{network["Name"]} {network["Id"]}");

        var networks = $$"""
            {"web": {"NetworkID": "{{Web.Id.Value}}", "IPAddress": "10.1.0.2", "GlobalIPv6Address": "fd00::2"} }
            """;
        var list = await _client.Get("/v1.99/containers/json");
        AssertJson(
            $$"""
            {"Id": "id-app", "Names": ["/app"], "Labels": {"ipvland.host": "h1", "traefik.enable": "true"},
             "State": "running", "Status": "running on h1 (starting)", "Ports": [{"PrivatePort": 80, "Type": "tcp"}],
             "HostConfig": {"NetworkMode": "web"}, "NetworkSettings": {"Networks": {{networks}} } }
            """,
            list[0]!
        );
        Assert.Equal("fd00::3", $"{list[1]!["NetworkSettings"]!["Networks"]!["web"]!["IPAddress"]}");
        AssertJson(
            $$"""
            {"Id": "id-app", "Name": "/app",
             "State": {"Status": "running", "Running": true, "Health": {"Status": "starting"} },
             "Config": {"Labels": {"ipvland.host": "h1", "traefik.enable": "true"}, "Env": []},
             "HostConfig": {"NetworkMode": "web"},
             "NetworkSettings": {"Ports": {"80/tcp": null}, "Networks": {{networks}} } }
            """,
            await _client.Get("/containers/id-app/json")
        );
    }

    [Fact]
    public async Task Filters_select_containers_by_status_and_label()
    {
        _server.Publish(Listing(App, Db, Lost));
        (string Query, string Names)[] cases =
        [
            ("", "app db"),
            ("all=1", "app db lost"),
            ("""filters={"status":["dead"]}""", "lost"),
            ("""filters={"status":{"running":true,"dead":true}}""", "app db lost"),
            ("""filters={"label":["traefik.enable"]}""", "app"),
            ("""filters={"label":["traefik.enable=false"]}""", ""),
            ("""filters={"label":{"prometheus.job=db":true,"ipvland.host=h2":true}}""", "db"),
            ("""filters={"label":["prometheus.job=db","ipvland.host=h1"]}""", ""),
        ];

        foreach (var (query, names) in cases)
            Assert.Equal((query, names), (query, await _client.ListNames($"?{query}")));
    }

    [Fact]
    public async Task Other_routes_methods_and_filters_are_refused_with_a_reason()
    {
        _server.Publish(Listing(App));
        (string Method, string Path, int Status, string Reason)[] cases =
        [
            ("POST", "/containers/create", 403, "read-only"),
            ("POST", "/containers/json", 403, "read-only"),
            ("PUT", "/containers/id-app/archive", 403, "read-only"),
            ("DELETE", "/v1.47/containers/id-app", 403, "read-only"),
            ("GET", "/containers/id-app/logs", 404, "only lists"),
            ("GET", "/images/json", 404, "only lists"),
            ("GET", "/v1/status", 404, "only lists"),
            ("GET", "/containers/other/json", 404, "no such container"),
            ("GET", """/containers/json?filters={"name":["app"]}""", 400, "unsupported filter 'name'"),
            ("GET", """/containers/json?filters={"label":1}""", 400, "not valid JSON"),
            ("GET", "/containers/json?filters=[", 400, "not valid JSON"),
        ];

        foreach (var (method, path, status, reason) in cases)
        {
            using var response = await _client.Http.SendAsync(new(new(method), path));
            var message = $"{JsonNode.Parse(await response.Content.ReadAsStringAsync())!["message"]}";
            Assert.Equal((path, status), (path, (int)response.StatusCode));
            Assert.Contains(reason, message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Request_waits_for_the_first_listing()
    {
        var names = _client.ListNames();
        await Assert.ThrowsAsync<TimeoutException>(() => names.WaitAsync(TimeSpan.FromMilliseconds(300)));

        _server.Publish(Listing(App));

        Assert.Equal("app", await names);
    }

    [Fact]
    public async Task Subscriber_gets_one_event_at_first_and_one_for_each_changed_listing()
    {
        _server.Publish(Listing());
        using var events = new StreamReader(await _client.Http.GetStreamAsync("/events"));
        Assert.Equal($"container start {new string('0', 64)}", await ReadEvent());

        _server.Publish(Listing(App, Db));
        Assert.Equal("container start id-app", await ReadEvent());

        _server.Publish(Listing(App with { Connections = [.. App.Connections] }, Db));
        _server.Publish(Listing(App, Db with { IsRunning = false }));
        Assert.Equal("container die id-db", await ReadEvent());

        _server.Publish(Listing(Db with { IsRunning = false }));
        Assert.Equal("container die id-app", await ReadEvent());

        async Task<string> ReadEvent()
        {
            var json = JsonNode.Parse((await events.ReadLineAsync().WaitAsync(_client.Http.Timeout))!)!;
            return $"{json["Type"]} {json["Action"]} {json["Actor"]!["ID"]}";
        }
    }

    [Fact]
    public void Conflict_is_reported_only_for_running_replicas_with_different_labels()
    {
        (string, string)[] service =
        [
            (DiscoveredContainer.ProjectLabel, "shop"),
            (DiscoveredContainer.ServiceLabel, "web"),
        ];
        var first = Container("one", "h1", [.. service, ("traefik.a", "secret")]);
        var different = Container("two", "h2", [.. service, ("traefik.a", "other")]);
        var namesake = Db with { Facts = Db.Facts with { Name = "app" } };

        Assert.Empty(Find(App, Db, first, Container("two", "h2", [.. service, ("traefik.a", "secret")])));
        Assert.Empty(Find(first, different with { IsRunning = false }));
        var warning = Assert.Single(Find(first, different));
        Assert.Equal(HealthCodes.DiscoveryConflict, warning.Code);
        Assert.Equal(
            "containers one on h1 and two on h2 have different labels, but proxies treat both as replicas "
                + "of web in shop",
            warning.Text
        );
        Assert.EndsWith("replicas of app", Assert.Single(Find(App, namesake)).Text, StringComparison.Ordinal);

        static IEnumerable<HealthCondition> Find(params ListedContainer[] containers) =>
            DiscoveryConditions.FindConflicts(Listing(containers));
    }

    private static ListedContainer Container(string name, string host, params (string, string)[] labels) =>
        new(
            new($"id-{name}", name, "", ["80/tcp"], Texts(labels)),
            host,
            true,
            [new(Web, I("10.1.0.2"), I("fd00::2"))]
        );

    private static DiscoveryListing Listing(params ListedContainer[] containers) =>
        new([Web], containers.ToImmutableSortedDictionary(c => c.Facts.Id, c => c, StringComparer.Ordinal));

    private static void AssertJson(string expected, JsonNode actual) =>
        Assert.Equal(JsonNode.Parse(expected)!.ToJsonString(), actual.ToJsonString());
}

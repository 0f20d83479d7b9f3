using System.Net;
using System.Text.Json.Nodes;
using IpvlanActors.Tests.Lab.Docker;
using IpvlanActors.Tests.Lab.ServiceAddresses;
using IpvlanActors.Tests.Lab.Support;
using Xunit;
using static IpvlanActors.Tests.Lab.Discovery.DiscoveryLan;
using static IpvlanActors.Tests.Lab.ServiceAddresses.FailoverLan;

namespace IpvlanActors.Tests.Lab.Discovery;

/// <summary>Tests discovery with the real Traefik and Prometheus, and the handover between Docker containers.</summary>
[Trait("run", "full")]
public sealed class DiscoveryTests(DiscoveryLan lan) : IClassFixture<DiscoveryLan>
{
    private const string Prometheus = "/usr/bin/prometheus";

    [TraefikFact]
    public async Task Container_on_another_host_gets_a_route_that_keeps_its_authentication()
    {
        Assert.Equal((HttpStatusCode.OK, "open"), await lan.GetSite("open"));
        Assert.Equal((HttpStatusCode.OK, "local"), await lan.GetSite("local"));
        Assert.Equal(HttpStatusCode.Unauthorized, (await lan.GetSite("guarded")).Status);
    }

    [TraefikFact]
    public async Task Unhealthy_or_paused_container_has_no_route_until_it_recovers()
    {
        await SetHealthy(lan.H2, "open", healthy: false);
        await lan.WaitForRoute("open", HttpStatusCode.NotFound);

        await SetHealthy(lan.H2, "open", healthy: true);
        await lan.WaitForRoute("open");
        await Type(lan.H1, "docker pause local");
        await lan.WaitForRoute("local", HttpStatusCode.NotFound);
        await Type(lan.H1, "docker unpause local");
        await lan.WaitForRoute("local");
    }

    [TraefikFact]
    public Task Labelled_container_in_the_network_of_another_is_reported_while_it_runs() =>
        AssertOmitted("container:open", "shares the network of open");

    [TraefikFact]
    public Task Labelled_container_in_the_network_of_the_host_is_reported_while_it_runs() =>
        AssertOmitted("host", "is in no ipvland network");

    private async Task AssertOmitted(string network, string reason)
    {
        await Type(lan.H2, $"docker run -d --name side --network {network} -l traefik.enable=true nginx httpd -fp 81");
        await lan.H2.WaitForCondition("discovery-omitted");
        Assert.Contains(reason, await Type(lan.H2, "ipvlanctl status"), StringComparison.Ordinal);

        await Type(lan.H2, "docker rm -f side");
        await Eventually.Holds(
            async () =>
                Assert.DoesNotContain((await lan.H2.Ctl.Status()).Conditions, c => c.Code == "discovery-omitted"),
            10,
            lan.H2
        );
    }

    [TraefikFact(Prometheus)]
    public async Task Prometheus_scrapes_a_container_on_another_host_with_the_configuration_of_the_manual()
    {
        var manual = await File.ReadAllTextAsync("host/manual/discovery.md");
        var jobs = manual.Split("```yaml\n").Single(part => part.StartsWith("scrape_", StringComparison.Ordinal));
        var file = Path.Combine(GetFolder(lan.H1), "prometheus.yml");
        await File.WriteAllTextAsync(
            file,
            "global: {scrape_interval: 5s}\n"
                + jobs.Split("```")[0]
                    .Replace("/run/ipvland-discovery/docker.sock", GetSocket(lan.H1), StringComparison.Ordinal)
        );
        lan.StartOnClient(Prometheus, $"--config.file={file}", $"--storage.tsdb.path={file}.data", "--log.level=error");

        await Eventually.Holds(
            async () =>
            {
                var (status, body) = await lan.Get($"http://{Gateway}:9090/api/v1/query?query=lab_up");
                Assert.Equal(HttpStatusCode.OK, status);
                var labels = Assert.Single(JsonNode.Parse(body)!["data"]!["result"]!.AsArray())!["metric"]!;
                Assert.Equal("/open h2", $"{labels["container"]} {labels["host"]}");
            },
            30,
            lan.Hosts
        );
    }

    [TraefikFact]
    public async Task Stopping_or_killing_a_daemon_removes_no_route()
    {
        foreach (var host in lan.Hosts)
        {
            await AssertRoutesSurvive(() => host.Daemon.Stop(), host);
            await AssertRoutesSurvive(host.Daemon.Kill, host);
        }
    }

    [TraefikFact]
    public async Task Daemon_that_restarts_without_access_to_dockerd_removes_no_route()
    {
        var (daemon, config) = (lan.H2.Daemon, lan.H2.Daemon.Config);
        var docker = config.Docker.Replace(
            lan.H2.Docker!.Socket,
            $"{GetFolder(lan.H2)}/none",
            StringComparison.Ordinal
        );
        daemon.Config = config with { Docker = docker };
        try
        {
            await AssertRoutesSurvive(daemon.Kill, lan.H2);
        }
        finally
        {
            daemon.Config = config;
            await daemon.Restart();
            await lan.WaitUntilSettled();
        }
    }

    [TraefikFact]
    public async Task Containers_of_a_dead_host_have_no_route_until_it_returns()
    {
        await lan.CutPower(lan.H2);
        await lan.WaitForRoute("open", HttpStatusCode.NotFound);
        await lan.H1.Daemon.Restart();
        await Type(lan.H1, "until ss -Hxl src $PWD/discovery/docker.sock | grep LISTEN; do sleep 0.1; done");
        Assert.Equal(["h1"], await ListDiscoveredHosts(lan.H1));

        await lan.PowerOn(lan.H2);
        await lan.WaitForRoute("open");
        await lan.WaitForRoute("guarded", HttpStatusCode.Unauthorized);
        await lan.WaitUntilSettled();
    }

    [TraefikFact]
    public async Task Password_hash_appears_only_on_the_socket_and_the_environment_nowhere()
    {
        const string Listings = """
            ipvlanctl endpoint ls --all-hosts --format json
            ipvlanctl events --format json
            ipvlanctl status
            """;
        string[] pages = ["directory/endpoints", "directory/hosts", "endpoints", "networks/lan"];
        foreach (var host in lan.Hosts)
        {
            var texts = new List<string> { await Type(host, Listings), host.Daemon.Log };
            foreach (var page in pages.Select(page => $"/v1/{page}").Append("/metrics"))
                texts.Add(await host.ReadWebPage(page));
            texts.Add(await Type(host, "cat data/journal.db* | tr -cd '[:print:]'"));
            using var api = Dockerd.CreateUnixSocketClient(GetSocket(host));
            var discovered = await api.GetStringAsync("/containers/json");

            Assert.Contains("guarded", texts[0], StringComparison.Ordinal);
            Assert.Contains(PasswordHash, discovered, StringComparison.Ordinal);
            Assert.DoesNotContain(texts, text => text.Contains(PasswordHash, StringComparison.Ordinal));
            Assert.DoesNotContain(EnvironmentValue, discovered + string.Concat(texts), StringComparison.Ordinal);
            Assert.Empty(await Type(host, "find discovery/docker.sock data/discovery data/endpoints -perm /077"));
        }
    }

    [TraefikFact]
    public async Task Service_address_moves_when_its_holder_is_unhealthy_paused_or_gets_its_stop_signal()
    {
        await Type(lan.H1, FormatRun("first", $"-l role=site {HealthCheck}"));
        await WaitForHolder("first");
        await Type(lan.H2, FormatRun("second", "-l role=site"));

        await SetHealthy(lan.H1, "first", healthy: false);
        await WaitForHolder("second");

        // As process 1, the server ignores SIGTERM. It keeps listening until it is removed.
        await SetHealthy(lan.H1, "first", healthy: true);
        await Type(lan.H1, "until docker ps -f name=first | grep -F '(healthy)'; do sleep 1; done");
        await Type(lan.H2, "docker pause second");
        await WaitForHolder("first");
        await Type(lan.H2, "docker unpause second");
        await Type(lan.H1, "docker pause first");
        await WaitForHolder("second");
        await Type(lan.H1, "docker unpause first");
        await Type(lan.H1, "until docker ps -f name=first | grep -F '(healthy)'; do sleep 1; done");
        var stop = Type(lan.H2, "docker stop -t 600 second");
        await WaitForHolder("first");
        Assert.NotEqual(0, await lan.H2.Docker!.GetPid("second"));

        await Type(lan.H2, "docker kill second");
        await stop;
        await Task.WhenAll(Type(lan.H1, "docker rm -f first"), Type(lan.H2, "docker rm second"));
    }

    private Task WaitForHolder(string name) =>
        Eventually.Holds(
            async () => Assert.Equal(name, (await lan.Get($"http://{ServiceAddress}/", seconds: 0.5)).Body),
            15,
            lan.Hosts
        );

    /// <summary>Ends a daemon until the other host reports that, and starts it again.</summary>
    private async Task AssertRoutesSurvive(Func<Task> end, LabHost host)
    {
        var outage = await Outage.Measure(HasRoutes, async () =>
        {
            await end();
            var other = lan.Hosts.Single(h => h != host);
            await Eventually.Holds(
                async () =>
                    Assert.DoesNotContain((await other.Ctl.Cluster()).Members, m => m.Host == host.Name && m.Reachable),
                30,
                other
            );
            await host.Daemon.Start();
            await lan.WaitUntilSettled();
            await WaitUntilTraefikIsCurrent();
        });

        Assert.True(outage == TimeSpan.Zero, $"routes were missing for {outage}\n{host.Daemon.LogTail()}");
    }

    private async Task<bool> HasRoutes() =>
        (await lan.GetSite("open")).Status == HttpStatusCode.OK
        && (await lan.GetSite("local")).Status == HttpStatusCode.OK
        && (await lan.GetSite("guarded")).Status == HttpStatusCode.Unauthorized;

    /// <summary>Waits until a change on h2 has reached h1, and a later one on h1 has reached Traefik.</summary>
    private async Task WaitUntilTraefikIsCurrent()
    {
        var marker = await lan.H2.RunContainer("lan");
        await Eventually.Holds(
            async () =>
                Assert.Contains(
                    marker.Id,
                    await lan.H1.ReadWebPage("/v1/directory/endpoints"),
                    StringComparison.Ordinal
                ),
            20,
            lan.Hosts
        );
        await lan.H2.RemoveContainer(marker);
        await Type(lan.H1, FormatRun(marker.Name, "-l traefik.enable=true"));
        await lan.WaitForRoute(marker.Name);
        await Type(lan.H1, $"docker rm -f {marker.Name}");
    }
}

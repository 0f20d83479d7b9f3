using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Docker;

// 'ipvlanctl compose', as compose.md describes it.
public sealed partial class ComposeTests
{
    /// <summary>The hosts depend on each other: the proxy on h1 needs web on h2, which needs db on h1.</summary>
    private const string PlacedProject = """
        x-hosts: [h1]
        x-service: &service {image: alpine, command: sleep 1d, stop_signal: KILL}
        services:
          db:
            <<: *service
            volumes: ["data:/data"]
            healthcheck: {test: [CMD, cat, /etc/hosts], interval: 3s}
          web:
            <<: *service
            x-hosts: [h2]
            links: ["db:postgres"]
            ports: ["8080:80"]
            depends_on: {db: {condition: service_healthy}}
          proxy: {<<: *service, depends_on: [web], sysctls: {net.ipv6.conf.all.disable_ipv6: 1}}
          tool: {<<: *service, profiles: [tools]}
        volumes: {data: {}}
        networks: {default: {enable_ipv6: true}}
        """;

    private async Task AssertServicesRunOnlyOnTheirHosts()
    {
        await WriteOnBothHosts(PlacedProject);
        var started = await Task.WhenAll(Hosts.Select(host => host.Docker!.RunPlaced(host, GetDriver(host), "up -d")));
        Assert.Contains("waiting for web on h2", started[0].EnsureSuccess().Err, StringComparison.Ordinal);
        started[1].EnsureSuccess();
        Assert.Matches(
            @"^SERVICE .*\ndb +h1 +shop-db-1 +healthy .*\nproxy +h1 .*\nweb +h2 +shop-web-1 +running .* 8080:80/tcp\n$",
            (await RunPlaced(H1, "ps")).Out
        );
        await Eventually.Holds(() => Dockers[1].RunCompose("exec -T web ping -c 1 -W 5 postgres"), 20, Hosts);
        await AssertNamesOfTheProject();
        string[] up = [Dockerd.Client, "compose", "-p", "shop", "-f", Dockers[1].ComposeFile, "up", "-d"];
        var plain = await Shell.Run("env", [.. Dockers[1].PrepareClient(GetDriver(H2)), .. up], seconds: 60);
        Assert.NotEqual(0, plain.ExitCode);
        Assert.True(plain.Err.Contains("run ipvlanctl compose instead", StringComparison.Ordinal), plain.Err);

        // After a prune, only the daemon stands between Compose 5 and a second copy.
        await Dockers[1].RunChecked("rm shop-db-1");
        var copy = await Dockers[1].Run("run --rm --name shop-db-1 --network shop_default alpine true");
        Assert.Contains("project shop runs on h1", copy.Err, StringComparison.Ordinal);

        // The container of an inactive profile is no orphan.
        (await RunPlaced(H1, "create tool")).EnsureSuccess();
        (await RunPlaced(H1, "create --remove-orphans")).EnsureSuccess();
        await Dockers[0].RunChecked("rm shop-tool-1");

        // The new host of db waits for the old one.
        await WriteOnBothHosts(
            PlacedProject.Replace("volumes: [", "x-hosts: h2\n    volumes: [", StringComparison.Ordinal)
        );
        var early = await RunPlaced(H2, "up --wait --wait-timeout 1");
        Assert.Equal(1, early.ExitCode);
        Assert.Contains("waiting for db to stop on h1", early.Err, StringComparison.Ordinal);
        Assert.Contains("shop_data", (await RunPlaced(H1, "up -d")).EnsureSuccess().Err, StringComparison.Ordinal);
        (await RunPlaced(H2, "up -d db")).EnsureSuccess();
        Assert.Equal("shop-proxy-1", await Dockers[0].RunChecked("ps --format {{.Names}}"));
        Assert.Contains(
            "runs-elsewhere",
            await Dockers[0].RunChecked("inspect -f {{.Config.Image}} shop-db-1"),
            StringComparison.Ordinal
        );

        (await RunPlaced(H1, "down")).EnsureSuccess();
        Assert.Contains("shop_default", (await H2.Ctl.Networks()).Select(n => n.Name));
        (await RunPlaced(H2, "down")).EnsureSuccess();
        Assert.Equal(["shop"], (await H2.Ctl.Networks()).Select(n => n.Name));
    }

    private async Task AssertNamesOfTheProject()
    {
        await Eventually.Holds(() => Dockers[1].RunChecked("exec shop-web-1 ping -6 -c 1 -W 5 db"), 20, Hosts);
        await Eventually.Holds(() => Dockers[1].RunChecked("exec shop-web-1 ping -4 -c 1 -W 5 proxy"), 20, Hosts);
        Assert.DoesNotContain(
            "Name:",
            (await Dockers[1].Run("exec shop-web-1 nslookup -type=aaaa proxy.")).Out,
            StringComparison.Ordinal
        );
        Assert.Contains("shop-web-1", await H2.Ctl.RunChecked("endpoint inspect shop/web"), StringComparison.Ordinal);
        Assert.Contains(
            "It is on h1",
            (await H2.Ctl.Run("endpoint inspect shop_default/db")).Err,
            StringComparison.Ordinal
        );
        Assert.Matches("shop-db-1 .* h1", await H2.Ctl.RunChecked("whois shop/db"));
    }

    private Task<ShellResult> RunPlaced(LabHost host, string line) =>
        host.Docker!.RunPlaced(host, GetDriver(host), line);

    private Task WriteOnBothHosts(string file) =>
        Task.WhenAll(Dockers.Select(d => File.WriteAllTextAsync(d.ComposeFile, file)));
}

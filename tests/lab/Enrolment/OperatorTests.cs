using System.Diagnostics;
using System.Text.RegularExpressions;
using IpvlanActors.Tests.Lab.Dns;
using IpvlanActors.Tests.Lab.Kernel;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Enrolment;

/// <summary>What an operator sees of a cluster from one host, and from a monitoring server.</summary>
public sealed class OperatorTests : EnrolmentTestBase
{
    private const string Prometheus = "/usr/bin/prometheus";

    private string Folder => Path.GetDirectoryName(H1.Daemon.Socket)!;

    private string Profile => Path.Combine(Folder, "ipvland.profile");

    [KernelFact]
    public async Task Commands_and_metrics_describe_the_other_hosts()
    {
        await StartCluster(new(3));
        await CreateNetwork(H1, "shop");
        await H3.WaitForNetwork("shop");
        await H1.Ctl.RunChecked($"endpoint join shop --netns {(await H1.NewContainer()).Namespace.Path} --name web");
        await H3.Ctl.RunChecked(
            $"endpoint join shop --netns {(await H3.NewContainer()).Namespace.Path} --name db --label tier=back"
        );

        await H1.WaitForOutput("network ls", "shop .* 1 +ready +2", 10);
        await H1.WaitForOutput("status", "Cluster: +3 of 3 hosts reachable, registry on h., tolerates 1 voter", 30);
        Assert.Matches(@"Version: +\d", await H1.Ctl.RunChecked("status"));
        Assert.Contains("It is on h3 (10.9.", (await H1.Ctl.Run("endpoint inspect db")).Err, StringComparison.Ordinal);
        var id = await H3.Ctl.RunChecked("endpoint ls -q");
        Assert.Contains("It is on h3", (await H1.Ctl.Run($"endpoint inspect {id[..8]}")).Err, StringComparison.Ordinal);
        Assert.Equal("db", await Complete("trace web d"));
        Assert.Equal("shop/db", await Complete("policy allow shop/web shop/d"));
        Assert.Equal("shop/tier=", await Complete("policy allow shop/web shop/t"));
        Assert.Equal("shop/tier=back", await Complete("policy allow shop/web shop/tier="));

        var leader = (await H1.Ctl.Status()).Cluster!.Registry;
        foreach (var follower in Hosts.Where(h => h.Name != leader))
            await Hosts.Single(h => h.Name == leader).WaitForMetric($"registry_voter_lag.*\"{follower.Name}\"", "0");
        await H2.WaitForMetric("registry_election", "[1-9]");
        await H2.WaitForMetric("subnet_used", "2");
        await H2.WaitForMetric("changes_pending.*networks", "0");

        await PowerOff(H3);
        await H1.WaitForOutput("status", "Cluster: +2 of 3 hosts reachable, registry on h., tolerates no voter", 40);
        Assert.Matches("Fix: +h3 does not respond", (await H1.Ctl.Run("trace web db")).Out);
        await H1.Ctl.Run("network update -o mtu=1400 shop");
        await H2.WaitForMetric("changes_pending.*networks", "1");
    }

    [KernelFact]
    public async Task Metrics_are_read_by_address_with_a_profile_and_a_bundle_has_no_secret()
    {
        await StartCluster(new(2));
        await CreateNetwork(H1, "shop");
        await H1.Ctl.RunChecked("network update --label owner=hunter2 shop");
        await H1.RunContainer("shop --label tier=hunter2 --label traefik.http.middlewares.a.basicauth.users=hunter2");
        var token = (await H1.GetJoinCommand()).Split(' ').Single(w => w.StartsWith("ipvl1", StringComparison.Ordinal));
        await OpenMetrics();
        foreach (var host in Hosts)
            await WaitForMetrics(host);

        Assert.Matches(@"ipvland \d\S+ is starting", H1.Daemon.Log);
        Assert.Matches(@"member h2 at 10\.0\.0\.2:4053 is ", H1.Daemon.Log);
        Assert.DoesNotMatch(" warn .*(refused|Disassociated|UNREACHABLE)", H1.Daemon.Log + H2.Daemon.Log);

        var running = await ReadBundle("running");
        await H1.Daemon.Stop();
        var stopped = await ReadBundle("stopped");
        var full =
            "mount -t tmpfs -o size=4k full /mnt; echo > /mnt/filler; "
            + $"{H1.Ctl.Program} --socket {H1.Daemon.Socket} support-bundle "
            + $"--data {H1.Daemon.Data} --out /mnt/a; ls /mnt";
        var failed = await H1.Namespace.Run("unshare", "--mount", "sh", "-c", full);
        Assert.Matches("(?s)^filler\n.*cannot write /mnt/a", failed.Out + failed.Err);

        Assert.Contains("tier=[removed]", running, StringComparison.Ordinal);
        Assert.Matches("(?s)Missing: daemon/status.json.*journal verify.*ipvland doctor.*eth0", stopped);
        var keys = Directory.GetFiles(H1.Daemon.Data, "*.key", SearchOption.AllDirectories).Append(Profile).ToList();
        Assert.Contains(GetPath(H1, "ca.key"), keys);
        var secrets = keys.Select(File.ReadAllText).Select(pem => Regex.Match(pem, "KEY-+\n(.*)").Groups[1].Value);
        Assert.All(secrets.Where(s => s.Length > 0).Append(token.Split('-')[2]).Append("hunter2"), secret =>
            Assert.DoesNotContain(secret, running + stopped, StringComparison.Ordinal)
        );
    }

    [KernelFact]
    [Trait("run", "full")]
    public async Task Scraped_host_starts_without_its_certificate_and_serves_metrics_once_it_has_rejoined()
    {
        await StartCluster(new(2));
        await OpenMetrics();
        await WaitUntilSettled();

        await H2.Ctl.RunChecked("cluster leave");
        await H2.Daemon.Restart(whileStopped: () => Directory.Delete(H2.Daemon.Data, recursive: true));
        await H2.WaitForProblem("has no cluster certificate");
        Assert.DoesNotContain(":7440 ", (await H2.Namespace.Run("ss", "-tln")).Out, StringComparison.Ordinal);

        await H2.Ctl.RunChecked(await H1.GetJoinCommand());
        await WaitForMetrics(H2);
        await WaitUntilSettled();
    }

    [LabFact]
    [Trait("run", "full")] // An overloaded machine causes true warnings.
    public async Task Start_and_rolling_restart_log_no_warning_and_no_host_ID()
    {
        await StartCluster(new(3));
        await CreateNetwork(H1, "shop");
        foreach (var host in Hosts)
        {
            await host.WaitForNetwork("shop");
            await host.RunContainer("shop");
        }

        foreach (var host in Hosts)
        {
            await host.Daemon.Restart();
            await WaitUntilSettled(Hosts);
        }

        var unwanted =
            from host in Hosts
            from line in host.Daemon.Log.Split('\n')
            where Regex.IsMatch(line, " (warn|error) |host [0-9a-f]{32}") && !line.Contains("built with --faults")
            select $"{host.Name}: {line}";
        Assert.True(!unwanted.Any(), string.Join('\n', unwanted));
    }

    [KernelFact]
    [Trait("run", "full")]
    public async Task Prometheus_scrapes_both_hosts_with_the_configuration_of_the_manual()
    {
        await StartCluster(new(2) { Subnet = "192.0.2" });
        await OpenMetrics();
        var manual = await File.ReadAllTextAsync("host/manual/monitoring.md");
        var file = Path.Combine(Folder, "prometheus.yml");
        var jobs = manual.Split("```yaml\n")[1].Split("```")[0];
        await File.WriteAllTextAsync(file, $"global: {{scrape_interval: 3s}}\n{jobs}");
        var monitor = await AddRouter("192.0.2.254/24", "fd00::fe/64");
        string[] command = [Prometheus, $"--config.file={file}", $"--storage.tsdb.path={file}.d", "--log.level=error"];
        using var server = new DnsTools.ServerProcess(Process.Start("nsenter", [$"--net={monitor.Path}", .. command]));

        const string Query = "http://192.0.2.254:9090/api/v1/query?query=count(ipvland_problems)";
        await Eventually.Holds(
            async () => Assert.EndsWith(",\"2\"]}]}}", (await monitor.Run("curl", "-s", "--noproxy", "*", Query)).Out),
            60,
            Hosts
        );
    }

    private async Task<string> Complete(string words)
    {
        var line = $"ipvlanctl --socket {H1.Daemon.Socket} {words}";
        string[] command = ["IPVLAND_COMPLETION_SECONDS=60", H1.Ctl.Program, "complete", $"{line.Length}", line];
        return (await Shell.Run("env", command)).EnsureSuccess().Out.Trim();
    }

    private Task WaitForMetrics(LabHost host)
    {
        string[] curl = ["curl", "-sS", "--noproxy", "*", "--cacert", Profile, "--cert", Profile];
        return Eventually.Holds(
            async () =>
                Assert.Contains(
                    "ipvland_problems",
                    (await H1.Namespace.Run([.. curl, $"https://{host.Address}:7440/metrics"])).EnsureSuccess().Out,
                    StringComparison.Ordinal
                ),
            40,
            host
        );
    }

    private async Task OpenMetrics()
    {
        await H1.Ctl.RunChecked($"access issue prometheus --role reader --out {Profile}");
        foreach (var host in Hosts)
        {
            host.Daemon.Config = host.Daemon.Config with { ExtraSettings = "web.bind = \"0.0.0.0\"" };
            await host.Daemon.Restart();
        }
    }

    /// <summary>Returns the contents of all files in a new bundle of h1.</summary>
    private async Task<string> ReadBundle(string name)
    {
        var (file, daemon) = (Path.Combine(Folder, $"{name}.tar.gz"), H1.Daemon);
        string[] command = ["support-bundle", "--out", file, "--data", daemon.Data, "--config", daemon.ConfigFile];
        (await H1.Namespace.Run([H1.Ctl.Program, "--socket", daemon.Socket, .. command])).EnsureSuccess();
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(file));
        return (await Shell.Run("tar", ["-xOzf", file])).EnsureSuccess().Out;
    }
}

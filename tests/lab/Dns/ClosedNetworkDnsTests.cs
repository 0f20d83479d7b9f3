using IpvlanActors.Tests.Lab.Cni;
using IpvlanActors.Tests.Lab.Docker;
using IpvlanActors.Tests.Lab.Support;
using Xunit;
using static IpvlanActors.Tests.Lab.Dns.DnsTools;

namespace IpvlanActors.Tests.Lab.Dns;

/// <summary>Tests a host whose resolver is on loopback, so that queries are forwarded from the host.</summary>
public sealed class ClosedNetworkDnsTests : IAsyncLifetime
{
    private const string Stub = "127.0.0.53";
    private const string Embedded = "127.0.0.11";
    private const string Secret = "secret.example.org";

    private readonly string _folder = Directory.CreateTempSubdirectory("closed-dns-").FullName;
    private Underlay? _underlay;
    private LabHost? _host;
    private Dockerd? _docker;
    private IDisposable? _resolver;

    private LabHost Host => _host!;

    private Dockerd Docker => _docker!;

    private string QueryLog => Path.Combine(_folder, "queries");

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        _resolver?.Dispose();
        if (_docker is not null)
            await _docker.DisposeAsync();
        if (_host is not null)
            await _host.DisposeAsync();
        if (_underlay is not null)
            await _underlay.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }

    [DnsCaptureFact(Dockerd.Program, Dockerd.Client, Dockerd.Containerd)]
    public async Task Docker_container_resolves_external_names_only_with_a_rule_also_while_ipvland_is_down()
    {
        await Start("-o policy=closed");
        await Docker.RunChecked("run -d --net shop --name db alpine sleep 1d");

        await Eventually.Holds(async () => Assert.Equal(4, (await Resolve("db db +tcp db.shop web")).Length), 10, Host);
        await AssertDenied($"{Secret} {Secret} +tcp unknown", count: 3);
        var denied = await Host.Ctl.RunChecked("policy denied");
        Assert.Matches($"shop/web +{Stub} +53/udp +denied", denied);
        Assert.Matches($"shop/web +{Stub} +53/tcp +denied", denied);
        await Eventually.Holds(() => AssertDockerIsBlocked("db"), 10, Host);

        await Host.Ctl.RunChecked($"policy allow shop/web {Stub} 53/udp");
        await Eventually.Holds(async () => Assert.Equal([ExternalAddress], await Resolve(ExternalName)), 10, Host);
        await AssertDenied($"{Secret} +tcp");

        await Host.Daemon.Kill();
        Assert.Equal([ExternalAddress], await Resolve(ExternalName));
        Assert.NotEqual(0, (await Dig("db", Secret)).ExitCode);
        await Host.Daemon.Start();
        await AssertDockerIsBlocked("db");
        await AssertSecretHasNotLeft();
    }

    [DnsCaptureFact(Dockerd.Program, Dockerd.Client, Dockerd.Containerd)]
    [Trait("run", "full")]
    public async Task Audit_records_lookups_and_another_drivers_network_lifts_the_rule_or_is_reported()
    {
        await Start("-o dns=on -o policy=audit");
        Assert.Equal([ExternalAddress], await Resolve(ExternalName));
        Assert.Matches($"shop/web +{Stub} +53/udp +audited", await Host.Ctl.RunChecked("policy denied"));

        await Host.Ctl.RunChecked("network update -o policy=closed shop");
        await Eventually.Holds(() => AssertDenied(ExternalName), 10, Host);
        await AssertDenied(Secret);
        Assert.Single(await Resolve("web"));

        await Docker.RunChecked("network create --internal back");
        await Docker.RunChecked("network connect back web");
        await Eventually.Holds(async () => Assert.Matches("web", Assert.Single(await GetErrors())), 10, Host);
        await Docker.RunChecked("network disconnect back web");
        await Eventually.Holds(async () => Assert.Empty(await GetErrors()), 10, Host);

        await Docker.RunChecked("network create front");
        await Docker.RunChecked("run -d --net front --net shop --name proxy alpine sleep 1d");
        Assert.Contains(ExternalAddress, (await Dig("proxy", ExternalName)).Out, StringComparison.Ordinal);

        await Host.Ctl.RunChecked($"policy allow shop/job {Stub} 53/udp");
        await Docker.RunChecked($"run --rm --net shop --name job alpine nslookup -type=a {ExternalName}.");

        await Host.Ctl.RunChecked("network update -o policy=open shop");
        await Eventually.Holds(async () => Assert.Equal([ExternalAddress], await Resolve(ExternalName)), 10, Host);
        await AssertSecretHasNotLeft();

        async Task<IEnumerable<string>> GetErrors() =>
            (await Host.Ctl.Status()).Conditions.Where(c => c.Code == "policy-unenforced").Select(c => c.Text);
    }

    [DnsCaptureFact(Dockerd.Program, Dockerd.Client, Dockerd.Containerd)]
    [Trait("run", "full")]
    public async Task Container_that_has_only_internal_networks_resolves_no_external_name()
    {
        await Start("--internal");
        Assert.Single(await Resolve("web"));
        await Dig("web", $"{Secret} {Secret} +tcp");

        await Docker.RunChecked("network create -d ipvland --ipam-driver ipvland --subnet 10.8.0.0/24 -o nat=on front");
        await Docker.RunChecked("network connect front web");

        Assert.Equal([ExternalAddress], await Resolve(ExternalName));
        await AssertSecretHasNotLeft();
    }

    [DnsCaptureFact(Dockerd.Program, Dockerd.Client, Dockerd.Containerd)]
    public async Task Podman_container_uses_the_hosts_resolver_unless_it_has_its_own_server_or_no_default_route()
    {
        const string Lookup = "alpine busybox timeout 3 busybox nslookup -type=a";
        await Start("");
        await using var podman = new NetavarkPodman(Host);
        await podman.Install();
        File.Delete($"{podman.Root}/etc/resolv.conf");
        await File.WriteAllTextAsync($"{podman.Root}/etc/resolv.conf", $"nameserver {Stub}\n");
        await podman.RunChecked("network create -d ipvland -o network=shop shop");
        await podman.RunChecked("network create -d ipvland --subnet 10.8.0.0/24 --internal -o nat=on back");

        var resolved = await podman.RunChecked($"run --rm --network shop {Lookup} {ExternalName}.");
        await Task.WhenAll(
            podman.Run($"run --rm --network back {Lookup} {Secret}."),
            podman.Run($"run --rm --network shop --dns 192.168.1.53 {Lookup} {Secret}.")
        );

        Assert.Contains(ExternalAddress, resolved, StringComparison.Ordinal);
        await AssertSecretHasNotLeft();
    }

    /// <summary>Starts the host, and the container <c>web</c> in the network <c>shop</c>.</summary>
    private async Task Start(string options)
    {
        _underlay = await Underlay.Create(("host", ["192.168.1.250/24"]));
        var (netns, resolvConf) = (_underlay.Hosts[0], Path.Combine(_folder, "resolv.conf"));
        await File.WriteAllTextAsync(resolvConf, $"nameserver {Stub}\n");
        _resolver = await netns.StartDnsmasq(Stub, "--log-queries", $"--log-facility={QueryLog}");
        _docker = new(netns) { HasFirewall = true, ResolvConf = resolvConf };
        await Docker.Start();
        _host = LabHost.On(netns, new("h1") { Docker = $"enabled = on, api = \"{Docker.Socket}\"" });
        Host.Daemon.NsenterArguments = () => Docker.NsenterArguments;
        await Host.Daemon.Start();
        await Docker.RunChecked(
            "network create -d ipvland --ipam-driver ipvland --subnet 10.7.0.0/24 -o parent=eth0 -o nat=on "
                + $"-o network=shop {options} shop"
        );
        await Docker.RunChecked("run -d --net shop --name web alpine sleep 1d");
    }

    private async Task<ShellResult> Dig(string container, string arguments) =>
        await Shell.Run(
            "nsenter",
            [
                "-t",
                $"{await Docker.GetPid(container)}",
                "-n",
                DigProgram,
                $"@{Embedded}",
                "+tries=1",
                .. arguments.Split(' '),
            ]
        );

    private async Task<string[]> Resolve(string arguments) =>
        (await Dig("web", $"+short {arguments}"))
            .EnsureSuccess()
            .Out.Split('\n', StringSplitOptions.RemoveEmptyEntries);

    private async Task AssertDenied(string arguments, int count = 1) =>
        Assert.Equal(count, (await Dig("web", arguments)).EnsureSuccess().Out.Split("status: NXDOMAIN").Length - 1);

    /// <summary>Queries the port on which dockerd really listens, which is not captured.</summary>
    private async Task AssertDockerIsBlocked(string container)
    {
        var sockets = await Shell.Run("nsenter", ["-t", $"{await Docker.GetPid(container)}", "-n", "ss", "-Hlun"]);
        var port = sockets.Out.Split($"{Embedded}:")[1].Split(' ')[0];
        Assert.NotEqual(0, (await Dig(container, $"-p {port} {ExternalName}")).ExitCode);
    }

    private async Task AssertSecretHasNotLeft()
    {
        var queries = await File.ReadAllTextAsync(QueryLog);
        Assert.Contains(ExternalName, queries, StringComparison.Ordinal);
        Assert.DoesNotContain(Secret, queries, StringComparison.Ordinal);
    }
}

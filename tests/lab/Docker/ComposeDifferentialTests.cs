using System.Globalization;
using IpvlanActors.Tests.Lab.Dns;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Docker;

/// <summary>
/// Runs generated Compose projects on one host with Docker's bridge, and then on two hosts: with
/// <c>ipvlanctl compose</c> for odd seeds, and otherwise with plain Compose. Each container must reach the same
/// services under each name. h3 is the LAN's DNS server and client.
/// </summary>
[Trait("run", "first")]
public sealed class ComposeDifferentialTests()
    : LabCluster(
        new(3)
        {
            Docker = new("--dns 10.0.0.3") { Hosts = 2, HasFirewall = true },
        }
    )
{
    private const string Network = """
        , driver: ipvland, ipam: {driver: ipvland}, driver_opts: {nat: "on"}
        """;

    /// <summary>Prints each name with the page of each of its addresses.</summary>
    private const string Probe = """
        for name; do
          echo $name $(nslookup -type=a $name. | busybox awk '/^Name:/ { getline; print $2 }' |
            while read address; do busybox timeout 5 busybox wget -qO- $address || echo unreachable; done |
            busybox sort)
        done
        """;

    [DnsCaptureFact(Dockerd.Program, Dockerd.Client, Dockerd.Compose, Dockerd.Containerd)]
    public Task Projects_work_on_two_hosts_as_on_one_bridge() =>
        Compare(int.Parse(Environment.GetEnvironmentVariable("IPVLAND_SEED") ?? "1", CultureInfo.InvariantCulture));

    [DnsCaptureFact(Dockerd.Program, Dockerd.Client, Dockerd.Compose, Dockerd.Containerd)]
    [Trait("run", "full")]
    public Task More_projects_work_on_two_hosts_as_on_one_bridge() => Compare(2, 3, 4);

    private async Task Compare(params int[] seeds)
    {
        using var upstream = await H3.Namespace.StartDnsmasq("10.0.0.3", "--local=/#/");
        foreach (var host in Hosts[..2])
            await host.Namespace.Ip("route add default via 10.0.0.3");
        foreach (var seed in seeds)
        {
            var projects = new GeneratedProjects(seed);
            await Start(projects, H1, network: "", host: null);
            var onBridge = await Observe(projects, _ => H1);
            Assert.All(onBridge.Values, pages => Assert.DoesNotContain("unreachable", pages));
            Assert.All(projects.Services, s => Assert.Contains(onBridge.Values, pages => pages.Contains(s.Id)));
            await AssertPublished(projects, _ => H1);
            await H1.Docker!.Clear(GetDriver(H1));
            await H1.Docker.RunChecked("network prune --force");

            foreach (var (index, host) in Hosts[..2].Index())
            {
                var network = Network.Replace("ipvland", GetDriver(host), StringComparison.Ordinal);
                await Start(projects, host, seed % 2 == 1 ? null : network, index);
            }

            await Eventually.Holds(
                async () => AssertSame(seed, projects, onBridge, await Observe(projects, s => Hosts[s.Hosts[0]])),
                30,
                Hosts
            );
            await AssertPublished(projects, s => Hosts[s.Hosts[0]]);
            foreach (var host in Hosts[..2])
                await host.Docker!.Clear(GetDriver(host));
            foreach (var network in await H1.Ctl.Networks())
                await H1.Ctl.Run($"network rm {network.Name}");
        }
    }

    /// <summary>
    /// The one intended difference: if a container's own project has the name, it gets only that service, where Docker
    /// may also or only return another project's.
    /// </summary>
    private static void AssertSame(
        int seed,
        GeneratedProjects projects,
        Dictionary<(GeneratedService Client, string Name), string[]> onBridge,
        Dictionary<(GeneratedService Client, string Name), string[]> actual
    )
    {
        foreach (var ((client, name), reference) in onBridge)
        {
            var own = client
                .Networks.Select(network =>
                    projects.Services.Where(s =>
                        s.Project == client.Project && s.IsCalled(name) && s.Networks.Contains(network)
                    )
                )
                .FirstOrDefault(found => found.Any());
            var isAmbiguous = reference.Any(page => !page.StartsWith(client.Project, StringComparison.Ordinal));
            var expected =
                isAmbiguous && own is not null
                    ? [.. own.SelectMany(s => s.Hosts, (s, _) => s.Id).Order(StringComparer.Ordinal)]
                    : reference;
            Assert.True(
                expected.SequenceEqual(actual[(client, name)]),
                $"seed {seed}: {client.Id} reaches [{string.Join(' ', actual[(client, name)])}] as {name}, not "
                    + $"[{string.Join(' ', expected)}]\n{projects}"
            );
        }
    }

    /// <param name="network">The settings of each network, or null to use <c>ipvlanctl compose</c>.</param>
    private async Task Start(GeneratedProjects projects, LabHost machine, string? network, int? host)
    {
        var docker = machine.Docker!;
        foreach (var project in GeneratedProjects.Projects)
        {
            await File.WriteAllTextAsync(docker.ComposeFile, projects.Format(project, network, host));
            await Run("up -d", project);
            foreach (var service in projects.Services.Where(s => s.Project == project && s.HasOneOff))
            {
                // It serves no page, so a client that is sent to it reports it as unreachable.
                if (service.Hosts[0] == (host ?? service.Hosts[0]))
                    await Run($"run -d --no-deps --entrypoint sleep {service.Name} 1d", project);
            }
        }

        async Task Run(string line, string project)
        {
            if (network is null)
                (await docker.RunPlaced(machine, GetDriver(machine), line, project)).EnsureSuccess();
            else
                await docker.RunCompose(line, project);
        }
    }

    private static async Task<Dictionary<(GeneratedService Client, string Name), string[]>> Observe(
        GeneratedProjects projects,
        Func<GeneratedService, LabHost> getHost
    )
    {
        var pages = new Dictionary<(GeneratedService, string), string[]>();
        foreach (var client in projects.Services)
        {
            var docker = getHost(client).Docker!;
            string[] labels =
            [
                $"project={client.Project}",
                $"service={client.Name}",
                "container-number=1",
                "oneoff=False",
            ];
            var container = await docker.RunChecked(
                $"ps -q {string.Join(' ', labels.Select(label => $"-f label=com.docker.compose.{label}"))}"
            );
            string[] exec = ["-H", $"unix://{docker.Socket}", "exec", container];
            var result = await Shell.Run(
                Dockerd.Client,
                [.. exec, "sh", "-c", Probe, "probe", .. GeneratedProjects.Names],
                seconds: 60
            );
            foreach (var words in result.EnsureSuccess().Out.Trim().Split('\n').Select(line => line.Split(' ')))
                pages[(client, words[0])] = words[1..];
        }

        return pages;
    }

    private async Task AssertPublished(GeneratedProjects projects, Func<GeneratedService, LabHost> getHost)
    {
        var service = projects.Services.Single(s => s.Port is not null);
        var url = $"http://10.0.0.{Array.IndexOf(Hosts, getHost(service)) + 1}:{service.Port}/";
        var page = await H3.Namespace.Run("timeout", "10", "busybox", "wget", "-qO-", url);
        Assert.Equal(service.Id, page.EnsureSuccess().Out.Trim());
    }
}

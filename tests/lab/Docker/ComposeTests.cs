using System.Text.RegularExpressions;
using IpvlanActors.Tests.Lab.Nat;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Docker;

/// <summary>Runs the Compose examples of the manual and the README on two hosts.</summary>
public sealed partial class ComposeTests() : TwoDockerHostsTestBase(autoCreate: true)
{
    [DockerFact]
    public async Task Compose_services_are_reachable_by_name_from_both_hosts()
    {
        var manual = await File.ReadAllTextAsync("host/manual/docker.md");
        await WaitForCluster();
        await Hosts[0].Ctl.RunChecked(CreateCommandPattern().Match(manual).Groups["words"].Value);
        foreach (var (n, docker) in Dockers.Index())
        {
            await Eventually.Holds(
                async () => Assert.Equal(["shop"], await docker.ListNetworks(Drivers[n])),
                30,
                [.. Hosts]
            );
            var file = Path.Combine(Path.GetTempPath(), $"compose-h{n + 1}.yaml");
            await File.WriteAllTextAsync(file, ComposeFilePattern($"h{n + 1}").Match(manual).Groups["file"].Value);
            await Compose(n, "up -d");
        }

        await Compose(0, "exec -T web ping -c 1 -W 5 db");
        if (NatFactAttribute.SkipReason is null)
            await Eventually.Holds(() => Compose(1, "exec -T worker ping -c 1 -W 5 db"), 20, [.. Hosts]);
        await Compose(0, "down --timeout 0");
        await Compose(1, "down --timeout 0");
        await AssertNamedNetworkWithoutASubnetIsShared(manual);
        await AssertProjectRestartsWithoutTheRegistry();
    }

    /// <summary>
    /// Runs the README's example, which the manual repeats under another name. The second host's service is also in a
    /// bridge network. tests/package/compose adds Podman, the internet and a reboot.
    /// </summary>
    private async Task AssertNamedNetworkWithoutASubnetIsShared(string manual)
    {
        var file = ReadmeFilePattern().Match(await File.ReadAllTextAsync("README.md")).Groups["file"].Value;
        Replace("shop", "store");
        Assert.Equal(file, ReadmeFilePattern().Match(manual).Groups["file"].Value);
        Replace("image: nginx", "container_name: web, image: alpine, command: busybox httpd -f -h /etc");
        Replace(
            "image: redis, networks: [",
            "container_name: db, image: alpine, command: sleep 1d, networks: [default, "
        );
        var hasNat = NatFactAttribute.SkipReason is null;
        if (!hasNat)
            Replace("nat: \"on\"", "ipvlan_mode: l3");
        foreach (var host in Hosts)
            (await host.Namespace.Run("ip", "route", "add", "default", "via", "10.0.0.254")).EnsureSuccess();
        foreach (var (n, service) in new[] { "web", "db" }.Index())
        {
            await File.WriteAllTextAsync(
                Path.Combine(Path.GetTempPath(), $"compose-h{n + 1}.yaml"),
                file.Replace("ipvland", Drivers[n], StringComparison.Ordinal)
            );
            await Compose(n, $"up -d {service}");
        }

        var remote = (await Dockers[1].Get("/containers/db/json"))!["NetworkSettings"]!["Networks"]!["store"]!;
        Assert.Equal(["shop", "store"], (await Hosts[1].Ctl.Networks()).Select(n => n.Name).Order());
        Assert.True(await Dockers[0].CanPing("web", $"{remote["IPAddress"]}", seconds: 20));
        if (hasNat)
        {
            await Eventually.Holds(() => Dockers[0].RunChecked("exec web ping -c 1 -W 5 db"), 20, [.. Hosts]);
            await Eventually.Holds(
                async () =>
                    (
                        await Hosts[1].Namespace.Run("busybox", "wget", "-O-", "http://10.0.0.1:8080/hosts")
                    ).EnsureSuccess(),
                20,
                [.. Hosts]
            );
        }

        await Compose(0, "down --timeout 0");
        await Compose(1, "down --timeout 0");

        void Replace(string text, string replacement) =>
            file = file.Replace(text, replacement, StringComparison.Ordinal);
    }

    /// <summary>The project owns two networks, which Compose removes and creates again. One has no subnet.</summary>
    private async Task AssertProjectRestartsWithoutTheRegistry()
    {
        await File.WriteAllTextAsync(
            Path.Combine(Path.GetTempPath(), "compose-h2.yaml"),
            """
            services:
              app: { image: alpine, command: sleep 1d, networks: [front, back] }
            networks:
              front:
                driver: ipvland2
                driver_opts: { parent: eth0, ipvlan_mode: l3 }
                ipam: { driver: ipvland2, config: [subnet: 10.8.0.0/24] }
              back:
                driver: ipvland2
                ipam: { driver: ipvland2 }
            """
        );
        await Compose(1, "up -d");
        await Hosts[0].Daemon.Stop();
        await Compose(1, "down --timeout 0");
        await Compose(1, "up -d");

        await Hosts[0].Daemon.Start();
        await Compose(1, "down --timeout 0");
        await Eventually.Holds(
            async () => Assert.Equal(["shop"], (await Hosts[1].Ctl.Networks()).Select(n => n.Name)),
            30,
            [.. Hosts]
        );
    }

    private async Task Compose(int host, string arguments) =>
        (
            await Shell.Run(
                Dockerd.Compose,
                [
                    "-H",
                    $"unix://{Dockers[host].Socket}",
                    "-p",
                    "shop",
                    "-f",
                    Path.Combine(Path.GetTempPath(), $"compose-h{host + 1}.yaml"),
                    .. arguments.Split(' '),
                ],
                seconds: 60
            )
        ).EnsureSuccess();

    [GeneratedRegex("^ipvlanctl (?<words>network create .* shop)$", RegexOptions.Multiline)]
    private static partial Regex CreateCommandPattern();

    [GeneratedRegex("^```yaml\n(?<file>services:\n.*?)^```", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex ReadmeFilePattern();

    private static Regex ComposeFilePattern(string host) =>
        new($"^```yaml\n(?<file># compose.yaml on {host}\n.*?)^```", RegexOptions.Multiline | RegexOptions.Singleline);
}

using System.Text.RegularExpressions;
using IpvlanActors.Tests.Lab.Nat;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Docker;

/// <summary>Runs the Compose examples of the manual on two hosts.</summary>
[Trait("run", "first")]
public sealed partial class ComposeTests() : DockerClusterTestBase(autoCreate: true)
{
    [DockerFact]
    public async Task Compose_services_are_reachable_by_name_from_both_hosts()
    {
        var manual = await File.ReadAllTextAsync("host/manual/docker.md");
        await H1.Ctl.RunChecked(CreateCommandPattern().Match(manual).Groups["words"].Value);
        const string External = "networks: {shop: {external: true}}";
        Assert.Contains(External, manual, StringComparison.Ordinal);
        foreach (var (host, services) in new[] { (H1, "db web"), (H2, "worker") })
        {
            await WaitForDockerNetwork(host, "shop");
            await File.WriteAllTextAsync(
                host.Docker!.ComposeFile,
                $$"""
                x-service: &service {image: alpine, command: sleep 1d, networks: [shop]}
                services: {db: *service, web: *service, worker: *service}
                {{External}}
                """
            );
            await host.Docker.RunCompose($"up -d {services}");
        }

        await Dockers[0].RunCompose("exec -T web ping -c 1 -W 5 db");
        if (NatFactAttribute.SkipReason is null)
            await Eventually.Holds(() => Dockers[1].RunCompose("exec -T worker ping -c 1 -W 5 db"), 20, Hosts);
        await Dockers[0].RunCompose("down --timeout 0");
        await Dockers[1].RunCompose("down --timeout 0");
        await AssertNamedNetworkWithoutASubnetIsShared(manual);
        if (NatFactAttribute.SkipReason is null)
            await AssertServicesRunOnlyOnTheirHosts();
        await AssertProjectRestartsWithoutTheRegistry();
    }

    /// <summary>
    /// Runs plain Compose with the network in docker.md, under another name. The second host's service is also in a
    /// bridge network. tests/package/compose adds Podman, the internet and a reboot.
    /// </summary>
    private async Task AssertNamedNetworkWithoutASubnetIsShared(string manual)
    {
        var file = $$"""
            services:
              web: {container_name: web, image: alpine, command: busybox httpd -f -h /etc, networks: [shop],
                ports: ["8080:80"], restart: always}
              db: {container_name: db, image: alpine, command: sleep 1d, networks: [default, shop], restart: always}
            {{NetworksPattern().Match(manual).Groups["networks"].Value}}
            """;
        Replace("shop", "store");
        var hasNat = NatFactAttribute.SkipReason is null;
        if (!hasNat)
            Replace("nat: \"on\"", "parent: auto, ipvlan_mode: l3");
        foreach (var (host, service) in new[] { (H1, "web"), (H2, "db") })
        {
            await host.Namespace.Ip("route add default via 10.0.0.254");
            await WriteComposeFile(host, file);
            await host.Docker!.RunCompose($"up -d {service}");
        }

        var remote = (await Dockers[1].Get("/containers/db/json"))!["NetworkSettings"]!["Networks"]!["store"]!;
        Assert.Equal(["shop", "store"], (await H2.Ctl.Networks()).Select(n => n.Name).Order());
        Assert.True(await Dockers[0].CanPing("web", $"{remote["IPAddress"]}", seconds: 20));
        if (hasNat)
        {
            await Eventually.Holds(() => Dockers[0].RunChecked("exec web ping -c 1 -W 5 db"), 20, Hosts);
            await Eventually.Holds(
                async () =>
                    (await H2.Namespace.Run("busybox", "wget", "-O-", "http://10.0.0.1:8080/hosts")).EnsureSuccess(),
                20,
                Hosts
            );
        }

        await Dockers[0].RunCompose("down --timeout 0");
        await Dockers[1].RunCompose("down --timeout 0");

        void Replace(string text, string replacement) =>
            file = file.Replace(text, replacement, StringComparison.Ordinal);
    }

    /// <summary>The project owns two networks, which Compose removes and creates again. One has no subnet.</summary>
    private async Task AssertProjectRestartsWithoutTheRegistry()
    {
        await File.WriteAllTextAsync(
            Dockers[1].ComposeFile,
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
        await Dockers[1].RunCompose("up -d");
        await H1.Daemon.Stop();
        await Dockers[1].RunCompose("down --timeout 0");
        await Dockers[1].RunCompose("up -d");

        await H1.Daemon.Start();
        await Dockers[1].RunCompose("down --timeout 0");
        await Eventually.Holds(
            async () => Assert.Equal(["shop"], (await H2.Ctl.Networks()).Select(n => n.Name)),
            30,
            Hosts
        );
    }

    [GeneratedRegex("^ipvlanctl (?<words>network create .* shop)$", RegexOptions.Multiline)]
    private static partial Regex CreateCommandPattern();

    [GeneratedRegex("^```yaml\n(?<networks>networks:\n.*?)^```", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex NetworksPattern();
}

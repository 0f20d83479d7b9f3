using System.Text.RegularExpressions;
using IpvlanActors.Tests.Lab.Dhcp;
using IpvlanActors.Tests.Lab.Docker;
using IpvlanActors.Tests.Lab.Support;
using Xunit;
using static IpvlanActors.Tests.Lab.Macvlan.MacvlanSupport;

namespace IpvlanActors.Tests.Lab.Macvlan;

/// <summary>Tests <c>link=macvlan</c> with real Docker.</summary>
public sealed class MacvlanDockerTests(DockerHostFixture fixture) : DockerHostTestBase(fixture)
{
    private const string Shell = "--stop-signal=KILL -i alpine /bin/sh";
    private const string Vlan = "--subnet=192.168.20.0/24 -o parent=eth0.20";

    [DhcpDockerFact]
    public async Task Manual_example_gets_the_reservation_of_its_MAC_address()
    {
        await using var server = new DhcpLan(Router);
        await server.StartDnsmasq($"--dhcp-host={Fixed},192.168.1.53");

        var output = await Manual.Type(Host, "macvlan.md", "pihole", $"export DOCKER_HOST=unix://{Docker.Socket}");

        Assert.Matches($"192.168.1.53 .* active .* {Fixed}", output);
        Assert.Equal(Fixed, await Docker.GetMac("pihole"));
        Assert.True(await Router.CanReach("192.168.1.53"));
        var mac = await Docker.GetMac("web");
        Assert.Equal(mac, await Docker.RunChecked("inspect -f {{.NetworkSettings.Networks.lan.MacAddress}} web"));
        Assert.Matches($"{mac} 192.168.1.1[0-9]+ web ", server.Leases);
        await Docker.RunChecked("rm -f web");
        await Docker.RunChecked($"run -d --name web --network lan {Shell}");
        Assert.Equal(mac, await Docker.GetMac("web"));
        await AssertRejected($"run -d --network lan --mac-address {Fixed} {Shell}", $"MAC address {Fixed} is in use");
    }

    [DhcpDockerFact]
    public async Task Containers_that_start_together_are_told_apart_by_their_exposed_ports()
    {
        await using var server = new DhcpLan(Router);
        await server.StartDnsmasq();
        await Docker.RunChecked(
            "network create -d ipvland --ipam-driver null -o parent=eth0 -o link=macvlan -o addresses=dhcp lan"
        );
        await Docker.RunChecked($"run -d --name web --network lan --restart always --expose 80 {Shell}");
        await Docker.RunChecked($"run -d --name dns --network lan --restart always --expose 53/udp {Shell}");
        await Docker.RunChecked($"run -d --name job --network lan --restart always {Shell}");
        var before = await GetMacs();

        await Docker.RunChecked("kill web dns job");
        await Task.WhenAll(
            Docker.RunChecked("start web"),
            Docker.RunChecked("start dns"),
            Docker.RunChecked("start job")
        );
        Assert.Equal(before, await GetMacs());

        await Docker.Stop();
        await Docker.Start();
        Assert.Equal(before, await GetMacs());

        Task<string[]> GetMacs() => Task.WhenAll(Docker.GetMac("web"), Docker.GetMac("dns"), Docker.GetMac("job"));
    }

    /// <summary>The networks in the documentation of Docker's macvlan driver must give the same result.</summary>
    [DockerTheory]
    [Trait("run", "full")]
    [InlineData("--subnet=172.16.86.0/24 --gateway=172.16.86.1 -o parent=eth0")]
    [InlineData(
        "--subnet=192.168.32.0/24 --ip-range=192.168.32.128/25 --gateway=192.168.32.254 "
            + "--aux-address=router=192.168.32.129 -o parent=eth0"
    )]
    [InlineData("--subnet=192.168.50.0/24 --gateway=192.168.50.1 -o parent=eth0.50")]
    [InlineData(
        "--subnet=192.168.216.0/24 --subnet=192.168.218.0/24 --gateway=192.168.216.1 --gateway=192.168.218.1 "
            + "--ipv6 --subnet=2001:db8:abc8::/64 --gateway=2001:db8:abc8::10 -o parent=eth0.218",
        "192.168.218" // Docker's client sends the subnets in random order.
    )]
    public async Task Documented_network_matches_the_built_in_driver(string options, string? subnet = null)
    {
        var builtIn = await Describe("-d macvlan");

        Lines.AssertEquivalent(builtIn, await Describe("-d ipvland"));

        async Task<IReadOnlyList<string>> Describe(string driver)
        {
            await Docker.RunChecked($"network create {driver} {options} -o macvlan_mode=bridge lan");
            foreach (var number in new[] { 1, 2 })
            {
                var address = subnet is null ? "" : $" --ip={subnet}.1{number}";
                await Docker.RunChecked($"run -d --net=lan --name=c{number}{address} {Shell}");
            }

            Assert.NotEqual(await Docker.GetMac("c1"), await Docker.GetMac("c2"));
            Assert.True(
                await Docker.CanPing("c1", (await Docker.Snapshot("c2")).Link("eth0").GlobalAddresses[0].Split('/')[0])
            );
            var view = await Docker.Snapshot("c1");
            await Docker.RunChecked("rm -f c1 c2");
            await Docker.RunChecked("network rm lan");
            return [.. view.Link("eth0").GlobalAddresses, .. view.RouteTexts];
        }
    }

    [DockerFact]
    [Trait("run", "full")]
    public async Task Migration_keeps_MAC_addresses_across_restarts_and_can_be_rolled_back()
    {
        await Docker.RunChecked($"network create -d macvlan {Vlan} lan");
        await Docker.RunChecked($"run -d --net=lan --name=web {Shell}");
        await Docker.RunChecked($"run -d --net=lan --name=db --ip=192.168.20.200 --mac-address={Fixed} {Shell}");
        var before = await Describe();

        await Host.Ctl.RunChecked($"docker migrate lan --docker-socket {Docker.Socket}");
        Assert.Equal(["lan"], await Docker.ListNetworks(DockerHostFixture.Driver));
        Assert.Equal(before, await Describe());
        await Docker.RunChecked("restart web db");
        Assert.Equal(before, await Describe());
        Assert.True(await Docker.CanPing("web", "192.168.20.1"));

        var rollback = await Host.Ctl.Run($"docker migrate lan --docker-socket {Docker.Socket} --rollback");
        Assert.Contains(
            $"may replace MAC address {Fixed} of container db",
            rollback.Out + rollback.Err,
            StringComparison.Ordinal
        );
        Assert.Equal(["lan"], await Docker.ListNetworks("macvlan"));
        Assert.Equal(before[2..], (await Describe())[2..]);
        await Docker.Clear("macvlan");

        async Task<string[]> Describe() =>
            [
                await Docker.GetMac("web"),
                await Docker.GetMac("db"),
                .. (await Docker.Snapshot("web")).Links.SelectMany(l => l.GlobalAddresses),
            ];
    }

    [DockerFact]
    public async Task Containers_that_dockerd_starts_together_keep_their_MAC_and_link_local_addresses()
    {
        const string Options = "--network lan --restart always --sysctl net.ipv6.conf.all.disable_ipv6=0";
        string[] containers = ["web", "db", "job"];
        await Docker.RunChecked($"network create -d ipvland --ipam-driver ipvland {Vlan} -o link=macvlan lan");
        foreach (var container in containers)
            await Docker.RunChecked($"run -d --name {container} {Options} {Shell}");
        var before = await Task.WhenAll(containers.Select(Describe));
        Assert.All(before, addresses => Assert.Matches("^6e:.* fe80::6c", addresses));

        await Docker.Stop();
        await Docker.Start();
        await AssertUnchanged();

        await Docker.PowerOff();
        await Docker.Start();
        await AssertUnchanged();

        async Task AssertUnchanged()
        {
            Assert.Equal(before, await Task.WhenAll(containers.Select(Describe)));
            var listed = await Docker.RunChecked(
                "inspect -f [{{.NetworkSettings.Networks.lan.MacAddress}}] web db job"
            );
            Assert.Contains("[]", listed, StringComparison.Ordinal); // At least one was identified only at Join.
            Assert.DoesNotContain("[6a:", listed, StringComparison.Ordinal);
            foreach (var container in containers)
                Assert.True(await Docker.CanPing(container, "192.168.20.1"));
        }

        async Task<string> Describe(string container) =>
            $"{await Docker.GetMac(container)} "
            + Regex.Match(await Docker.RunChecked($"exec {container} /bin/ip -6 address"), "fe80::[0-9a-f:]+");
    }

    [DhcpDockerFact]
    public async Task Doctor_reports_leases_of_unidentified_containers_and_a_restart_restores_their_MAC_addresses()
    {
        await using var server = new DhcpLan(Router);
        await server.StartDnsmasq();
        await Docker.RunChecked(
            "network create -d ipvland --ipam-driver null -o parent=eth0 -o link=macvlan -o addresses=dhcp lan"
        );
        await Docker.RunChecked($"run -d --name web --network lan --restart always {Shell}");
        await Docker.RunChecked($"run -d --name db --network lan --restart always {Shell}");
        var before = await Task.WhenAll(Docker.GetMac("web"), Docker.GetMac("db"));

        await Docker.Stop();
        await Docker.Start();
        await Eventually.Holds(
            async () => Assert.Matches("container (web|db) has the temporary MAC", (await Host.Ctl.Run("doctor")).Out),
            20,
            Host
        );

        await Docker.RunChecked("restart web");
        await Docker.RunChecked("restart db");
        Assert.Equal(before, await Task.WhenAll(Docker.GetMac("web"), Docker.GetMac("db")));
    }

    [DockerFact]
    [Trait("run", "full")]
    public async Task Compose_services_keep_their_MAC_addresses_when_the_project_is_created_again()
    {
        var version = (await Support.Shell.Run(Dockerd.Compose, ["version", "--short"])).EnsureSuccess().Out;
        var db = version.StartsWith("1.", StringComparison.Ordinal) // Compose 1 has no MAC address per network.
            ? $"networks: [lan], mac_address: '{Fixed}'"
            : $"networks: {{lan: {{mac_address: '{Fixed}'}}}}";
        await File.WriteAllTextAsync(
            Docker.ComposeFile,
            $$"""
            x-service: &service {image: alpine, command: sleep 999, stop_signal: KILL}
            services:
              web: {<<: *service, container_name: web, networks: {lan: {ipv4_address: 192.168.20.9} } }
              dns: {<<: *service, container_name: dns, networks: [lan], expose: [53]}
              job: {<<: *service, container_name: job, networks: [lan], expose: [81]}
              app: {<<: *service, container_name: app, networks: {lan: {ipv4_address: 192.168.20.8} } }
              db: {<<: *service, container_name: db, {{db}} }
            networks:
              lan:
                driver: ipvland
                driver_opts: {parent: eth0.20, link: macvlan}
                ipam: {driver: ipvland, config: [{subnet: 192.168.20.0/24}]}
            """
        );
        string[] services = ["db", "web", "app", "dns", "job"];
        await Docker.RunCompose("up -d");
        var before = await Task.WhenAll(services.Select(Docker.GetMac));

        await Docker.RunCompose("down");
        await Docker.RunCompose("up -d");

        Assert.Equal(Fixed, before[0]);
        Assert.Equal(before, await Task.WhenAll(services.Select(Docker.GetMac)));
    }
}

using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Docker;

/// <summary>Migrates networks of Docker's built-in ipvlan driver. The end-to-end test does so in every run.</summary>
[Trait("run", "full")]
public sealed class MigrationTests(DockerHostFixture fixture) : DockerHostTestBase(fixture)
{
    private const string Lan = "--subnet=192.168.20.0/24 -o parent=eth0.20";
    private const string RouterAddress = "192.168.20.1";
    private const string Shell = "--stop-signal=KILL -i alpine /bin/sh";

    [DockerFact]
    public async Task Containers_keep_their_addresses_and_aliases_and_start_after_a_restart_of_both_daemons()
    {
        await Docker.RunChecked($"network create -d ipvlan {Lan} --ipv6 --subnet=fd20::/64 --label=team=a lan");
        await Docker.RunChecked($"run -d --net=lan --name=web --network-alias=www --restart=always {Shell}");
        await Docker.RunChecked($"run -d --net=lan --name=db --ip=192.168.20.200 {Shell}");
        await Docker.RunChecked($"create --net=lan --name=job --ip=192.168.20.77 --network-alias=cron {Shell}");
        var before = await Describe("web", "db");

        await Migrate("--dry-run");
        Assert.Equal(["lan"], await Docker.ListNetworks("ipvlan"));
        Assert.Empty(await Host.Ctl.Networks());
        var report = await Migrate();

        Assert.Matches(@"\nweb +running +192\.168\.20\.2,fd20::2 +www +\d+\.\d\d s", report);
        Assert.Equal(before, await Describe("web", "db"));
        Assert.Equal(2, (await Host.Ctl.Network("lan")).Endpoints.Count);
        Assert.Equal("a", (string?)(await Docker.Get("/networks/lan"))!["Labels"]!["team"]);
        Assert.True(await Docker.CanPing("web", RouterAddress));

        await Docker.RunChecked("restart web");
        Assert.Equal(before, await Describe("web", "db"));
        await Docker.Stop();
        await Host.Daemon.Stop();
        await Host.Daemon.Start();
        await Docker.Start();
        await Docker.RunChecked("start db job");
        Assert.Equal(before, await Describe("web", "db"));
        Assert.Contains("192.168.20.77", await Docker.RunChecked("exec db nslookup cron."), StringComparison.Ordinal);

        await Migrate("--rollback");
        Assert.Equal(["lan"], await Docker.ListNetworks("ipvlan"));
        Assert.Equal(before, await Describe("web", "db"));
        Assert.True(await Docker.CanPing("job", RouterAddress));
        await Docker.Clear("ipvlan");
    }

    [DockerFact]
    public async Task Containers_join_an_existing_ipvland_network_whose_VLAN_Docker_deletes()
    {
        await Docker.RunChecked($"network create -d ipvlan {Lan} lan");
        await Docker.RunChecked($"run -d --net=lan --name=web --ip=192.168.20.200 {Shell}");
        await Host.Ctl.RunChecked($"network create {Lan} lan");

        await Migrate();

        Assert.Equal(["192.168.20.200/24"], Assert.Single(await Host.Ctl.Endpoints()).Addresses);
        Assert.True(await Docker.CanPing("web", RouterAddress));
    }

    [DockerFact]
    public async Task Routed_and_parentless_networks_of_one_container_are_migrated()
    {
        await Docker.RunChecked("network create -d ipvlan --subnet=10.9.0.0/24 -o parent=eth0 -o ipvlan_mode=l3 lan");
        await Docker.RunChecked("network create -d ipvlan --internal back");
        await Docker.RunChecked($"run -d --net=lan --name=web {Shell}");
        await Docker.RunChecked("network connect back web");
        var before = (await Docker.Snapshot("web")).Links.SelectMany(l => l.GlobalAddresses).Order().ToList();

        await Migrate();
        await Host.Ctl.RunChecked($"docker migrate back --docker-socket {Docker.Socket}");

        var after = await Docker.Snapshot("web");
        Assert.Equal(before, after.Links.SelectMany(l => l.GlobalAddresses).Order());
        Assert.Single(after.RouteTexts, r => r.StartsWith("default", StringComparison.Ordinal));
        Assert.Equal(["back", "lan"], await Docker.ListNetworks(DockerHostFixture.Driver));
    }

    [DockerFact]
    public async Task Address_that_a_LAN_device_also_uses_rolls_the_migration_back()
    {
        await Docker.RunChecked($"network create -d ipvlan {Lan} --gateway=192.168.20.254 lan");
        await Docker.RunChecked($"run -d --net=lan --name=web --ip=192.168.20.200 {Shell}");
        await Docker.RunChecked($"run -d --net=lan --name=clash --ip={RouterAddress} {Shell}");
        var before = await Describe("web", "clash");

        var result = await Host.Ctl.Run($"docker migrate lan --docker-socket {Docker.Socket}");

        Assert.Contains("failed to connect container clash", result.Err, StringComparison.Ordinal);
        Assert.Equal(["lan"], await Docker.ListNetworks("ipvlan"));
        Assert.Equal(before, await Describe("web", "clash"));
        await Docker.Clear("ipvlan");
    }

    /// <summary>Portainer creates macvlan networks in these two steps.</summary>
    [DockerFact]
    public async Task Macvlan_network_from_a_configuration_network_keeps_its_addresses_including_link_local_ones()
    {
        const string EnableIpv6 = "--sysctl=net.ipv6.conf.all.disable_ipv6=0";
        await Docker.RunChecked($"network create --config-only {Lan} --ip-range=192.168.20.64/27 template");
        await Docker.RunChecked("network create -d macvlan --config-from=template --attachable lan");
        await Docker.RunChecked($"run -d --net=lan --name=web {Shell}");
        await Docker.RunChecked($"run -d --net=lan --name=hub --ip=192.168.20.200 {EnableIpv6} {Shell}");
        var before = await DescribeLinks();
        Assert.Single(before, address => address.StartsWith("fe80:", StringComparison.Ordinal));

        var refused = await Host.Ctl.Run($"docker migrate lan --docker-socket {Docker.Socket}");
        Assert.Contains("docker stop hub", refused.Err, StringComparison.Ordinal);
        await Docker.RunChecked("stop hub");
        await Migrate();
        await Docker.RunChecked("start hub");

        Assert.Equal(before, await DescribeLinks());
        Assert.Equal("192.168.20.64/27", Assert.Single((await Host.Ctl.Network("lan")).Subnets).IpRange);
        Assert.True(await Docker.CanPing("hub", RouterAddress));
        await Docker.RunChecked("network rm template");

        async Task<List<string>> DescribeLinks() =>
            [
                .. from state in (NetnsSnapshot[])[await Docker.Snapshot("web"), await Docker.Snapshot("hub")]
                from link in state.Links
                where link.Kind == "macvlan"
                from address in link.Addresses
                select address.Text,
            ];
    }

    private Task<string> Migrate(string options = "") =>
        Host.Ctl.RunChecked($"docker migrate lan --docker-socket {Docker.Socket} {options}");

    /// <summary>Returns addresses from the kernel, and gateways and aliases from dockerd.</summary>
    private async Task<List<string>> Describe(params string[] containers)
    {
        var lines = new List<string>();
        foreach (var name in containers)
        {
            var addresses = (await Docker.Snapshot(name)).Links.SelectMany(l => l.GlobalAddresses);
            var endpoint = (await Docker.Get($"/containers/{name}/json"))!["NetworkSettings"]!["Networks"]!["lan"]!;
            lines.Add($"{string.Join(' ', addresses)} {endpoint["Gateway"]} {endpoint["Aliases"]?.ToJsonString()}");
        }

        return lines;
    }
}

/// <summary>Repeats one <c>docker network create</c> on two hosts.</summary>
[Trait("run", "full")]
public sealed class SharedDockerNetworkTests() : DockerClusterTestBase(autoCreate: false)
{
    [DockerFact]
    public async Task Same_command_on_a_second_host_shares_the_network_until_both_hosts_remove_it()
    {
        foreach (var host in (LabHost[])[H2, H1])
        {
            await host.Docker!.RunChecked(
                $"network create -d {GetDriver(host)} --ipam-driver {GetDriver(host)} --subnet=10.7.0.0/24 "
                    + "--gateway=10.7.0.254 -o parent=eth0 web"
            );
        }

        var name = Assert.Single(await H1.Ctl.Networks()).Name;
        await Eventually.Holds(async () => Assert.NotEmpty((await H2.Ctl.Network(name)).Labels), 20, Hosts);

        await Dockers[1].RunChecked("network rm web");
        await Dockers[0].RunChecked("run --rm --net=web alpine ip address");
        await Dockers[0].RunChecked("network rm web");

        await Eventually.Holds(async () => Assert.Empty(await H2.Ctl.Networks()), 20, Hosts);
    }
}

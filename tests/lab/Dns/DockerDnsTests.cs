using IpvlanActors.Tests.Lab.Docker;
using IpvlanActors.Tests.Lab.Support;
using Xunit;
using static IpvlanActors.Tests.Lab.Dns.DnsTools;

namespace IpvlanActors.Tests.Lab.Dns;

/// <summary>Tests names together with Docker's embedded resolver.</summary>
[Trait("run", "first")]
public sealed class DockerDnsTests() : DockerClusterTestBase(autoCreate: true, hosts: 3)
{
    private const string Run = "run --net shop";

    [DnsCaptureFact(Dockerd.Program, Dockerd.Client, Dockerd.Compose, Dockerd.Containerd)]
    public async Task Container_resolves_names_from_its_first_instruction_and_external_ones_while_ipvland_is_down()
    {
        await H1.Ctl.RunChecked("network create --subnet 10.7.0.0/24 -o parent=eth0 -o dns=on shop");
        await WaitForDockerNetwork(H1, "shop");
        await WaitForDockerNetwork(H2, "shop");
        await H1.Namespace.Ip($"address add {DnsServer}/24 dev eth0");
        using var upstream = await H1.Namespace.StartDnsmasq(DnsServer);
        await Dockers[0].RunChecked($"{Run} -d --name postgres --network-alias db --hostname primary alpine sleep 1d");
        await Dockers[1].RunChecked($"{Run} -d --name web alpine sleep 1d");
        await Eventually.Holds(() => Dockers[1].RunChecked("exec web ping -c 1 -W 5 postgres"), 5, Hosts);

        await Dockers[1].RunChecked($"{Run} --rm alpine ping -c 1 -W 5 primary");
        var explicitServer = await Dockers[1]
            .RunChecked($"{Run} --rm --dns {Local} --dns {DnsServer} alpine nslookup -type=a {ExternalName}");
        Assert.Contains(ExternalAddress, explicitServer, StringComparison.Ordinal);
        await AssertExternalNameResolves();
        await H2.Daemon.Kill();
        await AssertExternalNameResolves();
        await H2.Daemon.Start();
        await Eventually.Holds(() => Dockers[1].RunChecked("exec web ping -c 1 -W 5 db"), 20, Hosts);
        foreach (var host in Hosts[..2])
            await host.Docker!.Clear(GetDriver(host));
    }

    [DnsCaptureFact(Dockerd.Program, Dockerd.Client, Dockerd.Compose, Dockerd.Containerd)]
    public async Task Compose_service_gets_only_its_own_traffic_and_only_while_it_is_ready()
    {
        const string Serve = "busybox httpd -f -h /etc";
        const string File = $$"""
            services:
              db:
                image: alpine
                command: {{Serve}}
                stop_signal: KILL
                healthcheck: {test: "[ ! -e /sick ]", interval: 1s, retries: 1}
                networks: [shop]
            networks: {shop: {external: true} }
            """;
        await H2.Daemon.Kill();
        using var api = new DockerApiProxy(Dockers[1]);
        await H2.Daemon.Start();
        await H1.Ctl.RunChecked("network create --subnet 10.7.0.0/24 -o parent=eth0 -o dns=on shop");
        foreach (var host in Hosts[..2])
        {
            await WaitForDockerNetwork(host, "shop");
            await WriteComposeFile(host, File);
            await host.Docker!.RunCompose("up -d");
        }

        await Dockers[0].RunCompose($"run -d --name job db {Serve}");
        await Dockers[0].RunChecked($"{Run} -d --name built -l com.docker.compose.service=db alpine sleep 1d");
        var client = await H3.RunContainer("shop");
        await AssertAnswers("job", 1);
        await AssertAnswers("built.shop", 1);
        await AssertAnswers("db.shop", 2);

        var replicas = await Task.WhenAll(Dockers.Select(d => d.RunChecked("ps -q -f name=shop.db")));
        await Dockers[0].RunChecked($"exec {replicas[0]} busybox touch /sick");
        await WaitForHealth("h1", "unhealthy");
        await WaitForHealth("h2", "healthy");
        Assert.Single(await client.Namespace.Resolve(Local, "db"));
        await Dockers[1].RunChecked($"exec {replicas[1]} busybox touch /sick");
        await AssertAnswers("db", 2);

        // Docker's own answer comes first, from the container's first instruction on. Between two of its own, the
        // choice depends on its version.
        await Dockers[1].RunChecked($"rm -f {replicas[1]}");
        await Dockers[1].RunChecked("network create own");
        await Dockers[1].RunChecked($"run -d --net own --network-alias db --hostname mine alpine {Serve}");
        const string Fetch = "busybox wget -qO- db/hostname";
        foreach (var (name, command) in new[] { ("first", Fetch), ("app", "sleep 1d") })
        {
            await Dockers[1].RunChecked($"create --name {name} --net shop alpine {command}");
            await Dockers[1].RunChecked($"network connect own {name}");
        }

        Assert.Equal("mine", await Dockers[1].RunChecked("start -a first"));

        // While Docker's API is silent, lookups fail instead. Two of them outlast the time for which queries wait.
        var release = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        api.HoldUntil(release.Task);
        await Dockers[1].RunChecked("start app");
        for (var attempt = 0; attempt < 2; attempt++)
            Assert.Matches("bad address 'db'", (await Dockers[1].Run($"exec app {Fetch}")).ToString());
        release.SetResult();
        await Eventually.Holds(
            async () => Assert.Equal("mine", (await Dockers[1].Run($"exec app {Fetch}")).Out.Trim()),
            20,
            Hosts
        );
        foreach (var host in Hosts[..2])
            await host.Docker!.Clear(GetDriver(host));

        Task WaitForHealth(string host, string health) =>
            Eventually.Holds(
                async () => Assert.Matches($" {host} .* {health}", await H3.Ctl.RunChecked("endpoint ls --all-hosts")),
                20,
                Hosts
            );

        Task AssertAnswers(string name, int count) =>
            Eventually.Holds(
                async () => Assert.Equal(count, (await client.Namespace.Resolve(Local, name)).Length),
                20,
                Hosts
            );
    }

    private async Task AssertExternalNameResolves() =>
        Assert.Contains(
            ExternalAddress,
            await Dockers[1].RunChecked($"exec web nslookup -type=a {ExternalName}"),
            StringComparison.Ordinal
        );
}

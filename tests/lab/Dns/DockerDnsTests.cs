using IpvlanActors.Tests.Lab.Docker;
using IpvlanActors.Tests.Lab.Support;
using Xunit;
using static IpvlanActors.Tests.Lab.Dns.DnsTools;

namespace IpvlanActors.Tests.Lab.Dns;

/// <summary>Tests names together with Docker's embedded resolver.</summary>
public sealed class DockerDnsTests() : TwoDockerHostsTestBase(autoCreate: true)
{
    private const string Run = "run --net shop";

    [DnsCaptureFact(Dockerd.Program, Dockerd.Client, Dockerd.Compose, Dockerd.Containerd)]
    public async Task Container_resolves_names_from_its_first_instruction_and_external_ones_while_ipvland_is_down()
    {
        await WaitForCluster();
        await Hosts[0].Ctl.RunChecked("network create --subnet 10.7.0.0/24 -o parent=eth0 -o dns=on shop");
        foreach (var (n, docker) in Dockers.Index())
            await Eventually.Holds(async () => Assert.Equal(["shop"], await docker.ListNetworks(Drivers[n])), 30);
        await Hosts[0].Namespace.Ip($"address add {DnsServer}/24 dev eth0");
        using var upstream = await Hosts[0].Namespace.StartDnsmasq(DnsServer);
        await Dockers[0].RunChecked($"{Run} -d --name postgres --network-alias db --hostname primary alpine sleep 1d");
        await Dockers[1].RunChecked($"{Run} -d --name web alpine sleep 1d");
        await Eventually.Holds(() => Dockers[1].RunChecked("exec web ping -c 1 -W 5 postgres"), 5, [.. Hosts]);

        await Dockers[1].RunChecked($"{Run} --rm alpine ping -c 1 -W 5 primary");
        var explicitServer = await Dockers[1]
            .RunChecked($"{Run} --rm --dns {Local} --dns {DnsServer} alpine nslookup -type=a {ExternalName}");
        Assert.Contains(ExternalAddress, explicitServer, StringComparison.Ordinal);
        await AssertExternalNameResolves();
        await Hosts[1].Daemon.Kill();
        await AssertExternalNameResolves();
        await Hosts[1].Daemon.Start();
        await Eventually.Holds(() => Dockers[1].RunChecked("exec web ping -c 1 -W 5 db"), 20, [.. Hosts]);
        foreach (var (n, docker) in Dockers.Index())
            await docker.Clear(Drivers[n]);
    }

    private async Task AssertExternalNameResolves() =>
        Assert.Contains(
            ExternalAddress,
            await Dockers[1].RunChecked($"exec web nslookup -type=a {ExternalName}"),
            StringComparison.Ordinal
        );
}

using IpvlanActors.Tests.Lab.Docker;
using IpvlanActors.Tests.Lab.Support;
using Xunit;
using static IpvlanActors.Tests.Lab.Dns.DnsTools;

namespace IpvlanActors.Tests.Lab.Dns;

/// <summary>Tests names through Docker's embedded resolver, with the manual's --dns options.</summary>
public sealed class DockerDnsTests() : TwoDockerHostsTestBase(autoCreate: true)
{
    private const string Run = $"run --net shop --dns {Local} --dns 10.7.0.1";

    [DnsFact(Dockerd.Program, Dockerd.Client, Dockerd.Compose, Dockerd.Containerd)]
    public async Task Container_resolves_names_from_its_first_instruction_and_external_ones_while_ipvland_is_down()
    {
        await WaitForCluster();
        await Hosts[0].Ctl.RunChecked("network create --subnet 10.7.0.0/24 -o parent=eth0 -o dns=on shop");
        foreach (var (n, docker) in Dockers.Index())
            await Eventually.Holds(async () => Assert.Equal(["shop"], await docker.ListNetworks(Drivers[n])), 30);
        await Hosts[0].Namespace.Ip("address add 10.7.0.1/24 dev eth0");
        using var upstream = await Hosts[0].Namespace.StartDnsmasq("10.7.0.1");
        await Dockers[0].RunChecked($"{Run} -d --name postgres --network-alias db alpine sleep 1d");
        await Dockers[1].RunChecked($"{Run} -d --name web alpine sleep 1d");
        await Eventually.Holds(() => Dockers[1].RunChecked("exec web ping -c 1 -W 5 postgres"), 5, [.. Hosts]);

        await Dockers[1].RunChecked($"{Run} --rm alpine ping -c 1 -W 5 db");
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

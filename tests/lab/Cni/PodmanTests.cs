using IpvlanActors.Tests.Lab.Dns;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Cni;

/// <summary>Tests the CNI plugin with real Podman, integrated only through a network configuration file.</summary>
public sealed class PodmanTests(SingleHostFixture fixture) : SingleHostTestBase(fixture), IDisposable
{
    private const string RunCommand = CniPodman.RunCommand;

    private readonly CniPodman _podman = new();

    private string Plugins =>
        $$"""
            {"type":"ipvland","socket":"{{Host.Daemon.Socket}}","master":"eth0.20",
             "ipam":{"type":"ipvland","subnet":"192.168.20.0/24"} },{"type":"tuning"}
            """;

    [CniFact("/usr/bin/podman", "/usr/bin/busybox", "/usr/lib/cni/tuning")]
    public async Task Podman_containers_reach_each_other_on_a_network_defined_by_a_conflist()
    {
        await _podman.Install(Plugins);
        await _podman.RunChecked($"{RunCommand} -d --name a --entrypoint /bin/sleep busy 1000");
        var ping = await _podman.RunChecked(
            $"{RunCommand} --rm --name b --entrypoint /bin/ping busy -c 1 -W 5 192.168.20.2"
        );
        Assert.Contains("1 packets received", ping, StringComparison.Ordinal);
        var endpoint = Assert.Single(await Host.Ctl.Endpoints());
        Assert.Equal(["192.168.20.2/24"], endpoint.Addresses);
        await _podman.RunChecked("rm -f -t 0 a");
        Assert.Empty(await Host.Ctl.Endpoints());
        await Host.RemoveNetwork("pods");
    }

    [DnsCaptureFact("/usr/bin/podman", "/usr/bin/busybox", "/usr/lib/cni/tuning")]
    [Trait("run", "full")]
    public async Task Podman_container_resolves_another_by_name_despite_a_search_domain_and_a_dead_server()
    {
        await Host.CreateNetwork("--subnet 192.168.20.0/24 -o parent=eth0.20 -o dns=on pods");
        await _podman.Install(Plugins);
        await _podman.RunChecked($"{RunCommand} -d --name db --entrypoint /bin/sleep busy 1000");
        var ping = await _podman.RunChecked(
            $"{RunCommand} --rm --dns 192.168.20.1 --dns-search test --entrypoint /bin/ping busy -c 1 -W 5 db"
        );
        await _podman.RunChecked("rm -f -t 0 db");
        Assert.Contains("1 packets received", ping, StringComparison.Ordinal);
    }

    public void Dispose() => _podman.Dispose();
}

using IpvlanActors.Tests.Lab.Support;

namespace IpvlanActors.Tests.Lab.Recovery;

public class AnyPortTests
{
    /// <summary>
    /// With port 0, the host listens on a different port after each start. It must still re-form its cluster.
    /// </summary>
    [LabFact]
    public async Task Host_with_an_ephemeral_cluster_port_creates_networks_before_and_after_a_restart()
    {
        await using var underlay = await Underlay.Create(("host", ["192.168.1.250/24"]));
        await using var host = LabHost.On(underlay.Hosts[0], new("h1", "port = 0"));
        await host.Daemon.Start();
        await host.CreateNetwork("--subnet=192.168.1.0/24 -o parent=eth0 one");
        await host.Daemon.Stop();
        await host.Daemon.Start();
        await host.CreateNetwork("--subnet=192.168.2.0/24 -o parent=eth0 two");
    }
}

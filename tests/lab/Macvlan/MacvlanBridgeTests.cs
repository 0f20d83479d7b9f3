using IpvlanActors.Tests.Lab.Nat;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Macvlan;

/// <summary>Tests macvlan on hosts whose uplink is a bridge with br_netfilter.</summary>
[Trait("run", "by name")]
public sealed class MacvlanBridgeTests
{
    [NatFact(needsIpvlan: false)]
    public async Task Host_behind_ufw_answers_neighbour_solicitations_while_its_bridge_is_promiscuous()
    {
        await using var cluster = await LabCluster.Start(new(2) { Profile = HostProfile.Bridge | HostProfile.Ufw });
        var (h1, h2) = (cluster.H1, cluster.H2);
        await h1.Namespace.SetSysctl("bridge/bridge-nf-call-ip6tables", "1");
        foreach (var parent in new[] { "eth0", "eth0.20" })
        {
            await cluster.CreateNetwork($"--subnet 10.7.0.0/24 -o parent={parent} -o link=macvlan lan");
            var container = await h1.RunContainer("lan");
            Assert.Contains("promiscuity 1", await Read("ip", "-d", "link", "show", "eth0"), StringComparison.Ordinal);
            Assert.True(await IsResolved());

            // Without the table, which only the daemon would restore, ufw drops the solicitations.
            await h1.Daemon.Stop();
            await Read("nft", "delete table inet ipvland_host");
            Assert.False(await IsResolved(seconds: 0));
            await h1.Daemon.Start();
            Assert.True(await IsResolved());

            await cluster.WaitUntilSettled();
            await h1.RemoveContainer(container);
            await h1.RemoveNetwork("lan");
            await Eventually.Holds(async () => Assert.DoesNotMatch("ipvland", await Read("nft", "list tables")), 5, h1);
        }

        async Task<string> Read(params string[] command) => (await h1.Namespace.Run(command)).EnsureSuccess().Out;

        async Task<bool> IsResolved(double seconds = 5)
        {
            await h1.Namespace.Ip("neigh flush dev eth0");
            await h2.Namespace.Ip("neigh flush dev eth0");
            return await h2.Namespace.CanReach("fd00::1", seconds);
        }
    }
}

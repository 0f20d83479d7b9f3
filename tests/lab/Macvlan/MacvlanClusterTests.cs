using IpvlanActors.Tests.Lab.Support;
using Xunit;
using static IpvlanActors.Tests.Lab.Macvlan.MacvlanSupport;

namespace IpvlanActors.Tests.Lab.Macvlan;

/// <summary>Tests that MAC addresses are stable and unique across hosts.</summary>
public sealed class MacvlanClusterTests(TwoHostCluster cluster) : ClusterTestBase<TwoHostCluster>(cluster)
{
    private const string Lan = "--subnet 10.7.0.0/24 -o parent=eth0 -o link=macvlan lan";

    [LabFact]
    public async Task Address_follows_its_container_and_is_never_on_two_hosts()
    {
        await Cluster.CreateNetwork(Lan);
        var web = await Join(H1, "web");
        var mac = await web.GetMac();
        await H1.Ctl.RunChecked("endpoint rm web");
        var moved = await Join(H2, "web");
        Assert.Equal(mac, await moved.GetMac());

        var namesake = await Join(H1, "web");
        Assert.NotEqual(mac, await namesake.GetMac());
        await namesake.AssertCanPing(moved);
        await H1.WaitForOutput("endpoint ls --all-hosts", $"h2 +web .* {mac}");
        Assert.Matches($"web .* h2 .* active .* {mac}\n.* h1 .* removed ", await H1.Ctl.RunChecked($"whois {mac}"));
        await H1.AssertJoinRefused($"lan --mac-address {mac.ToUpperInvariant()}", "in use by endpoint web on host h2");
        var (source, target) = ((await namesake.GetAddresses())[0], (await moved.GetAddresses())[0]);
        Assert.Contains(
            "macvlan on eth0",
            await H1.Ctl.RunChecked($"trace {source} {target}"),
            StringComparison.Ordinal
        );

        // The directory cannot know about a join that is still running.
        var containers = new[] { await H1.NewContainer(), await H2.NewContainer() };
        var results = await Task.WhenAll(
            Cluster.Hosts.Zip(containers, (host, c) =>
                host.Ctl.Run(LabHost.JoinCommand(c, $"lan --mac-address {Fixed}"))
            )
        );
        Assert.Equal([Support.Ctl.Success, Support.Ctl.Refused], results.Select(r => r.ExitCode).Order());
        var winner = Array.FindIndex(results, r => r.ExitCode == Support.Ctl.Success);
        Assert.Equal(Fixed, await containers[winner].GetMac());
        await Cluster.Hosts[winner].RemoveContainer(containers[winner]);
        await RemoveEverywhere("web");
    }

    [LabFact]
    [Trait("run", "full")]
    public async Task Unreachable_host_keeps_its_addresses_and_a_duplicate_from_an_outage_is_reported()
    {
        await Cluster.CreateNetwork(Lan);
        await Join(H1, "web", "--mac-address 02:00:5e:00:53:03");
        await Join(H2, "web");
        await H2.WaitForOutput("endpoint ls --all-hosts", "02:00:5e:00:53:03");
        await H1.WaitForOutput("endpoint ls --all-hosts", "h2 +web");

        await Cluster.SetConnected(H2, false);
        await H2.AssertJoinRefused("lan --mac-address 02:00:5e:00:53:03", "host h1, which is unreachable");
        await Join(H1, "db", $"--mac-address {Fixed}");
        await Join(H2, "db", $"--mac-address {Fixed}");
        await Cluster.SetConnected(H2, true);

        await H1.WaitForCondition("mac-duplicated", seconds: 90);
        await RemoveEverywhere("web db");
    }

    private static async Task<Container> Join(LabHost host, string name, string options = "")
    {
        var container = await host.NewContainer();
        var id = await host.Ctl.RunChecked(
            $"endpoint join lan --netns {container.Namespace.Path} --name {name} {options}"
        );
        return new(container.Namespace, name) { Id = id };
    }

    private Task<string[]> RemoveEverywhere(string names) =>
        Task.WhenAll(Cluster.Hosts.Select(host => host.Ctl.RunChecked($"endpoint rm {names}")));
}

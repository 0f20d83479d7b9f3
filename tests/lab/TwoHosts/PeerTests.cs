using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.TwoHosts;

/// <summary>
/// Tests routes to an unresponsive peer, which are handled differently for a host failure and a daemon failure.
/// </summary>
public class PeerTests(TwoHostFixture pair) : IClassFixture<TwoHostFixture>, IAsyncLifetime
{
    private const string NetworkArguments =
        "--subnet=10.77.0.0/16 --subnet=2001:db8:77::/64 -o parent=eth0 -o ipvlan_mode=l3 wide";

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        if (Machine.SkipReason is not null)
            return;
        await pair.SetConnected(2, connected: true);
        await pair.SetPortMtu(2, 1500);
        await LabHost.Clear(pair.H1, pair.H2);
    }

    [LabFact]
    [Trait("run", "first")]
    public async Task Routes_to_a_disconnected_host_are_withdrawn_and_restored_when_it_reconnects()
    {
        var (c1, remoteAddresses) = await JoinContainers();

        await pair.SetConnected(2, connected: false);
        await Eventually.Holds(
            async () =>
                Assert.DoesNotContain((await pair.H1.Namespace.Snapshot()).OurRoutes, r =>
                    r.Text.Contains(" via ", StringComparison.Ordinal)
                ),
            seconds: 10,
            pair.H1
        );
        await AssertRoutesToH2("withdrawn", "-");
        Assert.Contains((await pair.H1.Ctl.Status()).Problems, p =>
            p.Contains("next hop 10.0.0.2 of host h2", StringComparison.Ordinal)
        );
        Assert.Single(await pair.H2.Ctl.Endpoints());

        await pair.SetConnected(2, connected: true);
        await c1.AssertCanPing(remoteAddresses);
        await WaitForRouteState("accepted", seconds: 30);
        await KernelConsistency.AssertEventually(pair.H1, seconds: 30);
        await KernelConsistency.AssertEventually(pair.H2, seconds: 30);
    }

    [LabFact]
    [Trait("run", "full")]
    public async Task Routes_stay_installed_while_only_the_peer_daemon_is_down()
    {
        var (c1, remoteAddresses) = await JoinContainers();

        await pair.H2.Daemon.Kill();
        await WaitForRouteState("suspect", seconds: 30);
        await pair.H2.WaitForUnansweredProbes(peers: 1);
        await AssertRoutesToH2("suspect", "installed");
        await c1.AssertCanPing(remoteAddresses);

        await pair.H2.Daemon.Start();
        await WaitForRouteState("accepted", seconds: 30);
        await c1.AssertCanPing(remoteAddresses);
        await KernelConsistency.AssertEventually(pair.H2, seconds: 30);
    }

    [LabFact]
    [Trait("run", "full")]
    public async Task Host_removed_while_unreachable_rejoins_as_a_new_host_and_keeps_its_containers()
    {
        var retired = (await pair.H2.Ctl.Status()).HostId;
        await JoinContainers();
        await pair.SetConnected(2, connected: false);
        await Eventually.Holds(
            async () => Assert.Equal("", (await pair.H1.Ctl.Run("cluster forget h2")).Err),
            seconds: 30,
            pair.H1
        );
        await Eventually.Holds(async () => Assert.Single((await pair.H1.Ctl.Cluster()).Members), seconds: 10, pair.H1);

        await pair.SetConnected(2, connected: true);
        await pair.WaitForCluster(seconds: 60);
        await Eventually.Holds(
            async () =>
            {
                Assert.NotEqual(retired, (await pair.H2.Ctl.Status()).HostId);
                Assert.Equal("joined", Assert.Single(await pair.H2.Ctl.Endpoints()).State);
            },
            seconds: 20,
            pair.H1,
            pair.H2
        );
        await pair.H2.RunContainer("wide");
    }

    [LabFact]
    public async Task Doctor_detects_a_low_switch_MTU_on_both_hosts()
    {
        await JoinContainers(); // Creates IPv4 and IPv6 next hops for doctor to probe.

        await WaitForDoctorFinding(pair.H1, "packets of 1500 bytes reach h2 over eth0");
        await pair.SetPortMtu(2, 1400);
        foreach (var (host, other, n) in new[] { (pair.H1, "h2", 2), (pair.H2, "h1", 1) })
        {
            await WaitForDoctorFinding(host, $"largest packet that reached {other} (10.0.0.{n}) was 1400 bytes");
            await WaitForDoctorFinding(host, $"largest packet that reached {other} (fd00::{n}) was 1400 bytes");
        }
    }

    /// <summary>
    /// Retries <c>doctor</c> until it reports a finding. Its ping timeout suits interactive use and may be too short
    /// here.
    /// </summary>
    private static Task WaitForDoctorFinding(LabHost host, string finding) =>
        Eventually.Holds(
            async () => Assert.Contains(finding, (await host.Ctl.Run("doctor")).Out, StringComparison.Ordinal),
            seconds: 10,
            host
        );

    private async Task<(Container One, string[] There)> JoinContainers()
    {
        await pair.H1.CreateNetwork(NetworkArguments);
        var c1 = await pair.H1.RunContainer("wide");
        await Eventually.Holds(() => pair.H2.Ctl.ReadyNetwork("wide"), seconds: 10, pair.H1, pair.H2);
        var c2 = await pair.H2.RunContainer("wide");
        await WaitForRouteState("accepted", seconds: 20);
        string[] remoteAddresses = [.. (await c2.Snapshot()).Link("eth0").GlobalAddresses.Select(a => a.Split('/')[0])];
        await c1.AssertCanPing(remoteAddresses);
        return (c1, remoteAddresses);
    }

    private Task WaitForRouteState(string state, double seconds) =>
        Eventually.Holds(() => AssertRoutesToH2(state, "installed"), seconds, pair.H1, pair.H2);

    private async Task AssertRoutesToH2(string state, string kernel)
    {
        var routes = (await pair.H1.Ctl.Routes()).Where(r => r.Host == "h2").ToArray();
        Assert.Equal(2, routes.Length); // IPv4 and IPv6
        Assert.All(routes, r => Assert.Equal((state, kernel), (r.State, r.Kernel)));
    }
}

using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.TwoHosts;

/// <summary>
/// Tests routes to an unresponsive peer, which are handled differently for a host failure and a daemon failure.
/// </summary>
public class PeerTests(Pair pair) : IClassFixture<Pair>, IAsyncLifetime
{
    private const string Words =
        "--subnet=10.77.0.0/16 --subnet=2001:db8:77::/64 -o parent=eth0 -o ipvlan_mode=l3 wide";

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        if (Machine.Missing is not null)
            return;
        await pair.Plug(2, inOrOut: true);
        await pair.Carry(2, 1500);
        await LabHost.Clear(pair.H1, pair.H2);
    }

    [LabFact]
    [Trait("run", "first")]
    public async Task Routes_to_a_disconnected_host_are_withdrawn_and_restored_when_it_reconnects()
    {
        var (one, there) = await Joined();

        await pair.Plug(2, inOrOut: false);
        await Eventually.Holds(
            async () =>
                Assert.DoesNotContain((await pair.H1.Space.Look()).OurRoutes, r =>
                    r.Text.Contains(" via ", StringComparison.Ordinal)
                ),
            seconds: 10,
            pair.H1
        );
        Assert.All(await RoutesOfH2(), r => Assert.Equal(("withdrawn", "-"), (r.State, r.Kernel)));
        Assert.Contains((await pair.H1.Ctl.Status()).Problems, p =>
            p.Contains("next hop 10.0.0.2 of host h2", StringComparison.Ordinal)
        );
        Assert.Single(await pair.H2.Ctl.Endpoints());

        await pair.Plug(2, inOrOut: true);
        await one.Pings(there);
        await AreShown("accepted", seconds: 30);
        await Agreement.MustHold(pair.H1, seconds: 30);
        await Agreement.MustHold(pair.H2, seconds: 30);
    }

    [LabFact]
    public async Task Routes_stay_installed_while_only_the_peer_daemon_is_down()
    {
        var (one, there) = await Joined();

        await pair.H2.Daemon.Kill();
        await AreShown("suspect", seconds: 30); // By now, echo probes have been failing for seconds.
        await Task.Delay(TimeSpan.FromSeconds(3));
        Assert.All(await RoutesOfH2(), r => Assert.Equal(("suspect", "installed"), (r.State, r.Kernel)));
        await one.Pings(there);

        await pair.H2.Daemon.Start();
        await AreShown("accepted", seconds: 30);
        await one.Pings(there);
        await Agreement.MustHold(pair.H2, seconds: 30);
    }

    [LabFact]
    public async Task Host_forgotten_while_disconnected_rejoins_automatically_with_its_endpoints_fenced()
    {
        await Joined();
        await pair.Plug(2, inOrOut: false);
        await Eventually.Holds(
            async () => Assert.Equal("", (await pair.H1.Ctl.Type("cluster forget h2")).Err),
            seconds: 30,
            pair.H1
        );
        await Eventually.Holds(async () => Assert.Single((await pair.H1.Ctl.Cluster()).Members), seconds: 10, pair.H1);

        await pair.Plug(2, inOrOut: true);
        await pair.Met(seconds: 60);
        await Eventually.Holds(
            async () =>
                Assert.StartsWith(
                    "fenced",
                    Assert.Single(await pair.H2.Ctl.Endpoints()).Reason,
                    StringComparison.Ordinal
                ),
            seconds: 20,
            pair.H1,
            pair.H2
        );
        await pair.H2.Run("wide");
    }

    [LabFact]
    public async Task Doctor_detects_a_low_switch_MTU_on_both_hosts()
    {
        await Joined(); // Creates IPv4 and IPv6 next hops for doctor to probe.

        await Says(pair.H1, "packets of 1500 bytes reach h2 over eth0");
        await pair.Carry(2, 1400);
        foreach (var (host, other, n) in new[] { (pair.H1, "h2", 2), (pair.H2, "h1", 1) })
        {
            await Says(host, $"largest packet that reached {other} (10.0.0.{n}) was 1400 bytes");
            await Says(host, $"largest packet that reached {other} (fd00::{n}) was 1400 bytes");
        }
    }

    /// <summary>
    /// Retries <c>doctor</c> until it reports a finding. Its ping timeout suits interactive use and may be too short
    /// here.
    /// </summary>
    private static Task Says(LabHost host, string finding) =>
        Eventually.Holds(
            async () => Assert.Contains(finding, (await host.Ctl.Type("doctor")).Out, StringComparison.Ordinal),
            seconds: 10,
            host
        );

    private async Task<(Container One, string[] There)> Joined()
    {
        await pair.H1.Create(Words);
        var one = await pair.H1.Run("wide");
        await Eventually.Holds(() => pair.H2.Ctl.ReadyNetwork("wide"), seconds: 10, pair.H1, pair.H2);
        var two = await pair.H2.Run("wide");
        await AreShown("accepted", seconds: 20);
        string[] there = [.. (await two.Look()).Link("eth0").Global.Select(a => a.Split('/')[0])];
        await one.Pings(there);
        return (one, there);
    }

    private Task AreShown(string state, double seconds) =>
        Eventually.Holds(
            async () =>
            {
                var routes = await RoutesOfH2();
                Assert.Equal(2, routes.Length); // IPv4 and IPv6
                Assert.All(routes, r => Assert.Equal((state, "installed"), (r.State, r.Kernel)));
            },
            seconds,
            pair.H1,
            pair.H2
        );

    private async Task<Daemon.Http.Contract.RouteDetail[]> RoutesOfH2() =>
        [.. (await pair.H1.Ctl.Routes()).Where(r => r.Host == "h2")];
}

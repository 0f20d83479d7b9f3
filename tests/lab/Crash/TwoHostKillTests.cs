using IpvlanActors.Tests.Lab.Support;
using IpvlanActors.Tests.Lab.TwoHosts;
using Xunit;

namespace IpvlanActors.Tests.Lab.Crash;

/// <summary>
/// Kills a daemon at each crash point that involves two hosts: lending, releasing, leaving, being forgotten and
/// returning. After the restart, a retry must succeed with the same result as without the crash, and no address may be
/// allocated twice. The tests deliberately share two hosts, so each starts from the state the previous one left.
/// </summary>
public sealed class TwoHostKillTests(TwoHostKillTests.Quick pair)
    : IClassFixture<TwoHostKillTests.Quick>,
        IAsyncLifetime
{
    private const string Words = "--subnet=10.80.0.0/24 -o parent=eth0 -o ipvlan_mode=l3 -o block_size=28 net";
    private const int Killed = 137;

    public static TheoryData<string> LeaveCluster => CrashPoints.LeaveCluster;

    public static TheoryData<string> Forget => CrashPoints.Forget;

    public static TheoryData<string> Fence => CrashPoints.Fence;

    public static TheoryData<string> Lend => CrashPoints.Lend;

    public static TheoryData<string> GiveBack => CrashPoints.GiveBack;

    private LabHost H1 => pair.H1;

    private LabHost H2 => pair.H2;

    /// <summary>Joins a container on each host, so that both own a block.</summary>
    public async Task InitializeAsync()
    {
        if (Machine.Missing is not null)
            return;
        foreach (var host in new[] { H1, H2 }.Where(h => !h.Daemon.Running)) // the test before may have failed
            await host.Daemon.Start();
        if (!(await H1.Ctl.Networks()).Any())
            await H1.Create(Words);
        await Eventually.Holds(async () => Assert.Single(await H2.Ctl.Networks()), seconds: 20, H1, H2);
        foreach (var host in new[] { H1, H2 })
            await Joined(host, "net");
    }

    public async Task DisposeAsync()
    {
        if (Machine.Missing is not null)
            return;
        foreach (var host in new[] { H1, H2 })
        {
            foreach (var endpoint in await host.Ctl.Endpoints())
                await host.Ctl.Must($"endpoint rm {endpoint.Id}");
            foreach (var container in host.Containers.ToArray())
                await host.Forget(container);
        }
    }

    [LabTheory]
    [Trait("run", "first")]
    [MemberData(nameof(Lend))]
    public async Task Cluster_recovers_from_a_crash_while_lending_an_address(string point)
    {
        var victim = point == "loan.lent-out" ? H2 : H1;
        var address = await FreeIn(H2, 13);
        var container = await H1.NewContainer();
        await Kill(victim, point, H1, LabHost.JoinLine(container, $"net --ip={address}"));

        await ComesBack(victim);

        H1.Joined(container, await Eventual(H1, LabHost.JoinLine(container, $"net --ip={address}")));
        Assert.Equal([$"{address}/24"], (await container.Look()).Link("eth0").Global);
        await Refused(H2, address);
        await Agree();
    }

    [LabTheory]
    [MemberData(nameof(GiveBack))]
    public async Task Cluster_recovers_from_a_crash_while_returning_an_address(string point)
    {
        var victim = point == "block-release.surrendered" ? H2 : H1;
        var address = await FreeIn(H1, 12);
        var container = await Joined(H2, $"net --ip={address}");
        await Kill(victim, point, H2, $"endpoint rm {container.Id}");

        await ComesBack(victim);

        await Eventually.Holds(
            async () => Assert.DoesNotContain((await H1.Ctl.Network("net")).Blocks, b => b.Block == $"{address}/32"),
            seconds: 20,
            H1,
            H2
        );
        await Joined(H1, $"net --ip={address}");
        await Agree();
    }

    [LabTheory]
    [MemberData(nameof(Forget))]
    public async Task Registry_recovers_from_a_crash_while_forgetting_a_host(string point)
    {
        await Dies(H2);
        await Kill(H1, point, H1, "cluster forget h2");

        await ComesBack(H1, alone: true);

        await Eventually.Holds(
            async () =>
            {
                var said = await H1.Ctl.Type("cluster forget h2"); // The registry may have finished already.
                Assert.True(
                    said.Code == Support.Ctl.Done || said.Err.Contains("h2 not found", StringComparison.Ordinal),
                    said.ToString()
                );
                Assert.DoesNotContain((await H1.Ctl.Network("net")).Blocks, b => b.Host == "h2");
            },
            seconds: 20,
            H1,
            H2
        );
        await Returns();
        await Joined(H2, "net");
        await Agree();
    }

    [LabTheory]
    [MemberData(nameof(Fence))]
    public async Task Forgotten_host_finishes_fencing_its_endpoints_after_a_crash(string point)
    {
        await Dies(H2);
        await Eventual(H1, "cluster forget h2");
        H2.Daemon.DieAt(point);
        await H2.Daemon.Start(crashAt: point);

        await ComesBack(H2);

        await Eventually.Holds(
            async () =>
            {
                Assert.DoesNotContain(await H2.Ctl.Endpoints(), e => e.State == "joined");
                foreach (var container in H2.Containers)
                    Assert.Equal(["lo"], (await container.Look()).Links.Select(l => l.Name));
            },
            seconds: 20,
            H1,
            H2
        );
        await Agree();
    }

    [LabTheory]
    [MemberData(nameof(LeaveCluster))]
    public async Task Host_recovers_from_a_crash_while_leaving_the_cluster(string point)
    {
        foreach (var container in H2.Containers.ToArray())
            await H2.Stop(container);
        await Kill(H2, point, H2, "cluster leave");

        await ComesBack(H2);

        await Eventual(H2, "cluster leave");
        Assert.DoesNotContain((await H1.Ctl.Network("net")).Blocks, b => b.Host == "h2");
        await H2.Daemon.Stop();
        await Returns();
        await Joined(H2, "net");
        await Agree();
    }

    /// <summary>Kills the daemon and waits until its peer marks it unreachable. Its containers keep running.</summary>
    private async Task Dies(LabHost host)
    {
        await host.Daemon.Kill();
        var other = host == H1 ? H2 : H1;
        await Eventually.Holds(
            async () => Assert.Contains((await other.Ctl.Cluster()).Members, m => m is { Reachable: false }),
            seconds: 20,
            H1,
            H2
        );
    }

    /// <summary>
    /// Arms a crash point and runs a command that reaches it. Retries, because the command may be rejected while the
    /// other host is rejoining.
    /// </summary>
    private async Task Kill(LabHost victim, string point, LabHost asked, string line)
    {
        victim.Daemon.DieAt(point);
        var said = new Said("", Support.Ctl.Unreachable, "", "");
        await Eventually.Holds(
            async () =>
            {
                if (victim.Daemon.Running)
                    said = await asked.Ctl.Type(line);
                Assert.False(victim.Daemon.Running, $"Crash point {point} was not reached: {said}");
            },
            seconds: 20,
            H1,
            H2
        );
    }

    private async Task ComesBack(LabHost victim, bool alone = false)
    {
        Assert.Equal(Killed, await victim.Daemon.Ended(seconds: 20));
        await victim.Daemon.Start();
        if (!alone)
            await pair.Met();
    }

    private async Task Returns()
    {
        await H2.Daemon.Start();
        await pair.Met();
    }

    /// <summary>
    /// Returns an address in one of the host's blocks, waiting until any loan from the previous test has ended.
    /// </summary>
    private async Task<string> FreeIn(LabHost host, uint number)
    {
        var address = "";
        await Eventually.Holds(
            async () =>
            {
                var blocks = (await host.Ctl.Network("net")).Blocks;
                var own = blocks.First(b =>
                    b.Host == host.Daemon.Config.Host && b.Block.EndsWith("/28", StringComparison.Ordinal)
                );
                address = Domain.Addressing.Prefix.Parse(own.Block).First.Offset(number).ToString();
                Assert.DoesNotContain(blocks, b => b.Block == $"{address}/32");
            },
            seconds: 40,
            H1,
            H2
        );
        return address;
    }

    /// <summary>
    /// Retries a command until it succeeds, since it may be rejected while the other host is rejoining.
    /// </summary>
    private async Task<string> Eventual(LabHost host, string line)
    {
        var said = new Said("", Support.Ctl.Unreachable, "", "");
        await Eventually.Holds(
            async () => Assert.True((said = await host.Ctl.Type(line)).Code == Support.Ctl.Done, said.ToString()),
            seconds: 20,
            H1,
            H2
        );
        return said.Out.Trim();
    }

    private async Task<Container> Joined(LabHost host, string words)
    {
        var container = await host.NewContainer();
        return host.Joined(container, await Eventual(host, LabHost.JoinLine(container, words)));
    }

    private static async Task Refused(LabHost host, string address)
    {
        var container = await host.NewContainer();
        var said = await host.Ctl.Type(LabHost.JoinLine(container, $"net --ip={address}"));
        Assert.Equal(Support.Ctl.Refused, said.Code);
        Assert.Contains(address, said.Err, StringComparison.Ordinal);
    }

    private async Task Agree()
    {
        await Agreement.MustHold(H1);
        await Agreement.MustHold(H2);
        var all = await Task.WhenAll(
            H1.Containers.Concat(H2.Containers)
                .Select(async c => (await c.Look()).Links.SelectMany(l => l.Global).ToArray())
        );
        Assert.Equal(all.Sum(a => a.Length), all.SelectMany(a => a).Distinct().Count());
    }

    /// <summary>A host pair with a short cooldown for released addresses and blocks.</summary>
    public sealed class Quick : Pair
    {
        protected override string More => "addresses { rest = 1s, block-rest = 1s }";
    }
}

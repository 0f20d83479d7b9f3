using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Crash;

/// <summary>Two hosts with a short cooldown for released addresses and blocks.</summary>
public abstract class ShortCooldownCluster(Formation formation)
    : LabCluster(new(2) { Formation = formation, Settings = "addresses { cooldown = 1s, block-cooldown = 1s }" })
{
    public sealed class Enrolled() : ShortCooldownCluster(Formation.Enrolled);

    public sealed class WithFiles() : ShortCooldownCluster(Formation.Files);
}

public sealed class TwoHostKillTests(ShortCooldownCluster.Enrolled cluster)
    : TwoHostKillTestBase<ShortCooldownCluster.Enrolled>(cluster);

/// <summary>A host that is configured with files rejoins automatically after it has left or was forgotten.</summary>
[Trait("run", "full")]
public sealed class FileClusterKillTests(ShortCooldownCluster.WithFiles cluster)
    : TwoHostKillTestBase<ShortCooldownCluster.WithFiles>(cluster);

/// <summary>
/// Kills a daemon at each crash point that involves two hosts: lending an address, returning it, leaving the cluster,
/// <c>cluster forget</c>, and rejoining afterwards. After the restart, a retry must succeed with the same result as
/// without the crash, and no address may be allocated twice. The tests deliberately share two hosts, so each starts
/// from the state the previous one left.
/// </summary>
public abstract class TwoHostKillTestBase<T>(T cluster) : ClusterTestBase<T>(cluster)
    where T : LabCluster
{
    private const string NetworkArguments =
        "--subnet=10.80.0.0/24 -o parent=eth0 -o ipvlan_mode=l3 -o block_size=28 net";
    private const int SigkillExitCode = 137;

    /// <summary>Connects a container on each host, so that both hosts own an address block.</summary>
    public override async Task InitializeAsync()
    {
        foreach (var host in Cluster.Hosts.Where(h => !h.Daemon.Running)) // Left down by a failed test.
            await host.Daemon.Start();
        if ((await H1.Ctl.Networks()).Count == 0)
            await H1.CreateNetwork(NetworkArguments);
        await Eventually.Holds(async () => Assert.Single(await H2.Ctl.Networks()), seconds: 20, H1, H2);
        foreach (var host in Cluster.Hosts)
            await JoinContainer(host, "net");
    }

    public override async Task DisposeAsync()
    {
        foreach (var host in Cluster.Hosts)
        {
            foreach (var endpoint in await host.Ctl.Endpoints())
                await host.Ctl.RunChecked($"endpoint rm {endpoint.Id}");
            foreach (var container in host.Containers.ToArray())
                await host.DeleteNamespace(container);
        }
    }

    // The ci tier covers only a few crash points. The nightly tier covers all, through the theories below.
    [LabFact]
    public Task Cluster_recovers_when_a_host_crashes_while_lending_an_address_to_another() =>
        Cluster_recovers_from_a_crash_while_lending_an_address("loan.lent-out");

    [LabFact]
    [Trait("run", "full")]
    public Task Leaving_host_recovers_from_a_crash_after_releasing_its_blocks() =>
        Host_recovers_from_a_crash_while_leaving_the_cluster("cluster-leave.surrendered");

    [LabTheory]
    [MemberData(nameof(CrashPoints.Lend), MemberType = typeof(CrashPoints))]
    [Trait("run", "full")]
    public async Task Cluster_recovers_from_a_crash_while_lending_an_address(string point)
    {
        var victim = point == "loan.lent-out" ? H2 : H1;
        var address = await FindFreeAddress(H2, 13);
        var container = await H1.NewContainer();
        await RunUntilCrash(victim, point, H1, LabHost.JoinCommand(container, $"net --ip={address}"));

        await RestartAfterCrash(victim);

        H1.RecordJoin(container, await RunWithRetry(H1, LabHost.JoinCommand(container, $"net --ip={address}")));
        await container.AssertAddresses($"{address}/24");
        await H2.AssertJoinRefused($"net --ip={address}", address);
        await AssertConsistent();
    }

    [LabTheory]
    [MemberData(nameof(CrashPoints.Release), MemberType = typeof(CrashPoints))]
    [Trait("run", "full")]
    public async Task Borrowed_address_returns_to_its_owning_host_despite_a_crash(string point)
    {
        var victim = point == "block-release.surrendered" ? H2 : H1;
        var address = await FindFreeAddress(H1, 12);
        var container = await JoinContainer(H2, $"net --ip={address}");
        await RunWithRetry(H2, $"endpoint rm {container.Id}");
        await RunUntilCrash(victim, point, H1, LabHost.JoinCommand(await H1.NewContainer(), $"net --ip={address}"));

        await RestartAfterCrash(victim);

        await Eventually.Holds(
            async () => Assert.DoesNotContain((await H1.Ctl.Network("net")).Blocks, b => b.Block == $"{address}/32"),
            seconds: 20,
            H1,
            H2
        );
        await JoinContainer(H1, $"net --ip={address}");
        await AssertConsistent();
    }

    [LabTheory]
    [MemberData(nameof(CrashPoints.Forget), MemberType = typeof(CrashPoints))]
    [Trait("run", "full")]
    public async Task Registry_recovers_from_a_crash_while_removing_a_dead_host(string point)
    {
        await H2.Daemon.Kill();
        await H1.WaitForUnreachablePeer(seconds: 20);
        await RunUntilCrash(H1, point, H1, "cluster forget h2");

        await RestartAfterCrash(H1, alone: true);

        await Eventually.Holds(
            async () =>
            {
                var result = await H1.Ctl.Run("cluster forget h2"); // The registry may have finished already.
                Assert.True(
                    result.ExitCode == Support.Ctl.Success
                        || result.Err.Contains("h2 not found", StringComparison.Ordinal),
                    result.ToString()
                );
                Assert.DoesNotContain((await H1.Ctl.Network("net")).Blocks, b => b.Host == "h2");
            },
            seconds: 20,
            H1,
            H2
        );
        await RejoinH2();
        await JoinContainer(H2, "net");
        await AssertConsistent();
    }

    [LabTheory]
    [MemberData(nameof(CrashPoints.LeaveCluster), MemberType = typeof(CrashPoints))]
    [Trait("run", "full")]
    public async Task Host_recovers_from_a_crash_while_leaving_the_cluster(string point)
    {
        foreach (var container in H2.Containers.ToArray())
            await H2.RemoveContainer(container);
        await RunUntilCrash(H2, point, H2, "cluster leave");

        await RestartAfterCrash(H2, alone: Cluster.Options.Formation == Formation.Enrolled);

        await RunWithRetry(H2, "cluster leave");
        Assert.DoesNotContain((await H1.Ctl.Network("net")).Blocks, b => b.Host == "h2");
        await H2.Daemon.Stop();
        await RejoinH2();
        await JoinContainer(H2, "net");
        await AssertConsistent();
    }

    /// <summary>
    /// Arms a crash point and runs a command that reaches it. Retries, because the command may be rejected while the
    /// other host is rejoining.
    /// </summary>
    private async Task RunUntilCrash(LabHost victim, string point, LabHost commandHost, string line)
    {
        victim.Daemon.SetCrashPoint(point);
        var result = new ShellResult("", Support.Ctl.Unreachable, "", "");
        await Eventually.Holds(
            async () =>
            {
                if (victim.Daemon.Running)
                    result = await commandHost.Ctl.Run(line);
                Assert.False(victim.Daemon.Running, $"Crash point {point} was not reached: {result}");
            },
            seconds: 20,
            H1,
            H2
        );
    }

    private async Task RestartAfterCrash(LabHost victim, bool alone = false)
    {
        Assert.Equal(SigkillExitCode, await victim.Daemon.WaitForExit(seconds: 20));
        await victim.Daemon.Start();
        if (!alone)
            await Cluster.WaitUntilSettled();
    }

    private async Task RejoinH2()
    {
        await H2.Daemon.Start();
        if (Cluster.Options.Formation == Formation.Enrolled)
            await RunWithRetry(H2, await H1.GetJoinCommand());
        await Cluster.WaitUntilSettled();
    }

    /// <summary>Returns an address that the host owns, and recalls it if an earlier test borrowed it.</summary>
    private async Task<string> FindFreeAddress(LabHost host, uint number)
    {
        var blocks = (await host.Ctl.Network("net")).Blocks;
        var own = blocks.First(b => b.Host == host.Name && b.Block.EndsWith("/28", StringComparison.Ordinal));
        var first = Domain.Addressing.Prefix.Parse(own.Block).First;
        var address = first.Offset(number).ToString();
        if ((await host.Ctl.Endpoints()).Any(e => e.Addresses.Contains($"{address}/24")))
            address = first.Offset(number - 1).ToString(); // The host's one container got it automatically.
        if (blocks.Any(b => b.Block == $"{address}/32"))
            await RunWithRetry(host, $"endpoint rm {(await JoinContainer(host, $"net --ip={address}")).Id}");
        return address;
    }

    /// <summary>
    /// Retries a command until it succeeds, since it may be rejected while the other host is rejoining.
    /// </summary>
    private async Task<string> RunWithRetry(LabHost host, string line)
    {
        var output = "";
        await Eventually.Holds(async () => output = await host.Ctl.RunChecked(line), seconds: 20, H1, H2);
        return output;
    }

    private async Task<Container> JoinContainer(LabHost host, string arguments)
    {
        var container = await host.NewContainer();
        return host.RecordJoin(container, await RunWithRetry(host, LabHost.JoinCommand(container, arguments)));
    }

    private async Task AssertConsistent()
    {
        await KernelConsistency.AssertEventually(H1);
        await KernelConsistency.AssertEventually(H2);
        var all = await Task.WhenAll(
            H1.Containers.Concat(H2.Containers)
                .Select(async c => (await c.Snapshot()).Links.SelectMany(l => l.GlobalAddresses).ToArray())
        );
        Assert.Equal(all.Sum(a => a.Length), all.SelectMany(a => a).Distinct().Count());
    }
}

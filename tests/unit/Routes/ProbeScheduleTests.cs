using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Routes;
using Xunit;

namespace IpvlanActors.Tests.Unit.Routes;

public class ProbeScheduleTests
{
    [Theory]
    [InlineData(10)]
    [InlineData(150)]
    public void Idle_host_probes_two_neighbours_on_every_second_tick(int hosts)
    {
        var fleet = new ProbeFleet(hosts);
        fleet.Run(1);
        fleet.Hosts[0].Rounds.Clear();
        fleet.Run(40);
        Assert.Equal(20, fleet.Hosts[0].Rounds.Count);
        Assert.All(fleet.Hosts[0].Rounds, round =>
            Assert.Equal([fleet.Hosts[1].Hop, fleet.Hosts[^1].Hop], round.AsEnumerable())
        );
    }

    [Fact]
    public void Cluster_without_agents_probes_every_hop_and_sends_no_reports()
    {
        var fleet = new ProbeFleet(25) { HasAgents = false };
        fleet.Hosts[9].IsPowered = false;
        fleet.Run(6);
        AssertOnlyPoweredOffHostsAreDead(fleet);
        Assert.Equal(0, fleet.ReportCount);
    }

    [Theory]
    [InlineData(1, 9)]
    [InlineData(10, 35)]
    public void Failure_and_recovery_of_adjacent_hosts_reach_all_hosts(int count, int ticks)
    {
        var fleet = new ProbeFleet(40);
        var failed = fleet.Hosts.GetRange(9, count);
        fleet.Run(10);
        failed.ForEach(h => h.IsPowered = false);
        fleet.Run(ticks);
        AssertOnlyPoweredOffHostsAreDead(fleet);
        Assert.InRange(fleet.ReportCount, count, 2 * count);

        fleet.Run(200);
        failed.ForEach(h => (h.IsPowered, h.HasDaemon) = (true, false));
        fleet.Run(ticks);
        AssertOnlyPoweredOffHostsAreDead(fleet);
    }

    [Fact]
    public void False_reports_and_stopped_daemons_withdraw_nothing_and_cause_bounded_probing()
    {
        var fleet = new ProbeFleet(60);
        fleet.Run(4);
        fleet.Hosts.GetRange(5, 40).ForEach(h => h.HasDaemon = false);
        fleet.SetMembers(fleet.Running);
        fleet.Hosts.ForEach(h => fleet.Report(h.Id));
        fleet.Run(30);
        Assert.DoesNotContain(fleet.Hosts, h => h.HasWithdrawn);
        Assert.Equal(59, fleet.Hosts[0].Probes.Distinct().Count());
        Assert.InRange(fleet.Hosts[0].Rounds.Max(r => r.Length), 1, ProbeSchedule.MaxChecks + 2);
    }

    [Fact]
    public void Disconnected_host_probes_few_hops()
    {
        var fleet = new ProbeFleet(30) { HasAgents = false };
        fleet.SetMembers([]);
        fleet.Run(200);
        Assert.All(fleet.Hosts, h => Assert.Equal(7, h.Probes.Distinct().Count()));
    }

    [Fact]
    public void Membership_reveals_failure_and_recovery_when_reports_are_lost()
    {
        var fleet = new ProbeFleet(20) { LosesReports = true };
        var failed = fleet.Hosts[9];
        failed.IsPowered = false;
        fleet.SetMembers(fleet.Running);
        fleet.Run(20);
        AssertOnlyPoweredOffHostsAreDead(fleet);

        fleet.Run(400);
        Assert.InRange(fleet.Hosts[0].Probes.Count(hop => hop == failed.Hop), 10, 20);
        failed.IsPowered = true;
        fleet.SetMembers(fleet.Running);
        fleet.Run(2);
        AssertOnlyPoweredOffHostsAreDead(fleet);
    }

    [Fact]
    public void Lost_report_is_repeated_while_the_host_remains_a_member()
    {
        var fleet = new ProbeFleet(20) { LosesReports = true };
        fleet.Hosts[9].IsPowered = false;
        fleet.Run(20);
        Assert.False(fleet.Hosts[0].HasWithdrawn);
        fleet.LosesReports = false;
        fleet.Run(ProbeSchedule.SweepIntervalTicks);
        AssertOnlyPoweredOffHostsAreDead(fleet);
    }

    [Fact]
    public void Sweep_finds_a_broken_path_that_is_not_in_use()
    {
        var fleet = new ProbeFleet(8);
        fleet.Hosts[0].Blocked.Add(fleet.Hosts[4].Hop);
        fleet.Run(6 * ProbeSchedule.SweepIntervalTicks);
        Assert.Equal([fleet.Hosts[4].Hop], Assert.Single(fleet.Hosts, h => h.HasWithdrawn).Tracker.DeadHops);
    }

    [Theory]
    [InlineData(8, false, 70)]
    [InlineData(120, false, 70)]
    [InlineData(8, true, (ProbeSchedule.TunnelSweeps * ProbeSchedule.SweepIntervalTicks) + 30)]
    [InlineData(40, true, (ProbeSchedule.TunnelSweeps * ProbeSchedule.SweepIntervalTicks) + 30)]
    public void Broken_path_in_use_is_found_in_a_time_that_does_not_depend_on_the_size(
        int hosts,
        bool isTunnelled,
        int ticks
    )
    {
        var fleet = new ProbeFleet(hosts, isTunnelled: isTunnelled);
        fleet.Run(10);
        Hop[] broken = [.. fleet.Hosts[3..6].Select(h => h.Hop)];
        fleet.Hosts[0].Blocked.UnionWith(broken);
        fleet.Hosts[0].Used.UnionWith(broken);
        fleet.Run(ticks);
        Assert.True(Assert.Single(fleet.Hosts, h => h.HasWithdrawn).Tracker.DeadHops.SetEquals(broken));
    }

    [Theory]
    [InlineData(6, false)]
    [InlineData(14, true)]
    public void New_link_local_hop_is_dead_only_after_the_kernel_has_had_time_to_retry(int silentTicks, bool isDead)
    {
        var fleet = new ProbeFleet(10, "fe80::");
        fleet.Hosts[0].Blocked.Add(fleet.Hosts[4].Hop);
        fleet.Run(silentTicks);
        fleet.Hosts[0].Blocked.Clear();
        fleet.Run(20);
        Assert.Equal(isDead, fleet.Hosts[0].HasWithdrawn);
    }

    [Fact]
    public void Every_new_tunnelled_hop_is_pinged()
    {
        var fleet = new ProbeFleet(30, isTunnelled: true);
        fleet.Run(5);
        Assert.All(fleet.Hosts, h => Assert.Equal(29, h.Queried.Count));
    }

    private static void AssertOnlyPoweredOffHostsAreDead(ProbeFleet fleet)
    {
        var expected = fleet.Hosts.Where(h => !h.IsPowered).Select(h => h.Hop).ToHashSet();
        Assert.All(fleet.Running, h => Assert.Equivalent(expected, h.Tracker.DeadHops, strict: true));
    }
}

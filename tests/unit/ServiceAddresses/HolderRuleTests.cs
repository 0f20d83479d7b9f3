using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.ServiceAddresses;
using Xunit;

namespace IpvlanActors.Tests.Unit.ServiceAddresses;

public sealed class HolderRuleTests
{
    private const int Seeds = 12;

    /// <summary>Long enough for the daemons to reconnect, and for the directory to mark a host as stale.</summary>
    private const int Settling = 12_000;

    private static readonly HostId Self = new(new Guid(1, 0, 0, new byte[8]));
    private static readonly HostId Other = new(new Guid(2, 0, 0, new byte[8]));

    [Fact]
    public void Successor_takes_the_address_again_if_both_rivals_have_yielded()
    {
        var (former, successor) = (Support.Domains.HostA, Support.Domains.HostB);
        var formerRounds = CountRoundsUntilRetake(former, 1, new(successor, 0, true, true), predecessor: null);
        var successorRounds = CountRoundsUntilRetake(successor, 2, new(former, 1, true, true), predecessor: "rival");
        Assert.Equal((2 * HolderRule.MissLimit, HolderRule.MissLimit), (formerRounds, successorRounds));

        static int CountRoundsUntilRetake(HostId self, long claim, ServicePeer peer, string? predecessor)
        {
            var situation = new ServiceSituation(self, false, [peer]) { Claim = claim, IsHolderReady = true };
            var state = HolderRule.Step(HolderState.Initial, situation, null).State with { Predecessor = predecessor };
            state = HolderRule.Step(state, situation, new("rival", true, "own")).State;
            situation = situation with { Claim = 0, IsHolderReady = false, HasStandby = true };
            (state, var move) = HolderRule.Step(state, situation, null);
            var rounds = 0;
            for (; move == HolderMove.None && rounds < 100; rounds++)
                (state, move) = HolderRule.Step(state, situation, new(null, true, "own"));
            return rounds;
        }
    }

    [Fact]
    public void Winner_of_a_simultaneous_takeover_stays_while_the_loser_is_slow_to_remove_the_address()
    {
        var situation = new ServiceSituation(Other, IsRouted: false, []) { Claim = 4, IsHolderReady = true };
        var state = HolderRule.Step(HolderState.Initial, situation, null).State;

        Assert.DoesNotContain(HolderMove.YieldToRival, Run(rounds: 15, loserClaim: 4));
        Assert.DoesNotContain(HolderMove.YieldToRival, Run(rounds: 20, loserClaim: 0));
        Assert.Contains(HolderMove.YieldToRival, Run(rounds: 10, loserClaim: 0)); // It is another machine after all.

        IEnumerable<HolderMove> Run(int rounds, long loserClaim)
        {
            for (var round = 0; round < rounds; round++)
            {
                var seen = situation with { Peers = [new(Self, loserClaim, IsReady: true, IsCurrent: true)] };
                (state, var move) = HolderRule.Step(state, seen, new("rival", true, "own"));
                yield return move;
            }
        }
    }

    [Fact]
    public void Successor_stays_once_the_daemon_of_a_returning_holder_has_reconnected()
    {
        var away = new ServicePeer(Other, 1, IsReady: true, IsCurrent: false);
        var situation = new ServiceSituation(Self, IsRouted: false, [away]) { Claim = 2, IsHolderReady = true };
        var state = HolderRule.Step(HolderState.Initial, situation, null).State;
        situation = situation with { Peers = [away with { IsCurrent = true }] };
        for (var round = 0; round < 20; round++)
        {
            (state, var move) = HolderRule.Step(state, situation, new("rival", true, "own"));
            Assert.Equal(HolderMove.Announce, move);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Address_moves_in_time_after_each_single_failure_and_never_back(bool isRouted)
    {
        for (var seed = 0; seed < Seeds; seed++)
        {
            var run = Settle(seed, isRouted);
            for (var step = 0; step < 6; step++)
            {
                var (holder, fault) = (Assert.Single(run.Holders), run.Pick(["power", "cable", "readiness"]));
                if (fault == "power")
                    HolderSimulation.PowerOff(holder);
                (holder.IsCut, holder.IsReady) = (fault == "cable", fault != "readiness");
                var limit = fault == "readiness" ? 500 : 1_200;
                Assert.True(run.RunUntil(() => run.Holders.Exists(h => h != holder), limit), $"seed {seed}: {fault}");
                var successor = Assert.Single(run.Holders);

                run.Run(run.PickTime(Settling));
                run.Repair(holder);
                run.Run(isRouted ? Settling : 2_000);
                Assert.True(run.Holders.SequenceEqual([successor]), $"seed {seed}: repair of {fault}");
                run.Run(Settling);
                Assert.Same(successor, Assert.Single(run.Holders));
            }
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Failures_of_daemons_and_standbys_move_nothing(bool isRouted)
    {
        for (var seed = 0; seed < Seeds; seed++)
        {
            var run = Settle(seed, isRouted);
            var (holder, moves) = (Assert.Single(run.Holders), run.Moves);
            for (var step = 0; step < 12; step++)
            {
                var member = run.Pick(run.Members);
                string[] faults = ["repair", "repair", "daemon", "partition", .. member == holder ? [] : StandbyFaults];
                Apply(run, member, run.Pick(faults));
                run.Run(run.PickTime(Settling));
                Assert.True(run.Moves == moves, $"seed {seed}, step {step}");
            }
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void One_holder_remains_after_any_sequence_of_failures(bool isRouted)
    {
        for (var seed = 0; seed < 3 * Seeds; seed++)
        {
            var run = Settle(seed, isRouted);
            for (var step = 0; step < 20; step++)
            {
                Apply(
                    run,
                    run.Pick(run.Members),
                    run.Pick(["repair", "repair", "daemon", "partition", .. StandbyFaults])
                );
                run.Run(run.PickTime(run.Pick([300, 3_000])));
            }

            run.Members.ForEach(run.Repair);
            run.Run(Settling);
            var moves = run.Moves;
            run.Run(Settling);
            Assert.True(run.Holders.Count == 1 && run.Moves == moves, $"seed {seed}: {run.Holders.Count} holders");
        }
    }

    [Fact]
    public void Successor_yields_within_two_seconds_to_a_returning_holder_without_a_daemon()
    {
        for (var seed = 0; seed < Seeds; seed++)
        {
            var run = Settle(seed, isRouted: false);
            var holder = Assert.Single(run.Holders);
            (holder.HasDaemon, holder.IsCut) = (false, true);
            run.Run(2_000 + run.PickTime(200));
            Assert.NotSame(holder, Assert.Single(run.Holders));

            holder.IsCut = false;
            run.Run(2_000);
            Assert.Same(holder, Assert.Single(run.Holders));
        }
    }

    [Fact]
    public void Holder_that_is_not_ready_keeps_the_address_without_a_standby()
    {
        var run = Settle(0, isRouted: false);
        var holder = Assert.Single(run.Holders);
        run.Members.FindAll(m => m != holder).ForEach(m => m.IsReady = false);
        run.Run(1_000);
        holder.IsReady = false;
        run.Run(Settling);
        Assert.Same(holder, Assert.Single(run.Holders));
    }

    /// <summary>Otherwise two hosts with a broken path between them would keep taking the address.</summary>
    [Theory]
    [InlineData(true, HolderMove.None)]
    [InlineData(false, HolderMove.TakeOver)]
    public void Holder_that_never_replied_is_replaced_only_if_its_daemon_is_unreachable(bool isCurrent, HolderMove last)
    {
        var situation = new ServiceSituation(Self, IsRouted: false, [new(Other, 7, IsReady: true, isCurrent)])
        {
            HasStandby = true,
        };
        var (state, move) = HolderRule.Step(HolderState.Initial, situation, null);
        for (var round = 0; round < HolderRule.MissLimit; round++)
        {
            Assert.Equal(HolderMove.None, move);
            (state, move) = HolderRule.Step(state, situation, new(null, HasWitness: true, "01"));
        }

        Assert.Equal((last, 8), (move, state.NextClaim));
    }

    [Theory]
    [InlineData(true, HolderMove.None)]
    [InlineData(false, HolderMove.TakeOver)]
    public void Standby_that_has_lost_its_route_replaces_only_an_unreachable_holder(bool isCurrent, HolderMove last)
    {
        var situation = new ServiceSituation(Self, IsRouted: true, [new(Other, 7, IsReady: true, isCurrent)])
        {
            HasStandby = true,
        };
        var (state, move) = HolderRule.Step(HolderState.Initial, situation, null);
        state = HolderRule.Step(state, situation, new("02", HasWitness: false, "01")).State;
        for (var round = 0; round < 2 * HolderRule.MissLimit; round++)
            (state, move) = HolderRule.Step(state, situation, new(null, HasWitness: true, "01") { HasTarget = false });

        Assert.Equal(last, move);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Standby_that_was_cut_off_lets_the_daemons_reconnect_before_it_takes_over(bool wasLinkDown)
    {
        var situation = new ServiceSituation(Self, IsRouted: true, [new(Other, 7, IsReady: true, IsCurrent: false)])
        {
            HasStandby = true,
        };
        var state = HolderRule.Step(HolderState.Initial, situation, null).State;

        Assert.Equal(
            [HolderMove.None],
            Run(situation with { IsLinkDown = wasLinkDown, HasStandby = !wasLinkDown }, 60, false)
        );
        Assert.Equal([HolderMove.None], Run(situation, 50, hasWitness: true));
        Assert.Contains(HolderMove.TakeOver, Run(situation, HolderRule.MissLimit, hasWitness: true));

        HolderMove[] Run(ServiceSituation current, int rounds, bool hasWitness)
        {
            HashSet<HolderMove> moves = [];
            for (var round = 0; round < rounds; round++)
            {
                (state, var move) = HolderRule.Step(state, current, new(null, hasWitness, "01") { HasTarget = false });
                moves.Add(move);
            }

            return [.. moves];
        }
    }

    private static string[] StandbyFaults => ["power", "cable", "readiness"];

    private static HolderSimulation Settle(int seed, bool isRouted)
    {
        var run = new HolderSimulation(seed, isRouted);
        run.Run(3_000);
        Assert.Equal(1, run.Moves);
        return run;
    }

    private static void Apply(HolderSimulation run, SimulatedMember member, string fault)
    {
        if (fault == "repair")
            run.Repair(member);
        if (fault == "power")
            HolderSimulation.PowerOff(member);
        member.HasDaemon &= fault != "daemon";
        member.IsPartitioned |= fault == "partition";
        member.IsCut |= fault == "cable";
        member.IsReady &= fault != "readiness";
    }
}

using CsCheck;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Routes;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Routes;

public class PeerWatchTests
{
    private const int Count = 3;
    private static readonly Hop Hop = new(I("10.0.0.2"), Link("eth0"));
    private static readonly Hop Other = new(I("fe80::3"), Link("eth0.10"));

    [Fact]
    public void Dead_host_is_detected_within_seven_ticks()
    {
        var scene = new Scene { Daemon = false, Kernel = false };
        var ticks = scene.Until(w => w.DeadHops.Contains(Hop));
        Assert.InRange(ticks, Count + 1, PeerLivenessTracker.MaxProbeIntervalTicks + Count);
    }

    [Fact]
    public void Host_is_not_dead_when_only_its_daemon_is_unresponsive()
    {
        var scene = new Scene { Daemon = false };
        scene.Run(1000);
        Assert.Empty(scene.Watch.DeadHops);
        // The host is probed at the normal rate, not on every tick.
        var before = scene.Questions;
        scene.Run(100);
        Assert.Equal(100 / PeerLivenessTracker.MaxProbeIntervalTicks, scene.Questions - before);
    }

    [Fact]
    public void Host_failure_is_detected_when_its_daemon_was_already_unresponsive()
    {
        var scene = new Scene { Daemon = false };
        scene.Run(100);
        scene.Kernel = false;
        scene.Until(w => w.DeadHops.Contains(Hop));
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public void Reply_from_the_daemon_or_kernel_revives_a_dead_hop(bool daemon, bool kernel)
    {
        var scene = new Scene { Daemon = false, Kernel = false };
        scene.Run(100);
        Assert.Contains(Hop, scene.Watch.DeadHops);
        (scene.Daemon, scene.Kernel) = (daemon, kernel);
        Assert.InRange(scene.Until(w => w.DeadHops.IsEmpty), 1, PeerLivenessTracker.MaxProbeIntervalTicks + 1);
    }

    [Theory]
    [InlineData(1, 400)]
    [InlineData(20, 200)]
    [InlineData(100, 100)]
    public void Healthy_hops_need_no_neighbour_lookups_and_fewer_probes_as_their_number_grows(int hops, int questions)
    {
        var watch = PeerLivenessTracker
            .Create(Count)
            .WithHops(Enumerable.Range(1, hops).Select(n => Hop with { Address = I($"10.0.0.{n}") }).ToHashSet());
        var asked = 0;
        for (var tick = 0; tick < 400; tick++)
        {
            (watch, var ask, var look) = watch.Tick(tick);
            Assert.Empty(look);
            asked += ask.Length;
            watch = ask.Aggregate(watch, (w, hop) => w.OnProbeReply(hop));
        }

        Assert.Equal(questions * hops, asked);
    }

    [Theory]
    [InlineData(NeighbourState.Unconfirmed)]
    [InlineData(NeighbourState.Permanent)]
    [InlineData(NeighbourState.Reachable)]
    public void Lost_probes_do_not_mark_a_hop_dead_unless_the_kernel_confirms_it(NeighbourState neighbour)
    {
        var health = HopHealth.Healthy with { LostProbes = 100, IsProbePending = true };
        Assert.False(
            health
                .OnNeighbourState(NeighbourState.Failed, Count)
                .OnNeighbourState(neighbour, Count)
                .OnNeighbourState(NeighbourState.Failed, Count)
                .IsDead
        );
    }

    [Fact]
    public void Unwatched_hops_are_dropped_and_watched_hops_keep_their_state()
    {
        var scene = new Scene { Daemon = false, Kernel = false };
        scene.Run(20);
        var watch = scene.Watch.WithHops(new HashSet<Hop> { Hop, Other });
        Assert.Equal([Hop], watch.DeadHops);
        watch = watch.WithHops(new HashSet<Hop> { Other });
        Assert.Empty(watch.DeadHops);
        Assert.Equal(HopHealth.Healthy, Assert.Single(watch.WithHops(new HashSet<Hop> { Hop }).Hops).Value);
        Assert.Equal(watch, watch.OnProbeReply(Hop).OnNeighbourState(Hop, NeighbourState.Failed));
    }

    [Fact]
    public void Unreachable_peer_becomes_suspect_then_stale_and_recovers_immediately()
    {
        var watch = PeerLivenessTracker.Create(Count);
        var states = new List<PeerState>();
        foreach (
            var (second, reachable) in new (int, bool?)[]
            {
                (0, true),
                (5, false),
                (64, false),
                (66, false),
                (70, false),
                (71, true),
                (72, null),
                (73, false),
                (74, true),
            }
        )
        {
            var members = reachable is { } r ? new Dictionary<HostId, bool> { [HostB] = r } : [];
            watch = watch.WithMembers(members, _ => true, Noon.AddSeconds(second));
            states.Add(watch.Peers[HostB].State);
        }

        Assert.Equal(
            [
                PeerState.Live,
                PeerState.Suspect,
                PeerState.Suspect,
                PeerState.Stale,
                PeerState.Stale,
                PeerState.Live,
                PeerState.Stale,
                PeerState.Stale,
                PeerState.Live,
            ],
            states
        );
        Assert.Equal(Noon.AddSeconds(74), watch.Peers[HostB].Since);
    }

    [Fact]
    public void A_peer_that_is_neither_a_member_nor_a_host_of_the_cluster_is_dropped()
    {
        var watch = PeerLivenessTracker
            .Create(Count)
            .WithMembers(new Dictionary<HostId, bool> { [HostA] = true, [HostB] = true }, _ => false, Noon);
        Assert.Equal(2, watch.Peers.Count);
        watch = watch.WithMembers(new Dictionary<HostId, bool>(), host => host == HostB, Noon);
        Assert.Equal(HostB, Assert.Single(watch.Peers).Key);
    }

    [Fact]
    public void Hop_is_dead_only_if_daemon_and_kernel_are_both_silent_regardless_of_membership() =>
        Gen.Select(Gen.Bool, Gen.Bool, Gen.Int[0, 12], OneOf<bool?>(true, false, null))
            .Array[1, 30]
            .Sample(phases =>
            {
                var scene = new Scene();
                foreach (var (daemon, kernel, ticks, member) in phases)
                {
                    (scene.Daemon, scene.Kernel, scene.Member) = (daemon, kernel, member);
                    scene.Run(ticks);
                }

                (scene.Daemon, scene.Kernel) = (true, true);
                scene.Run(PeerLivenessTracker.MaxProbeIntervalTicks + 1);
                Assert.Empty(scene.Watch.DeadHops);
            });

    /// <summary>
    /// Simulates a next hop whose daemon and kernel each either respond before the next tick or stay silent.
    /// </summary>
    private sealed class Scene
    {
        private NeighbourState _neighbour = NeighbourState.Unconfirmed;

        public PeerLivenessTracker Watch { get; private set; } =
            PeerLivenessTracker.Create(Count).WithHops(new HashSet<Hop> { Hop });

        public bool Daemon { get; set; } = true;

        public bool Kernel { get; set; } = true;

        public bool? Member { get; set; } = true;

        public int Questions { get; private set; }

        public int Looks { get; private set; }

        /// <summary>The number of probes since the last reply.</summary>
        private int Unanswered { get; set; }

        private long Now { get; set; }

        public int Until(Func<PeerLivenessTracker, bool> end)
        {
            for (var ticks = 1; ticks < 100; ticks++)
            {
                Run(1);
                if (end(Watch))
                    return ticks;
            }

            Assert.Fail("the condition was not met within 99 ticks");
            return 0;
        }

        public void Run(int ticks)
        {
            for (; ticks > 0; ticks--)
                Step();
        }

        private void Step()
        {
            if (Kernel && _neighbour is NeighbourState.Probing or NeighbourState.Failed)
                _neighbour = NeighbourState.Reachable;
            Watch = Watch.WithMembers(
                Member is { } m ? new Dictionary<HostId, bool> { [HostB] = m } : [],
                _ => true,
                Noon.AddSeconds(Now)
            );
            var (next, ask, look) = Watch.Tick(++Now);
            Watch = next;
            foreach (var hop in look)
                Look(hop);
            foreach (var hop in ask)
                Ask(hop);
        }

        /// <summary>Simulates a neighbour lookup, which reports the cached state and then revalidates it.</summary>
        private void Look(Hop hop)
        {
            Looks++;
            var dead = Watch.DeadHops.Contains(hop);
            Watch = Watch.OnNeighbourState(hop, _neighbour);
            if (!dead && Watch.DeadHops.Contains(hop))
            {
                Assert.True(
                    !Kernel && Unanswered >= Count,
                    $"hop was wrongly marked dead (kernel responds: {Kernel}, lost probes: {Unanswered})"
                );
            }

            _neighbour =
                Kernel ? NeighbourState.Reachable
                : _neighbour == NeighbourState.Probing ? NeighbourState.Failed
                : NeighbourState.Probing;
        }

        private void Ask(Hop hop)
        {
            (Questions, Unanswered) = (Questions + 1, Daemon ? 0 : Unanswered + 1);
            if (Daemon)
                Watch = Watch.OnProbeReply(hop);
        }
    }
}

using CsCheck;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Routes;
using IpvlanActors.Tests.Unit.Support;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Routes;

public class PeerLivenessTrackerTests
{
    private const int LostProbeThreshold = 3;
    private static readonly Hop Hop = new(I("10.0.0.2"), Link("eth0"));
    private static readonly Hop Other = new(I("fe80::3"), Link("eth0.10"));

    [Fact]
    public void Dead_host_is_detected_within_seven_ticks()
    {
        var scene = new Scene { DaemonResponds = false, KernelResponds = false };
        var ticks = scene.RunUntil(w => w.DeadHops.Contains(Hop));
        Assert.InRange(ticks, LostProbeThreshold + 1, PeerLivenessTracker.MaxProbeIntervalTicks + LostProbeThreshold);
    }

    [Fact]
    public void Host_is_not_dead_when_only_its_daemon_is_unresponsive()
    {
        var scene = new Scene { DaemonResponds = false };
        scene.Run(1000);
        Assert.Empty(scene.Tracker.DeadHops);
        // The host is probed at the normal rate, not on every tick.
        var before = scene.ProbeCount;
        scene.Run(100);
        Assert.Equal(100 / PeerLivenessTracker.MaxProbeIntervalTicks, scene.ProbeCount - before);
    }

    [Fact]
    public void Host_failure_is_detected_when_its_daemon_was_already_unresponsive()
    {
        var scene = new Scene { DaemonResponds = false };
        scene.Run(100);
        scene.KernelResponds = false;
        scene.RunUntil(w => w.DeadHops.Contains(Hop));
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public void Dead_next_hop_is_alive_again_once_the_peer_daemon_or_peer_kernel_replies(bool daemon, bool kernel)
    {
        var scene = new Scene { DaemonResponds = false, KernelResponds = false };
        scene.Run(100);
        Assert.Contains(Hop, scene.Tracker.DeadHops);
        (scene.DaemonResponds, scene.KernelResponds) = (daemon, kernel);
        Assert.InRange(scene.RunUntil(w => w.DeadHops.IsEmpty), 1, PeerLivenessTracker.MaxProbeIntervalTicks + 1);
    }

    [Theory]
    [InlineData(1, 400)]
    [InlineData(20, 200)]
    [InlineData(100, 100)]
    public void Healthy_next_hops_are_probed_less_often_in_larger_clusters_and_need_no_neighbour_lookups(
        int hops,
        int expectedProbes
    )
    {
        var tracker = PeerLivenessTracker
            .Create(LostProbeThreshold)
            .WithHops(Enumerable.Range(1, hops).Select(n => Hop with { Address = I($"10.0.0.{n}") }).ToHashSet());
        var probeCount = 0;
        for (var tick = 0; tick < 400; tick++)
        {
            (tracker, var toProbe, var toLookUp) = tracker.Tick(tick);
            Assert.Empty(toLookUp);
            probeCount += toProbe.Length;
            tracker = toProbe.Aggregate(tracker, (w, hop) => w.OnProbeReply(hop));
        }

        Assert.Equal(expectedProbes * hops, probeCount);
    }

    [Theory]
    [InlineData(NeighbourState.Unconfirmed)]
    [InlineData(NeighbourState.Permanent)]
    [InlineData(NeighbourState.Reachable)]
    public void Next_hop_is_not_marked_dead_without_consecutive_failed_neighbour_lookups(NeighbourState neighbour)
    {
        var health = HopHealth.Healthy with { LostProbes = 100, IsProbePending = true };
        Assert.False(
            health
                .OnNeighbourState(NeighbourState.Failed, LostProbeThreshold)
                .OnNeighbourState(neighbour, LostProbeThreshold)
                .OnNeighbourState(NeighbourState.Failed, LostProbeThreshold)
                .IsDead
        );
    }

    [Fact]
    public void Updating_the_next_hop_set_forgets_removed_hops_and_keeps_the_state_of_the_rest()
    {
        var scene = new Scene { DaemonResponds = false, KernelResponds = false };
        scene.Run(20);
        var tracker = scene.Tracker.WithHops(new HashSet<Hop> { Hop, Other });
        Assert.Equal([Hop], tracker.DeadHops);
        tracker = tracker.WithHops(new HashSet<Hop> { Other });
        Assert.Empty(tracker.DeadHops);
        Assert.Equal(HopHealth.Healthy, Assert.Single(tracker.WithHops(new HashSet<Hop> { Hop }).Hops).Value);
        Assert.Equal(tracker, tracker.OnProbeReply(Hop).OnNeighbourState(Hop, NeighbourState.Failed));
    }

    [Fact]
    public void Peer_state_goes_from_suspect_to_stale_while_unreachable_and_back_to_live_once_reachable()
    {
        var tracker = PeerLivenessTracker.Create(LostProbeThreshold);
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
            tracker = tracker.WithMembers(members, _ => true, Noon.AddSeconds(second));
            states.Add(tracker.Peers[HostB].State);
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
        Assert.Equal(Noon.AddSeconds(74), tracker.Peers[HostB].Since);
    }

    [Fact]
    public void Peer_is_no_longer_tracked_once_it_has_left_the_cluster_and_is_not_registered()
    {
        var tracker = PeerLivenessTracker
            .Create(LostProbeThreshold)
            .WithMembers(new Dictionary<HostId, bool> { [HostA] = true, [HostB] = true }, _ => false, Noon);
        Assert.Equal(2, tracker.Peers.Count);
        tracker = tracker.WithMembers(new Dictionary<HostId, bool>(), host => host == HostB, Noon);
        Assert.Equal(HostB, Assert.Single(tracker.Peers).Key);
    }

    [Fact]
    public void Next_hop_is_marked_dead_only_if_neither_the_peer_daemon_nor_the_peer_kernel_replies() =>
        Gen.Select(Gen.Bool, Gen.Bool, Gen.Int[0, 12], OneOf<bool?>(true, false, null))
            .Array[1, 30]
            .Seeded()
            .Sample(phases =>
            {
                var scene = new Scene();
                foreach (var (daemon, kernel, ticks, member) in phases)
                {
                    (scene.DaemonResponds, scene.KernelResponds, scene.Member) = (daemon, kernel, member);
                    scene.Run(ticks);
                }

                (scene.DaemonResponds, scene.KernelResponds) = (true, true);
                scene.Run(PeerLivenessTracker.MaxProbeIntervalTicks + 1);
                Assert.Empty(scene.Tracker.DeadHops);
            });

    /// <summary>
    /// Simulates a next hop whose daemon and kernel each either respond before the next tick or stay silent.
    /// </summary>
    private sealed class Scene
    {
        private NeighbourState _neighbour = NeighbourState.Unconfirmed;

        public PeerLivenessTracker Tracker { get; private set; } =
            PeerLivenessTracker.Create(LostProbeThreshold).WithHops(new HashSet<Hop> { Hop });

        public bool DaemonResponds { get; set; } = true;

        public bool KernelResponds { get; set; } = true;

        public bool? Member { get; set; } = true;

        public int ProbeCount { get; private set; }

        public int LookupCount { get; private set; }

        /// <summary>The number of probes since the last reply.</summary>
        private int LostProbes { get; set; }

        private long Now { get; set; }

        public int RunUntil(Func<PeerLivenessTracker, bool> condition)
        {
            for (var ticks = 1; ticks < 100; ticks++)
            {
                Run(1);
                if (condition(Tracker))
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
            if (KernelResponds && _neighbour is NeighbourState.Probing or NeighbourState.Failed)
                _neighbour = NeighbourState.Reachable;
            Tracker = Tracker.WithMembers(
                Member is { } m ? new Dictionary<HostId, bool> { [HostB] = m } : [],
                _ => true,
                Noon.AddSeconds(Now)
            );
            var (next, toProbe, toLookUp) = Tracker.Tick(++Now);
            Tracker = next;
            foreach (var hop in toLookUp)
                LookUpNeighbour(hop);
            foreach (var hop in toProbe)
                Probe(hop);
        }

        /// <summary>Simulates a neighbour lookup, which reports the cached state and then revalidates it.</summary>
        private void LookUpNeighbour(Hop hop)
        {
            LookupCount++;
            var dead = Tracker.DeadHops.Contains(hop);
            Tracker = Tracker.OnNeighbourState(hop, _neighbour);
            if (!dead && Tracker.DeadHops.Contains(hop))
            {
                Assert.True(
                    !KernelResponds && LostProbes >= LostProbeThreshold,
                    $"hop was wrongly marked dead (kernel responds: {KernelResponds}, lost probes: {LostProbes})"
                );
            }

            _neighbour =
                KernelResponds ? NeighbourState.Reachable
                : _neighbour == NeighbourState.Probing ? NeighbourState.Failed
                : NeighbourState.Probing;
        }

        private void Probe(Hop hop)
        {
            (ProbeCount, LostProbes) = (ProbeCount + 1, DaemonResponds ? 0 : LostProbes + 1);
            if (DaemonResponds)
                Tracker = Tracker.OnProbeReply(hop);
        }
    }
}

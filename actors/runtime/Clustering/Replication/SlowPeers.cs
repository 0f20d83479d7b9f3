using System.Runtime.CompilerServices;
using Akka.Cluster;
using Akka.Configuration;
using Akka.Remote;
using IpvlanActors.Client.Remoting;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Replication;

/// <summary>
/// Distinguishes an overloaded peer from a failed one. The kernel of an overloaded peer still acknowledges data on its
/// connection. Treating such a peer as failed would cause new connections, snapshots and joins, which add to the load
/// until the cluster cannot recover.
/// </summary>
internal sealed class SlowPeers
{
    /// <summary>A peer that stays silent for this many times the normal pause is considered hung.</summary>
    private const int PauseMultiplier = 10;

    /// <summary>Akka gives a failure detector the event stream, but not the actor system.</summary>
    private static readonly ConditionalWeakTable<EventStream, SlowPeers> Instances = [];

    private readonly ActorSystem _system;
    private readonly TimeSpan _maxSilence;

    private SlowPeers(Cluster cluster)
    {
        _system = cluster.System;
        _maxSilence =
            PauseMultiplier * cluster.Settings.FailureDetectorConfig.GetTimeSpan("acceptable-heartbeat-pause");
    }

    public bool HasAgents => ClusterRoster.Get(_system).HasAgents;

    public static SlowPeers Get(Cluster cluster) => Instances.GetValue(cluster.System.EventStream, _ => new(cluster));

    public static SlowPeers? Find(EventStream events) => Instances.TryGetValue(events, out var peers) ? peers : null;

    /// <summary>
    /// Returns whether the cluster has agents, which can overload a member, and the host's kernel responds.
    /// </summary>
    public bool MayBeSlow(HostId host) =>
        ClusterRoster.Get(_system).Current is { HasAgents: true } roster
        && roster.Primaries.GetValueOrDefault(host) is { } peer
        && PeerTable.Of(_system).IsAcknowledging(peer.Address);

    /// <param name="lastMessageAt">The system timestamp of the peer's last heartbeat.</param>
    /// <inheritdoc cref="PeerTable.IsAcknowledging" path="/param"/>
    public bool IsSlow(Address peer, long lastMessageAt, long openedBefore = long.MaxValue) =>
        TimeProvider.System.GetElapsedTime(lastMessageAt) < _maxSilence
        && PeerTable.Of(_system).IsAcknowledging(peer, openedBefore);
}

/// <summary>Extends Akka.Cluster's failure detector to tolerate <see cref="SlowPeers"/> if there are agents.</summary>
internal sealed class MemberFailureDetector(Config config, EventStream events)
    : PhiAccrualFailureDetector(config, events)
{
    private readonly EventStream _events = events;
    private long _lastHeartbeatAt;

    public override bool IsAvailable =>
        base.IsAvailable
        || (
            SlowPeers.Find(_events) is { HasAgents: true } peers
            && Akka.Actor.Address.TryParse(Address, out var peer)
            && Volatile.Read(ref _lastHeartbeatAt) is var last
            && peers.IsSlow(peer, last, openedBefore: last)
        );

    public override void HeartBeat()
    {
        Volatile.Write(ref _lastHeartbeatAt, TimeProvider.System.GetTimestamp());
        base.HeartBeat();
    }
}

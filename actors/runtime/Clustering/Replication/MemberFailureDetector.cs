using Akka.Configuration;
using Akka.Remote;

namespace IpvlanActors.Runtime.Clustering.Replication;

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

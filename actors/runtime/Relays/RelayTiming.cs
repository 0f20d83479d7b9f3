using Akka.Cluster;
using Akka.Remote;

namespace IpvlanActors.Runtime.Relays;

/// <summary>Applies the heartbeat settings of Akka.Cluster to agents, so that all hosts time out alike.</summary>
internal sealed class RelayTiming(Cluster cluster)
{
    private readonly TimeSpan _pause = cluster.Settings.FailureDetectorConfig.GetTimeSpan("acceptable-heartbeat-pause");

    public TimeSpan Heartbeat => cluster.Settings.HeartbeatInterval;

    /// <summary>Creates a failure detector whose deadline is already running.</summary>
    public FailureDetector StartDetector()
    {
        var detector = new DeadlineFailureDetector(_pause, Heartbeat);
        detector.HeartBeat();
        return detector;
    }
}

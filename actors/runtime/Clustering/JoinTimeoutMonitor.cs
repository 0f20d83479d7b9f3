using System.Diagnostics;
using Akka.Actor;
using Akka.Cluster;
using IpvlanActors.Runtime.Membership;

namespace IpvlanActors.Runtime.Clustering;

/// <param name="Seed">A seed that accepts TCP connections, or null.</param>
internal sealed record SeedsProbed(ClusterSystem System, Address? Seed) : INoSerializationVerificationNeeded;

/// <summary>
/// Probes the seed hosts over TCP when joining the cluster takes too long. If a host restarts while peers are removing
/// it, Akka.Remote may quarantine its address and keep sending replies to the old process. The host then receives
/// nothing until it creates a new actor system.
/// </summary>
internal sealed class JoinTimeoutMonitor(TimeSpan joinTimeout, IActorRef supervisor)
{
    private long _startedAt;

    public TimeSpan JoinTimeout => joinTimeout;

    /// <summary>Restarts the timeout. Called when a peer responds or this host is a member.</summary>
    public void Reset() => _startedAt = Stopwatch.GetTimestamp();

    public void ProbeIfTimedOut(ClusterSystem cluster)
    {
        if (Stopwatch.GetElapsedTime(_startedAt) < joinTimeout)
            return;
        Reset();
        var self = Cluster.Get(cluster.System).SelfAddress;
        var others = MembershipSettings
            .From(cluster.System.Settings.Config)
            .Seeds.Select(Address.Parse)
            .Where(seed => seed != self);
        SeedProbe.FindListening(others).PipeTo(supervisor, success: seed => new SeedsProbed(cluster, seed));
    }
}

using System.Diagnostics;
using Akka.Actor;
using Akka.Cluster;
using IpvlanActors.Runtime.Membership;

namespace IpvlanActors.Runtime.Clustering;

/// <param name="Seed">A seed that accepts TCP connections, or null.</param>
internal sealed record SeedsProbed(ClusterSystem System, Address? Seed) : INoSerializationVerificationNeeded;

/// <summary>
/// Probes the seeds over TCP when a join takes too long. A host that restarts while peers are removing its previous
/// instance may send but never receive, because remoting has quarantined its address and directs replies to that
/// instance. Only a new actor system fixes this.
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

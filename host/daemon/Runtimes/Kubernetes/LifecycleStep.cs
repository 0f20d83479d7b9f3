namespace IpvlanActors.Daemon.Runtimes.Kubernetes;

/// <summary>The next action of a Kubernetes node. Each one is safe to repeat after a crash.</summary>
internal abstract record LifecycleStep
{
    private LifecycleStep() { }

    /// <summary>Replaces the record, unless it has changed.</summary>
    public sealed record Update(ClusterRecord Record, string Reason) : LifecycleStep;

    /// <summary>Suspends address allocation until the cause ends.</summary>
    public sealed record Wait(string Cause) : LifecycleStep;

    public sealed record Found : LifecycleStep;

    public sealed record Join(ImmutableArray<RecordedHost> Contacts) : LifecycleStep;

    /// <summary>Notes on disk that the data belongs to this Node, and allows address allocation.</summary>
    public sealed record Accept : LifecycleStep;

    /// <summary>Gives up the host's identity, so that it enrols again.</summary>
    public sealed record End(IdentityEnd Cause) : LifecycleStep;

    /// <summary>Contacts the cluster at an address that this host does not know.</summary>
    public sealed record Reconnect(string Address) : LifecycleStep;

    /// <param name="IsAlone">Every other host is gone, so there is no cluster to search for.</param>
    public sealed record Promote(bool IsAlone) : LifecycleStep;

    public sealed record Forget(ImmutableArray<RecordedHost> Hosts) : LifecycleStep;
}

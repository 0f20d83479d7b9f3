namespace IpvlanActors.Runtime.Kernel;

/// <summary>The parts of a feature that run in the actor system.</summary>
public sealed record NodeFeature
{
    public Func<FeatureContext, ReconcilerStep>? Step { get; init; }

    /// <summary>Derives the feature's conditions whenever the node's health is read.</summary>
    public Func<ReadModels, IEnumerable<HealthCondition>> Conditions { get; init; } = static _ => [];

    /// <summary>Finds what keeps a new network from working on this host, for the warnings of its creation.</summary>
    public Func<NetworkId, Task<IEnumerable<HealthCondition>>>? ReviewNetwork { get; init; }

    public FeatureActor? Actor { get; init; }
}

/// <param name="LinksAtStart">The host's links and addresses before the first reconciliation.</param>
/// <param name="StartWorker">Starts a named actor that has a thread of its own.</param>
public sealed record FeatureContext(
    NodeContext Node,
    NetlinkWorkerPool Netlink,
    ObservedKernel LinksAtStart,
    Func<Props, string, IActorRef> StartWorker
);

/// <summary>An actor with a thread of its own. It starts once it is needed, after the first reconciliation.</summary>
/// <param name="Create">Receives the actor of the networks, and the reconciler.</param>
public sealed record FeatureActor(
    string Name,
    Func<ReadModels, Task> WhenNeeded,
    Func<NodeContext, IActorRef, IActorRef, Props> Create
);

using IpvlanActors.Domain.Recovery;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Registry;

/// <summary>
/// The members of <see cref="RegistryActor"/> that its helper classes use. The helpers run inside the actor, so they
/// call each other directly and need no locks.
/// </summary>
internal interface IRegistry
{
    /// <summary>The persisted state.</summary>
    RegistryState State { get; }

    /// <summary>The state including pending writes. Commands are validated against it.</summary>
    RegistryState PendingState { get; }

    /// <summary>The current version of the cluster state that the registry publishes to hosts.</summary>
    long Version { get; }

    /// <summary>The state reported by the network actors.</summary>
    ReportedNetworks Networks { get; }

    RegistrySnapshot Snapshot { get; }

    IActorRef Self { get; }

    ILoggingAdapter Log { get; }

    /// <summary>Returns a network's actor, starting it if necessary.</summary>
    IActorRef GetNetworkActor(NetworkId network);

    /// <summary>
    /// Executes a command. <paramref name="then"/> runs once the events are on disk, with null or the refusal.
    /// </summary>
    void Decide(RegistryCommand command, Action<Refusal?> then);

    /// <summary>Publishes the list of networks, hosts and address blocks to all hosts if it has changed.</summary>
    void Publish();

    /// <summary>Publishes the cluster state and handles the requests deferred while merging data from hosts.</summary>
    void Resume();
}

/// <summary>
/// Creates callbacks that run the next step once a command is persisted. Use them for commands that can fail only in
/// the journal. On failure, the caller gets an error that states whether the command may have been persisted.
/// </summary>
internal static class PersistCallback
{
    public static Action<Refusal?> OnSuccess(Action next) => OnSuccess(ActorRefs.Nobody, next);

    public static Action<Refusal?> OnSuccess(IActorRef replyTo, Action next) =>
        refusal =>
        {
            if (refusal is null)
                next();
            else
                replyTo.Tell(new RegistryRefused(refusal));
        };
}

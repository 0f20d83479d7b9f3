using Akka.Actor;
using Akka.Event;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Runtime.Networks;

/// <summary>
/// The view of <see cref="HostNetworkActor"/> used by its helper classes. They run inside the actor, one message at a
/// time, so they call each other directly and need no locks.
/// </summary>
internal interface IHostNetwork
{
    NetworkId Id { get; }

    /// <summary>The persisted state.</summary>
    HostNetworkState State { get; }

    /// <summary>The state including pending writes. Commands are decided against this state.</summary>
    HostNetworkState PendingState { get; }

    /// <summary>The network's entry in the latest catalogue that this host has received.</summary>
    CatalogueEntry? Entry { get; }

    IActorRef Self { get; }

    ITimerScheduler Timers { get; }

    ILoggingAdapter Log { get; }

    /// <summary>
    /// Decides a command. <paramref name="callback"/> runs once the events are on disk, with null or the refusal.
    /// </summary>
    /// <returns>Whether it was accepted.</returns>
    bool Decide(HostNetworkCommand command, Action<Refusal?> callback);

    /// <summary>Persists the events of all decisions made in the callback as one batch.</summary>
    void PersistAsBatch(Action decide);

    /// <summary>Runs a continuation inside the actor when the task completes, without blocking.</summary>
    void ContinueWith<T>(Task<T> task, Action<T> next, Action<Exception> failed);
}

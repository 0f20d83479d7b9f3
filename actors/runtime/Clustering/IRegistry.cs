using Akka.Actor;
using Akka.Event;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Recovery;
using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>
/// <see cref="RegistryActor"/>, as the classes see it that do its work. They run inside the actor, one message at a
/// time: a call between them is no message, and none of them needs a lock.
/// </summary>
internal interface IRegistry
{
    /// <summary>What is on disk.</summary>
    RegistryState State { get; }

    /// <summary>What is on disk, and what is on its way there: commands are decided against this.</summary>
    RegistryState Decided { get; }

    /// <summary>Of the catalogue, as it is now.</summary>
    long Version { get; }

    /// <summary>What the networks' own actors have reported.</summary>
    ReportedNetworks Networks { get; }

    RegistrySnapshot Snapshot { get; }

    IActorRef Self { get; }

    ILoggingAdapter Log { get; }

    /// <summary>The actor of a network, started if need be.</summary>
    IActorRef Network(NetworkId network);

    /// <summary>
    /// Decides a command. <paramref name="then"/> runs once the events are on disk, with null or the refusal.
    /// </summary>
    void Decide(RegistryCommand command, Action<Refusal?> then);

    /// <summary>Sends the catalogue to every host, if there is something new.</summary>
    void Publish();

    /// <summary>Publishes the catalogue and handles the requests that were deferred during a merge.</summary>
    void Resume();
}

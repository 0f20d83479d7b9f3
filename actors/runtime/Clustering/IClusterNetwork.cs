using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>The view of <see cref="NetworkActor"/> used by the helpers that run inside it.</summary>
internal interface IClusterNetwork
{
    NetworkId Id { get; }

    /// <summary>The persisted state.</summary>
    NetworkState State { get; }

    /// <summary>
    /// Decides a command. <paramref name="then"/> runs once the events are on disk, with null or the refusal.
    /// </summary>
    void Decide(NetworkCommand command, Action<Refusal?> then);

    /// <summary>Runs a continuation inside the actor when the task completes, without blocking.</summary>
    void ContinueWith<T>(Task<T> task, Action<T> next);

    /// <summary>Replies to a block or address claim.</summary>
    void ReplyToClaim(ClaimBlock claim, Refusal? refusal, IActorRef replyTo);

    /// <summary>Reports the network's state to the registry, which publishes it to all hosts.</summary>
    void NotifyRegistry();

    /// <summary>Frees the removed network's name and replies to the caller.</summary>
    void CompleteRemoval(IActorRef replyTo);
}

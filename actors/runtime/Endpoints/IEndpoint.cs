using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Kernel;

namespace IpvlanActors.Runtime.Endpoints;

/// <summary>The operations that <see cref="EndpointActor"/> exposes to the helpers that run inside it.</summary>
internal interface IEndpoint
{
    EndpointId Id { get; }

    /// <summary>The persisted state.</summary>
    EndpointState State { get; }

    /// <summary>The state including pending writes. Commands are validated against it.</summary>
    EndpointState PendingState { get; }

    /// <summary>
    /// Starts an operation. Requests are stashed until <see cref="CompleteOperation"/> or
    /// <see cref="CompleteRemoval"/>.
    /// </summary>
    void BeginOperation();

    /// <summary>
    /// Decides a command. <paramref name="callback"/> runs once the events are on disk, with null or the refusal.
    /// </summary>
    void Decide(EndpointCommand command, Action<Refusal?> callback);

    /// <summary>Runs the continuation inside the actor when the kernel task completes. Does not block.</summary>
    void ContinueWith(Task<KernelFault?> kernel, Action<KernelFault?> next);

    /// <summary>Replies with the error, or with the endpoint's current state if there is none.</summary>
    void CompleteOperation(IActorRef replyTo, Refusal? refusal);

    /// <summary>Completes a removal: releases the endpoint's addresses, then replies to the caller.</summary>
    void CompleteRemoval(IActorRef replyTo, object reply);
}

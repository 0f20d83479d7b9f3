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
    EndpointState Decided { get; }

    /// <summary>Starts an operation. Requests are stashed until <see cref="Finish"/> or <see cref="End"/>.</summary>
    void Begin();

    /// <summary>
    /// Decides a command. <paramref name="then"/> runs once the events are on disk, with null or the refusal.
    /// </summary>
    void Decide(EndpointCommand command, Action<Refusal?> then);

    /// <summary>Runs the continuation inside the actor when the kernel task completes. Does not block.</summary>
    void Then(Task<KernelFault?> kernel, Action<KernelFault?> next);

    /// <summary>Replies with the error, or with the endpoint's current state if there is none.</summary>
    void Finish(IActorRef asker, Refusal? refusal);

    /// <summary>Completes a removal: releases the endpoint's addresses, then replies to the caller.</summary>
    void End(IActorRef asker, object answer);
}

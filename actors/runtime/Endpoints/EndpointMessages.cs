using System.Collections.Immutable;
using System.Diagnostics;
using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;

namespace IpvlanActors.Runtime.Endpoints;

/// <summary>Joins the endpoint, creating it if necessary. Its addresses are already allocated.</summary>
internal sealed record JoinWithAddresses(JoinEndpoint Command) : INoSerializationVerificationNeeded
{
    public ActivityContext Trace { get; init; }
}

/// <summary>Creates the endpoint if it does not exist. Its addresses are already allocated.</summary>
internal sealed record CreateWithAddresses(CreateEndpoint Command) : INoSerializationVerificationNeeded;

/// <summary>Adopts an existing link by running the commands. Its addresses are already allocated.</summary>
internal sealed record AdoptWithAddresses(ImmutableArray<EndpointCommand> Commands)
    : INoSerializationVerificationNeeded;

/// <summary>
/// Notifies the network that the endpoint was removed. The network releases the addresses, then replies to the caller.
/// </summary>
/// <param name="Reply">An <see cref="EndpointState"/> or a <see cref="Refusal"/>.</param>
internal sealed record EndpointEnded(EndpointId Endpoint, IActorRef ReplyTo, object Reply)
    : INoSerializationVerificationNeeded;

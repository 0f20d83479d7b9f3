using System.Collections.Immutable;
using System.Diagnostics;
using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Endpoints;

namespace IpvlanActors.Runtime.Endpoints;

/// <summary>A request for an endpoint whose addresses are already allocated.</summary>
internal abstract record AdmittedEndpoint(EndpointId Endpoint) : INoSerializationVerificationNeeded;

/// <summary>Joins the endpoint, creating it if necessary.</summary>
internal sealed record JoinWithAddresses(JoinEndpoint Command) : AdmittedEndpoint(Command.Endpoint)
{
    public ActivityContext Trace { get; init; }
}

/// <summary>Creates the endpoint if it does not exist.</summary>
internal sealed record CreateWithAddresses(CreateEndpoint Command) : AdmittedEndpoint(Command.Endpoint);

/// <summary>Records an existing container link that the journal lacks. The commands re-create its endpoint.</summary>
internal sealed record AdoptWithAddresses(EndpointId Endpoint, ImmutableArray<EndpointCommand> Commands)
    : AdmittedEndpoint(Endpoint);

/// <summary>
/// Notifies the network that the endpoint was removed. The network releases the addresses, then passes the result to
/// the sender.
/// </summary>
internal sealed record EndpointEnded(EndpointId Endpoint, Result<EndpointState> Result)
    : INoSerializationVerificationNeeded;

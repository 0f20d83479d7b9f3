using IpvlanActors.Domain.Slaac;
using IpvlanActors.Runtime.Commands;
using IpvlanActors.Runtime.Endpoints;

namespace IpvlanActors.Runtime.Slaac;

/// <summary>Records an endpoint's current SLAAC addresses, unless it has left the namespace. Idempotent.</summary>
/// <param name="Addresses">The addresses, or null if the link has none.</param>
public sealed record RecordSlaacCommand(EndpointId Endpoint, Sandbox Sandbox, SlaacAddresses? Addresses)
    : AdminCommand<EndpointReply>(CommandQueue.Endpoints)
{
    public override Refusal? CheckLimits() => null;

    public override Task<Result<EndpointReply>> Handle(CommandContext context) =>
        context.AskEndpoint(Endpoint, network => new RecordSlaac(network, Endpoint, Sandbox, Addresses));
}

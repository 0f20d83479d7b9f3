namespace IpvlanActors.Runtime;

/// <summary>Records an endpoint's current SLAAC addresses, unless it has left the namespace. Idempotent.</summary>
/// <param name="Addresses">The addresses, or null if the link has none.</param>
public sealed record RecordSlaacCommand(EndpointId Endpoint, Sandbox Sandbox, SlaacAddresses? Addresses)
    : INodeCommand<EndpointReply>;

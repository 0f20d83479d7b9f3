namespace IpvlanActors.Runtime;

/// <summary>
/// Records the names of a runtime's endpoint, which became known or changed after its link was handed over. Idempotent.
/// </summary>
public sealed record NameEndpointCommand(EndpointId Endpoint, EndpointNames Names) : INodeCommand<EndpointReply>;

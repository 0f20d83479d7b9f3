using IpvlanActors.Domain.Endpoints;

namespace IpvlanActors.Domain.ServiceAddresses;

/// <summary>A service address that an endpoint has taken.</summary>
/// <param name="Claim">A number above all claims that its host knew. The highest claim has precedence.</param>
public readonly record struct HeldAddress(Ip Address, long Claim);

/// <summary>An endpoint's part in a service address.</summary>
/// <param name="Claim">The <see cref="HeldAddress.Claim"/>, or 0 unless the endpoint is a holder.</param>
public readonly record struct ServiceRole(Ip Address, long Claim, bool IsReady)
{
    public bool IsHolder => Claim > 0;

    /// <summary>Returns whether a service's name or label selects an endpoint. Pods have Kubernetes Services.</summary>
    public static bool IsMember(EndpointState endpoint, ServiceAddress service) =>
        endpoint is { IsJoined: true, Sandbox.IsHost: false, Names.Pod: "" }
        && (endpoint.Names.Matches(service.Member, endpoint.Name) || endpoint.Names.Labels.Contains(service.Member));
}

/// <summary>An endpoint on any host that is a member or holder of a service address.</summary>
public sealed record ServiceMember(DirectoryEntry Endpoint, ServiceRole Role);

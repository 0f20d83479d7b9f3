using IpvlanActors.Domain.Nat;
using IpvlanActors.Domain.ServiceAddresses;

namespace IpvlanActors.Runtime.ServiceAddresses;

/// <summary>Decides whether a local container could serve a service address.</summary>
internal sealed class MemberReadiness(
    IContainerModels models,
    NetworkSpec spec,
    ServiceAddress service,
    LinkName parent
)
{
    /// <summary>Returns the port to look for in the container. With NAT, the option names the host's port.</summary>
    public ushort? GetPort(EndpointState endpoint) =>
        spec.HasNat && service.Port is { } port && FindPublished(endpoint) is { } published
            ? published.At(port).Port
            : service.Port;

    /// <summary>Returns why the endpoint is not ready, or null if it is.</summary>
    /// <param name="link">The result of its last inspection.</param>
    public string? FindProblem(EndpointState endpoint, MemberLink? link, bool isHolder)
    {
        var id = endpoint.Endpoint;
        var docker = endpoint.IsHandedOver ? models.DockerContainers.Current : null;
        var container = docker?.ByEndpoint.GetValueOrDefault(id);
        var health = container?.Health ?? models.PodmanHealth.Current.GetValueOrDefault(id) ?? "";
        var family = service.Address.Family.Name();
        return !ServiceRole.IsMember(endpoint, service) ? $"it no longer matches '{service.Member}'"
            : link is not { IsUsable: true } ? "its interface is missing, down or has no carrier"
            : container is { IsPaused: true } || health == DirectoryEntry.Paused ? "it is paused"
            : !DirectoryEntry.IsHealthy(health) ? $"its health check reports '{health}'"
            : !spec.HasNat && !link.HasOwnAddress ? $"it has no {family} address of its own"
            : container is { IsStopping: true } ? "it is being stopped"
            : spec.HasNat && FindPublished(endpoint) is null ? $"it does not publish {DescribePort()}"
            : service.Port is not null && link.Listeners.IsEmpty
                ? $"nothing listens on its port {GetPort(endpoint)} for {family}"
            : isHolder ? null
            // These keep a container from taking the address, but are no reason to move it.
            : docker is not null && container is null ? "Docker has not reported its health yet"
            : FindHostProblem();
    }

    /// <summary>
    /// Describes a holder's server that misses the packets for the service address, or returns null. That does not
    /// affect readiness, because servers such as BIND open a socket for an address only once they have it.
    /// </summary>
    public string? FindMisboundServer(EndpointState holder, MemberLink link)
    {
        var own = holder.Addresses.Concat(holder.Slaac?.Primary ?? []).Select(a => a.Address).ToList();
        return (
            from listener in link.Listeners
            group listener.Address by listener.Protocol into sockets
            let targets = spec.HasNat || sockets.Key == PortProtocol.Udp ? own : [service.Address]
            where !sockets.Any(address => address.IsUnspecified || targets.Contains(address))
            select $"its {sockets.Key.ToString().ToUpperInvariant()} server listens only on {sockets.First()}"
        ).FirstOrDefault();
    }

    private string? FindHostProblem()
    {
        if (ServiceAddressOption.IsRouted(spec) && models.IsFenced)
            return "this host advertises no routes";
        var kernel = models.Kernel.Current.Observed;
        var own = kernel.Addresses.Where(a => !a.IsService).ToList();
        if (own.Exists(a => a.Address.Address == service.Address))
            return "this host has the address as its own";
        var index = kernel.Link(parent)?.Index;
        return spec.HasNat && !own.Exists(a => a.LinkIndex == index && a.Address.Prefix.Contains(service.Address))
            ? $"the address is outside the subnets of this host's {parent}"
            : null;
    }

    private string DescribePort() => service.Port is { } port ? $"port {port}" : "any port";

    private PublishedPort? FindPublished(EndpointState endpoint) =>
        endpoint
            .Spec.Published?.All.Where(p => p.Covers(service.Address))
            .Where(p => service.Port is not { } port || p.Contains(port))
            .Cast<PublishedPort?>()
            .FirstOrDefault();
}

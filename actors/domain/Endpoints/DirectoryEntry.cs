using IpvlanActors.Domain.ServiceAddresses;
using IpvlanActors.Domain.Slaac;

namespace IpvlanActors.Domain.Endpoints;

/// <summary>An endpoint as its host publishes it to the cluster.</summary>
/// <param name="Network">The ID under which the local catalogue lists the network.</param>
/// <param name="Name">The endpoint's own name, which is unique within its network and host.</param>
/// <param name="IsJoined">Whether the endpoint is connected to a container. It holds its addresses either way.</param>
public sealed record DirectoryEntry(
    HostId Host,
    EndpointId Endpoint,
    NetworkId Network,
    string Name,
    EndpointNames Names,
    ValueList<InterfaceAddress> Addresses,
    bool IsJoined
)
{
    /// <summary>Whether the endpoint is joined, but its link is missing or unusable.</summary>
    public bool IsDegraded { get; init; }

    /// <summary>The result of the container's health check, or empty if it has none.</summary>
    public string Health { get; init; } = "";

    /// <summary>
    /// The <see cref="SlaacAddresses.Secondary"/> addresses, which are only listed. DNS does not serve them and the
    /// audit ignores them, because a link-local address may exist once on every LAN.
    /// </summary>
    public ValueList<InterfaceAddress> SecondaryAddresses { get; init; }

    /// <summary>The service addresses that the endpoint holds, or that it could take.</summary>
    public ValueList<ServiceRole> Services { get; init; }

    /// <summary>The MAC address of a macvlan link, or empty.</summary>
    public string Mac { get; init; } = "";

    /// <summary>The first <see cref="MaxPorts"/> published ports, which are only listed.</summary>
    public ValueList<string> Ports { get; init; }

    public const int MaxPorts = 16;

    public IEnumerable<InterfaceAddress> AllAddresses => Addresses.Concat(SecondaryAddresses);

    /// <summary>The name to show in listings.</summary>
    public string DisplayName => Names.GetDisplayName(Name);

    /// <summary>The runtimes' status of a frozen container, which is also the health of such a Podman member.</summary>
    public const string Paused = "paused";

    /// <summary>Returns whether a container with this result of its health check can be ready.</summary>
    public static bool IsHealthy(string health) => health is "" or "healthy";

    /// <param name="bootId">The host's current boot. A join from an earlier boot has no container any more.</param>
    public static DirectoryEntry From(HostId host, EndpointState endpoint, string bootId) =>
        new(
            host,
            endpoint.Endpoint,
            endpoint.Network,
            endpoint.Name,
            endpoint.Names,
            endpoint.Addresses.AddRange(endpoint.Slaac?.Primary ?? []),
            endpoint.IsJoined && endpoint.Sandbox?.BootId == bootId
        )
        {
            Mac = endpoint.Spec.Mac ?? "",
            SecondaryAddresses = endpoint.Slaac?.Secondary ?? [],
            Services = [.. endpoint.GetHeldAddresses(bootId).Select(h => new ServiceRole(h.Address, h.Claim, false))],
        };

    /// <summary>Returns the entry with the endpoint's <see cref="Ports"/>.</summary>
    public DirectoryEntry WithPorts(EndpointState endpoint) =>
        this with
        {
            Ports = [.. endpoint.Spec.Published?.All.Take(MaxPorts).Select(p => p.ToString()) ?? []],
        };

    /// <summary>Returns the entry of a container without IPv6, whose IPv6 addresses are only listed.</summary>
    public DirectoryEntry WithUnusedIpv6() =>
        this with
        {
            Addresses = [.. Addresses.Where(a => a.Address.IsV4)],
            SecondaryAddresses = [.. Addresses.Where(a => a.Address.IsV6), .. SecondaryAddresses],
        };

    /// <summary>Returns the entry with a role for each of its network's service addresses that concerns it.</summary>
    /// <param name="isReady">Returns whether the endpoint could serve an address. Null if irrelevant.</param>
    public DirectoryEntry WithServices(EndpointState endpoint, NetworkSpec? spec, Func<Ip, bool>? isReady = null) =>
        spec is not { HasServiceAddresses: true } && Services.IsEmpty
            ? this
            : this with
            {
                Services =
                [
                    .. from service in ServiceAddressOption.GetAll(IsJoined ? spec : null)
                    let claim = Services.FirstOrDefault(s => s.Address == service.Address).Claim
                    where claim > 0 || ServiceRole.IsMember(endpoint, service)
                    select new ServiceRole(service.Address, claim, isReady?.Invoke(service.Address) == true),
                ],
            };
}

/// <param name="Entry">The endpoint as it is now, or null if its host no longer publishes it.</param>
public readonly record struct DirectoryChange(HostId Host, EndpointId Endpoint, DirectoryEntry? Entry);

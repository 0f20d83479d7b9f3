using IpvlanActors.Domain.Slaac;

namespace IpvlanActors.Domain.Kernel;

/// <summary>The desired configuration of an endpoint's ipvlan or macvlan link.</summary>
/// <param name="Name">The interface name inside the container, such as <c>eth0</c>.</param>
/// <param name="Parent">A link of the host's own namespace, unless <see cref="IsParentInSandbox"/>.</param>
/// <param name="Mtu">The MTU, or null to inherit the parent's.</param>
/// <param name="Addresses">The addresses, in assignment order. IPv6 duplicate address detection is disabled.</param>
/// <param name="Routes">The routes to add. The kernel adds connected routes automatically.</param>
public sealed record Slave(
    NetworkId Network,
    EndpointId Endpoint,
    Sandbox Sandbox,
    LinkName Name,
    LinkName Parent,
    LinkType Type,
    int? Mtu,
    ImmutableArray<InterfaceAddress> Addresses,
    ImmutableArray<Route> Routes
)
{
    /// <summary>
    /// Default routes taken over from endpoints that left the sandbox. Each is added only if no such route exists.
    /// </summary>
    public ImmutableArray<Route> InheritedRoutes { get; init; } = [];

    /// <summary>Other endpoints' default routes to delete before adding this endpoint's.</summary>
    public ImmutableArray<Route> DisplacedRoutes { get; init; } = [];

    /// <summary>The MTU of the link's routes, or 0 to use the link's. See <see cref="LimitRoutes"/>.</summary>
    public int RouteMtu { get; init; }

    /// <summary>The parent is a link of the sandbox itself.</summary>
    public bool IsParentInSandbox { get; init; }

    /// <summary>
    /// The options given when the container was connected. <see cref="Routes"/> already reflects them.
    /// </summary>
    public EndpointSpec Spec { get; init; } = EndpointSpec.Default;

    public string Alias => Ownership.SlaveAlias(Network, Endpoint);

    public LinkName TemporaryName => Ownership.TemporaryName(Endpoint);

    /// <summary>The autoconfiguration settings, or null if the network does not use SLAAC.</summary>
    public SlaacSettings? Slaac { get; init; }

    /// <summary>Whether IPv6 stays as the container sets it, although ipvland assigns no IPv6 address.</summary>
    public bool KeepsIpv6 { get; init; }

    /// <summary>Whether the link forms no addresses from router advertisements.</summary>
    public bool IgnoresPrefixes { get; init; }

    /// <summary>Whether the link needs IPv6. Otherwise it is disabled, unless <see cref="KeepsIpv6"/> is set.</summary>
    public bool HasIpv6 => Slaac is not null || Addresses.Any(a => a.Address.IsV6);
}

/// <summary>
/// A network namespace that an endpoint joined, identified by inode and boot ID because paths and PIDs are reused.
/// Inodes are also reused once a namespace is destroyed, so a match by inode alone must be confirmed by the link's
/// alias.
/// </summary>
/// <param name="Path">
/// The namespace's path, such as <c>/run/netns/x</c>, <c>/proc/PID/ns/net</c>, <c>/run/docker/netns/x</c>.
/// </param>
/// <param name="Inode">st_ino of the namespace (nsfs).</param>
/// <param name="BootId">/proc/sys/kernel/random/boot_id when the namespace was created.</param>
public sealed record Sandbox(string Path, ulong Inode, string BootId)
{
    /// <summary>The namespace that ipvland is in.</summary>
    public const string HostPath = "/proc/self/ns/net";

    public bool IsHost => Path == HostPath;
}

/// <summary>
/// An endpoint's link that a container runtime moves from the host namespace into the container, configures, and later
/// moves back. Its alias identifies it in either namespace.
/// </summary>
/// <param name="Parent">A link of the host's own namespace.</param>
/// <param name="Mtu">The MTU, or null to inherit the parent's.</param>
public sealed record RuntimeLink(NetworkId Network, EndpointId Endpoint, LinkName Parent, LinkType Type, int? Mtu)
{
    public EndpointSpec Spec { get; init; } = EndpointSpec.Default;

    public string Alias => Ownership.SlaveAlias(Network, Endpoint);

    public LinkName Name => Ownership.TemporaryName(Endpoint);
}

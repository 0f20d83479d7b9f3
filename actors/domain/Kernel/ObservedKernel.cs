using IpvlanActors.Domain.Encryption;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Domain.ServiceAddresses;

namespace IpvlanActors.Domain.Kernel;

/// <summary>A snapshot of the kernel state in the host namespace and the requested sandboxes.</summary>
public sealed record ObservedKernel(
    ImmutableArray<ObservedLink> Links,
    ImmutableArray<ObservedAddress> Addresses,
    ImmutableArray<Route> Routes,
    ImmutableArray<ObservedSandbox> Sandboxes
)
{
    /// <summary>The fully configured tunnels, or null if the tunnel link does not exist.</summary>
    public HostTunnels? Tunnels { get; init; }

    /// <summary>The state of encryption, or null if its link does not exist.</summary>
    public HostEncryption? Encryption { get; init; }

    /// <summary>The result of <see cref="IKernel.ListTables"/>. Only a scan of the containers reads it.</summary>
    public ImmutableArray<string> Tables { get; init; } = [];

    /// <summary>The policy rules that ipvland added.</summary>
    public ImmutableArray<PolicyRule> Rules { get; init; } = [];

    /// <summary>
    /// The main table's IPv6 routes that ipvland did not add, with one entry per next hop. They are read only while
    /// ipvland has IPv6 routes of its own.
    /// </summary>
    public ImmutableArray<Route> ForeignRoutes { get; init; } = [];

    /// <summary>The result of <see cref="INatKernel.ReadNat"/>, or null if the table was not read.</summary>
    public NatRules? Nat { get; init; }

    /// <summary>The complete private links. <see cref="Addresses"/> omits those of their gateways.</summary>
    public ImmutableArray<PrivateLink> PrivateLinks { get; init; } = [];

    public ImmutableArray<GatewayNeighbour> GatewayNeighbours { get; init; } = [];

    /// <summary>The results of <see cref="IServiceKernel.ObserveServices"/>, without the host's own bindings.</summary>
    public ServiceObjects Services { get; init; } = ServiceObjects.None;

    public static ObservedKernel Empty { get; } = new([], [], [], []);

    public ObservedLink? Link(LinkName name) => Links.FirstOrDefault(l => l.Name == name);

    public ObservedLink? Link(int index) => Links.FirstOrDefault(l => l.Index == index);

    /// <summary>Finds a link by name or alternative name.</summary>
    public ObservedLink? FindLinkByAnyName(string name) =>
        Links.FirstOrDefault(l => l.Name.Value == name)
        ?? Links.FirstOrDefault(l => l.AltNames.Length > 0 && l.AltNames.Split(' ').Contains(name));

    /// <summary>
    /// Returns the bridge, bond, team or Open vSwitch that intercepts a link's packets before ipvlan, or null. VRFs are
    /// ignored because they only select a routing table.
    /// </summary>
    public ObservedLink? FindMaster(ObservedLink link) =>
        link.MasterIndex != 0 && Link(link.MasterIndex) is { Kind: not "vrf" } master ? master : null;
}

/// <summary>A kernel link, whether or not ipvland manages it.</summary>
/// <param name="Kind">
/// IFLA_INFO_KIND (<c>dummy</c>, <c>vlan</c>, <c>ipvlan</c>, <c>veth</c>); empty for a device without one.
/// </param>
/// <param name="ParentIndex">
/// IFLA_LINK: the base of a VLAN, the parent of a slave (an index of that namespace); 0 for none.
/// </param>
/// <param name="Running">IFF_LOWER_UP: carrier.</param>
public sealed record ObservedLink(
    int Index,
    LinkName Name,
    string Kind,
    string Alias,
    int ParentIndex,
    int Mtu,
    bool Up,
    bool Running,
    VlanId? Vlan,
    IpvlanMode? Mode,
    IpvlanFlag? Flag
)
{
    public bool IsLoopback { get; init; }

    /// <summary>Whether this is a Wi-Fi interface. Known only for the host's links.</summary>
    public bool IsWireless { get; init; }

    /// <summary>The mode and flag that an ipvlan link shares with its siblings, or null for any other link.</summary>
    public LinkType.Ipvlan? SharedMode => Mode is { } mode ? new(mode, Flag ?? IpvlanFlag.Bridge) : null;

    public bool IsIpvlan => Kind is "ipvlan" or "ipvtap";

    public bool IsMacvlan => Kind is "macvlan" or "macvtap";

    /// <summary>Whether the hardware type is ARPHRD_ETHER, unlike that of tun, WireGuard or InfiniBand links.</summary>
    public bool IsEthernet { get; init; } = true;

    /// <summary>The MAC address in <c>ip link</c> format, or empty if there is none.</summary>
    public string Mac { get; init; } = "";

    /// <summary>The alternative names (<c>ip link property add altname</c>), separated by spaces.</summary>
    public string AltNames { get; init; } = "";

    /// <summary>IFLA_MASTER: the bridge, bond, team or VRF that it is a port of; 0 for none.</summary>
    public int MasterIndex { get; init; }
}

/// <summary>An address in the host namespace, which may be link-local.</summary>
public sealed record ObservedAddress(int LinkIndex, InterfaceAddress Address)
{
    /// <summary>IFA_F_TENTATIVE: duplicate address detection is in progress or has failed.</summary>
    public bool Tentative { get; init; }

    /// <summary>IFA_F_DADFAILED: the address is a duplicate, and remains tentative.</summary>
    public bool IsDuplicate { get; init; }

    /// <summary>
    /// Whether the kernel prefers another address: this one is secondary (IFA_F_SECONDARY), an IPv6 privacy address
    /// (IFA_F_TEMPORARY) or deprecated (IFA_F_DEPRECATED).
    /// </summary>
    public bool Secondary { get; init; }

    /// <summary>Whether ipvland has added it as a <see cref="ServiceBinding"/>.</summary>
    public bool IsService { get; init; }

    /// <summary>Whether its lifetime is limited, as with DHCP and SLAAC.</summary>
    public bool IsDynamic { get; init; }

    /// <summary>Whether keepalived has recorded that it added the address, which it does since Linux 5.18.</summary>
    public bool IsFromKeepalived { get; init; }

    /// <summary>Whether it probably moves between hosts. A static /32 or /128 is usually such an address.</summary>
    public bool MayFloat => IsService || IsFromKeepalived || (Address.Prefix.IsSingle && !IsDynamic);
}

/// <summary>A container's network namespace and the ipvland links in it.</summary>
/// <param name="Exists">
/// Whether the path still refers to this namespace. Even if false, links are listed when another path reaches the
/// namespace, and their endpoints are then still alive.
/// </param>
public sealed record ObservedSandbox(Sandbox Sandbox, bool Exists, ImmutableArray<ObservedSlave> Slaves)
{
    /// <summary>The path through which the namespace was opened.</summary>
    public string Path { get; init; } = Sandbox.Path;

    /// <summary>Links that ipvland does not manage, excluding loopback. Usually empty.</summary>
    public ImmutableArray<ObservedLink> UnmanagedLinks { get; init; } = [];

    /// <summary>
    /// The link in <see cref="UnmanagedLinks"/> that has the default route (IPv4 preferred), or null.
    /// </summary>
    public LinkName? DefaultLink { get; init; }

    /// <summary>The main table's routes through <see cref="UnmanagedLinks"/>.</summary>
    public ImmutableArray<Route> UnmanagedRoutes { get; init; } = [];

    public ObservedLink? Link(LinkName name) =>
        UnmanagedLinks.Concat(Slaves.Select(s => s.Link)).FirstOrDefault(l => l.Name == name);
}

/// <summary>An ipvland slave in a sandbox, identified by alias or temporary name, with its configuration.</summary>
/// <param name="Routes">The link's routes in all tables, excluding kernel-generated routes.</param>
/// <param name="Ipv6">False if net.ipv6.conf.LINK.disable_ipv6 is 1.</param>
public sealed record ObservedSlave(
    ObservedLink Link,
    ImmutableArray<InterfaceAddress> Addresses,
    ImmutableArray<Route> Routes,
    bool Ipv6
)
{
    /// <summary>The limits set by ipvland, or null. Third-party limits are ignored.</summary>
    public Bandwidth? Bandwidth { get; init; }

    /// <summary>The distinct MTUs of the routes that <see cref="LimitRoutes"/> applies to, with 0 for none.</summary>
    public ImmutableArray<int> RouteMtus { get; init; } = [];
}

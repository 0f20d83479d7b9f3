using System.Text.Json.Serialization;
using IpvlanActors.Domain.Encryption;
using IpvlanActors.Domain.Macvlan;
using IpvlanActors.Domain.ServiceAddresses;

namespace IpvlanActors.Domain.Networks;

/// <summary>
/// A validated network definition, built by <see cref="NetworkSpecReader"/> from a <see cref="NetworkRequest"/>. The
/// registry may add a default subnet.
/// </summary>
/// <param name="Parents">Which link is the parent, per host.</param>
/// <param name="Subnets">The subnets in request order, preceded by any that was allocated from a default pool.</param>
/// <param name="WantsDefaultSubnet">
/// No IPv4 subnet was given and IPv4 is on: the registry adds one from its pools.
/// </param>
/// <param name="Settings">Additional settings parsed from the options.</param>
/// <param name="Options">The options as the user entered them.</param>
public sealed record NetworkSpec(
    string Name,
    IpvlanMode Mode,
    IpvlanFlag Flag,
    bool Internal,
    ParentChoice Parents,
    ImmutableArray<SubnetSpec> Subnets,
    bool WantsDefaultSubnet,
    NetworkSettings Settings,
    ImmutableSortedDictionary<string, string> Options,
    ImmutableSortedDictionary<string, string> Labels
)
{
    /// <summary>The number of updates since the network was created.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long Revision { get; init; }

    /// <summary>
    /// The term of the registry that accepted this revision, or 0 if it is unknown. Equality ignores it, because a
    /// stored copy of the same revision can lack it.
    /// </summary>
    [JsonIgnore]
    public long Term { get; init; }

    /// <summary>Whether each container has its own MAC address on the LAN, as <c>link=macvlan</c> requests.</summary>
    [JsonIgnore]
    public bool HasOwnMacs => MacvlanOptions.IsUsed(Options);

    /// <summary>The type of the containers' links in the kernel.</summary>
    [JsonIgnore]
    public LinkType LinkType =>
        ParentLinkType ?? new LinkType.Macvlan(SiblingsPassHost ? MacvlanMode.Private : MacvlanMode.Bridge);

    /// <summary>The type of the links on the parent, or null with NAT, which has none there.</summary>
    [JsonIgnore]
    public LinkType? ParentLinkType => GetParentLinkType(Options, Mode, Flag);

    /// <summary>Whether containers on the network get a DNS server for the names of containers.</summary>
    [JsonIgnore]
    public bool HasDns => NetworkOptions.Dns.IsEnabled(Options);

    /// <summary>Whether the network's labelled containers are listed on the discovery socket.</summary>
    [JsonIgnore]
    public bool HasDiscovery => NetworkOptions.Discovery.IsEnabled(Options);

    [JsonIgnore]
    public bool HasServiceAddresses => Options.ContainsKey(ServiceAddressOption.Key);

    /// <summary>Whether hosts masquerade the network's outbound traffic and forward published ports to it.</summary>
    [JsonIgnore]
    public bool HasNat => NetworkOptions.Nat.IsEnabled(Options);

    /// <summary>
    /// Whether hosts without endpoints advertise a next hop too. That is the default with NAT, where every host is a
    /// client of the containers and needs its peers to accept its tunnel.
    /// </summary>
    [JsonIgnore]
    public bool IsAlwaysAdvertised =>
        Settings.OriginateAlways || (HasNat && NetworkOptions.Originate.GetRawValue(Options) is null);

    /// <summary>Whether each endpoint leases its IPv4 address from a DHCP server.</summary>
    [JsonIgnore]
    public bool UsesDhcp => LanAddressing.IsUsed(Options, IpFamily.V4);

    /// <summary>Whether containers configure their IPv6 addresses from router advertisements.</summary>
    [JsonIgnore]
    public bool UsesSlaac => LanAddressing.IsUsed(Options, IpFamily.V6);

    /// <summary>Whether hosts probe for other devices that use the network's addresses.</summary>
    [JsonIgnore]
    public bool ProbesAddresses => NetworkOptions.AddressProbe.IsEnabled(Options);

    /// <summary>Whether the network uses a dummy link, with no default route and no routes to peers.</summary>
    public bool IsIsolated => (Internal || Parents.IsNone) && !HasNat;

    /// <summary>
    /// Whether hosts advertise routes to their address blocks. False if the parent link is inside a container, because
    /// that link's connectivity is unknown.
    /// </summary>
    public bool IsRouted => Mode != IpvlanMode.L2 && !IsIsolated && !Parents.InContainer;

    /// <summary>Whether the network provides a container's default route if no other network does.</summary>
    public bool WantsDefaultRoute => NetworkOptions.DefaultRoute.IsEnabled(Options);

    /// <summary>
    /// Whether each host with containers on the network gets an ipvlan link of its own, so that it can reach them.
    /// </summary>
    public bool HasHostAccess => NetworkOptions.HostAccess.IsEnabled(Options);

    /// <summary>How traffic reaches hosts behind a router, or null to use each host's setting.</summary>
    public BetweenRacks? BetweenRacks =>
        Enum.TryParse<BetweenRacks>(NetworkOptions.BetweenRacks.GetValue(Options), ignoreCase: true, out var mode)
            ? mode
            : null;

    /// <summary>Whether traffic to hosts on the same segment uses the tunnel too.</summary>
    [JsonIgnore]
    public bool AlwaysTunnels => NetworkOptions.WithinRack.GetValue(Options) == "tunnel";

    /// <summary>Whether traffic between hosts passes through WireGuard.</summary>
    [JsonIgnore]
    public bool IsEncrypted => EncryptionOption.Option.IsEnabled(Options);

    /// <summary>Whether the NAT containers of one host talk through that host, as kube-proxy requires.</summary>
    private bool SiblingsPassHost =>
        NetworkOptions.Flag.GetRawValue(Options) == "vepa" || Labels.ContainsKey(NatDefinition.PodNetworkLabel);

    /// <summary>Returns the size of the largest packet that a container sends if no MTU is configured.</summary>
    public int GetDefaultMtu(int parentMtu) => IsEncrypted ? EncryptionOption.GetMtu(parentMtu) : parentMtu;

    public IEnumerable<SubnetSpec> GetSubnets(IpFamily family) => Subnets.Where(s => s.Prefix.Family == family);

    public SubnetSpec? FindSubnet(Ip address) => Subnets.FirstOrDefault(s => s.Prefix.Contains(address));

    /// <summary>
    /// Returns whether this definition from the registry replaces a host's. Both have the same revision if two
    /// registries updated the network independently.
    /// </summary>
    public bool Supersedes(NetworkSpec local) => Revision > 0 && Revision >= local.Revision && !Equals(local);

    /// <summary>Orders different definitions by term, and by revision if the terms are equal or unknown.</summary>
    public bool IsNewerThan(NetworkSpec other) =>
        Term > 0 && other.Term > 0 && Term != other.Term
            ? Term > other.Term && !Equals(other)
            : Revision > other.Revision;

    /// <summary>Returns a definition that creates an equal network.</summary>
    public NetworkRequest ToRequest() =>
        new()
        {
            Name = Name,
            Subnets = [.. Subnets.Select(s => s.Prefix.ToString())],
            Gateways = NetworkOptions.IsGatewayDisabled(Options)
                ? []
                : [.. Subnets.Where(s => s.Gateway is not null).Select(s => $"{s.Gateway}").Distinct()],
            Ranges = [.. Subnets.Where(s => s.Range is not null).Select(s => $"{s.Range}")],
            AuxAddresses =
            [
                .. Subnets.SelectMany(s => s.AuxAddresses, (_, r) => KeyValuePair.Create(r.Key, $"{r.Value}")),
            ],
            Internal = Internal,
            Ipv4 = WantsDefaultSubnet || UsesDhcp || GetSubnets(IpFamily.V4).Any(),
            Ipv6 = GetSubnets(IpFamily.V6).Any(),
            Options = Options,
            Labels = Labels,
        };

    public bool Equals(NetworkSpec? other) =>
        ReferenceEquals(this, other)
        || (
            other is not null
            && Name == other.Name
            && Revision == other.Revision
            && Mode == other.Mode
            && Flag == other.Flag
            && Internal == other.Internal
            && Parents.Equals(other.Parents)
            && Subnets.SequenceEqual(other.Subnets)
            && WantsDefaultSubnet == other.WantsDefaultSubnet
            && Settings == other.Settings
            && Options.SequenceEqual(other.Options)
            && Labels.SequenceEqual(other.Labels)
        );

    public override int GetHashCode() => Name.GetHashCode(StringComparison.Ordinal);

    internal static LinkType? GetParentLinkType(
        ImmutableSortedDictionary<string, string> options,
        IpvlanMode mode,
        IpvlanFlag flag
    ) =>
        NetworkOptions.Nat.IsEnabled(options) ? null
        : MacvlanOptions.IsUsed(options) ? new LinkType.Macvlan((MacvlanMode)flag)
        : new LinkType.Ipvlan(mode, flag);
}

/// <summary>
/// The options that the stored and replicated formats also hold in parsed form. Do not add to them: read a new option
/// from <see cref="NetworkSpec.Options"/>.
/// </summary>
/// <param name="Mtu">The MTU, or null to inherit the parent's.</param>
/// <param name="BlockLength4">The prefix length of IPv4 blocks, or null to derive it from the subnet size.</param>
/// <param name="OriginateAlways">
/// Whether a host advertises its blocks even when it has no endpoints on the network.
/// </param>
public sealed record NetworkSettings(
    int? Mtu = null,
    int? BlockLength4 = null,
    int? BlockLength6 = null,
    bool OriginateAlways = false
)
{
    public static NetworkSettings Default { get; } = new();
}

/// <summary>One subnet of a network.</summary>
/// <param name="Gateway">
/// The gateway, which is always reserved but is a next hop only in L2. Null with <c>gateway=none</c> or if the subnet
/// is too small.
/// </param>
/// <param name="Range">The range for automatic allocation, or null for the whole subnet.</param>
/// <param name="Reserved">The reservations by name: <see cref="AuxAddresses"/> and service addresses.</param>
/// <param name="IsDefault">Whether the subnet was allocated from a default pool.</param>
public sealed record SubnetSpec(
    Prefix Prefix,
    Ip? Gateway,
    AddressRange? Range,
    ImmutableSortedDictionary<string, Ip> Reserved,
    bool IsDefault
)
{
    /// <summary>
    /// The first address that an endpoint may have: not the network address, not the subnet-router anycast.
    /// </summary>
    public Ip FirstUsable => Prefix.HostBits <= 1 ? Prefix.First : Prefix.First.Offset(1);

    /// <summary>The last assignable address, which excludes the IPv4 broadcast address.</summary>
    public Ip LastUsable => Prefix.Family == IpFamily.V6 || Prefix.HostBits <= 1 ? Prefix.Last : Prefix.Last.Previous();

    /// <summary>The --aux-address reservations by name.</summary>
    [JsonIgnore]
    public ImmutableSortedDictionary<string, Ip> AuxAddresses => Reserved.RemoveRange(Reserved.Keys.Where(IsService));

    public bool IsUsable(Ip address) => address >= FirstUsable && address <= LastUsable;

    /// <summary>Describes what an address is reserved for, or returns null if it is not reserved.</summary>
    public string? DescribeReservation(Ip address)
    {
        if (address == Gateway)
            return "the gateway";
        foreach (var (name, reserved) in Reserved)
        {
            if (reserved == address)
                return IsService(name) ? "a service address" : $"auxiliary address '{name}'";
        }

        return null;
    }

    /// <summary>Counts the reserved addresses in an inclusive range.</summary>
    public int CountReserved(Ip first, Ip last)
    {
        var count = Gateway is { } gateway && gateway >= first && gateway <= last ? 1 : 0;
        return Reserved.IsEmpty
            ? count
            : count + Reserved.Values.Distinct().Count(a => a != Gateway && a >= first && a <= last);
    }

    public bool Equals(SubnetSpec? other) =>
        other is not null
        && Prefix == other.Prefix
        && Gateway == other.Gateway
        && Range == other.Range
        && IsDefault == other.IsDefault
        && Reserved.SequenceEqual(other.Reserved);

    public override int GetHashCode() => Prefix.GetHashCode();

    private static bool IsService(string name) =>
        name.StartsWith(ServiceAddressOption.ReservationPrefix, StringComparison.Ordinal);
}

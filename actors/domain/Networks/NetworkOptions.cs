using IpvlanActors.Domain.Encryption;
using IpvlanActors.Domain.Macvlan;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Domain.Runtimes;
using IpvlanActors.Domain.ServiceAddresses;

namespace IpvlanActors.Domain.Networks;

/// <summary>
/// Declares all network options. Parsing, <c>ipvlanctl network create --help</c>, shell completion, the documented
/// option table, the API description and request comparison all derive from these entries.
/// </summary>
/// <remarks>
/// The journal, the cluster and every API carry options as text in <see cref="NetworkSpec.Options"/>, so a new option
/// needs no schema or mapping. Declare it here, add it to <see cref="All"/> and to the CNI plugin's
/// <c>NetworkOptionKeys</c>, and read it where it takes effect: <c>NetworkOptions.Dns.IsEnabled(spec.Options)</c>.
/// </remarks>
public static class NetworkOptions
{
    /// <summary>64 addresses per block: about one route per busy host, with few addresses left unused.</summary>
    public const int BlockLength4 = 26;

    public const int BlockLength6 = 122;

    /// <summary>The value of <see cref="Gateway"/> for a network without a gateway.</summary>
    public const string None = "none";

    public const string OnLink = "onlink";

    public static NetworkOption Parent { get; } =
        new(
            "parent",
            "Host interface that connects containers to your network, or with NAT to the other hosts. Give a name such "
                + "as eth0, auto for the interface of the default route, or a subnet in which the interface has an "
                + "address. A suffix selects a VLAN, which is created if missing: eth0.20, auto.20 or 192.0.2.0/24.20"
        )
        {
            Effect = ChangeEffect.RequiresNoEndpoints,
            Placeholder = "LINK",
            DefaultText = "auto with NAT, and otherwise none, for an isolated network",
            ValidateText = CheckLink,
        };

    public static NetworkOption ParentAt { get; } =
        new("parent@HOST", "Parent interface override for the named host")
        {
            Effect = ChangeEffect.RequiresNoEndpoints,
            Placeholder = "LINK",
            DefaultText = "the value of parent",
            ValidateText = (name, value) =>
                name.EndsWith('@') || value.Length == 0
                    ? new(
                        RefusalCodes.OptionInvalid,
                        $"invalid option {name}={value}. Use parent@HOST=LINK with a host name and an interface on "
                            + "that host."
                    )
                    : CheckLink(name, value),
        };

    public static NetworkOption ParentIn { get; } =
        new("parent_in", "Whether the parent interface is on the host or already exists inside each container")
        {
            Effect = ChangeEffect.RequiresNoEndpoints,
            Values = ["host", "container"],
            Default = "host",
        };

    public static NetworkOption Mode { get; } =
        new(
            "ipvlan_mode",
            "How containers are connected without NAT: l2 puts them on the parent's LAN, l3 routes a separate subnet "
                + "between the hosts, and l3s is l3 with the host's netfilter rules applied. With NAT, l3 and l3s are "
                + "accepted and have no effect"
        )
        {
            Effect = ChangeEffect.RequiresNoEndpoints,
            Values = ["l2", "l3", "l3s"],
            Synonyms = [("", "l2")],
            Default = "l2",
            NatValues = ["l3", "l3s"],
            // Hosts of version 1.2 derive these defaults for NAT, and read the result from the stored definition.
            DefaultFor = options =>
                NatDefinition.ImpliesL3(options) ? "l3"
                : Nat!.IsEnabled(options) ? "l3s"
                : "l2",
            FormatError = value =>
                $"requested ipvlan mode '{value}' is not valid, 'l2' mode is the ipvlan driver default",
        };

    public static NetworkOption Flag { get; } =
        new(
            "ipvlan_flag",
            "Traffic between containers on the same parent: bridge delivers it directly, private blocks it, and vepa "
                + "sends it through the external switch, or through the host with NAT"
        )
        {
            Effect = ChangeEffect.RequiresNoEndpoints,
            Values = ["bridge", "private", "vepa"],
            Synonyms = [("", "bridge")],
            Default = "bridge",
            DefaultFor = options =>
                MacvlanOptions.IsUsed(options) ? MacvlanOptions.Mode.GetValue(options)
                : NatDefinition.ImpliesL3(options) ? "vepa"
                : "bridge",
            NatValues = ["bridge", "vepa"],
            FormatError = value =>
                $"requested ipvlan flag '{value}' is not valid, 'bridge' is the ipvlan driver default",
        };

    public static NetworkOption Addresses { get; } =
        new("addresses", "Source of IPv4 addresses: the network's subnets (static), or the LAN's DHCP server (dhcp)")
        {
            Effect = ChangeEffect.Never,
            Values = ["static", "dhcp"],
            Default = "static",
        };

    public static NetworkOption Addresses6 { get; } =
        new("addresses6", "Source of IPv6 addresses: the network's subnets (static), or router advertisements (slaac)")
        {
            Effect = ChangeEffect.RequiresNoEndpoints,
            Values = ["static", "slaac"],
            Default = "static",
        };

    public static NetworkOption Mtu { get; } =
        new("mtu", "MTU of the container interfaces")
        {
            Effect = ChangeEffect.Immediate,
            Aliases = ["com.docker.network.driver.mtu"],
            Range = (68, 65535), // 68 is the kernel's minimum Ethernet MTU.
            DefaultText = "the parent's",
        };

    public static NetworkOption Gateway { get; } =
        new(
            "gateway",
            "Set to none for no gateway (and no default route in L2 mode), or to onlink to allow a --gateway outside "
                + "the subnets, as some hosting providers require"
        )
        {
            Effect = ChangeEffect.RequiresNoEndpoints,
            Values = [None, OnLink],
            DefaultText = "the --gateway address, or the first address of the subnet",
            // May differ from the existing network: the CNI plugin sets gateway=none for a single container when IPAM
            // returns no gateway.
            MustMatch = false,
        };

    public static NetworkOption DefaultRoute { get; } =
        new("default_route", "Whether containers get their default route from this network")
        {
            Effect = ChangeEffect.RequiresNoEndpoints,
            Values = ["yes", "no"],
            Default = "yes",
            // With parent_in=container, the tool that created the parent link has already added a default route.
            DefaultFor = options => ParentIn!.GetValue(options) == "container" ? "no" : "yes",
            DefaultText = "yes, but no with parent_in=container",
        };

    public static NetworkOption HostAccess { get; } =
        new("host_access", "Whether a host and its own containers can reach each other without NAT")
        {
            Effect = ChangeEffect.Immediate,
            Values = ["true", "false"],
            Synonyms = [("yes", "true"), ("no", "false")],
            Default = "false",
        };

    public static NetworkOption HostAddress { get; } =
        new(
            HostAddressOption.Key,
            "Addresses of the host_access endpoint, separated by commas. In a cluster, write each as IP@HOST"
        )
        {
            Effect = ChangeEffect.Immediate,
            Placeholder = "IP",
            DefaultText = "the highest free address in the host's blocks",
            ValidateText = HostAddressOption.CheckSyntax,
        };

    public static NetworkOption Nat { get; } =
        new(
            "nat",
            "Whether the network is private, like Docker's bridge: outbound traffic uses the host's address, and "
                + "others reach only published ports. The values full and only mean on"
        )
        {
            Effect = ChangeEffect.RequiresNoEndpoints,
            Values = ["on", "off"],
            Synonyms =
            [
                (CniConventions.FullNat, "on"),
                (CniConventions.OnlyNat, "on"),
                ("true", "on"),
                ("yes", "on"),
                ("false", "off"),
                ("no", "off"),
            ],
            Default = "off",
        };

    public static NetworkOption Dns { get; } =
        new("dns", "Whether containers can resolve the names of containers on all hosts")
        {
            Effect = ChangeEffect.Immediate,
            Values = ["on", "off"],
            Synonyms = [("true", "on"), ("yes", "on"), ("false", "off"), ("no", "off")],
            Default = "off",
            DefaultText = "on in a new NAT network, and otherwise off",
        };

    public static NetworkOption Discovery { get; } =
        new("discovery", "Whether reverse proxies can list the labelled containers of all hosts through a socket")
        {
            Effect = ChangeEffect.Immediate,
            Values = ["on", "off"],
            Synonyms = [("true", "on"), ("yes", "on"), ("false", "off"), ("no", "off")],
            Default = "off",
        };

    public static NetworkOption Repair { get; } =
        new(
            "repair",
            "When changes to a link inside its container are undone: only by 'ipvlanctl endpoint repair' (manual), or "
                + "also automatically within a minute (continuous)"
        )
        {
            Effect = ChangeEffect.Immediate,
            Values = ["manual", "continuous"],
            Default = "manual",
        };

    public static NetworkOption AddressProbe { get; } =
        new("address_probe", "Whether to check that no other device uses an address before allocating it")
        {
            Effect = ChangeEffect.Immediate,
            Values = ["on", "off"],
            Synonyms = [("true", "on"), ("yes", "on"), ("false", "off"), ("no", "off")],
            Default = "on",
        };

    public static NetworkOption Originate { get; } =
        new("originate", "When a host advertises L3 routes: only while it has containers (active), or always")
        {
            Effect = ChangeEffect.Immediate,
            Values = ["active", "always"],
            Default = "active",
            DefaultText = "active, but always with NAT",
        };

    public static NetworkOption BetweenRacks { get; } =
        new(
            "between_racks",
            "How L3 traffic reaches hosts behind a router: through a VXLAN tunnel (tunnel), through the router, which "
                + "must have the routes (routed), or not at all (off)"
        )
        {
            Effect = ChangeEffect.Immediate,
            Values = ["tunnel", "routed", "off"],
            DefaultText = "the ipvland.fabric.between-racks setting, or tunnel if unset",
        };

    public static NetworkOption WithinRack { get; } =
        new(
            "within_rack",
            "How L3 traffic reaches hosts on the same segment: without encapsulation (native), or through the VXLAN "
                + "tunnel, for networks that check source addresses (tunnel)"
        )
        {
            Effect = ChangeEffect.Immediate,
            Values = ["native", "tunnel"],
            Default = "native",
        };

    /// <remarks>Ownership, cooldowns and recovery assume that the blocks of a subnet never overlap.</remarks>
    public static NetworkOption BlockSize { get; } =
        new("block_size", "Prefix length of the IPv4 address blocks allocated to each host")
        {
            Effect = ChangeEffect.Never,
            Range = (1, 32),
            DefaultText = $"{BlockLength4}, longer in small subnets",
        };

    public static NetworkOption BlockSize6 { get; } =
        new("block_size6", "Prefix length of the IPv6 address blocks allocated to each host")
        {
            Effect = ChangeEffect.Never,
            Range = (1, 128),
            DefaultText = $"{BlockLength6}, longer in small subnets",
        };

    /// <summary>The options that most networks need. The help and the manual list them first.</summary>
    public static ImmutableArray<NetworkOption> Common { get; } =
    [Nat, Parent, Mode, MacvlanOptions.Link, Addresses, HostAccess];

    /// <summary>The options that are not <see cref="Common"/>, in the order of <see cref="All"/>.</summary>
    public static IEnumerable<NetworkOption> Advanced => All.Except(Common);

    public static ImmutableArray<NetworkOption> All { get; } =
    [
        Parent,
        Mode,
        Nat,
        Dns,
        Addresses,
        MacvlanOptions.Link,
        HostAccess,
        PolicyOption.Option,
        EncryptionOption.Option,
        Mtu,
        ServiceAddressOption.Option,
        Discovery,
        Addresses6,
        Gateway,
        DefaultRoute,
        HostAddress,
        NatAllowOption.Option,
        HostIpv4Option.Option,
        Flag,
        MacvlanOptions.Mode,
        ParentAt,
        ParentIn,
        AddressProbe,
        Repair,
        Originate,
        BetweenRacks,
        WithinRack,
        BlockSize,
        BlockSize6,
    ];

    /// <summary>Whether <c>gateway=none</c> is set.</summary>
    public static bool IsGatewayDisabled(ImmutableSortedDictionary<string, string> options) =>
        Gateway.GetValue(options) == None;

    /// <returns>The option, or null if the name is unknown.</returns>
    public static NetworkOption? Find(string name) => All.FirstOrDefault(o => o.MatchesName(name));

    private static Refusal? CheckLink(string name, string link) =>
        link switch
        {
            "" => null,
            _ when ParentSelector.Parse(link) is not null => null,
            "lo" => new(
                RefusalCodes.ParentInvalid,
                $"{name}=lo: the loopback interface is not a valid ipvlan parent link. Use an Ethernet interface, or "
                    + "omit the parent to create an isolated network."
            ),
            _ when !LinkName.TryParse(link, out _) => new(
                RefusalCodes.ParentInvalid,
                $"{name}={link}: invalid interface name. It must be 1 to {LinkName.MaxBytes} bytes long and must not "
                    + "contain '/', ':' or whitespace. To select an interface by its address, use a subnet such as "
                    + "192.0.2.0/24."
            ),
            _ => null,
        };
}

using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;

namespace IpvlanActors.Domain.Networks;

/// <summary>
/// Declares all network options. Parsing, <c>ipvlanctl network create --help</c>, shell completion, the documented
/// option table, the API description and request comparison all derive from these entries. Options cannot be changed
/// after a network is created.
/// </summary>
public static class NetworkOptions
{
    /// <summary>64 addresses per block: about one route per busy host, with few addresses left unused.</summary>
    public const int BlockLength4 = 26;

    public const int BlockLength6 = 122;

    /// <summary>This constant and the next are the values of <see cref="Gateway"/>.</summary>
    public const string None = "none";

    public const string OnLink = "onlink";

    public static NetworkOption Parent { get; } =
        new(
            "parent",
            "The host's link that containers share: eth0, a VLAN such as eth0.20, which is created if it is "
                + "missing, or "
                + "auto for the link of the default route"
        )
        {
            Placeholder = "LINK",
            DefaultText = "none, for an isolated network",
            CheckText = CheckLink,
        };

    public static NetworkOption ParentAt { get; } =
        new("parent@HOST", "The parent on this one host")
        {
            Placeholder = "LINK",
            DefaultText = "that of parent",
            CheckText = (name, value) =>
                name.EndsWith('@') || value.Length == 0
                    ? new(
                        RefusalCodes.OptionInvalid,
                        $"{name}={value} is not valid: say parent@HOST=LINK with a host's name and one of its links."
                    )
                    : CheckLink(name, value),
        };

    public static NetworkOption ParentIn { get; } =
        new("parent_in", "Whether the parent is a link of the host or one that each container already has")
        {
            Values = ["host", "container"],
            Default = "host",
        };

    public static NetworkOption Mode { get; } =
        new(
            "ipvlan_mode",
            "l2 switches packets, l3 routes them, also between hosts, and l3s routes them through the host's netfilter"
        )
        {
            Values = ["l2", "l3", "l3s"],
            Synonyms = [("", "l2")],
            Default = "l2",
            Invalid = value => $"requested ipvlan mode '{value}' is not valid, 'l2' mode is the ipvlan driver default",
        };

    public static NetworkOption Flag { get; } =
        new(
            "ipvlan_flag",
            "Containers on one parent reach each other directly with bridge, not at all with private, and through the "
                + "external switch with vepa"
        )
        {
            Values = ["bridge", "private", "vepa"],
            Synonyms = [("", "bridge")],
            Default = "bridge",
            Invalid = value => $"requested ipvlan flag '{value}' is not valid, 'bridge' is the ipvlan driver default",
        };

    public static NetworkOption Mtu { get; } =
        new("mtu", "The MTU of the containers' links")
        {
            OtherNames = ["com.docker.network.driver.mtu"],
            Range = (68, 65535), // 68 is the kernel's minimum Ethernet MTU.
            DefaultText = "the parent's",
        };

    public static NetworkOption Gateway { get; } =
        new(
            "gateway",
            "With none the network has no gateway, and in L2 so no default route; with onlink --gateway may lie "
                + "outside the subnets, as some hosting providers have it"
        )
        {
            Values = [None, OnLink],
            DefaultText = "the address given by --gateway, or the subnet's first",
            // The CNI plugin requests gateway=none if IPAM returns no gateway, which affects only that container.
            MustAgree = false,
        };

    public static NetworkOption DefaultRoute { get; } =
        new("default_route", "Whether containers get their default route from this network")
        {
            Values = ["yes", "no"],
            Default = "yes",
            // The tool that created the container's parent link has already added a default route.
            DefaultFor = options => ParentIn!.In(options) == "container" ? "no" : "yes",
            DefaultText = "yes, but no with parent_in=container",
        };

    public static NetworkOption HostAccess { get; } =
        new("host_access", "Whether the host and its containers reach each other")
        {
            Values = ["true", "false"],
            Synonyms = [("yes", "true"), ("no", "false")],
            Default = "false",
        };

    public static NetworkOption Originate { get; } =
        new("originate", "In L3, whether a host advertises its routes only while it has a container, or always")
        {
            Values = ["active", "always"],
            Default = "active",
        };

    public static NetworkOption BetweenRacks { get; } =
        new(
            "between_racks",
            "In L3, how containers reach those of hosts beyond a router: in a tunnel, by the router, which must know "
                + "the routes, or not at all"
        )
        {
            Values = ["tunnel", "routed", "off"],
            DefaultText = "as ipvland.fabric.between-racks says, which is tunnel",
        };

    public static NetworkOption BlockSize { get; } =
        new("block_size", "The prefix length of the IPv4 blocks that hosts take their containers' addresses from")
        {
            Range = (1, 32),
            DefaultText = $"{BlockLength4}, longer in small subnets",
        };

    public static NetworkOption BlockSize6 { get; } =
        new("block_size6", "The same for IPv6")
        {
            Range = (1, 128),
            DefaultText = $"{BlockLength6}, longer in small subnets",
        };

    public static ImmutableArray<NetworkOption> All { get; } =
    [
        Parent,
        ParentAt,
        ParentIn,
        Mode,
        Flag,
        Mtu,
        Gateway,
        DefaultRoute,
        HostAccess,
        Originate,
        BetweenRacks,
        BlockSize,
        BlockSize6,
    ];

    /// <summary>Whether <c>gateway=none</c> is set.</summary>
    public static bool AreWithoutGateway(ImmutableSortedDictionary<string, string> options) =>
        Gateway.In(options) == None;

    /// <returns>The option, or null if the name is unknown.</returns>
    public static NetworkOption? Named(string name) => All.FirstOrDefault(o => o.IsNamed(name));

    private static Refusal? CheckLink(string name, string link) =>
        link switch
        {
            "" or ParentChoice.Auto => null,
            "lo" => new(
                RefusalCodes.ParentInvalid,
                $"{name}=lo: the loopback interface is not a valid ipvlan parent link; name an Ethernet link, or leave "
                    + "parent out for an isolated network."
            ),
            _ when !LinkName.TryParse(link, out _) => new(
                RefusalCodes.ParentInvalid,
                $"{name}={link}: not a link name; a name has 1 to {LinkName.MaxBytes} bytes without '/', ':' or white "
                    + "space."
            ),
            _ => null,
        };
}

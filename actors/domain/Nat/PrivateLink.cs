using System.Globalization;

namespace IpvlanActors.Domain.Nat;

/// <summary>
/// The veth pair of a NAT network on one host. The containers' macvlan links are on its private end, and the other end
/// is their gateway. See actors/design/nat.md.
/// </summary>
/// <param name="Gateways">The gateway's addresses in ascending order, which are the same on every host.</param>
public sealed record PrivateLink(NetworkId Network, int Mtu, ValueList<Ip> Gateways)
{
    public const string GatewayPrefix = "ipvnat-";

    public const string EndPrefix = "ipvend-";

    public const string EndAlias = "ipvland:private-end";

    private const string GatewayAliasPrefix = "ipvland:gateway:";

    public LinkName Gateway => GetGatewayName(Network);

    public LinkName End => GetEndName(Network);

    public string GatewayAlias => GatewayAliasPrefix + Network;

    public static LinkName GetGatewayName(NetworkId network) => GetName(GatewayPrefix, network);

    public static LinkName GetEndName(NetworkId network) => GetName(EndPrefix, network);

    public static bool IsGateway(ObservedLink link) => GetNetwork(link) is not null;

    /// <summary>Returns the network whose gateway the link is, or null.</summary>
    public static NetworkId? GetNetwork(ObservedLink link) =>
        link.Alias.StartsWith(GatewayAliasPrefix, StringComparison.Ordinal)
        && NetworkId.TryParse(link.Alias[GatewayAliasPrefix.Length..], out var network)
            ? network
            : null;

    /// <summary>
    /// Returns the subnet's gateway, or a link-local address if it has reserved none. That address differs between
    /// subnets, because Docker selects a container's link by looking up the gateway.
    /// </summary>
    public static Ip GetGateway(SubnetSpec subnet)
    {
        if (subnet.Gateway is { } gateway && subnet.Prefix.Contains(gateway))
            return gateway;
        var hash = Hash(subnet.Prefix.ToString());

        // The third byte stays below those of cloud metadata services.
        return subnet.Prefix.Family == IpFamily.V4
            ? Ip.FromNetworkBytes([169, 254, (byte)(1 + hash % 160), (byte)(1 + (hash >> 16) % 254)])
            : Ip.FromBits(0xfe80UL << 48, 1UL << 32 | hash, IpFamily.V6);
    }

    /// <summary>The address is fixed, so that containers' neighbour entries remain valid for a new pair.</summary>
    public static string GetGatewayMac(NetworkId network) => FormatMac(0xd0, Hash(network.Value));

    /// <summary>
    /// Returns a container's MAC address. Unless the user chose one, it follows from the first IP address, so the host
    /// knows it without asking the container.
    /// </summary>
    public static string GetMac(EndpointSpec spec, ImmutableArray<InterfaceAddress> addresses) =>
        spec.Mac ?? DeriveMac(addresses.MinBy(a => a.Address.IsV6).Address);

    private static string DeriveMac(Ip address) =>
        address.IsV4 ? FormatMac(0xd4, (uint)address.Low) : FormatMac(0xd6, Hash(address.ToString()));

    private static string FormatMac(byte kind, uint value) =>
        MacAddresses.Format([2, kind, (byte)(value >> 24), (byte)(value >> 16), (byte)(value >> 8), (byte)value]);

    private static LinkName GetName(string prefix, NetworkId network) =>
        LinkName.Parse(prefix + Hash(network.Value).ToString("x8", CultureInfo.InvariantCulture));

    /// <summary>Computes the FNV-1a hash.</summary>
    private static uint Hash(string text) => text.Aggregate(2166136261u, (sum, c) => (sum ^ c) * 16777619u);
}

/// <summary>Creates a private link from any partial state.</summary>
public sealed record SetPrivateLink(PrivateLink Link) : KernelOp
{
    public override KernelStage GetStage() => KernelStage.Setup;

    public override bool Creates(LinkName link) => link == Link.Gateway || link == Link.End;

    public override string ToString() => $"ip link add {Link.Gateway} type veth peer name {Link.End}";
}

/// <summary>A permanent neighbour entry on a gateway link.</summary>
/// <param name="Mac">A local container's MAC address, or null if the gateway answers for another host.</param>
public sealed record GatewayNeighbour(NetworkId Network, Ip Address, string? Mac)
{
    public LinkName Link => PrivateLink.GetGatewayName(Network);

    public override string ToString() =>
        Mac is null ? $"proxy {Address} dev {Link}" : $"{Address} lladdr {Mac} dev {Link}";
}

/// <summary>Replaces any entry for the address, and announces a container's MAC address to its siblings.</summary>
public sealed record SetGatewayNeighbour(GatewayNeighbour Neighbour) : KernelOp
{
    public override string ToString() => $"ip neigh replace {Neighbour}";
}

/// <summary>Deletes an entry, and directs a container's siblings to the gateway, in case its address moves.</summary>
public sealed record DeleteGatewayNeighbour(GatewayNeighbour Neighbour) : KernelOp
{
    public override bool IsRemoval() => true;

    public override string ToString() => $"ip neigh del {Neighbour}";
}

using IpvlanActors.Domain.Nat;

namespace IpvlanActors.Domain.Policy;

/// <summary>
/// Divides the addresses into those of containers, <see cref="Selector.Outside"/> and <see cref="Selector.Internet"/>.
/// Each is computed on first use. Not thread-safe.
/// </summary>
public sealed class AddressScopes(PolicyInput input)
{
    /// <summary>Containers have such addresses too, which the directory does not identify.</summary>
    private static readonly Prefix LinkLocal = Prefix.Parse("fe80::/10");

    private static readonly Prefix[] Unicast = [Prefix.Parse("0.0.0.0/0"), Prefix.Parse("2000::/3")];

    /// <summary>The ranges that RFC 6890 does not route globally, except those for documentation.</summary>
    private static readonly Prefix[] NotPublic =
    [
        Prefix.Parse("0.0.0.0/8"),
        Prefix.Parse("10.0.0.0/8"),
        Prefix.Parse("100.64.0.0/10"),
        Prefix.Parse("127.0.0.0/8"),
        Prefix.Parse("169.254.0.0/16"),
        Prefix.Parse("172.16.0.0/12"),
        Prefix.Parse("192.0.0.0/24"),
        Prefix.Parse("192.168.0.0/16"),
        Prefix.Parse("198.18.0.0/15"),
        Prefix.Parse("224.0.0.0/3"),
    ];

    /// <summary>The ranges of the scope, which still include the containers in L2 networks.</summary>
    private List<AddressRange> Outside =>
        field ??= [
            .. Except(PolicyCompiler.Everything, GetSubnets(HasOwnSubnets).Append(LinkLocal)),
            .. input
                .Networks.All.Values.SelectMany(GetGateways)
                .Where(a => !a.IsLinkLocal)
                .Select(AddressRange.FromAddress),
        ];

    /// <inheritdoc cref="Outside"/>
    private List<AddressRange> Internet =>
        field ??= Except(Unicast, [.. GetSubnets(_ => true), .. NotPublic, .. input.HostSubnets]);

    /// <summary>The networks that share their subnets with other machines.</summary>
    private HashSet<NetworkId> SharedNetworks => field ??= [.. GetNetworks(spec => !HasOwnSubnets(spec))];

    private SortedSet<Ip> SharedAddresses =>
        field ??= [
            .. (SharedNetworks.Count == 0 ? [] : input.Endpoints)
                .Where(e => SharedNetworks.Contains(e.Network))
                .SelectMany(PolicyCompiler.GetAddresses),
        ];

    /// <summary>Returns whether no other machine shares a network's subnets, as one may in L2 mode.</summary>
    public static bool HasOwnSubnets(NetworkSpec spec) => spec.IsRouted || spec.IsIsolated;

    /// <summary>Returns the addresses that the host has on the private link of a NAT network.</summary>
    internal static IEnumerable<Ip> GetGateways(NetworkSpec? spec) =>
        spec is { HasNat: true } ? spec.Subnets.Select(PrivateLink.GetGateway) : [];

    /// <summary>Returns a network's subnets without the addresses of the host.</summary>
    internal static IEnumerable<AddressRange> GetContainerRanges(NetworkSpec spec) =>
        Except(spec.Subnets.Select(s => s.Prefix), GetGateways(spec).Select(Prefix.Single));

    /// <summary>Returns the scopes that contain all of these addresses, the narrowest first.</summary>
    public IEnumerable<Selector> Match(Prefix addresses) =>
        MatchMachines(addresses).Where(_ => SharedAddresses.GetViewBetween(addresses.First, addresses.Last).Count == 0);

    /// <summary>Like <see cref="Match"/>, for addresses that no container has.</summary>
    internal IEnumerable<Selector> MatchMachines(Prefix addresses) =>
        new[] { Selector.Internet, Selector.Outside }.Where(scope =>
            GetRanges(scope).Exists(r => r.Contains(addresses.First) && r.Contains(addresses.Last))
        );

    internal PeerSet Resolve(Selector scope, IpFamily family, PeerIndex index)
    {
        // The internet excludes only the few containers that have a public address outside their network's subnets.
        var ranges = AddressSet.Create(family, GetRanges(scope));
        var containers = SharedNetworks.Select(SelectAll);
        if (scope == Selector.Internet)
            containers = containers.Select(q => q.And(string.Join(',', ranges.Ranges), (_, ip) => ranges.Contains(ip)));
        return new(ranges, Excluded: index.GetGroup(containers));
    }

    /// <summary>
    /// Returns the addresses whose records the kernel keeps apart from those of other machines. Only an audited L2
    /// network stands for its endpoints, because each of its joins changes a group anyway.
    /// </summary>
    internal PeerSet GetClusterAddresses(IpFamily family, PeerIndex index)
    {
        return new(
            AddressSet.Create(
                family,
                input.Networks.All.Values.Where(s => !IsListed(s)).SelectMany(GetContainerRanges)
            ),
            index.GetGroup(GetNetworks(IsListed).Select(SelectAll))
        );

        static bool IsListed(NetworkSpec spec) =>
            !HasOwnSubnets(spec) && PolicyNetworks.GetVerdict(spec) == FilterVerdict.Audit;
    }

    /// <summary>An endpoint holds its addresses whether or not it is joined.</summary>
    private static PeerQuery SelectAll(NetworkId network) =>
        new(PeerTerm.Of(network), "all", static (_, _) => true) { IsShareable = true };

    private static List<AddressRange> Except(IEnumerable<Prefix> all, IEnumerable<Prefix> excluded)
    {
        var holes = excluded.ToList();
        return [.. all.SelectMany(prefix => AddressRange.Except(prefix, holes))];
    }

    private List<AddressRange> GetRanges(Selector scope) => scope == Selector.Internet ? Internet : Outside;

    private IEnumerable<NetworkId> GetNetworks(Func<NetworkSpec, bool> predicate) =>
        input.Networks.All.Where(n => predicate(n.Value)).Select(n => n.Key);

    private IEnumerable<Prefix> GetSubnets(Func<NetworkSpec, bool> predicate) =>
        input.Networks.All.Values.Where(predicate).SelectMany(spec => spec.Subnets, (_, subnet) => subnet.Prefix);
}

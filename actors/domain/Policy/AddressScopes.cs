using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;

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

    private readonly Dictionary<IpFamily, FlowSet> _recorded = [];

    private List<FlowRange> Outside =>
        field ??= Except(PolicyCompiler.Everything, GetPrefixes(HasOwnSubnets).Append(LinkLocal));

    private List<FlowRange> Internet =>
        field ??= Except(
            Unicast,
            [.. GetPrefixes(HasOwnSubnets), .. GetPrefixes(_ => true), .. NotPublic, .. input.HostSubnets]
        );

    /// <summary>Returns whether no other machine shares a network's subnets, as one may in L2 mode.</summary>
    public static bool HasOwnSubnets(NetworkSpec spec) => spec.IsRouted || spec.IsIsolated;

    public IReadOnlyList<FlowRange> Resolve(Selector scope) => scope == Selector.Internet ? Internet : Outside;

    /// <summary>Returns the scopes that contain all of these addresses, the narrowest first.</summary>
    public IEnumerable<Selector> Match(Prefix addresses) =>
        new[] { Selector.Internet, Selector.Outside }.Where(scope =>
            Resolve(scope).Any(r => r.Contains(addresses.First) && r.Contains(addresses.Last))
        );

    /// <summary>
    /// Returns the addresses whose records the kernel keeps apart from those of other machines. Only an audited L2
    /// network stands for its endpoints, because each of its joins changes the filters anyway.
    /// </summary>
    public FlowSet GetClusterAddresses(IpFamily family) =>
        _recorded.GetValueOrDefault(family)
        ?? (
            _recorded[family] = FlowSet.Create(
                family,
                GetPrefixes(n => HasOwnSubnets(n) || PolicyNetworks.GetVerdict(n) != FilterVerdict.Audit)
                    .Select(FlowRange.Of)
            )
        );

    private static List<FlowRange> Except(IEnumerable<Prefix> all, IEnumerable<Prefix> excluded)
    {
        var holes = excluded.ToList();
        return [.. all.SelectMany(prefix => FlowRange.Except(prefix, holes))];
    }

    /// <summary>Returns the subnets of some networks, and the endpoints' addresses in the others.</summary>
    private IEnumerable<Prefix> GetPrefixes(Func<NetworkSpec, bool> standsForSubnets)
    {
        var networks = input.Networks.All.ToLookup(n => standsForSubnets(n.Value));
        var listed = networks[false].Select(n => n.Key).ToHashSet();
        IEnumerable<DirectoryEntry> endpoints = listed.Count == 0 ? [] : input.Endpoints;
        return networks[true]
            .SelectMany(n => n.Value.Subnets, (_, subnet) => subnet.Prefix)
            .Concat(
                endpoints
                    .Where(e => listed.Contains(e.Network))
                    .SelectMany(PolicyCompiler.GetAddresses)
                    .Select(Prefix.Single)
            );
    }
}

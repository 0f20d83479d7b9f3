using IpvlanActors.Domain.Clustering;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Domain.Recovery;

/// <summary>A host's blocks and addresses in one network, according to its journal and its kernel.</summary>
/// <param name="Spec">Null if the network is known only from the aliases of container links.</param>
/// <param name="LastEpoch">The highest block assignment number (epoch) that the host has received.</param>
public sealed record Holding(NetworkSpec? Spec, DateTimeOffset Created, long LastEpoch)
{
    /// <summary>Owned blocks and borrowed addresses, with their assignment numbers (epochs).</summary>
    public PrefixMap<long> Claims { get; init; } = PrefixMap<long>.Empty;

    /// <summary>Addresses of endpoints in the journal.</summary>
    public ImmutableArray<Ip> Used { get; init; } = [];

    /// <summary>Addresses of running containers that the journal does not know.</summary>
    public ImmutableArray<Ip> Unjournaled { get; init; } = [];

    /// <summary>Addresses lent to other hosts, with their assignment numbers (epochs).</summary>
    public PrefixMap<long> Lent { get; init; } = PrefixMap<long>.Empty;
}

/// <summary>
/// The state that a host sends to rebuild the registry: its last copy of the registry's state, and its own blocks and
/// addresses.
/// </summary>
public sealed record HostReport(HostId Host, Catalogue Catalogue, SortedMap<NetworkId, Holding> Holdings)
{
    /// <summary>The addresses of the hosts in the sender's cluster.</summary>
    public ImmutableArray<KnownMember> Members { get; init; } = [];

    /// <summary>Docker's names for the networks with generated ones, by which rules can select them.</summary>
    public SortedMap<NetworkId, string> DockerNames { get; init; } = SortedMap<NetworkId, string>.Empty;

    /// <param name="unjournaled">See <see cref="Holding.Unjournaled"/>.</param>
    public static HostReport Create(HostView view, Catalogue catalogue, ILookup<NetworkId, Ip> unjournaled)
    {
        var holdings = view.Networks.ToSortedMap(n => n.Key, n => CreateHolding(n.Value));
        foreach (var addresses in unjournaled)
        {
            var holding = holdings.GetValueOrDefault(addresses.Key) ?? new(null, DateTimeOffset.UnixEpoch, 0);
            holdings = holdings.SetItem(addresses.Key, holding with { Unjournaled = [.. addresses.Order()] });
        }

        return new(view.Host.Id!.Value, catalogue, holdings) { Members = view.Host.Cluster?.Members ?? [] };
    }

    private static Holding CreateHolding(HostNetworkState network) =>
        new(network.Spec, network.Created, network.LastEpoch)
        {
            Claims = network.Blocks.ToPrefixMap(b => b.Key, b => b.Value.Epoch),
            Used = [.. network.Blocks.Values.SelectMany(b => b.Used.Keys)],
            Lent = network
                .Blocks.Values.SelectMany(b => b.Lent)
                .Where(l => !l.Value.IsInUse)
                .ToPrefixMap(l => Prefix.Single(l.Key), l => l.Value.Epoch),
        };
}

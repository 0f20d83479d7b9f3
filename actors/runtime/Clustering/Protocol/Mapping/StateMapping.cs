using System.Runtime.Serialization;
using Riok.Mapperly.Abstractions;
using static IpvlanActors.Runtime.Clustering.Protocol.Mapping.ValuesMapping;

namespace IpvlanActors.Runtime.Clustering.Protocol.Mapping;

/// <summary>Maps catalogues and host reports to and from protobuf.</summary>
[Mapper(AllowNullPropertyAssignment = false)]
[UseStaticMapper(typeof(ValuesMapping))]
internal static partial class StateMapping
{
    public static Wire.CatalogueRequest ToProto(CatalogueRequest _) => new();

    public static CatalogueRequest ToDomain(Wire.CatalogueRequest _) => new();

    public static Wire.CatalogueUpdate ToProto(CatalogueUpdate m) =>
        new()
        {
            Version = CheckCounter(m.Catalogue.Version, "version"),
            Cluster = m.Catalogue.Cluster.ToBytes(),
            Term = CheckCounter(m.Catalogue.Term, "term"),
            RecordsRemovals = m.Catalogue.RecordsRemovals,
            Policy = PolicyMapping.ToProto(m.Catalogue.Policy),
            Tombstones = { m.Catalogue.Tombstones.ToProto() },
            Conflicts = { m.Catalogue.Conflicts.Select(c => c.ToProto()) },
            Hosts = { m.Catalogue.Hosts.OrderBy(h => h.Key).Select(h => ToProto(h.Value, h.Key)) },
            Networks = { m.Catalogue.Networks.OrderBy(n => n.Key).Select(n => ToProto(n.Key, n.Value)) },
            Credentials =
            {
                m.Catalogue.Credentials.OrderBy(c => c.Key, StringComparer.Ordinal).Select(c => c.Value.ToProto()),
            },
            Revoked =
            {
                m
                    .Catalogue.Revoked.OrderBy(r => r.Key, StringComparer.Ordinal)
                    .Select(r => new Wire.Revocation { Holder = r.Key, Stamp = r.Value.ToProto() }),
            },
        };

    public static CatalogueUpdate ToDomain(Wire.CatalogueUpdate p) =>
        new(
            new Catalogue(
                CheckCounter(p.Version, "version"),
                p.Hosts.Select(h => KeyValuePair.Create(h.Id.ToHostId(), ToDomain(h)))
                    .RequireSorted(Comparer<HostId>.Default, "hosts")
                    .ToSortedMap(),
                p.Networks.Select(n => KeyValuePair.Create(n.Id.ToNetworkId(), ToDomain(n)))
                    .RequireSorted(Comparer<NetworkId>.Default, "networks")
                    .ToSortedMap()
            )
            {
                Cluster = p.Cluster.ToGuid(),
                Term = CheckCounter(p.Term, "term"),
                RecordsRemovals = p.RecordsRemovals,
                Policy = PolicyMapping.ToDomain(p.Policy),
                Tombstones = p.Tombstones.ToDomain(),
                Conflicts = [.. p.Conflicts.Select(c => c.ToDomain())],
                Credentials = p
                    .Credentials.Select(c => KeyValuePair.Create(c.Fingerprint, c.ToDomain()))
                    .RequireSorted(StringComparer.Ordinal, "credentials")
                    .ToImmutableDictionary(),
                Revoked = p
                    .Revoked.Select(r => KeyValuePair.Create(r.Holder, r.Stamp.ToDomain()))
                    .RequireSorted(StringComparer.Ordinal, "revoked")
                    .ToImmutableDictionary(),
            }
        );

    [MapValue("Detailed", true)]
    public static partial Wire.HostReportRequest ToProto(HostReportRequest m);

    public static HostReportRequest ToDomain(Wire.HostReportRequest p) =>
        new(p.Part <= int.MaxValue ? (int)p.Part : throw new SerializationException($"invalid part number {p.Part}"))
        {
            MergingHost = p.MergingHost.IsEmpty ? null : p.MergingHost.ToHostId(),
        };

    public static Wire.HostReportPart ToProto(HostReportPart m) =>
        new()
        {
            Host = m.Host.ToBytes(),
            Part = FeedMapping.ToProto(new FeedUpdate(m.Part)),
            Merging = m.IsMerging,
        };

    public static HostReportPart ToDomain(Wire.HostReportPart p) =>
        new(p.Host.ToHostId(), FeedMapping.ToDomain(Require(p.Part, "part")).Part) { IsMerging = p.Merging };

    public static partial Wire.Host ToProto(KnownHost host, HostId id);

    public static KnownHost ToDomain(Wire.Host host) =>
        new(host.Name, CheckCounter(host.Incarnation, "incarnation")) { Machine = host.Machine };

    public static Wire.Network ToProto(NetworkId id, CatalogueEntry entry) =>
        new()
        {
            Id = id.ToBytes(),
            Spec = entry.Spec.ToProto(),
            CreatedUnixMs = entry.Created.ToMilliseconds(),
            Owners = { entry.Blocks.GroupBy(b => b.Value.Host).OrderBy(o => o.Key).Select(ToProto) },
            LastEpoch = CheckCounter(entry.LastEpoch, "epoch"),
            Granted = entry.Granted?.ToProto(),
            Contested = { entry.Contested.Select(c => c.Value.ToProto(c.Key)) },
            Cooldowns = { entry.Cooldowns.Select(c => c.Value.ToProto(c.Key)) },
        };

    public static CatalogueEntry ToDomain(Wire.Network network) =>
        new(
            network.Spec.ToDomain(),
            network.CreatedUnixMs.ToTime(),
            ReadBlocks(network),
            CheckCounter(network.LastEpoch, "epoch")
        )
        {
            Granted = network.Granted?.ToDomain(),
            Contested = network.Contested.Select(c => c.ToDomain()).ToPrefixMap(),
            Cooldowns = network.Cooldowns.ToPrefixMap(c => c.Block.ToPrefix(), c => c.ToDomain()),
        };

    [MapProperty("Since", "SinceUnixMs")]
    public static partial Wire.Cooldown ToProto(this BlockCooldown cooldown, Prefix block);

    public static BlockCooldown ToDomain(this Wire.Cooldown p) =>
        new(p.Last.ToHostId(), p.SinceUnixMs.ToTime(), p.ByForce);

    private static Wire.Owner ToProto(IGrouping<HostId, KeyValuePair<Prefix, BlockOwner>> owner) =>
        new()
        {
            Host = owner.Key.ToBytes(),
            Blocks = { owner.OrderBy(b => b.Key).Select(b => ToProto(b.Value, b.Key)) },
        };

    private static PrefixMap<BlockOwner> ReadBlocks(Wire.Network network)
    {
        var owners = network
            .Owners.Select(o => KeyValuePair.Create(o.Host.ToHostId(), o))
            .RequireSorted(Comparer<HostId>.Default, "owners");
        var blocks = new Dictionary<Prefix, BlockOwner>();
        foreach (var (host, owner) in owners)
        {
            foreach (
                var (prefix, block) in RequireNonEmpty(owner.Blocks, "blocks")
                    .Select(b => KeyValuePair.Create(b.Prefix.ToPrefix(), b))
                    .RequireSorted(Comparer<Prefix>.Default, "blocks")
            )
            {
                if (!blocks.TryAdd(prefix, new(host, CheckCounter(block.Epoch, "epoch"), block.Offered)))
                    throw new SerializationException($"block {prefix} has two owners");
            }
        }

        return blocks.ToPrefixMap();
    }

    [MapProperty("IsOffered", "Offered")]
    [MapperIgnoreSource("Host")] // The enclosing message holds it.
    private static partial Wire.Block ToProto(BlockOwner owner, Prefix prefix);

    [MapProperty("IsOffered", "Offered")]
    public static partial Wire.BlockItem ToProto(BlockOwner owner);
}

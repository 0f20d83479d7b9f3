using System.Collections.Immutable;
using Google.Protobuf.Collections;

namespace IpvlanActors.Journal.Mapping;

[Mapper]
[UseStaticMapper(typeof(ValuesMapping))]
[UseStaticMapper(typeof(SpecMapping))]
[UseStaticMapper(typeof(RecoveryMapping))]
internal static partial class SnapshotsMapping
{
    public static Schema.Catalogue ToProto(this Catalogue catalogue) =>
        new()
        {
            Version = catalogue.Version,
            Cluster = catalogue.Cluster.ToBytes(),
            Term = catalogue.Term,
            RecordsRemovals = catalogue.RecordsRemovals,
            PolicyTerm = catalogue.Policy.Term,
            PolicyRevision = catalogue.Policy.Revision,
            PolicyRules = { catalogue.Policy.Rules },
            PolicyClaims = { catalogue.Policy.Claims },
            Tombstones = { catalogue.Tombstones.ToProto() },
            Conflicts = { catalogue.Conflicts.Select(c => c.ToProto()) },
            Credentials =
            {
                catalogue
                    .Credentials.OrderBy(c => c.Key, StringComparer.Ordinal)
                    .Select(c => CredentialsMapping.ToProto(c.Value)),
            },
            Revoked =
            {
                catalogue
                    .Revoked.OrderBy(r => r.Key, StringComparer.Ordinal)
                    .Select(r => new Schema.Revocation { Holder = r.Key, Stamp = r.Value.ToProto() }),
            },
            Hosts = { catalogue.Hosts.Select(h => Write(h.Value, h.Key)) },
            Networks = { catalogue.Networks.Select(n => Write(n.Value, n.Key)) },
        };

    private static partial Schema.KnownHost Write(KnownHost host, HostId id);

    [MapProperty("Created", "CreatedUnixMs")]
    private static partial Schema.CatalogueEntry Write(CatalogueEntry entry, NetworkId network);

    private static void Add(PrefixMap<BlockOwner> all, RepeatedField<Schema.OwnedBlock?> to) => to.Add(all.ToProto());

    private static void Add(PrefixMap<BlockCooldown> all, RepeatedField<Schema.Cooldown?> to) => to.Add(all.ToProto());

    private static void Add(PrefixMap<Contest> all, RepeatedField<Schema.Contest?> to) =>
        to.Add(all.Select(c => c.Value.ToProto(c.Key)));

    public static Catalogue ToDomain(this Schema.Catalogue proto) =>
        new(
            proto.Version,
            proto.Hosts.ToSortedMap(
                h => h.Id.ToHostId(),
                h => new KnownHost(h.Name, h.Incarnation) { Machine = h.Machine }
            ),
            proto.Networks.ToSortedMap(
                n => n.Network.ToNetworkId(),
                n => new CatalogueEntry(
                    n.Spec.ToDomain(),
                    DateTimeOffset.FromUnixTimeMilliseconds(n.CreatedUnixMs),
                    n.Blocks.ToDomain(),
                    n.LastEpoch
                )
                {
                    Granted = n.Granted?.ToDomain(),
                    Contested = n.Contested.Select(c => c.ToDomain()).ToPrefixMap(),
                    Cooldowns = n.Cooldowns.ToDomain(),
                }
            )
        )
        {
            Cluster = proto.Cluster.ToOptionalGuid(),
            Term = proto.Term,
            RecordsRemovals = proto.RecordsRemovals,
            Policy = Domain.Policy.RuleSet.Create(
                proto.PolicyTerm,
                proto.PolicyRevision,
                proto.PolicyRules,
                proto.PolicyClaims
            ),
            Tombstones = proto.Tombstones.ToDomain(),
            Conflicts = [.. proto.Conflicts.Select(c => c.ToDomain())],
            Credentials = proto.Credentials.ToImmutableDictionary(c => c.Fingerprint, c => c.ToDomain()),
            Revoked = proto.Revoked.ToImmutableDictionary(r => r.Holder, r => r.Stamp.ToDomain()),
        };

    public static IEnumerable<Schema.OwnedBlock> ToProto(this PrefixMap<BlockOwner> blocks) =>
        blocks.Select(b => Write(b.Value, b.Key));

    [MapProperty("Host", "Owner")]
    [MapProperty("IsOffered", "Offered")]
    private static partial Schema.OwnedBlock Write(BlockOwner owner, Prefix block);

    public static PrefixMap<BlockOwner> ToDomain(this IEnumerable<Schema.OwnedBlock> blocks) =>
        blocks.ToPrefixMap(b => b.Block.ToDomain("block"), b => new BlockOwner(b.Owner.ToHostId(), b.Epoch, b.Offered));

    public static IEnumerable<Schema.Cooldown> ToProto(this IEnumerable<KeyValuePair<Prefix, BlockCooldown>> all) =>
        all.Select(c => Write(c.Value, c.Key));

    [MapProperty("Since", "SinceUnixMs")]
    private static partial Schema.Cooldown Write(BlockCooldown cooldown, Prefix block);

    public static PrefixMap<BlockCooldown> ToDomain(this IEnumerable<Schema.Cooldown> cooldowns) =>
        cooldowns.ToPrefixMap(
            c => c.Block.ToDomain("block"),
            c => new BlockCooldown(c.Last.ToHostId(), DateTimeOffset.FromUnixTimeMilliseconds(c.SinceUnixMs), c.ByForce)
        );
}

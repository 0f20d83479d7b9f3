using System.Collections.Immutable;

namespace IpvlanActors.Journal.Mapping;

internal static class SnapshotsMapping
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
            Tombstones = { catalogue.Tombstones.ToProto() },
            Conflicts = { catalogue.Conflicts.Select(c => c.ToProto()) },
            Credentials =
            {
                catalogue.Credentials.OrderBy(c => c.Key, StringComparer.Ordinal).Select(c => c.Value.ToProto()),
            },
            Revoked =
            {
                catalogue
                    .Revoked.OrderBy(r => r.Key, StringComparer.Ordinal)
                    .Select(r => new Schema.Revocation { Holder = r.Key, Stamp = r.Value.ToProto() }),
            },
            Hosts =
            {
                catalogue.Hosts.Select(h => new Schema.KnownHost
                {
                    Id = h.Key.ToBytes(),
                    Name = h.Value.Name,
                    Incarnation = h.Value.Incarnation,
                    Machine = h.Value.Machine,
                }),
            },
            Networks =
            {
                catalogue.Networks.Select(n => new Schema.CatalogueEntry
                {
                    Network = n.Key.ToBytes(),
                    Spec = n.Value.Spec.ToProto(),
                    CreatedUnixMs = n.Value.Created.ToUnixTimeMilliseconds(),
                    LastEpoch = n.Value.LastEpoch,
                    Granted = n.Value.Granted?.ToProto(),
                    Contested = { n.Value.Contested.Select(c => c.Value.ToProto(c.Key)) },
                    Cooldowns = { n.Value.Cooldowns.ToProto() },
                    Blocks = { n.Value.Blocks.ToProto() },
                }),
            },
        };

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
            Policy = Domain.Policy.RuleSet.Create(proto.PolicyTerm, proto.PolicyRevision, proto.PolicyRules),
            Tombstones = proto.Tombstones.ToDomain(),
            Conflicts = [.. proto.Conflicts.Select(c => c.ToDomain())],
            Credentials = proto.Credentials.ToImmutableDictionary(c => c.Fingerprint, c => c.ToDomain()),
            Revoked = proto.Revoked.ToImmutableDictionary(r => r.Holder, r => r.Stamp.ToDomain()),
        };

    public static IEnumerable<Schema.OwnedBlock> ToProto(this PrefixMap<BlockOwner> blocks) =>
        blocks.Select(b => new Schema.OwnedBlock
        {
            Block = b.Key.ToProto(),
            Owner = b.Value.Host.ToBytes(),
            Epoch = b.Value.Epoch,
            Offered = b.Value.IsOffered,
        });

    public static PrefixMap<BlockOwner> ToDomain(this IEnumerable<Schema.OwnedBlock> blocks) =>
        blocks.ToPrefixMap(b => b.Block.ToDomain("block"), b => new BlockOwner(b.Owner.ToHostId(), b.Epoch, b.Offered));

    public static IEnumerable<Schema.Cooldown> ToProto(
        this IEnumerable<KeyValuePair<Prefix, BlockCooldown>> cooldowns
    ) =>
        cooldowns.Select(c => new Schema.Cooldown
        {
            Block = c.Key.ToProto(),
            Last = c.Value.Last.ToBytes(),
            SinceUnixMs = c.Value.Since.ToUnixTimeMilliseconds(),
            ByForce = c.Value.ByForce,
        });

    public static PrefixMap<BlockCooldown> ToDomain(this IEnumerable<Schema.Cooldown> cooldowns) =>
        cooldowns.ToPrefixMap(
            c => c.Block.ToDomain("block"),
            c => new BlockCooldown(c.Last.ToHostId(), DateTimeOffset.FromUnixTimeMilliseconds(c.SinceUnixMs), c.ByForce)
        );
}

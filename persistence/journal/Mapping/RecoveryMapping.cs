using Google.Protobuf;

namespace IpvlanActors.Journal.Mapping;

[Mapper]
[UseStaticMapper(typeof(ValuesMapping))]
[UseStaticMapper(typeof(SpecMapping))]
internal static partial class RecoveryMapping
{
    public static Schema.Tombstone ToProto(this Tombstone tombstone) =>
        tombstone switch
        {
            RemovedNetwork t => new() { RemovedNetwork = Write(t) },
            ReplacedNetwork t => new() { ReplacedNetwork = Write(t) },
            RemovedHost t => new() { RemovedHost = Write(t) },
            LiftedRevocation t => new() { LiftedRevocation = Write(t) },
            _ => new() { MergedCluster = ((MergedCluster)tombstone).Cluster.ToBytes() },
        };

    [MapProperty("At", "AtUnixMs")]
    private static partial Schema.RemovedNetwork Write(RemovedNetwork tombstone);

    private static partial Schema.ReplacedNetwork Write(ReplacedNetwork tombstone);

    private static partial Schema.RemovedHost Write(RemovedHost tombstone);

    [MapProperty("RevokedAt", "RevokedUnixMs")]
    private static partial Schema.LiftedRevocation Write(LiftedRevocation tombstone);

    /// <summary>
    /// Converts a removal record (tombstone), or returns null if this version does not know its kind.
    /// </summary>
    public static Tombstone? ToDomain(this Schema.Tombstone? p) =>
        p switch
        {
            { RemovedNetwork: { } t } => new RemovedNetwork(
                t.Network.ToNetworkId(),
                t.Name,
                DateTimeOffset.FromUnixTimeMilliseconds(t.AtUnixMs)
            )
            {
                Spec = t.Spec?.ToDomain(),
            },
            { ReplacedNetwork: { } t } => new ReplacedNetwork(t.Network.ToNetworkId(), t.By.ToNetworkId()),
            { RemovedHost: { } t } => new RemovedHost(t.Host.ToHostId(), t.Count) { IsRetired = t.IsRetired },
            { LiftedRevocation: { } t } => new LiftedRevocation(
                t.Holder,
                DateTimeOffset.FromUnixTimeMilliseconds(t.RevokedUnixMs)
            ),
            { HasMergedCluster: true } => new MergedCluster(p.MergedCluster.ToOptionalGuid()),
            _ => null,
        };

    public static IEnumerable<Schema.Tombstone> ToProto(this Tombstones tombstones) =>
        tombstones.All.Select(ToProto).OrderBy(t => t.ToByteString().ToBase64(), StringComparer.Ordinal);

    public static Tombstones ToDomain(this IEnumerable<Schema.Tombstone> p) =>
        Tombstones.Create(p.Select(ToDomain).OfType<Tombstone>());

    [MapperIgnoreSource("IsTemporary")]
    public static partial Schema.Conflict ToProto(this Conflict c);

    public static Conflict ToDomain(this Schema.Conflict p) =>
        new(
            ValuesMapping.ToEnum<ConflictKind>(p.Kind),
            p.Network.ToNetworkId(),
            [.. p.Prefixes.Select(b => b.ToDomain("prefix"))],
            [.. p.Hosts.Select(h => h.ToHostId())],
            p.Text,
            p.Advice
        );

    public static partial Schema.Contest ToProto(this Contest contest, Prefix block);

    public static KeyValuePair<Prefix, Contest> ToDomain(this Schema.Contest p) =>
        new(
            p.Block.ToDomain("prefix"),
            new([.. p.Claims.Select(c => new HostClaim(c.Block.ToDomain("prefix"), c.Host.ToHostId(), c.Epoch))])
        );

    public static Schema.GrantedEpochs ToProto(this SortedMap<HostId, long> granted) =>
        new() { Hosts = { granted.Select(g => new Schema.GrantedEpoch { Host = g.Key.ToBytes(), Epoch = g.Value }) } };

    public static SortedMap<HostId, long> ToDomain(this Schema.GrantedEpochs p) =>
        p.Hosts.ToSortedMap(g => g.Host.ToHostId(), g => g.Epoch);
}

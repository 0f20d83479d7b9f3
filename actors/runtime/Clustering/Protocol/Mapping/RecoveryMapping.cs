using Google.Protobuf;
using Google.Protobuf.Collections;
using IpvlanActors.Domain.Clustering;
using IpvlanActors.Domain.Recovery;
using Riok.Mapperly.Abstractions;

namespace IpvlanActors.Runtime.Clustering.Protocol.Mapping;

[Mapper(AllowNullPropertyAssignment = false)]
[UseStaticMapper(typeof(ValuesMapping))]
[UseStaticMapper(typeof(SpecMapping))]
internal static partial class RecoveryMapping
{
    public static partial Wire.RecoverNetworkRequest Write(RecoverNetworkRequest m);

    public static RecoverNetworkRequest Read(Wire.RecoverNetworkRequest p) =>
        new(p.Stamp.ToDomain(), p.Removed.ToNetworkId(), p.Network.ToNetworkId());

    public static Wire.Holdings ToProto(this HostReport report) =>
        new()
        {
            Networks = { report.Holdings.Select(h => ToProto(h.Value, h.Key)) },
            Members = { report.Members.Select(Write) },
            DockerNames =
            {
                report.DockerNames.Select(n => new Wire.DockerName { Network = n.Key.ToBytes(), Name = n.Value }),
            },
        };

    public static HostReport ToDomain(this Wire.Holdings p, HostId host, Catalogue catalogue) =>
        new(host, catalogue, p.Networks.ToSortedMap(n => n.Network.ToNetworkId(), ToDomain))
        {
            Members = [.. p.Members.Select(m => new KnownMember(m.Host.ToHostId(), m.Name, m.Address))],
            DockerNames = p.DockerNames.ToSortedMap(n => n.Network.ToNetworkId(), n => n.Name),
        };

    [MapperIgnoreSource(nameof(KnownMember.MajorVersion))]
    private static partial Wire.MemberAddress Write(KnownMember member);

    public static Wire.Tombstone ToProto(this Tombstone tombstone) =>
        tombstone switch
        {
            RemovedNetwork t => new() { RemovedNetwork = Write(t) },
            ReplacedNetwork t => new() { ReplacedNetwork = Write(t) },
            RemovedHost t => new() { RemovedHost = Write(t) },
            LiftedRevocation t => new() { LiftedRevocation = Write(t) },
            _ => new() { MergedCluster = ((MergedCluster)tombstone).Cluster.ToBytes() },
        };

    [MapProperty("At", "AtUnixMs")]
    private static partial Wire.RemovedNetwork Write(RemovedNetwork tombstone);

    private static partial Wire.ReplacedNetwork Write(ReplacedNetwork tombstone);

    private static partial Wire.RemovedHost Write(RemovedHost tombstone);

    [MapProperty("RevokedAt", "RevokedUnixMs")]
    private static partial Wire.LiftedRevocation Write(LiftedRevocation tombstone);

    /// <summary>Returns null for a kind that this version does not know.</summary>
    public static Tombstone? ToDomain(this Wire.Tombstone? p) =>
        p switch
        {
            { RemovedNetwork: { } t } => new RemovedNetwork(
                t.Network.ToNetworkId(),
                t.Name,
                ValuesMapping.ToTime(t.AtUnixMs)
            )
            {
                Spec = t.Spec?.ToDomain(),
            },
            { ReplacedNetwork: { } t } => new ReplacedNetwork(t.Network.ToNetworkId(), t.By.ToNetworkId()),
            { RemovedHost: { } t } => new RemovedHost(t.Host.ToHostId(), t.Count) { IsRetired = t.IsRetired },
            { LiftedRevocation: { } t } => new LiftedRevocation(t.Holder, ValuesMapping.ToTime(t.RevokedUnixMs)),
            { HasMergedCluster: true } => new MergedCluster(p.MergedCluster.ToGuid()),
            _ => null,
        };

    public static IEnumerable<Wire.Tombstone> ToProto(this Tombstones tombstones) =>
        tombstones.All.Select(ToProto).OrderBy(t => t.ToByteString().ToBase64(), StringComparer.Ordinal);

    public static Tombstones ToDomain(this IEnumerable<Wire.Tombstone> p) =>
        Tombstones.Create(p.Select(ToDomain).OfType<Tombstone>());

    [MapperIgnoreSource("IsTemporary")]
    public static partial Wire.Conflict ToProto(this Conflict c);

    public static Conflict ToDomain(this Wire.Conflict p) =>
        new(
            ValuesMapping.ToEnum<ConflictKind>(p.Kind),
            p.Network.ToNetworkId(),
            [.. p.Prefixes.Select(b => b.ToPrefix())],
            [.. p.Hosts.Select(h => h.ToHostId())],
            p.Text,
            p.Advice
        );

    public static partial Wire.Contest ToProto(this Contest contest, Prefix block);

    public static KeyValuePair<Prefix, Contest> ToDomain(this Wire.Contest p) =>
        new(
            p.Block.ToPrefix(),
            new([.. p.Claims.Select(c => new HostClaim(c.Block.ToPrefix(), c.Host.ToHostId(), c.Epoch))])
        );

    public static Wire.GrantedEpochs ToProto(this SortedMap<HostId, long> granted) =>
        new() { Hosts = { granted.Select(g => new Wire.GrantedEpoch { Host = g.Key.ToBytes(), Epoch = g.Value }) } };

    public static SortedMap<HostId, long> ToDomain(this Wire.GrantedEpochs p) =>
        p.Hosts.ToSortedMap(g => g.Host.ToHostId(), g => g.Epoch);

    [MapProperty("Created", "CreatedUnixMs")]
    private static partial Wire.Holding ToProto(Holding holding, NetworkId network);

    private static void Add(PrefixMap<long> epochs, RepeatedField<Wire.Claim?> claims) =>
        claims.Add(epochs.Select(e => OwnershipMapping.ToProto(new Claim(e.Key, e.Value))));

    private static Holding ToDomain(Wire.Holding p) =>
        new(p.Spec?.ToDomain(), p.CreatedUnixMs.ToTime(), ValuesMapping.CheckCounter(p.LastEpoch, "epoch"))
        {
            Claims = p.Claims.Select(OwnershipMapping.ToDomain).ToPrefixMap(c => c.Block, c => c.Epoch),
            Used = [.. p.Used.Select(a => a.ToIp())],
            Unjournaled = [.. p.Unjournaled.Select(a => a.ToIp())],
            Lent = p.Lent.Select(OwnershipMapping.ToDomain).ToPrefixMap(c => c.Block, c => c.Epoch),
        };
}

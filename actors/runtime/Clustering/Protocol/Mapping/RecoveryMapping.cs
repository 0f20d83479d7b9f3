using Google.Protobuf;
using IpvlanActors.Domain.Clustering;
using IpvlanActors.Domain.Recovery;

namespace IpvlanActors.Runtime.Clustering.Protocol.Mapping;

internal static class RecoveryMapping
{
    public static Wire.RecoverNetworkRequest Write(RecoverNetworkRequest m) =>
        new()
        {
            Stamp = m.Stamp.ToProto(),
            Removed = m.Removed.ToBytes(),
            Network = m.Network.ToBytes(),
        };

    public static RecoverNetworkRequest Read(Wire.RecoverNetworkRequest p) =>
        new(p.Stamp.ToDomain(), p.Removed.ToNetworkId(), p.Network.ToNetworkId());

    public static Wire.Holdings ToProto(this HostReport report) =>
        new()
        {
            Networks = { report.Holdings.Select(h => ToProto(h.Key, h.Value)) },
            Members =
            {
                report.Members.Select(m => new Wire.MemberAddress
                {
                    Host = m.Host.ToBytes(),
                    Name = m.Name,
                    Address = m.Address,
                }),
            },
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

    public static Wire.Tombstone ToProto(this Tombstone tombstone) =>
        tombstone switch
        {
            RemovedNetwork t => new()
            {
                RemovedNetwork = new()
                {
                    Network = t.Network.ToBytes(),
                    Name = t.Name,
                    Spec = t.Spec?.ToProto(),
                    AtUnixMs = t.At.ToUnixTimeMilliseconds(),
                },
            },
            ReplacedNetwork t => new()
            {
                ReplacedNetwork = new() { Network = t.Network.ToBytes(), By = t.By.ToBytes() },
            },
            RemovedHost t => new()
            {
                RemovedHost = new()
                {
                    Host = t.Host.ToBytes(),
                    Count = t.Count,
                    IsRetired = t.IsRetired,
                },
            },
            LiftedRevocation t => new()
            {
                LiftedRevocation = new() { Holder = t.Holder, RevokedUnixMs = t.RevokedAt.ToUnixTimeMilliseconds() },
            },
            _ => new() { MergedCluster = ((MergedCluster)tombstone).Cluster.ToBytes() },
        };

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

    public static Wire.Conflict ToProto(this Conflict c) =>
        new()
        {
            Kind = (int)c.Kind,
            Network = c.Network.ToBytes(),
            Prefixes = { c.Prefixes.Select(p => p.ToBytes()) },
            Hosts = { c.Hosts.Select(h => h.ToBytes()) },
            Text = c.Text,
            Advice = c.Advice,
        };

    public static Conflict ToDomain(this Wire.Conflict p) =>
        new(
            ValuesMapping.ToEnum<ConflictKind>(p.Kind),
            p.Network.ToNetworkId(),
            [.. p.Prefixes.Select(b => b.ToPrefix())],
            [.. p.Hosts.Select(h => h.ToHostId())],
            p.Text,
            p.Advice
        );

    public static Wire.Contest ToProto(this Contest contest, Prefix block) =>
        new()
        {
            Block = block.ToBytes(),
            Claims =
            {
                contest.Claims.Select(c => new Wire.HostClaim
                {
                    Block = c.Block.ToBytes(),
                    Host = c.Host.ToBytes(),
                    Epoch = c.Epoch,
                }),
            },
        };

    public static KeyValuePair<Prefix, Contest> ToDomain(this Wire.Contest p) =>
        new(
            p.Block.ToPrefix(),
            new([.. p.Claims.Select(c => new HostClaim(c.Block.ToPrefix(), c.Host.ToHostId(), c.Epoch))])
        );

    public static Wire.GrantedEpochs ToProto(this SortedMap<HostId, long> granted) =>
        new() { Hosts = { granted.Select(g => new Wire.GrantedEpoch { Host = g.Key.ToBytes(), Epoch = g.Value }) } };

    public static SortedMap<HostId, long> ToDomain(this Wire.GrantedEpochs p) =>
        p.Hosts.ToSortedMap(g => g.Host.ToHostId(), g => g.Epoch);

    private static Wire.Holding ToProto(NetworkId network, Holding h) =>
        new()
        {
            Network = network.ToBytes(),
            Spec = h.Spec?.ToProto(),
            CreatedUnixMs = h.Created.ToMilliseconds(),
            LastEpoch = h.LastEpoch,
            Claims = { h.Claims.Select(c => OwnershipMapping.ToProto(new Claim(c.Key, c.Value))) },
            Used = { h.Used.Select(a => a.ToBytes()) },
            Unjournaled = { h.Unjournaled.Select(a => a.ToBytes()) },
            Lent = { h.Lent.Select(c => OwnershipMapping.ToProto(new Claim(c.Key, c.Value))) },
        };

    private static Holding ToDomain(Wire.Holding p) =>
        new(p.Spec?.ToDomain(), p.CreatedUnixMs.ToTime(), ValuesMapping.CheckCounter(p.LastEpoch, "epoch"))
        {
            Claims = p.Claims.Select(OwnershipMapping.ToDomain).ToPrefixMap(c => c.Block, c => c.Epoch),
            Used = [.. p.Used.Select(a => a.ToIp())],
            Unjournaled = [.. p.Unjournaled.Select(a => a.ToIp())],
            Lent = p.Lent.Select(OwnershipMapping.ToDomain).ToPrefixMap(c => c.Block, c => c.Epoch),
        };
}

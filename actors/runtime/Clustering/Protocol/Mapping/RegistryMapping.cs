using System.Runtime.Serialization;
using static IpvlanActors.Runtime.Clustering.Protocol.Mapping.ValuesMapping;

namespace IpvlanActors.Runtime.Clustering.Protocol.Mapping;

/// <summary>Maps registry requests and replies to and from protobuf.</summary>
internal static class RegistryMapping
{
    public static Wire.RegisterHostRequest ToProto(RegisterHostRequest m) =>
        new()
        {
            Stamp = m.Stamp.ToProto(),
            Name = m.Name,
            Incarnation = CheckCounter(m.Incarnation, "incarnation"),
            Seen = CheckCounter(m.SeenVersion, "version"),
            MustConfirm = m.MustConfirm,
            InstanceId = m.InstanceId.ToBytes(),
            Machine = m.Machine,
            Cluster = m.Cluster.ToBytes(),
            NeedsMerge = m.NeedsMerge,
            FollowsUpdates = true,
        };

    public static RegisterHostRequest ToDomain(Wire.RegisterHostRequest p) =>
        new(
            p.Stamp.ToDomain(),
            p.Name,
            CheckCounter(p.Incarnation, "incarnation"),
            CheckCounter(p.Seen, "version"),
            p.MustConfirm,
            p.InstanceId.ToGuid()
        )
        {
            Machine = p.Machine,
            Cluster = p.Cluster.ToGuid(),
            NeedsMerge = p.NeedsMerge,
        };

    public static Wire.CreateNetworkRequest ToProto(CreateNetworkRequest m) =>
        new()
        {
            Stamp = m.Stamp.ToProto(),
            Network = m.Network.ToBytes(),
            Spec = m.Spec.ToProto(),
            Avoid = { m.Avoid.Select(a => a.ToBytes()) },
            Compared = { m.Compared.Select(id => id.ToBytes()) },
            Pools =
            {
                (m.Pools == DefaultPools.Standard ? [] : m.Pools.All).Select(p => new Wire.SubnetPool
                {
                    Base = p.Base.ToBytes(),
                    Size = (uint)p.Size,
                }),
            },
        };

    public static CreateNetworkRequest ToDomain(Wire.CreateNetworkRequest p) =>
        new(p.Stamp.ToDomain(), p.Network.ToNetworkId(), p.Spec.ToDomain(), p.Avoid.ToPrefixes())
        {
            Compared = [.. p.Compared.Select(id => id.ToNetworkId())],
            Pools = p.Pools.Count == 0 ? DefaultPools.Standard : new([.. p.Pools.Select(ToDomain)]),
        };

    private static SubnetPool ToDomain(Wire.SubnetPool p)
    {
        var basePrefix = p.Base.ToPrefix();
        return p.Size >= (uint)basePrefix.Length && p.Size <= (uint)basePrefix.First.BitWidth
            ? new(basePrefix, (int)p.Size)
            : throw new SerializationException($"subnets of /{p.Size} do not fit in {basePrefix}");
    }

    public static Wire.RemoveNetworkRequest ToProto(RemoveNetworkRequest m)
    {
        var proto = new Wire.RemoveNetworkRequest { Stamp = m.Stamp.ToProto(), Network = m.Network.ToBytes() };
        if (m.ExpectedRevision is { } revision)
            proto.ExpectedRevision = revision;
        return proto;
    }

    public static RemoveNetworkRequest ToDomain(Wire.RemoveNetworkRequest p) =>
        new(p.Stamp.ToDomain(), p.Network.ToNetworkId())
        {
            ExpectedRevision = p.HasExpectedRevision ? p.ExpectedRevision : null,
        };

    public static Wire.ClaimBlockRequest ToProto(ClaimBlockRequest m) =>
        new()
        {
            Stamp = m.Stamp.ToProto(),
            Network = m.Network.ToBytes(),
            Subnet = m.Subnet.ToBytes(),
            Wanted = m.RequestedAddress.ToBytes(),
            Seen = CheckCounter(m.SeenEpoch, "epoch"),
        };

    public static ClaimBlockRequest ToDomain(Wire.ClaimBlockRequest p) =>
        new(
            p.Stamp.ToDomain(),
            p.Network.ToNetworkId(),
            p.Subnet.ToPrefix(),
            p.Wanted.ToIpOrNull(),
            CheckCounter(p.Seen, "epoch")
        );

    public static Wire.HostKnown ToProto(HostKnown m) =>
        new()
        {
            Host = m.Host.ToBytes(),
            Version = CheckCounter(m.Version, "version"),
            Later = CheckCounter(m.LaterIncarnation, "incarnation"),
            AtUnixMs = m.At?.ToMilliseconds() ?? 0,
            Cluster = m.Cluster.ToBytes(),
            Term = CheckCounter(m.Term, "term"),
        };

    public static HostKnown ToDomain(Wire.HostKnown p) =>
        new(
            p.Host.ToHostId(),
            CheckCounter(p.Version, "version"),
            CheckCounter(p.Later, "incarnation"),
            p.AtUnixMs == 0 ? null : p.AtUnixMs.ToTime()
        )
        {
            Cluster = p.Cluster.ToGuid(),
            Term = CheckCounter(p.Term, "term"),
        };

    public static Wire.NetworkGranted ToProto(NetworkGranted m) =>
        new()
        {
            Network = m.Network.ToBytes(),
            Spec = m.Spec.ToProto(),
            CreatedUnixMs = m.Created.ToMilliseconds(),
            Version = CheckCounter(m.Version, "version"),
        };

    public static NetworkGranted ToDomain(Wire.NetworkGranted p) =>
        new(p.Network.ToNetworkId(), p.Spec.ToDomain(), p.CreatedUnixMs.ToTime(), CheckCounter(p.Version, "version"));

    public static Wire.NetworkGone ToProto(NetworkGone m) => new() { Network = m.Network.ToBytes() };

    public static NetworkGone ToDomain(Wire.NetworkGone p) => new(p.Network.ToNetworkId());

    public static Wire.BlockGranted ToProto(BlockGranted m) =>
        new()
        {
            Network = m.Network.ToBytes(),
            Block = m.Block.ToBytes(),
            Epoch = CheckCounter(m.Epoch, "epoch"),
            Before = m.PreviousOwner?.ToBytes() ?? Google.Protobuf.ByteString.Empty,
        };

    public static BlockGranted ToDomain(Wire.BlockGranted p) =>
        new(p.Network.ToNetworkId(), p.Block.ToPrefix(), CheckCounter(p.Epoch, "epoch"))
        {
            PreviousOwner = p.Before.IsEmpty ? null : p.Before.ToHostId(),
        };

    public static Wire.RegistryRefused ToProto(RegistryRefused m) =>
        new() { Reason = m.Reason.ToProto(), IsCopy = m.IsCopy };

    public static RegistryRefused ToDomain(Wire.RegistryRefused p) => new(p.Reason.ToDomain()) { IsCopy = p.IsCopy };

    public static Wire.SurrenderRequest ToProto(SurrenderRequest m) => new() { Network = m.Network.ToBytes() };

    public static SurrenderRequest ToDomain(Wire.SurrenderRequest p) => new(p.Network.ToNetworkId());

    public static Wire.BlocksSurrendered ToProto(BlocksSurrendered m) =>
        new()
        {
            Network = m.Network.ToBytes(),
            Host = m.Host.ToBytes(),
            Refusal = m.Refusal?.ToProto(),
            Claims = { m.Claims.Select(OwnershipMapping.ToProto) },
        };

    public static BlocksSurrendered ToDomain(Wire.BlocksSurrendered p) =>
        new(p.Network.ToNetworkId(), p.Host.ToHostId(), p.Refusal is null ? null : p.Refusal.ToDomain())
        {
            Claims = [.. p.Claims.Select(OwnershipMapping.ToDomain)],
        };
}

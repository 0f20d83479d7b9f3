using System.Runtime.Serialization;
using Google.Protobuf.Collections;
using Riok.Mapperly.Abstractions;
using static IpvlanActors.Runtime.Clustering.Protocol.Mapping.ValuesMapping;

namespace IpvlanActors.Runtime.Clustering.Protocol.Mapping;

/// <summary>Maps registry requests and replies to and from protobuf.</summary>
[Mapper(AllowNullPropertyAssignment = false)]
[UseStaticMapper(typeof(ValuesMapping))]
[UseStaticMapper(typeof(SpecMapping))]
[UseStaticMapper(typeof(OwnershipMapping))]
internal static partial class RegistryMapping
{
    [MapValue("FollowsUpdates", true)]
    public static partial Wire.RegisterHostRequest ToProto(RegisterHostRequest m);

    public static RegisterHostRequest ToDomain(Wire.RegisterHostRequest p) =>
        new(
            p.Stamp.ToDomain(),
            p.Name,
            CheckCounter(p.Incarnation, "incarnation"),
            CheckCounter(p.SeenVersion, "version"),
            p.MustConfirm,
            p.InstanceId.ToGuid()
        )
        {
            Machine = p.Machine,
            Cluster = p.Cluster.ToGuid(),
            NeedsMerge = p.NeedsMerge,
        };

    public static partial Wire.CreateNetworkRequest ToProto(CreateNetworkRequest m);

    public static CreateNetworkRequest ToDomain(Wire.CreateNetworkRequest p) =>
        new(p.Stamp.ToDomain(), p.Network.ToNetworkId(), p.Spec.ToDomain(), p.Avoid.ToPrefixes())
        {
            Compared = [.. p.Compared.Select(id => id.ToNetworkId())],
            Pools = p.Pools.Count == 0 ? DefaultPools.Standard : new([.. p.Pools.Select(ToDomain)]),
        };

    private static void Add(DefaultPools pools, RepeatedField<Wire.SubnetPool?> to) =>
        to.Add((pools == DefaultPools.Standard ? [] : pools.All).Select(ToProto));

    private static partial Wire.SubnetPool ToProto(SubnetPool pool);

    private static SubnetPool ToDomain(Wire.SubnetPool p)
    {
        var basePrefix = p.Base.ToPrefix();
        return p.Size >= (uint)basePrefix.Length && p.Size <= (uint)basePrefix.First.BitWidth
            ? new(basePrefix, (int)p.Size)
            : throw new SerializationException($"subnets of /{p.Size} do not fit in {basePrefix}");
    }

    public static partial Wire.RemoveNetworkRequest ToProto(RemoveNetworkRequest m);

    public static RemoveNetworkRequest ToDomain(Wire.RemoveNetworkRequest p) =>
        new(p.Stamp.ToDomain(), p.Network.ToNetworkId())
        {
            ExpectedRevision = p.HasExpectedRevision ? p.ExpectedRevision : null,
        };

    public static partial Wire.ClaimBlockRequest ToProto(ClaimBlockRequest m);

    public static ClaimBlockRequest ToDomain(Wire.ClaimBlockRequest p) =>
        new(
            p.Stamp.ToDomain(),
            p.Network.ToNetworkId(),
            p.Subnet.ToPrefix(),
            p.RequestedAddress.ToIpOrNull(),
            CheckCounter(p.SeenEpoch, "epoch")
        );

    [MapProperty("At", "AtUnixMs")]
    public static partial Wire.HostKnown ToProto(HostKnown m);

    public static HostKnown ToDomain(Wire.HostKnown p) =>
        new(
            p.Host.ToHostId(),
            CheckCounter(p.Version, "version"),
            CheckCounter(p.LaterIncarnation, "incarnation"),
            p.AtUnixMs == 0 ? null : p.AtUnixMs.ToTime()
        )
        {
            Cluster = p.Cluster.ToGuid(),
            Term = CheckCounter(p.Term, "term"),
        };

    [MapProperty("Created", "CreatedUnixMs")]
    public static partial Wire.NetworkGranted ToProto(NetworkGranted m);

    public static NetworkGranted ToDomain(Wire.NetworkGranted p) =>
        new(p.Network.ToNetworkId(), p.Spec.ToDomain(), p.CreatedUnixMs.ToTime(), CheckCounter(p.Version, "version"));

    public static partial Wire.NetworkGone ToProto(NetworkGone m);

    public static NetworkGone ToDomain(Wire.NetworkGone p) => new(p.Network.ToNetworkId());

    public static partial Wire.BlockGranted ToProto(BlockGranted m);

    public static BlockGranted ToDomain(Wire.BlockGranted p) =>
        new(p.Network.ToNetworkId(), p.Block.ToPrefix(), CheckCounter(p.Epoch, "epoch"))
        {
            PreviousOwner = p.PreviousOwner.IsEmpty ? null : p.PreviousOwner.ToHostId(),
        };

    public static partial Wire.RegistryRefused ToProto(RegistryRefused m);

    public static RegistryRefused ToDomain(Wire.RegistryRefused p) => new(p.Reason.ToDomain()) { IsCopy = p.IsCopy };

    public static partial Wire.SurrenderRequest ToProto(SurrenderRequest m);

    public static SurrenderRequest ToDomain(Wire.SurrenderRequest p) => new(p.Network.ToNetworkId());

    public static partial Wire.BlocksSurrendered ToProto(BlocksSurrendered m);

    public static BlocksSurrendered ToDomain(Wire.BlocksSurrendered p) =>
        new(p.Network.ToNetworkId(), p.Host.ToHostId(), p.Refusal is null ? null : p.Refusal.ToDomain())
        {
            Claims = [.. p.Claims.Select(OwnershipMapping.ToDomain)],
        };
}

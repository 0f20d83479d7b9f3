using Riok.Mapperly.Abstractions;
using static IpvlanActors.Runtime.Clustering.Protocol.Mapping.ValuesMapping;

namespace IpvlanActors.Runtime.Clustering.Protocol.Mapping;

/// <summary>Maps block releases, address loans and host removals to and from protobuf.</summary>
[Mapper(AllowNullPropertyAssignment = false)]
[UseStaticMapper(typeof(ValuesMapping))]
internal static partial class OwnershipMapping
{
    public static partial Wire.Claim ToProto(Claim claim);

    public static Claim ToDomain(Wire.Claim p) => new(p.Block.ToPrefix(), CheckCounter(p.Epoch, "epoch"));

    public static partial Wire.ReleaseBlocksRequest ToProto(ReleaseBlocksRequest m);

    public static ReleaseBlocksRequest ToDomain(Wire.ReleaseBlocksRequest p) =>
        new(p.Stamp.ToDomain(), p.Network.ToNetworkId(), [.. p.Claims.Select(ToDomain)]);

    public static partial Wire.BlocksReleased ToProto(BlocksReleased m);

    public static BlocksReleased ToDomain(Wire.BlocksReleased p) => new(p.Network.ToNetworkId());

    public static partial Wire.ForgetHostRequest ToProto(ForgetHostRequest m);

    public static ForgetHostRequest ToDomain(Wire.ForgetHostRequest p) => new(p.Stamp.ToDomain(), p.Host.ToHostId());

    [MapProperty("IsRevoked", "Revoked")]
    public static partial Wire.ChangeAccessRequest ToProto(ChangeAccessRequest m);

    public static ChangeAccessRequest ToDomain(Wire.ChangeAccessRequest p) =>
        new(p.Stamp.ToDomain(), p.Holder, p.Revoked);

    public static partial Wire.RegistryVersionRequest ToProto(RegistryVersionRequest m);

    public static RegistryVersionRequest ToDomain(Wire.RegistryVersionRequest p) => new(p.Stamp.ToDomain());

    public static partial Wire.AccessChanged ToProto(AccessChanged m);

    public static AccessChanged ToDomain(Wire.AccessChanged p) => new(CheckCounter(p.Version, "version"));

    public static partial Wire.LeaveClusterRequest ToProto(LeaveClusterRequest m);

    public static LeaveClusterRequest ToDomain(Wire.LeaveClusterRequest p) => new(p.Stamp.ToDomain());

    public static partial Wire.HostGone ToProto(HostGone m);

    public static HostGone ToDomain(Wire.HostGone p) => new(p.Host.ToHostId());

    public static partial Wire.LendRequest ToProto(LendRequest m);

    public static LendRequest ToDomain(Wire.LendRequest p) =>
        new(p.Network.ToNetworkId(), p.Address.ToIp(), p.To.ToHostId(), CheckCounter(p.Epoch, "epoch"));

    public static partial Wire.RecallRequest ToProto(RecallRequest m);

    public static RecallRequest ToDomain(Wire.RecallRequest p) => new(p.Network.ToNetworkId(), p.Address.ToIp());

    public static partial Wire.AddressLoan ToProto(AddressLoan m);

    public static AddressLoan ToDomain(Wire.AddressLoan p) =>
        new(
            p.Network.ToNetworkId(),
            p.Address.ToIp(),
            CheckCounter(p.Epoch, "epoch"),
            p.Refusal is null ? null : p.Refusal.ToDomain()
        );
}

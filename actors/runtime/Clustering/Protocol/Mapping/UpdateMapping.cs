using Riok.Mapperly.Abstractions;

namespace IpvlanActors.Runtime.Clustering.Protocol.Mapping;

/// <summary>Maps the messages about network updates to and from protobuf.</summary>
[Mapper(AllowNullPropertyAssignment = false)]
[UseStaticMapper(typeof(ValuesMapping))]
[UseStaticMapper(typeof(SpecMapping))]
internal static partial class UpdateMapping
{
    public static partial Wire.UpdateNetworkRequest ToProto(UpdateNetworkRequest m);

    public static UpdateNetworkRequest ToDomain(Wire.UpdateNetworkRequest p) =>
        new(p.Stamp.ToDomain(), p.Network.ToNetworkId(), p.Spec.ToDomain(), p.IsDryRun);

    public static partial Wire.PrepareUpdateRequest ToProto(PrepareUpdateRequest m);

    public static PrepareUpdateRequest ToDomain(Wire.PrepareUpdateRequest p) =>
        new(p.Network.ToNetworkId(), p.Spec.ToDomain(), p.IsDryRun);

    public static partial Wire.NetworkStatusQuery ToProto(NetworkStatusQuery m);

    public static NetworkStatusQuery ToDomain(Wire.NetworkStatusQuery p) => new(p.Network.ToNetworkId());

    public static partial Wire.NetworkStatus ToProto(NetworkStatus m);

    public static NetworkStatus ToDomain(Wire.NetworkStatus p) =>
        new(p.State, p.Reason, p.Parent, p.Endpoints, p.Revision);
}

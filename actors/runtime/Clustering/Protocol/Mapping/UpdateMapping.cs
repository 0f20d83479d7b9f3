namespace IpvlanActors.Runtime.Clustering.Protocol.Mapping;

/// <summary>Maps the messages about network updates to and from protobuf.</summary>
internal static class UpdateMapping
{
    public static Wire.UpdateNetworkRequest ToProto(UpdateNetworkRequest m) =>
        new()
        {
            Stamp = m.Stamp.ToProto(),
            Network = m.Network.ToBytes(),
            Spec = m.Spec.ToProto(),
            IsDryRun = m.IsDryRun,
        };

    public static UpdateNetworkRequest ToDomain(Wire.UpdateNetworkRequest p) =>
        new(p.Stamp.ToDomain(), p.Network.ToNetworkId(), p.Spec.ToDomain(), p.IsDryRun);

    public static Wire.PrepareUpdateRequest ToProto(PrepareUpdateRequest m) =>
        new()
        {
            Network = m.Network.ToBytes(),
            Spec = m.Spec.ToProto(),
            IsDryRun = m.IsDryRun,
        };

    public static PrepareUpdateRequest ToDomain(Wire.PrepareUpdateRequest p) =>
        new(p.Network.ToNetworkId(), p.Spec.ToDomain(), p.IsDryRun);

    public static Wire.NetworkStatusQuery ToProto(NetworkStatusQuery m) => new() { Network = m.Network.ToBytes() };

    public static NetworkStatusQuery ToDomain(Wire.NetworkStatusQuery p) => new(p.Network.ToNetworkId());

    public static Wire.NetworkStatus ToProto(NetworkStatus m) =>
        new()
        {
            State = m.State,
            Reason = m.Reason,
            Parent = m.Parent,
            Endpoints = m.Endpoints,
            Revision = m.Revision,
        };

    public static NetworkStatus ToDomain(Wire.NetworkStatus p) =>
        new(p.State, p.Reason, p.Parent, p.Endpoints, p.Revision);
}

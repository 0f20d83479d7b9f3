namespace IpvlanActors.Journal.Mapping;

internal static class UpdatesMapping
{
    public static Schema.NetworkUpdated ToProto(this NetworkUpdated e) =>
        new() { Stamp = e.Stamp.ToProto(), Spec = e.Spec.ToProto() };

    public static NetworkUpdated ToDomain(this Schema.NetworkUpdated p) => new(p.Stamp.ToDomain(), p.Spec.ToDomain());

    public static Schema.NetworkRedefined ToProto(this NetworkRedefined e) =>
        new()
        {
            Stamp = e.Stamp.ToProto(),
            Network = e.Network.ToBytes(),
            Spec = e.Spec.ToProto(),
        };

    public static NetworkRedefined ToDomain(this Schema.NetworkRedefined p) =>
        new(p.Stamp.ToDomain(), p.Network.ToNetworkId(), p.Spec.ToDomain());

    public static Schema.NetworkUpdateApplied ToProto(this NetworkUpdateApplied e) =>
        new()
        {
            Stamp = e.Stamp.ToProto(),
            Spec = e.Spec.ToProto(),
            Parent = e.Parent.ToProto(),
        };

    public static NetworkUpdateApplied ToDomain(this Schema.NetworkUpdateApplied p) =>
        new(p.Stamp.ToDomain(), p.Spec.ToDomain(), p.Parent.ToDomain());
}

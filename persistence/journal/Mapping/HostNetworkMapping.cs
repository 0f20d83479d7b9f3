using System.Collections.Immutable;

namespace IpvlanActors.Journal.Mapping;

/// <summary>Maps the complete state of a network on one host to and from its snapshot.</summary>
[Mapper]
[UseStaticMapper(typeof(ValuesMapping))]
[UseStaticMapper(typeof(LeasesMapping))]
internal static partial class HostNetworkMapping
{
    public static Schema.HostNetwork ToProto(this HostNetworkState state) =>
        state.Spec is not { } spec
            ? new()
            : new()
            {
                Network = state.Network.ToBytes(),
                Spec = spec.ToProto(),
                CreatedUnixMs = state.Created.ToUnixTimeMilliseconds(),
                Parent = state.Parent!.ToProto(),
                OwnsParent = state.OwnsParent,
                Blocks = { state.Blocks.Select(b => ToProto(b.Value, b.Key)) },
                Holders =
                {
                    state
                        .Holders.OrderBy(h => h.Key.Value, StringComparer.Ordinal)
                        .Select(h => ToProto(h.Value, h.Key)),
                },
                Lost = { state.Lost.Select(l => new Schema.LostBlock { Block = l.Key.ToProto(), Epoch = l.Value }) },
                LastEpoch = state.LastEpoch,
                Remembered = { state.Remembered.NewestFirst.Select(ToProto) },
                Binding = state.Binding is { } binding ? ToProto(binding) : null,
            };

    public static HostNetworkState ToDomain(this Schema.HostNetwork proto) =>
        proto.Spec is null
            ? HostNetworkDecider.Initial
            : (
                HostNetworkDecider.Initial with
                {
                    Network = proto.Network.ToNetworkId(),
                    Spec = proto.Spec.ToDomain(),
                    Created = DateTimeOffset.FromUnixTimeMilliseconds(proto.CreatedUnixMs),
                    Parent = proto.Parent.ToDomain(),
                    OwnsParent = proto.OwnsParent,
                    Lost = proto.Lost.ToImmutableSortedDictionary(l => l.Block.ToDomain("lost block"), l => l.Epoch),
                    LastEpoch = proto.LastEpoch,
                    Remembered = proto.Remembered.Aggregate(RememberedAddresses.Empty, (all, r) =>
                        all.With(ToDomain(r))
                    ),
                    Binding = proto.Binding is { } binding ? ToDomain(binding) : null,
                }
            ).With(
                proto.Blocks.Select(b => KeyValuePair.Create(b.Block.ToDomain("block"), ToDomain(b))),
                proto.Holders.Select(h => KeyValuePair.Create(h.Endpoint.ToEndpointId(), ToDomain(h)))
            );

    [MapperIgnoreSource("IsPending")]
    private static partial Schema.RuntimeBinding ToProto(RuntimeBinding binding);

    private static RuntimeBinding ToDomain(Schema.RuntimeBinding proto) =>
        new(proto.Key, proto.IsMaker)
        {
            IsRemoved = proto.IsRemoved,
            Replaced = [.. proto.Replaced],
            Pools = [.. proto.Pools.Select(p => p.ToDomain("pools"))],
            Protection = [.. proto.Protection],
        };

    [MapProperty("CoolingDown", "Resting")]
    [MapperIgnoreSource("FreeSince")] // It is only a cache.
    private static partial Schema.HeldBlock ToProto(OwnBlock held, Prefix block);

    [MapProperty("Key", "Address")]
    [MapProperty("Value", "Endpoint")]
    private static partial Schema.UsedAddress ToProto(KeyValuePair<Ip, EndpointId> used);

    [MapProperty("Key", "Address")]
    [MapProperty("Value", "SinceUnixMs")]
    private static partial Schema.RestingAddress ToProto(KeyValuePair<Ip, DateTimeOffset> released);

    private static Schema.LentAddress ToProto(KeyValuePair<Ip, LentAddress> l) => ToProto(l.Value, l.Key);

    [MapProperty("To", "Host")]
    [MapperIgnoreSource("IsInUse")]
    private static partial Schema.LentAddress ToProto(LentAddress loan, Ip address);

    private static OwnBlock ToDomain(Schema.HeldBlock proto) =>
        new(
            proto.Epoch,
            proto.Used.ToImmutableSortedDictionary(u => u.Address.ToIp(), u => u.Endpoint.ToEndpointId()),
            proto.Resting.ToImmutableSortedDictionary(
                r => r.Address.ToIp(),
                r => DateTimeOffset.FromUnixTimeMilliseconds(r.SinceUnixMs)
            )
        )
        {
            Lent = proto.Lent.ToImmutableSortedDictionary(
                l => l.Address.ToIp(),
                l => new LentAddress(l.Host.ToHostId(), l.Epoch)
            ),
        };

    [MapProperty("Since", "SinceUnixMs")]
    private static partial Schema.RememberedAddress ToProto(RememberedAddress entry);

    private static RememberedAddress ToDomain(Schema.RememberedAddress proto) =>
        new(
            proto.Address.ToIp(),
            proto.Identity,
            proto.Endpoint.ToEndpointId(),
            DateTimeOffset.FromUnixTimeMilliseconds(proto.SinceUnixMs)
        )
        {
            Mac = EndpointsMapping.ReadMac(proto.Mac),
        };

    private static partial Schema.Holder ToProto(AddressHolder holder, EndpointId endpoint);

    private static AddressHolder ToDomain(Schema.Holder proto) =>
        new(proto.Name, [.. proto.Addresses.Select(a => a.ToIp())])
        {
            IsReservation = proto.IsReservation,
            Lease = proto.Lease?.ToDomain(),
        };
}

using System.Collections.Immutable;

namespace IpvlanActors.Journal.Mapping;

/// <summary>Maps the complete state of a network on one host to and from its snapshot.</summary>
internal static class HostNetworkMapping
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
                Blocks = { state.Blocks.Select(b => ToProto(b.Key, b.Value)) },
                Holders =
                {
                    state
                        .Holders.OrderBy(h => h.Key.Value, StringComparer.Ordinal)
                        .Select(h => ToProto(h.Key, h.Value)),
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

    private static Schema.RuntimeBinding ToProto(RuntimeBinding binding) =>
        new()
        {
            Key = binding.Key,
            IsMaker = binding.IsMaker,
            IsRemoved = binding.IsRemoved,
            Replaced = { binding.Replaced },
            Pools = { binding.Pools.Select(p => p.ToProto()) },
        };

    private static RuntimeBinding ToDomain(Schema.RuntimeBinding proto) =>
        new(proto.Key, proto.IsMaker)
        {
            IsRemoved = proto.IsRemoved,
            Replaced = [.. proto.Replaced],
            Pools = [.. proto.Pools.Select(p => p.ToDomain("pools"))],
        };

    private static Schema.HeldBlock ToProto(Prefix prefix, OwnBlock block) =>
        new()
        {
            Block = prefix.ToProto(),
            Epoch = block.Epoch,
            Used =
            {
                block.Used.Select(u => new Schema.UsedAddress
                {
                    Address = u.Key.ToBytes(),
                    Endpoint = u.Value.ToBytes(),
                }),
            },
            Resting =
            {
                block.CoolingDown.Select(r => new Schema.RestingAddress
                {
                    Address = r.Key.ToBytes(),
                    SinceUnixMs = r.Value.ToUnixTimeMilliseconds(),
                }),
            },
            Lent =
            {
                block.Lent.Select(l => new Schema.LentAddress
                {
                    Address = l.Key.ToBytes(),
                    Host = l.Value.To.ToBytes(),
                    Epoch = l.Value.Epoch,
                }),
            },
        };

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

    private static Schema.RememberedAddress ToProto(RememberedAddress entry) =>
        new()
        {
            Address = entry.Address.ToBytes(),
            Identity = entry.Identity,
            Endpoint = entry.Endpoint.ToBytes(),
            SinceUnixMs = entry.Since.ToUnixTimeMilliseconds(),
            Mac = entry.Mac ?? "",
        };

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

    private static Schema.Holder ToProto(EndpointId endpoint, AddressHolder holder) =>
        new()
        {
            Endpoint = endpoint.ToBytes(),
            Name = holder.Name,
            Addresses = { holder.Addresses.Select(a => a.ToBytes()) },
            IsReservation = holder.IsReservation,
            Lease = holder.Lease?.ToProto(),
        };

    private static AddressHolder ToDomain(Schema.Holder proto) =>
        new(proto.Name, [.. proto.Addresses.Select(a => a.ToIp())])
        {
            IsReservation = proto.IsReservation,
            Lease = proto.Lease?.ToDomain(),
        };
}

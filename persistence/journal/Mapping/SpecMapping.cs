using System.Collections.Immutable;
using Google.Protobuf.Collections;
using IpvlanActors.Domain.Networks;
using static IpvlanActors.Journal.Mapping.ValuesMapping;

namespace IpvlanActors.Journal.Mapping;

/// <summary>Maps network specifications and parent links to and from protobuf.</summary>
[Mapper]
[UseStaticMapper(typeof(ValuesMapping))]
internal static partial class SpecMapping
{
    public static Schema.NetworkSpec ToProto(this NetworkSpec spec) =>
        new()
        {
            Name = spec.Name,
            Mode = (Schema.IpvlanMode)spec.Mode,
            Flag = (Schema.IpvlanFlag)spec.Flag,
            Internal = spec.Internal,
            Parents = new()
            {
                Name = spec.Parents.Name,
                ByHost = { ToPairs(spec.Parents.ByHost) },
                InContainer = spec.Parents.InContainer,
            },
            Subnets = { spec.Subnets.Select(ToProto) },
            WantsDefaultSubnet = spec.WantsDefaultSubnet,
            Settings = ToProto(spec.Settings),
            Options = { ToPairs(spec.Options) },
            Labels = { ToPairs(spec.Labels) },
            Revision = spec.Revision,
            Term = spec.Term,
        };

    public static NetworkSpec ToDomain(this Schema.NetworkSpec? proto)
    {
        var spec = Require(proto, "spec");
        var parents = Require(spec.Parents, "parents");
        return new(
            spec.Name,
            ToEnum<IpvlanMode>((int)spec.Mode),
            ToEnum<IpvlanFlag>((int)spec.Flag),
            spec.Internal,
            new(parents.Name, ToDictionary(parents.ByHost)) { InContainer = parents.InContainer },
            [.. spec.Subnets.Select(ToDomain)],
            spec.WantsDefaultSubnet,
            ToDomain(Require(spec.Settings, "settings")),
            ToDictionary(spec.Options),
            ToDictionary(spec.Labels)
        )
        {
            Revision = spec.Revision,
            Term = spec.Term,
        };
    }

    public static partial Schema.ParentLink ToProto(this ParentLink link);

    public static ParentLink ToDomain(this Schema.ParentLink? proto)
    {
        var link = Require(proto, "parent link");
        return new(
            LinkName.Parse(link.Name),
            ToEnum<ParentKind>((int)link.Made),
            link.Base.Length == 0 ? null : LinkName.Parse(link.Base),
            link.Vlan == 0 ? null : ToVlan(link.Vlan)
        );
    }

    private static uint ToNumber(VlanId vlan) => vlan.Value;

    private static VlanId ToVlan(uint number) =>
        number <= VlanId.Max && VlanId.TryCreate((int)number, out var id)
            ? id
            : throw new InvalidDataException($"invalid VLAN ID {number}");

    private static Schema.SubnetSpec ToProto(SubnetSpec subnet) =>
        new()
        {
            Prefix = subnet.Prefix.ToProto(),
            Gateway = subnet.Gateway.ToBytes(),
            Range = subnet.Range?.GetLargestPrefix().ToProto(),
            RangeFirst = (subnet.Range is { IsPrefix: false } ? subnet.Range?.First : null).ToBytes(),
            RangeLast = (subnet.Range is { IsPrefix: false } ? subnet.Range?.Last : null).ToBytes(),
            Reserved =
            {
                subnet
                    .Reserved.OrderBy(r => r.Key, StringComparer.Ordinal)
                    .Select(r => new Schema.NamedAddress { Name = r.Key, Address = r.Value.ToBytes() }),
            },
            IsDefault = subnet.IsDefault,
        };

    private static SubnetSpec ToDomain(Schema.SubnetSpec proto) =>
        new(
            proto.Prefix.ToDomain("prefix"),
            proto.Gateway.ToIpOrNull(),
            proto.RangeFirst.IsEmpty
                ? (AddressRange?)proto.Range?.ToDomain("range")
                : AddressRange.Create(proto.RangeFirst.ToIp(), proto.RangeLast.ToIp())
                    ?? throw new InvalidDataException("invalid address range"),
            proto.Reserved.ToImmutableSortedDictionary(r => r.Name, r => r.Address.ToIp(), StringComparer.Ordinal),
            proto.IsDefault
        );

    private static partial Schema.NetworkSettings ToProto(NetworkSettings settings);

    private static NetworkSettings ToDomain(Schema.NetworkSettings proto) =>
        new(
            proto.HasMtu ? checked((int)proto.Mtu) : null,
            proto.HasBlockLength4 ? checked((int)proto.BlockLength4) : null,
            proto.HasBlockLength6 ? checked((int)proto.BlockLength6) : null,
            proto.OriginateAlways
        );

    private static IEnumerable<Schema.Pair> ToPairs(ImmutableSortedDictionary<string, string> pairs) =>
        pairs.OrderBy(p => p.Key, StringComparer.Ordinal).Select(p => new Schema.Pair { Key = p.Key, Value = p.Value });

    private static ImmutableSortedDictionary<string, string> ToDictionary(RepeatedField<Schema.Pair> pairs) =>
        pairs.ToImmutableSortedDictionary(p => p.Key, p => p.Value, StringComparer.Ordinal);
}

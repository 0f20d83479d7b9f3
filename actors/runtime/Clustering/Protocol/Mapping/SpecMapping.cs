using System.Runtime.Serialization;
using Google.Protobuf.Collections;
using static IpvlanActors.Runtime.Clustering.Protocol.Mapping.ValuesMapping;

namespace IpvlanActors.Runtime.Clustering.Protocol.Mapping;

/// <summary>Maps network specifications to and from protobuf.</summary>
internal static class SpecMapping
{
    public static Wire.NetworkSpec ToProto(this NetworkSpec spec)
    {
        var proto = new Wire.NetworkSpec
        {
            Name = RequireNonEmpty(spec.Name, "network name"),
            Mode = (Wire.IpvlanMode)ToEnum<IpvlanMode>((int)spec.Mode),
            Flag = (Wire.IpvlanFlag)ToEnum<IpvlanFlag>((int)spec.Flag),
            Internal = spec.Internal,
            Parent = spec.Parents.Name,
            ParentsByHost = { MapPairs(spec.Parents.ByHost) },
            Subnets = { spec.Subnets.Select(ToProto) },
            WantsDefaultSubnet = spec.WantsDefaultSubnet,
            Options = { MapPairs(spec.Options) },
            Labels = { MapPairs(spec.Labels) },
            ParentInContainer = spec.Parents.InContainer,
            Revision = spec.Revision,
            Term = spec.Term,
        };
        WriteSettings(spec.Settings, proto);
        return proto;
    }

    public static NetworkSpec ToDomain(this Wire.NetworkSpec? proto)
    {
        var spec = Require(proto, "spec");
        return new(
            RequireNonEmpty(spec.Name, "network name"),
            ToEnum<IpvlanMode>((int)spec.Mode),
            ToEnum<IpvlanFlag>((int)spec.Flag),
            spec.Internal,
            new(spec.Parent, MapPairs(spec.ParentsByHost, "parents")) { InContainer = spec.ParentInContainer },
            [.. spec.Subnets.Select(ToDomain)],
            spec.WantsDefaultSubnet,
            ReadSettings(spec),
            MapPairs(spec.Options, "options"),
            MapPairs(spec.Labels, "labels")
        )
        {
            Revision = CheckCounter(spec.Revision, "revision"),
            Term = CheckCounter(spec.Term, "term"),
        };
    }

    private static Wire.SubnetSpec ToProto(SubnetSpec subnet) =>
        new()
        {
            Prefix = subnet.Prefix.ToBytes(),
            Gateway = subnet.Gateway.ToBytes(),
            Range = (subnet.Range?.GetLargestPrefix()).ToBytes(),
            RangeFirst = (subnet.Range is { IsPrefix: false } ? subnet.Range?.First : null).ToBytes(),
            RangeLast = (subnet.Range is { IsPrefix: false } ? subnet.Range?.Last : null).ToBytes(),
            Reserved =
            {
                subnet
                    .Reserved.OrderBy(r => r.Key, StringComparer.Ordinal)
                    .Select(r => new Wire.NamedAddress { Name = r.Key, Address = r.Value.ToBytes() }),
            },
            IsDefault = subnet.IsDefault,
        };

    private static SubnetSpec ToDomain(Wire.SubnetSpec proto) =>
        new(
            proto.Prefix.ToPrefix(),
            proto.Gateway.ToIpOrNull(),
            proto.RangeFirst.IsEmpty
                ? (AddressRange?)proto.Range.ToPrefixOrNull()
                : AddressRange.Create(proto.RangeFirst.ToIp(), proto.RangeLast.ToIp())
                    ?? throw new SerializationException("invalid address range"),
            proto
                .Reserved.Select(r => KeyValuePair.Create(r.Name, r.Address.ToIp()))
                .RequireSorted(StringComparer.Ordinal, "reserved addresses"),
            proto.IsDefault
        );

    private static void WriteSettings(NetworkSettings settings, Wire.NetworkSpec proto)
    {
        if (settings.Mtu is { } mtu)
            proto.Mtu = checked((uint)mtu);
        if (settings.BlockLength4 is { } length4)
            proto.BlockLength4 = checked((uint)length4);
        if (settings.BlockLength6 is { } length6)
            proto.BlockLength6 = checked((uint)length6);
        proto.OriginateAlways = settings.OriginateAlways;
    }

    private static NetworkSettings ReadSettings(Wire.NetworkSpec spec) =>
        new(
            spec.HasMtu ? RequireAtMost(spec.Mtu, ushort.MaxValue, "mtu") : null,
            spec.HasBlockLength4 ? RequireAtMost(spec.BlockLength4, IpFamily.V4.BitWidth(), "IPv4 block length") : null,
            spec.HasBlockLength6 ? RequireAtMost(spec.BlockLength6, IpFamily.V6.BitWidth(), "IPv6 block length") : null,
            spec.OriginateAlways
        );

    private static int RequireAtMost(uint number, int max, string field) =>
        number <= max ? (int)number : throw new SerializationException($"{field} must be at most {max}, got {number}");

    private static IEnumerable<Wire.Pair> MapPairs(ImmutableSortedDictionary<string, string> pairs) =>
        pairs.OrderBy(p => p.Key, StringComparer.Ordinal).Select(p => new Wire.Pair { Key = p.Key, Value = p.Value });

    private static ImmutableSortedDictionary<string, string> MapPairs(RepeatedField<Wire.Pair> pairs, string field) =>
        pairs.Select(p => KeyValuePair.Create(p.Key, p.Value)).RequireSorted(StringComparer.Ordinal, field);
}

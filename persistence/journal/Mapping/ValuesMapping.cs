using Google.Protobuf;

// A null value leaves its field unset. Enums are cast, and reading checks their values.
[assembly: MapperDefaults(
    AllowNullPropertyAssignment = false,
    RequiredEnumMappingStrategy = RequiredMappingStrategy.None
)]

namespace IpvlanActors.Journal.Mapping;

/// <summary>
/// Maps addresses, IDs, event metadata and enums. Parsing rejects any value that no version writes, because the result
/// determines the kernel's configuration.
/// </summary>
[Mapper]
internal static partial class ValuesMapping
{
    private const int IdBytes = 16;

    [MapProperty("At", "UnixMs")]
    public static partial Schema.Stamp ToProto(this Stamp stamp);

    public static Stamp ToDomain(this Schema.Stamp? proto)
    {
        var stamp = Require(proto, "stamp");
        return new(DateTimeOffset.FromUnixTimeMilliseconds(stamp.UnixMs), stamp.Host.ToHostId())
        {
            Asker = stamp.Asker,
            RequestId = stamp.RequestId,
        };
    }

    public static long ToMilliseconds(DateTimeOffset time) => time.ToUnixTimeMilliseconds();

    public static ByteString ToBytes(this Ip ip)
    {
        Span<byte> buffer = stackalloc byte[16];
        return ByteString.CopyFrom(buffer[..ip.WriteNetworkBytes(buffer)]);
    }

    public static ByteString ToBytes(this Ip? ip) => ip is { } address ? address.ToBytes() : ByteString.Empty;

    public static Ip ToIp(this ByteString bytes) =>
        bytes.Length is 4 or 16
            ? Ip.FromNetworkBytes(bytes.Span)
            : throw new InvalidDataException($"an address must be 4 or 16 bytes, not {bytes.Length}");

    public static Ip? ToIpOrNull(this ByteString bytes) => bytes.IsEmpty ? null : bytes.ToIp();

    public static Schema.Prefix ToProto(this Prefix prefix) =>
        new() { First = prefix.First.ToBytes(), Length = (uint)prefix.Length };

    public static Prefix ToDomain(this Schema.Prefix? proto, string fieldName)
    {
        var (first, length) = (Require(proto, fieldName).First.ToIp(), CheckedLength(proto!.First, proto.Length));
        var prefix = Prefix.Create(first, length);
        return prefix.First == first ? prefix : throw new InvalidDataException($"{first}/{length} has host bits set");
    }

    public static Schema.InterfaceAddress ToProto(this InterfaceAddress address) =>
        new() { Address = address.Address.ToBytes(), Length = (uint)address.PrefixLength };

    public static InterfaceAddress ToDomain(this Schema.InterfaceAddress proto) =>
        new(proto.Address.ToIp(), CheckedLength(proto.Address, proto.Length));

    /// <summary>Encodes a cluster or instance ID. The default ID is encoded as empty bytes.</summary>
    public static ByteString ToBytes(this Guid id) => id == default ? ByteString.Empty : new HostId(id).ToBytes();

    public static Guid ToOptionalGuid(this ByteString bytes) => bytes.IsEmpty ? default : bytes.ToHostId().Value;

    public static ByteString ToBytes(this HostId id)
    {
        Span<byte> bytes = stackalloc byte[IdBytes];
        id.Value.TryWriteBytes(bytes, bigEndian: true, out _);
        return ByteString.CopyFrom(bytes);
    }

    public static ByteString ToBytes(this NetworkId id) => HexToBytes(id.Value);

    public static ByteString ToBytes(this EndpointId id) => HexToBytes(id.Value);

    public static HostId ToHostId(this ByteString bytes) => new(ToGuid(bytes, "a host ID"));

    public static NetworkId ToNetworkId(this ByteString bytes) => NetworkId.From(ToGuid(bytes, "a network ID"));

    public static EndpointId ToEndpointId(this ByteString bytes) => EndpointId.From(ToGuid(bytes, "an endpoint ID"));

    /// <summary>Converts a number to an enum value, and throws if this version does not define it.</summary>
    public static TEnum ToEnum<TEnum>(int number)
        where TEnum : struct, Enum
    {
        var value = number is > 0 and <= byte.MaxValue ? (TEnum)Enum.ToObject(typeof(TEnum), (byte)number) : default;
        return Enum.IsDefined(value) && number != 0
            ? value
            : throw new InvalidDataException($"this version does not support {typeof(TEnum).Name} value {number}");
    }

    public static T Require<T>(T? value, string fieldName)
        where T : class => value ?? throw new InvalidDataException($"required field '{fieldName}' is missing");

    private static int CheckedLength(ByteString address, uint length) =>
        length <= address.Length * 8
            ? (int)length
            : throw new InvalidDataException($"invalid prefix length {length} for a {address.Length}-byte address");

    private static ByteString HexToBytes(string hex) => ByteString.CopyFrom(Convert.FromHexString(hex));

    private static Guid ToGuid(ByteString bytes, string fieldName) =>
        bytes.Length == IdBytes
            ? new Guid(bytes.Span, bigEndian: true)
            : throw new InvalidDataException($"{fieldName} must be {IdBytes} bytes, not {bytes.Length}");
}

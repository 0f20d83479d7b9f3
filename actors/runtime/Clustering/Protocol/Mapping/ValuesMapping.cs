using System.Runtime.Serialization;
using Google.Protobuf;
using Google.Protobuf.Collections;
using Riok.Mapperly.Abstractions;

namespace IpvlanActors.Runtime.Clustering.Protocol.Mapping;

/// <summary>
/// Maps IDs, addresses, prefixes, times and numbers. Input comes from other hosts, so invalid values are rejected,
/// never repaired. The other classes use these conversions in their writers. Mapperly generates each partial method by
/// matching names, and a property or field without a counterpart is a build error. Readers are hand-written, because
/// they validate.
/// </summary>
[Mapper(AllowNullPropertyAssignment = false)]
internal static partial class ValuesMapping
{
    private const int IdBytes = 16;

    [MapProperty("At", "UnixMs")]
    public static partial Wire.Stamp ToProto(this Stamp stamp);

    public static Stamp ToDomain(this Wire.Stamp? proto)
    {
        var stamp = Require(proto, "stamp");
        return new(stamp.UnixMs.ToTime(), stamp.Host.ToHostId()) { Asker = stamp.Asker, RequestId = stamp.RequestId };
    }

    public static partial Wire.Refusal ToProto(this Refusal refusal);

    public static Refusal ToDomain(this Wire.Refusal? proto)
    {
        var refusal = Require(proto, "refusal");
        return new(RequireNonEmpty(refusal.Code, "refusal code"), refusal.Text);
    }

    public static ByteString ToBytes(this HostId host)
    {
        Span<byte> bytes = stackalloc byte[IdBytes];
        host.Value.TryWriteBytes(bytes, bigEndian: true, out _);
        return ByteString.CopyFrom(bytes);
    }

    public static HostId ToHostId(this ByteString bytes) => new(new Guid(CheckId(bytes, "host"), bigEndian: true));

    /// <summary>Encodes an instance ID. The default ID is encoded as empty.</summary>
    public static ByteString ToBytes(this Guid instance) =>
        instance == default ? ByteString.Empty : new HostId(instance).ToBytes();

    public static Guid ToGuid(this ByteString bytes) =>
        bytes.IsEmpty ? default : new Guid(CheckId(bytes, "cluster, host or instance"), bigEndian: true);

    public static ByteString ToBytes(this NetworkId network) =>
        network == default
            ? throw new SerializationException("missing network ID")
            : ByteString.CopyFrom(Convert.FromHexString(network.Value));

    public static NetworkId ToNetworkId(this ByteString bytes) =>
        NetworkId.Parse(Convert.ToHexStringLower(CheckId(bytes, "network")));

    public static ByteString ToBytes(this Ip address)
    {
        Span<byte> bytes = stackalloc byte[16];
        return ByteString.CopyFrom(bytes[..Write(address, bytes)]);
    }

    public static ByteString ToBytes(this Ip? address) => address is { } value ? value.ToBytes() : ByteString.Empty;

    public static Ip ToIp(this ByteString bytes) => ReadAddress(bytes.Span);

    public static Ip? ToIpOrNull(this ByteString bytes) => bytes.IsEmpty ? null : bytes.ToIp();

    public static ByteString ToBytes(this Prefix prefix)
    {
        Span<byte> bytes = stackalloc byte[17];
        return ByteString.CopyFrom(bytes[..Write(prefix, bytes)]);
    }

    /// <returns>The number of bytes written: 5 or 17.</returns>
    public static int Write(Prefix prefix, Span<byte> bytes)
    {
        var length = Write(prefix.First, bytes);
        bytes[length] = (byte)prefix.Length;
        return length + 1;
    }

    public static ByteString ToBytes(this Prefix? prefix) => prefix is { } value ? value.ToBytes() : ByteString.Empty;

    public static Prefix ToPrefix(this ByteString bytes) => bytes.Span.ToPrefix();

    public static Prefix ToPrefix(this ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length is not (5 or 17))
            throw new SerializationException($"prefix must be 5 or 17 bytes, got {bytes.Length}");
        var (first, length) = (ReadAddress(bytes[..^1]), bytes[^1]);
        if (length > first.BitWidth)
            throw new SerializationException($"prefix length of {first}/{length} must be at most {first.BitWidth}");
        var prefix = Prefix.Create(first, length);
        return prefix.First == first ? prefix : throw new SerializationException($"{first}/{length} has host bits set");
    }

    public static Prefix? ToPrefixOrNull(this ByteString bytes) => bytes.IsEmpty ? null : bytes.ToPrefix();

    public static ImmutableArray<Prefix> ToPrefixes(this IEnumerable<ByteString> prefixes) =>
        [.. prefixes.Select(ToPrefix)];

    public static long ToMilliseconds(this DateTimeOffset time) => time.ToUnixTimeMilliseconds();

    public static DateTimeOffset ToTime(this long milliseconds)
    {
        var inRange =
            milliseconds >= DateTimeOffset.MinValue.ToUnixTimeMilliseconds()
            && milliseconds <= DateTimeOffset.MaxValue.ToUnixTimeMilliseconds();
        return inRange
            ? DateTimeOffset.FromUnixTimeMilliseconds(milliseconds)
            : throw new SerializationException($"timestamp {milliseconds} ms is out of range");
    }

    /// <summary>Rejects a negative counter, such as a version or a start count.</summary>
    public static long CheckCounter(long number, string field) =>
        number >= 0 ? number : throw new SerializationException($"{field} must not be negative, got {number}");

    public static T Require<T>(T? proto, string field)
        where T : class => proto ?? throw new SerializationException($"missing {field}");

    public static string RequireNonEmpty(string text, string field) =>
        text.Length > 0 ? text : throw new SerializationException($"missing {field}");

    public static RepeatedField<T> RequireNonEmpty<T>(RepeatedField<T> items, string field) =>
        items.Count > 0 ? items : throw new SerializationException($"missing {field}");

    /// <summary>Converts a wire number to the byte-sized domain enum with the same value.</summary>
    public static T ToEnum<T>(int number)
        where T : struct, Enum
    {
        var value = (T)Enum.ToObject(typeof(T), number);
        return number is >= 0 and <= byte.MaxValue && Enum.IsDefined(value)
            ? value
            : throw new SerializationException($"unknown {typeof(T).Name} value {number}");
    }

    /// <summary>Requires sorted, unique keys, which keep the encoding deterministic.</summary>
    public static ImmutableSortedDictionary<TKey, TValue> RequireSorted<TKey, TValue>(
        this IEnumerable<KeyValuePair<TKey, TValue>> pairs,
        IComparer<TKey> comparer,
        string field
    )
        where TKey : notnull
    {
        var result = ImmutableSortedDictionary.CreateBuilder<TKey, TValue>(comparer);
        KeyValuePair<TKey, TValue>? last = null;
        foreach (var pair in pairs)
        {
            if (last is { } previous && comparer.Compare(previous.Key, pair.Key) >= 0)
            {
                throw new SerializationException(
                    $"{field} are out of order: '{pair.Key}' comes after '{previous.Key}'"
                );
            }
            result.Add(pair);
            last = pair;
        }

        return result.ToImmutable();
    }

    private static int Write(Ip address, Span<byte> bytes) =>
        address.Family == default
            ? throw new SerializationException("missing address")
            : address.WriteNetworkBytes(bytes);

    private static Ip ReadAddress(ReadOnlySpan<byte> bytes) =>
        bytes.Length is 4 or 16
            ? Ip.FromNetworkBytes(bytes)
            : throw new SerializationException($"address must be 4 or 16 bytes, got {bytes.Length}");

    private static ReadOnlySpan<byte> CheckId(ByteString bytes, string field) =>
        bytes.Length == IdBytes
            ? bytes.Span
            : throw new SerializationException($"{field} ID must be {IdBytes} bytes, got {bytes.Length}");
}

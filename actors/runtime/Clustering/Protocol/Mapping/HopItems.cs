using System.Diagnostics.CodeAnalysis;
using System.Runtime.Serialization;
using Google.Protobuf;
using IpvlanActors.Domain.Encryption;
using IpvlanActors.Domain.Feeds;
using IpvlanActors.Domain.Routes;

namespace IpvlanActors.Runtime.Clustering.Protocol.Mapping;

/// <summary>Encodes and parses a host's advertised next hops as replicated key-value items.</summary>
internal static class HopItems
{
    private const int NetworkBytes = 16;

    public static FeedChange Put(HopAdvertisement ad)
    {
        var item = new Wire.HopItem { NextHop = ad.NextHop.ToBytes(), AcceptsHostTraffic = ad.AcceptsHostTraffic };
        if (ad.Tunnel is { } tunnel)
            item.Tunnel = tunnel.ToBytes();
        if (ad.Encryption is { } key)
        {
            item.PublicKey = ByteString.CopyFrom(key.PublicKey.Span);
            (item.EncryptionAddress, item.EncryptionPort) = (key.Address.ToBytes(), key.Port);
        }

        return new(EncodeKey(ad.Key), Octets.Wrap(item.ToByteArray()));
    }

    public static FeedChange Drop(HopKey key) => new(EncodeKey(key), null);

    /// <summary>Parses one item. A failure does not affect other items, since newer versions may add kinds.</summary>
    public static bool TryRead(
        FeedChange change,
        out HopKey key,
        out HopAdvertisement? ad,
        [NotNullWhen(false)] out string? problem
    )
    {
        (key, ad, problem) = (default, null, null);
        try
        {
            key = ParseKey(change.Key.Span);
            if (change.Value is { } value)
            {
                var item = Wire.HopItem.Parser.WithDiscardUnknownFields(true).ParseFrom(value.Span);
                ad = new HopAdvertisement(key.Network, key.Family, item.NextHop.ToIp())
                {
                    Tunnel = item.Tunnel.IsEmpty ? null : item.Tunnel.ToIp(),
                    AcceptsHostTraffic = item.AcceptsHostTraffic,
                    Encryption = item.PublicKey.IsEmpty ? null : ParseEncryption(item),
                };
            }

            return true;
        }
        catch (Exception e) when (e is SerializationException or InvalidProtocolBufferException)
        {
            problem = e.Message;
            return false;
        }
    }

    private static PeerKey ParseEncryption(Wire.HopItem item) =>
        item is { PublicKey.Length: PeerKey.Length, EncryptionPort: > 0 and <= ushort.MaxValue }
            ? new(Octets.CopyFrom(item.PublicKey.Span), item.EncryptionAddress.ToIp(), (ushort)item.EncryptionPort)
            : throw new SerializationException("invalid WireGuard key or port");

    private static HopKey ParseKey(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length != NetworkBytes + 1 || bytes[^1] is not (4 or 6))
            throw new SerializationException($"invalid next hop key {Convert.ToHexStringLower(bytes)}");
        return new(ByteString.CopyFrom(bytes[..^1]).ToNetworkId(), bytes[^1] == 4 ? IpFamily.V4 : IpFamily.V6);
    }

    private static Octets EncodeKey(HopKey key) =>
        Octets.CopyFrom([.. key.Network.ToBytes().Span, key.Family == IpFamily.V4 ? (byte)4 : (byte)6]);
}

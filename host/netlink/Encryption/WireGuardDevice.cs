using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using IpvlanActors.Domain.Encryption;
using IpvlanActors.Domain.Feeds;
using static IpvlanActors.Netlink.Nftables.NftReader;
using static IpvlanActors.Netlink.Uapi.WireGuard;

namespace IpvlanActors.Netlink.Encryption;

/// <summary>Reads and writes the keys and peers of WireGuard links. Throws <see cref="NetlinkException"/>.</summary>
internal sealed class WireGuardDevice(NetlinkSocket socket, ushort family) : IDisposable
{
    /// <summary>Makes a new peer start a handshake at once, and keeps a session open for the health check.</summary>
    private const ushort KeepaliveSeconds = 25;

    /// <summary>Keeps the list within the 64 KiB of an attribute.</summary>
    private const int PrefixesPerMessage = 1000;

    private const int MaxPrefixLength = 40;
    private const int MaxHeaderLength = 256;

    /// <summary>All readers share it, because most read only once.</summary>
    private static readonly HandshakeTimes Handshakes = new(TimeProvider.System);

    private delegate void Write(ref NetlinkWriter writer);

    /// <summary>Returns null if the kernel lacks WireGuard. The lookup loads the module.</summary>
    public static WireGuardDevice? Open(NetlinkConnection connection)
    {
        var socket = connection.RunInHost(() => NetlinkSocket.Open(protocol: NETLINK_GENERIC));
        var failure = socket.Query(
            (ref writer, sequence) =>
            {
                writer.Begin(GENL_ID_CTRL, 0, sequence);
                writer.Header(new genlmsghdr { cmd = CTRL_CMD_GETFAMILY, version = 1 });
                writer.Text(CTRL_ATTR_FAMILY_NAME, "wireguard");
                writer.End();
            },
            (NetlinkMessage message, out ushort id) =>
            {
                id = message.TryReadHeader(out genlmsghdr _, out var all)
                    ? Find(all, CTRL_ATTR_FAMILY_ID).U16
                    : default;
                return id != 0;
            },
            out var family
        );
        if (failure is not { } error)
            return new(socket, family);
        socket.Dispose();
        return error.Errno == Errno.ENOENT ? null : throw new NetlinkException(error.ToFault("genl ctrl get"));
    }

    /// <summary>Returns the link's port, public key and peers.</summary>
    public HostEncryption Read(int link)
    {
        var parts = socket.Dump<HostEncryption>(
            $"wg show {HostEncryption.Link}",
            (ref writer, sequence) =>
            {
                Begin(ref writer, sequence, WG_CMD_GET_DEVICE, link);
                writer.End();
            },
            TryParse
        );

        // A peer with many prefixes continues in the next message, with nothing but its key.
        var peers = parts
            .SelectMany(p => p.Peers)
            .GroupBy(p => p.Key.PublicKey)
            .Select(g => g.First() with { Prefixes = [.. g.SelectMany(p => p.Prefixes)] });
        return Handshakes.Correct(parts[0] with { Peers = [.. peers] });
    }

    /// <summary>Gives the link a new private key, of which no copy is kept.</summary>
    public void CreateKey(int link) => Set(link, "private-key", (ref writer) =>
        {
            Span<byte> key = stackalloc byte[PeerKey.Length];
            RandomNumberGenerator.Fill(key);
            writer.Bytes(WGDEVICE_A_PRIVATE_KEY, key);
            CryptographicOperations.ZeroMemory(key);
        });

    public void SetPort(int link, ushort port) =>
        Set(link, $"listen-port {port}", (ref writer) => writer.U16(WGDEVICE_A_LISTEN_PORT, port));

    /// <summary>Writes the difference. Peers that remain keep their sessions.</summary>
    public void SetPeers(int link, ImmutableArray<EncryptedPeer> installed, ImmutableArray<EncryptedPeer> desired)
    {
        var surplus = installed.ToDictionary(p => p.Key.PublicKey);
        var changes = desired.Select(p => (Peer: p, Old: surplus.Remove(p.Key.PublicKey, out var old) ? old : null));
        var changed = changes.Where(c => !c.Peer.Equals(c.Old)).ToList();
        foreach (var peer in surplus.Values)
            SetPeer(link, peer.Key, WGPEER_F_REMOVE_ME, []);
        foreach (var (peer, old) in changed)
        {
            var kept = old?.Prefixes.IsSubsetOf(peer.Prefixes) == true ? old.Prefixes : [];
            foreach (
                var (index, chunk) in peer.Prefixes.Except(kept).Chunk(PrefixesPerMessage).DefaultIfEmpty([]).Index()
            )
            {
                SetPeer(link, peer.Key, index == 0 && kept.IsEmpty ? WGPEER_F_REPLACE_ALLOWEDIPS : 0, chunk);
            }
        }
    }

    public void Dispose() => socket.Dispose();

    private void SetPeer(int link, PeerKey key, uint flags, Prefix[] prefixes) =>
        Set(
            link,
            $"peer {Convert.ToBase64String(key.PublicKey.Span)}",
            (ref writer) =>
            {
                var (peers, peer) = (writer.Open(WGDEVICE_A_PEERS), writer.Open(0));
                writer.Bytes(WGPEER_A_PUBLIC_KEY, key.PublicKey.Span);
                writer.U32(WGPEER_A_FLAGS, flags);
                if (key.Port != 0)
                    writer.Bytes(WGPEER_A_ENDPOINT, ToSocketAddress(key));
                writer.U16(WGPEER_A_PERSISTENT_KEEPALIVE_INTERVAL, KeepaliveSeconds);
                var list = writer.Open(WGPEER_A_ALLOWEDIPS);
                foreach (var prefix in prefixes)
                {
                    var item = writer.Open(0);
                    writer.U16(WGALLOWEDIP_A_FAMILY, (ushort)prefix.Family);
                    writer.Address(WGALLOWEDIP_A_IPADDR, prefix.First);
                    writer.Bytes(WGALLOWEDIP_A_CIDR_MASK, [(byte)prefix.Length]);
                    writer.Close(item);
                }

                writer.Close(list);
                writer.Close(peer);
                writer.Close(peers);
            },
            prefixes.Length * MaxPrefixLength
        );

    private void Set(int link, string setting, Write write, int length = 0)
    {
        var failure = socket.Execute(
            (ref writer, sequence) =>
            {
                Begin(ref writer, sequence, WG_CMD_SET_DEVICE, link);
                write(ref writer);
                writer.End();
                writer.RequestAck();
            },
            MaxHeaderLength + length
        );
        if (failure is { } error)
            throw new NetlinkException(error.ToFault($"wg set {HostEncryption.Link} {setting}"));
    }

    private void Begin(ref NetlinkWriter writer, uint sequence, byte command, int link)
    {
        writer.Begin(family, command == WG_CMD_GET_DEVICE ? Nl.NLM_F_DUMP : default, sequence);
        writer.Header(new genlmsghdr { cmd = command, version = WG_GENL_VERSION });
        writer.U32(WGDEVICE_A_IFINDEX, (uint)link);
    }

    /// <summary>Encodes a sockaddr_in or sockaddr_in6.</summary>
    private static byte[] ToSocketAddress(PeerKey key)
    {
        var bytes = new byte[key.Address.IsV4 ? 16 : 28];
        MemoryMarshal.Write(bytes, (ushort)key.Address.Family);
        BinaryPrimitives.WriteUInt16BigEndian(bytes.AsSpan(2), key.Port);
        key.Address.WriteNetworkBytes(bytes.AsSpan(key.Address.IsV4 ? 4 : 8));
        return bytes;
    }

    private static bool TryParse(NetlinkMessage message, out HostEncryption part)
    {
        var isValid = message.TryReadHeader(out genlmsghdr _, out var attributes);
        var peers = new List<EncryptedPeer>();
        for (var list = Find(attributes, WGDEVICE_A_PEERS).Nested; list.Next(out var peer); )
            peers.Add(ParsePeer(peer.Nested));
        part = new(Find(attributes, WGDEVICE_A_LISTEN_PORT).U16, [], [.. peers])
        {
            PublicKey = Octets.CopyFrom(Find(attributes, WGDEVICE_A_PUBLIC_KEY).Value),
        };
        return isValid;
    }

    private static EncryptedPeer ParsePeer(AttributeReader attributes)
    {
        var prefixes = new List<Prefix>();
        for (var list = Find(attributes, WGPEER_A_ALLOWEDIPS).Nested; list.Next(out var item); )
        {
            if (
                Find(item.Nested, WGALLOWEDIP_A_IPADDR).Address is { } first
                && Find(item.Nested, WGALLOWEDIP_A_CIDR_MASK).Value is [var length]
                && length <= first.BitWidth
            )
            {
                prefixes.Add(Prefix.Create(first, length));
            }
        }

        var endpoint = Find(attributes, WGPEER_A_ENDPOINT).Value;
        var key = new PeerKey(
            Octets.CopyFrom(Find(attributes, WGPEER_A_PUBLIC_KEY).Value),
            endpoint.Length switch
            {
                16 => Ip.FromNetworkBytes(endpoint[4..8]),
                28 => Ip.FromNetworkBytes(endpoint[8..24]),
                _ => default,
            },
            endpoint.Length is 16 or 28 ? BinaryPrimitives.ReadUInt16BigEndian(endpoint[2..]) : default
        );
        var hasTime = MemoryMarshal.TryRead(Find(attributes, WGPEER_A_LAST_HANDSHAKE_TIME).Value, out long seconds);
        return new(key, [.. prefixes])
        {
            LastHandshake =
                hasTime && seconds is > 0 and < uint.MaxValue ? DateTimeOffset.FromUnixTimeSeconds(seconds) : null,
        };
    }
}

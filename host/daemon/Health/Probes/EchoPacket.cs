using System.Buffers.Binary;

namespace IpvlanActors.Daemon.Health.Probes;

/// <summary>
/// The 16-byte probe packet: the magic string "ipvlec" (6 bytes), version (1), request or reply (1), and a probe number
/// chosen by the sender (8). A reply is the same size as its request, which prevents amplification.
/// </summary>
public static class EchoPacket
{
    public const int Length = 16;

    private const int VersionOffset = 6;
    private const int KindOffset = 7;
    private const int NumberOffset = 8;
    private const byte Version = 1;

    private static ReadOnlySpan<byte> Magic => "ipvlec"u8;

    public static void Write(Span<byte> packet, EchoKind kind, ulong number)
    {
        Magic.CopyTo(packet);
        packet[VersionOffset] = Version;
        packet[KindOffset] = (byte)kind;
        BinaryPrimitives.WriteUInt64BigEndian(packet[NumberOffset..], number);
    }

    /// <returns>False unless the data is exactly one valid probe packet.</returns>
    public static bool TryRead(ReadOnlySpan<byte> packet, out EchoKind kind, out ulong number)
    {
        (kind, number) = (default, 0);
        if (packet.Length != Length || !packet.StartsWith(Magic) || packet[VersionOffset] != Version)
            return false;
        kind = (EchoKind)packet[KindOffset];
        number = BinaryPrimitives.ReadUInt64BigEndian(packet[NumberOffset..]);
        return kind is EchoKind.Request or EchoKind.Reply;
    }
}

public enum EchoKind : byte
{
    Request = 1,
    Reply = 2,
}

using System.Buffers.Binary;

namespace IpvlanActors.Daemon.Probe;

/// <summary>
/// The 16-byte probe packet: "ipvlec" (6), version (1), request or reply (1), and the sender's number (8). A reply is
/// the same size as its request, which prevents amplification.
/// </summary>
public static class EchoPacket
{
    public const int Length = 16;

    private const int VersionAt = 6;
    private const int KindAt = 7;
    private const int NumberAt = 8;
    private const byte Version = 1;

    private static ReadOnlySpan<byte> Mark => "ipvlec"u8;

    public static void Write(Span<byte> packet, EchoKind kind, ulong number)
    {
        Mark.CopyTo(packet);
        packet[VersionAt] = Version;
        packet[KindAt] = (byte)kind;
        BinaryPrimitives.WriteUInt64BigEndian(packet[NumberAt..], number);
    }

    /// <returns>False unless the data is exactly one valid probe packet.</returns>
    public static bool TryRead(ReadOnlySpan<byte> packet, out EchoKind kind, out ulong number)
    {
        (kind, number) = (default, 0);
        if (packet.Length != Length || !packet.StartsWith(Mark) || packet[VersionAt] != Version)
            return false;
        kind = (EchoKind)packet[KindAt];
        number = BinaryPrimitives.ReadUInt64BigEndian(packet[NumberAt..]);
        return kind is EchoKind.Question or EchoKind.Answer;
    }
}

public enum EchoKind : byte
{
    Question = 1,
    Answer = 2,
}

using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace IpvlanActors.Netlink.Wire;

/// <summary>
/// Iterates over the messages in a datagram. Stops silently at the first truncated or invalid one: earlier messages
/// remain valid, and the caller detects a missing reply.
/// </summary>
internal ref struct NetlinkReader(ReadOnlySpan<byte> datagram)
{
    private ReadOnlySpan<byte> _remaining = datagram;

    public bool Next(out NetlinkMessage message)
    {
        message = default;
        if (!MemoryMarshal.TryRead(_remaining, out nlmsghdr header))
            return false;
        var size = Unsafe.SizeOf<nlmsghdr>();
        if (header.nlmsg_len < size || header.nlmsg_len > _remaining.Length)
            return false;
        message = new(header, _remaining[size..(int)header.nlmsg_len]);
        _remaining = _remaining[Math.Min(_remaining.Length, Align((int)header.nlmsg_len))..];
        return true;
    }

    internal static int Align(int length) => (length + 3) & ~3;
}

/// <summary>A netlink message's header and payload.</summary>
internal readonly ref struct NetlinkMessage(nlmsghdr header, ReadOnlySpan<byte> body)
{
    public ushort Type => header.nlmsg_type;

    public ushort Flags => header.nlmsg_flags;

    public uint Sequence => header.nlmsg_seq;

    /// <summary>In a notification, the port ID of the socket whose request caused it.</summary>
    public uint PortId => header.nlmsg_pid;

    public ReadOnlySpan<byte> Body { get; } = body;

    /// <summary>Reads the fixed header, such as ifinfomsg, and returns the attributes after it.</summary>
    public bool TryReadHeader<T>(out T header, out AttributeReader attributes)
        where T : unmanaged
    {
        attributes = default;
        if (!MemoryMarshal.TryRead(Body, out header))
            return false;
        attributes = new(Body[Math.Min(Body.Length, NetlinkReader.Align(Unsafe.SizeOf<T>()))..]);
        return true;
    }

    /// <summary>Parses NLMSG_ERROR into a positive errno (0 for an ACK) and the extended ACK message, if any.</summary>
    public bool TryReadError(out int errno, out string? text)
    {
        (errno, text) = (0, null);
        if (Type != Nl.NLMSG_ERROR || !MemoryMarshal.TryRead(Body, out nlmsgerr error))
            return false;
        errno = error.error == int.MinValue ? int.MaxValue : Math.Abs(error.error);
        if ((Flags & Nl.NLM_F_ACK_TLVS) != 0)
            text = ReadExtendedAck(Body[Math.Min(Body.Length, GetAttributesOffset(error, Flags))..]);
        return true;
    }

    // without NLM_F_CAPPED the kernel repeats the whole request before the attributes
    private static int GetAttributesOffset(in nlmsgerr error, ushort flags)
    {
        var size = Unsafe.SizeOf<nlmsgerr>();
        var echoed = (long)error.msg.nlmsg_len - Unsafe.SizeOf<nlmsghdr>();
        return (flags & Nl.NLM_F_CAPPED) != 0 || echoed < 0
            ? size
            : (int)Math.Min(int.MaxValue - 3, size + ((echoed + 3) & ~3L));
    }

    private static string? ReadExtendedAck(ReadOnlySpan<byte> bytes)
    {
        var attributes = new AttributeReader(bytes);
        while (attributes.Next(out var attribute))
        {
            // Append a period as iproute2 does, so that the text matches what users search for.
            if (attribute.Type == Nl.NLMSGERR_ATTR_MSG && attribute.Text is { Length: > 0 } text)
                return text.EndsWith('.') ? text : text + ".";
        }

        return null;
    }
}

using System.Buffers.Binary;

namespace IpvlanActors.Netlink.Neighbours;

/// <summary>A neighbour table entry parsed from RTM_NEWNEIGH.</summary>
/// <param name="Nud">One NUD_* flag, or 0 for an entry that is being created.</param>
internal readonly record struct NeighbourReply(int LinkIndex, Ip Address, ushort Nud)
{
    /// <summary>The 48-bit MAC address, or 0 if it is missing or has another length.</summary>
    public ulong Mac { get; init; }

    public NeighbourState State =>
        Nud switch
        {
            Neigh.NUD_REACHABLE => NeighbourState.Reachable,
            Neigh.NUD_INCOMPLETE or Neigh.NUD_PROBE => NeighbourState.Probing,
            Neigh.NUD_FAILED => NeighbourState.Failed,
            Neigh.NUD_PERMANENT or Neigh.NUD_NOARP => NeighbourState.Permanent,
            _ => NeighbourState.Unconfirmed,
        };

    /// <summary>
    /// Whether the kernel considers the entry valid, and would only reverify it seconds after its next use.
    /// </summary>
    public bool IsValid => Nud is Neigh.NUD_REACHABLE or Neigh.NUD_STALE or Neigh.NUD_DELAY;
}

/// <summary>Encodes and parses RTM_*NEIGH messages for the ARP and neighbour discovery table.</summary>
internal static class NeighbourMessages
{
    private const int MacBytes = 6;

    /// <summary>Requests one neighbour entry by address and link.</summary>
    public static void Get(ref NetlinkWriter writer, uint sequence, int index, Ip address) =>
        Write(ref writer, (Rtnetlink.RTM_GETNEIGH, sequence), index, address, 0);

    /// <summary>
    /// Makes the kernel reverify an entry immediately. It only sets NUD_PROBE, a normal state transition, and neither
    /// creates the entry (no NLM_F_CREATE) nor changes its MAC address.
    /// </summary>
    public static void Verify(ref NetlinkWriter writer, uint sequence, int index, Ip address) =>
        Write(ref writer, (Rtnetlink.RTM_NEWNEIGH, sequence), index, address, Neigh.NUD_PROBE);

    /// <summary>Adds or replaces a permanent entry, which needs no address resolution.</summary>
    public static void SetPermanent(
        ref NetlinkWriter writer,
        uint sequence,
        int index,
        Ip address,
        ReadOnlySpan<byte> mac
    ) =>
        Write(
            ref writer,
            (Rtnetlink.RTM_NEWNEIGH, sequence),
            index,
            address,
            Neigh.NUD_PERMANENT,
            Nl.NLM_F_CREATE | Nl.NLM_F_REPLACE,
            mac
        );

    public static void Delete(ref NetlinkWriter writer, uint sequence, int index, Ip address) =>
        Write(ref writer, (Rtnetlink.RTM_DELNEIGH, sequence), index, address, 0);

    /// <summary>Makes the link answer solicitations for an address.</summary>
    public static void AddProxy(ref NetlinkWriter writer, uint sequence, int index, Ip address) =>
        Write(ref writer, (Rtnetlink.RTM_NEWNEIGH, sequence), index, address, 0, Nl.NLM_F_CREATE, isProxy: true);

    public static void DeleteProxy(ref NetlinkWriter writer, uint sequence, int index, Ip address) =>
        Write(ref writer, (Rtnetlink.RTM_DELNEIGH, sequence), index, address, 0, isProxy: true);

    public static void DumpProxies(ref NetlinkWriter writer, uint sequence)
    {
        writer.Begin(Rtnetlink.RTM_GETNEIGH, Nl.NLM_F_DUMP, sequence);
        writer.Header(new ndmsg { ndm_flags = Neigh.NTF_PROXY });
        writer.End();
    }

    /// <summary>Requests the IPv4 and IPv6 neighbour entries of all links.</summary>
    public static void Dump(ref NetlinkWriter writer, uint sequence)
    {
        writer.Begin(Rtnetlink.RTM_GETNEIGH, Nl.NLM_F_DUMP, sequence);
        writer.Header(default(ndmsg));
        writer.End();
    }

    public static bool TryParse(NetlinkMessage message, out NeighbourReply neighbour)
    {
        neighbour = default;
        return message.Type == Rtnetlink.RTM_NEWNEIGH && TryParseNotification(message, out neighbour);
    }

    /// <summary>Parses RTM_NEWNEIGH or RTM_DELNEIGH.</summary>
    public static bool TryParseNotification(NetlinkMessage message, out NeighbourReply neighbour)
    {
        neighbour = default;
        if (!message.TryReadHeader(out ndmsg header, out var attributes))
            return false;
        Ip? found = null;
        var mac = 0UL;
        while (attributes.Next(out var attribute))
        {
            if (attribute.Type == Neigh.NDA_DST && (byte?)attribute.Address?.Family == header.ndm_family)
                found = attribute.Address;
            else if (attribute.Type == Neigh.NDA_LLADDR)
                mac = ReadMac(attribute.Value);
        }

        if (found is not { } address)
            return false;
        neighbour = new(header.ndm_ifindex, address, header.ndm_state) { Mac = mac };
        return true;
    }

    /// <summary>Returns a MAC address as a 48-bit number, or 0 if it has another length.</summary>
    public static ulong ReadMac(ReadOnlySpan<byte> bytes) =>
        bytes.Length == MacBytes
            ? ((ulong)BinaryPrimitives.ReadUInt16BigEndian(bytes) << 32)
                | BinaryPrimitives.ReadUInt32BigEndian(bytes[2..])
            : 0;

    private static void Write(
        ref NetlinkWriter writer,
        (ushort Type, uint Sequence) header,
        int index,
        Ip address,
        ushort state,
        ushort flags = 0,
        ReadOnlySpan<byte> mac = default,
        bool isProxy = false
    )
    {
        writer.Begin(header.Type, flags, header.Sequence);
        writer.Header(
            new ndmsg
            {
                ndm_family = (byte)address.Family,
                ndm_ifindex = index,
                ndm_state = state,
                ndm_flags = isProxy ? Neigh.NTF_PROXY : default,
            }
        );
        writer.Address(Neigh.NDA_DST, address);
        if (!mac.IsEmpty)
            writer.Bytes(Neigh.NDA_LLADDR, mac);
        writer.End();
    }
}

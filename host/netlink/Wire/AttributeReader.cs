using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;

namespace IpvlanActors.Netlink.Wire;

/// <summary>Iterates over the attributes of a message or nested attribute. Stops at the first truncated one.</summary>
internal ref struct AttributeReader(ReadOnlySpan<byte> bytes)
{
    private ReadOnlySpan<byte> _remaining = bytes;

    public bool Next(out NetlinkAttribute attribute)
    {
        attribute = default;
        if (!MemoryMarshal.TryRead(_remaining, out nlattr header))
            return false;
        if (header.nla_len < Unsafe.SizeOf<nlattr>() || header.nla_len > _remaining.Length)
            return false;
        attribute = new(
            (ushort)(header.nla_type & Nl.NLA_TYPE_MASK),
            _remaining[Unsafe.SizeOf<nlattr>()..header.nla_len]
        );
        _remaining = _remaining[Math.Min(_remaining.Length, NetlinkReader.Align(header.nla_len))..];
        return true;
    }
}

/// <summary>A netlink attribute. Accessors return 0, empty or null if the value is too short.</summary>
internal readonly ref struct NetlinkAttribute(ushort type, ReadOnlySpan<byte> value)
{
    /// <summary>The attribute type, without the flags in its upper bits.</summary>
    public ushort Type => type;

    public ReadOnlySpan<byte> Value { get; } = value;

    public AttributeReader Nested => new(Value);

    public uint U32 => MemoryMarshal.TryRead(Value, out uint number) ? number : 0;

    public int I32 => (int)U32;

    public ushort U16 => MemoryMarshal.TryRead(Value, out ushort number) ? number : (ushort)0;

    /// <summary>The value as a string. The NUL terminator is optional, as IFLA_INFO_KIND may lack it.</summary>
    public string Text
    {
        get
        {
            var end = Value.IndexOf((byte)0);
            return Encoding.UTF8.GetString(end < 0 ? Value : Value[..end]);
        }
    }

    public Ip? Address => Value.Length is 4 or 16 ? Ip.FromNetworkBytes(Value) : null;

    /// <summary>The next hop in an RTA_VIA value, which follows a two-byte address family.</summary>
    public Ip? Via => Value.Length is 6 or 18 ? Ip.FromNetworkBytes(Value[2..]) : null;
}

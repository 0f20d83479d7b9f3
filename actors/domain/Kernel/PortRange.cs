using System.Globalization;

namespace IpvlanActors.Domain.Kernel;

/// <summary>An inclusive range of destination ports in one IP protocol.</summary>
/// <param name="Protocol">The protocol number, or 0 for all protocols. <see cref="Icmp"/> includes ICMPv6.</param>
public readonly record struct PortRange(byte Protocol, ushort First, ushort Last) : IComparable<PortRange>
{
    public const byte Icmp = 1;
    public const byte Tcp = 6;
    public const byte Udp = 17;
    public const byte Icmp6 = 58;
    public const byte Sctp = 132;

    /// <summary>The names of protocols. Rules are stored with them, so none may be added or changed.</summary>
    private static readonly (byte Number, string Name)[] Names =
    [
        (0, "all"),
        (Icmp, "icmp"),
        (2, "igmp"),
        (Tcp, "tcp"),
        (Udp, "udp"),
        (47, "gre"),
        (50, "esp"),
        (51, "ah"),
        (89, "ospf"),
        (112, "vrrp"),
        (Sctp, "sctp"),
    ];

    public static PortRange All { get; } = Whole(0);

    /// <summary>Whether the range is a whole protocol, or all of them.</summary>
    public bool IsWhole => First == 0;

    /// <summary>Whether the range is all ports of a protocol that has ports, or all traffic.</summary>
    public bool IsEveryPort => IsWhole && Protocol is (0 or Tcp or Udp or Sctp);

    /// <summary>Whether the protocol is none of TCP, UDP, SCTP and ICMP.</summary>
    public bool IsOtherProtocol => Protocol is not (0 or Icmp or Tcp or Udp or Sctp);

    public static PortRange Whole(byte protocol) => new(protocol, 0, ushort.MaxValue);

    /// <summary>Returns the narrowest range that a rule can name for a packet.</summary>
    public static PortRange Of(byte protocol, ushort port) =>
        protocol switch
        {
            Tcp or Udp or Sctp when port > 0 => new(protocol, port, port),
            Icmp6 => Whole(Icmp),
            _ => Whole(protocol),
        };

    /// <summary>
    /// Parses <c>PORT[-PORT][/PROTOCOL]</c>, a protocol's name, <c>proto/NUMBER</c> or <c>all</c>. Returns null if it
    /// is invalid.
    /// </summary>
    public static PortRange? Parse(string text) =>
        text.ToLowerInvariant().Split('/') switch
        {
            [var name] when Array.Find(Names, n => n.Name == name) is (var protocol, not null) => Whole(protocol),
            ["proto", var number]
                when byte.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out var protocol)
                    && protocol > 0 => Of(protocol, 0),
            [var ports] => ParsePorts(ports, Tcp),
            [var ports, var name] when ParseProtocol(name) is { } protocol => ParsePorts(ports, protocol),
            _ => null,
        };

    /// <summary>Returns the number of a protocol that has ports, or null.</summary>
    public static byte? ParseProtocol(string name) =>
        name switch
        {
            "tcp" => Tcp,
            "udp" => Udp,
            "sctp" => Sctp,
            _ => null,
        };

    public bool Contains(PortRange other) =>
        Protocol == 0 || (Protocol == other.Protocol && First <= other.First && other.Last <= Last);

    public int CompareTo(PortRange other) =>
        (Protocol, First, Last).CompareTo((other.Protocol, other.First, other.Last));

    public static bool operator <(PortRange left, PortRange right) => left.CompareTo(right) < 0;

    public static bool operator >(PortRange left, PortRange right) => left.CompareTo(right) > 0;

    public static bool operator <=(PortRange left, PortRange right) => left.CompareTo(right) <= 0;

    public static bool operator >=(PortRange left, PortRange right) => left.CompareTo(right) >= 0;

    public override string ToString()
    {
        var protocol = Protocol;
        var name = Array.Find(Names, n => n.Number == protocol).Name ?? $"proto/{protocol}";
        return First == 0 ? name
            : First == Last ? $"{First}/{name}"
            : $"{First}-{Last}/{name}";
    }

    private static PortRange? ParsePorts(string text, byte protocol) =>
        text.Split('-') is { Length: <= 2 } ends
        && ushort.TryParse(ends[0], NumberStyles.None, CultureInfo.InvariantCulture, out var first)
        && ushort.TryParse(ends[^1], NumberStyles.None, CultureInfo.InvariantCulture, out var last)
        && first > 0
        && first <= last
            ? new(protocol, first, last)
            : null;
}

/// <summary>The values are the IP protocol numbers.</summary>
public enum PortProtocol : byte
{
    Tcp = 6,
    Udp = 17,
}

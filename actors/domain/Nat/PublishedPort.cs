using System.Globalization;
using System.Text.Json.Serialization;

namespace IpvlanActors.Domain.Nat;

/// <summary>A port of the host that is forwarded to a port of an endpoint, or a range of such ports.</summary>
/// <param name="HostAddress">
/// The host address to publish on, 0.0.0.0 or :: for all addresses of one family, or null for all addresses.
/// </param>
public readonly record struct PublishedPort(PortProtocol Protocol, Ip? HostAddress, ushort HostPort, ushort Port)
{
    /// <summary>
    /// The number of ports that follow the first. Only ports that keep their number form a range, because nftables
    /// cannot add an offset to a port.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public ushort Following { get; init; }

    [JsonIgnore]
    public int LastHostPort => HostPort + Following;

    public bool Contains(ushort hostPort) => HostPort <= hostPort && hostPort <= LastHostPort;

    /// <summary>Returns the single port of this range that has the given host port.</summary>
    public PublishedPort At(ushort hostPort) =>
        new(Protocol, HostAddress, hostPort, (ushort)(Port + hostPort - HostPort));

    public IEnumerable<PublishedPort> Split()
    {
        var range = this;
        return Enumerable.Range(HostPort, Following + 1).Select(port => range.At((ushort)port));
    }

    /// <summary>Drops duplicates and joins adjacent ports into ranges, in the order of their first mention.</summary>
    public static List<PublishedPort> Merge(IEnumerable<PublishedPort> ports)
    {
        var (merged, numbered) = (new List<(int Index, PublishedPort Item)>(), ports.Distinct().Index().ToList());
        var keepingTheirNumber = numbered.Where(p => p.Item.HostPort == p.Item.Port).OrderBy(p => p.Item.HostPort);
        foreach (var group in keepingTheirNumber.GroupBy(p => (p.Item.Protocol, p.Item.HostAddress)))
        {
            var (index, range) = group.First();
            foreach (var next in group)
            {
                if (next.Item.HostPort > range.LastHostPort + 1)
                {
                    merged.Add((index, range));
                    (index, range) = next;
                }

                var following = Math.Max(range.LastHostPort, next.Item.LastHostPort) - range.HostPort;
                (index, range) = (Math.Min(index, next.Index), range with { Following = (ushort)following });
            }

            merged.Add((index, range));
        }

        merged.AddRange(numbered.Where(p => p.Item.HostPort != p.Item.Port));
        return [.. merged.OrderBy(p => p.Index).Select(p => p.Item)];
    }

    /// <summary>Returns whether the port is published on this address of the host.</summary>
    public bool Covers(Ip address) =>
        HostAddress is not { } own || own == address || (own.IsUnspecified && own.Family == address.Family);

    /// <summary>Returns whether one packet could match both ports.</summary>
    public bool Overlaps(PublishedPort other) =>
        Protocol == other.Protocol
        && (Contains(other.HostPort) || other.Contains(HostPort))
        && (HostAddress is not { } own || other.HostAddress is not { } theirs || Covers(theirs) || other.Covers(own));

    /// <summary>
    /// Parses Docker's syntax, <c>[ADDRESS:]HOST_PORT:PORT[/tcp|/udp]</c>. An IPv6 address is in brackets, and the two
    /// ports may be ranges of equal length.
    /// </summary>
    /// <returns>One range if the ports keep their numbers, else one entry per port. Null if it is invalid.</returns>
    public static IEnumerable<PublishedPort>? Parse(string text)
    {
        var (mapping, protocol) = text.Split('/') switch
        {
            [var ports] => (ports, PortProtocol.Tcp),
            [var ports, "tcp"] => (ports, PortProtocol.Tcp),
            [var ports, "udp"] => (ports, PortProtocol.Udp),
            _ => ("", default),
        };
        if (
            mapping.Split(':') is not [.. var addressParts, var hostText, var portText]
            || ParseRange(hostText) is not var (hostPort, count)
            || ParseRange(portText) is not var (port, portCount)
            || count != portCount
        )
        {
            return null;
        }

        var address = addressParts.Length == 0 ? null : ParseAddress(string.Join(':', addressParts));
        if (addressParts.Length > 0 && address is null)
            return null;
        var range = new PublishedPort(protocol, address, (ushort)hostPort, (ushort)port)
        {
            Following = (ushort)(count - 1),
        };
        return hostPort == port ? [range] : range.Split();
    }

    /// <summary>Formats the port for <see cref="Parse"/>. The journal stores this text.</summary>
    public override string ToString()
    {
        var address = HostAddress switch
        {
            null => "",
            { IsV6: true } ip => $"[{ip}]:",
            { } ip => $"{ip}:",
        };
        var last = Following > 0 ? $"-{LastHostPort}" : "";
        return $"{address}{HostPort}{last}:{Port}{last}/{(Protocol == PortProtocol.Tcp ? "tcp" : "udp")}";
    }

    private static Ip? ParseAddress(string text) =>
        text is ['[', .. var inner, ']'] ? (Ip.TryParse(inner, out var v6) && v6.IsV6 ? v6 : null)
        : Ip.TryParse(text, out var v4) && v4.IsV4 ? v4
        : null;

    private static (int First, int Count)? ParseRange(string text) =>
        text.Split('-').Select(ParsePort).ToArray() switch
        {
            [> 0 and var port] => (port, 1),
            [> 0 and var first, var last] when last >= first => (first, last - first + 1),
            _ => null,
        };

    private static int ParsePort(string text) =>
        ushort.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var port) ? port : 0;
}

/// <summary>An endpoint's published ports, compared by value.</summary>
public sealed record PortList(ValueList<PublishedPort> All)
{
    /// <summary>The longest list that has an entry for each port, as clients expect. Longer ones have ranges.</summary>
    public const int MaxEntries = 1024;

    public static PortList Create(IReadOnlyCollection<PublishedPort> ports) =>
        PublishedPort.Merge(ports) is var merged && merged.Sum(p => p.Following + 1) > MaxEntries
            ? new([.. merged])
            : new([.. ports.Distinct().SelectMany(p => p.Split()).Distinct()]);

    /// <summary>Stands for the removal of all ports in a change. An endpoint without ports has null instead.</summary>
    public static PortList None { get; } = new([]);

    public override string ToString() => string.Join(' ', All);
}

using System.Globalization;

namespace IpvlanActors.Domain.Kernel;

/// <summary>The values are the IP protocol numbers.</summary>
public enum PortProtocol : byte
{
    Tcp = 6,
    Udp = 17,
}

/// <summary>A port of the host that is forwarded to a port of an endpoint.</summary>
/// <param name="HostAddress">
/// The host address to publish on, 0.0.0.0 or :: for all addresses of one family, or null for all addresses.
/// </param>
public readonly record struct PublishedPort(PortProtocol Protocol, Ip? HostAddress, ushort HostPort, ushort Port)
{
    /// <summary>Returns whether the port is published on this address of the host.</summary>
    public bool Covers(Ip address) =>
        HostAddress is not { } own || own == address || (own.IsUnspecified && own.Family == address.Family);

    /// <summary>Returns whether one packet could match both ports.</summary>
    public bool Overlaps(PublishedPort other) =>
        (Protocol, HostPort) == (other.Protocol, other.HostPort)
        && (HostAddress is not { } own || other.HostAddress is not { } theirs || Covers(theirs) || other.Covers(own));

    /// <summary>
    /// Parses Docker's syntax, <c>[ADDRESS:]HOST_PORT:PORT[/tcp|/udp]</c>. An IPv6 address is in brackets, and the two
    /// ports may be ranges of equal length.
    /// </summary>
    /// <returns>One entry per port, or null if the text is invalid.</returns>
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
        return addressParts.Length > 0 && address is null
            ? null
            : Enumerable
                .Range(0, count)
                .Select(n => new PublishedPort(protocol, address, (ushort)(hostPort + n), (ushort)(port + n)));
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
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{address}{HostPort}:{Port}/{(Protocol == PortProtocol.Tcp ? "tcp" : "udp")}"
        );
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
public sealed record PortList(ImmutableArray<PublishedPort> All)
{
    /// <summary>Stands for the removal of all ports in a change. An endpoint without ports has null instead.</summary>
    public static PortList None { get; } = new([]);

    public bool Equals(PortList? other) => other is not null && All.SequenceEqual(other.All);

    public override int GetHashCode() => All.Length;

    public override string ToString() => string.Join(' ', All);
}

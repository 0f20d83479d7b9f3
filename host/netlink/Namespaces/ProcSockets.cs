using System.Globalization;

namespace IpvlanActors.Netlink.Namespaces;

/// <summary>Reads the TCP and UDP sockets of the calling thread's namespace.</summary>
public static class ProcSockets
{
    private const string Listening = "0A";

    public static readonly PortProtocol[] Protocols = [PortProtocol.Tcp, PortProtocol.Udp];

    /// <summary>Lists the ports on which the calling thread's namespace accepts connections.</summary>
    public static List<(PortProtocol Protocol, SocketEnd Local)> ReadListeners() =>
        [
            .. from protocol in Protocols
            from socket in ReadSockets(protocol)
            where IsListener(protocol, socket.Remote, socket.State)
            select (protocol, socket.Local),
        ];

    public static bool IsListener(PortProtocol protocol, SocketEnd remote, string state) =>
        protocol == PortProtocol.Tcp ? state == Listening : remote.Port == 0;

    public static IEnumerable<(SocketEnd Local, SocketEnd Remote, string State)> ReadSockets(PortProtocol protocol)
    {
        var file = $"/proc/thread-self/net/{(protocol == PortProtocol.Tcp ? "tcp" : "udp")}";
        return from path in new[] { file, file + "6" }
            from line in File.Exists(path) ? File.ReadAllLines(path).Skip(1) : []
            let fields = line.Split(' ', StringSplitOptions.RemoveEmptyEntries)
            select (ParseEnd(fields[1]), ParseEnd(fields[2]), fields[3]);
    }

    /// <summary>The kernel prints an address as 32-bit words in the host's byte order.</summary>
    private static SocketEnd ParseEnd(string text)
    {
        var parts = text.Split(':');
        var bytes = parts[0].Chunk(8).SelectMany(word => BitConverter.GetBytes(ParseHex(word))).ToArray();
        var isMapped = bytes is [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff, ..];
        return new(Ip.FromNetworkBytes(isMapped ? bytes.AsSpan(12) : bytes), (ushort)ParseHex(parts[1]));

        static uint ParseHex(ReadOnlySpan<char> digits) =>
            uint.Parse(digits, NumberStyles.HexNumber, CultureInfo.InvariantCulture);
    }
}

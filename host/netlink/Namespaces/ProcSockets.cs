using System.Globalization;

namespace IpvlanActors.Netlink.Namespaces;

/// <summary>Reads the TCP and UDP sockets of the calling thread's namespace.</summary>
public static class ProcSockets
{
    private const string Listening = "0A";

    public static readonly PortProtocol[] Protocols = [PortProtocol.Tcp, PortProtocol.Udp];

    /// <summary>Lists the ports on which the calling thread's namespace accepts connections.</summary>
    public static List<(PortProtocol Protocol, SocketEnd Local)> ReadListeners() => ReadListeners(except: []);

    /// <summary>Lists the same ports, without those of this process.</summary>
    public static List<(PortProtocol Protocol, SocketEnd Local)> ReadOtherListeners() =>
        ReadListeners([.. new DirectoryInfo("/proc/self/fd").EnumerateFileSystemInfos().Select(fd => fd.LinkTarget)]);

    public static bool IsListener(PortProtocol protocol, SocketEnd remote, string state) =>
        protocol == PortProtocol.Tcp ? state == Listening : remote.Port == 0;

    public static IEnumerable<(SocketEnd Local, SocketEnd Remote, string State)> ReadSockets(PortProtocol protocol) =>
        ReadRows(protocol).Select(fields => (ParseEnd(fields[1]), ParseEnd(fields[2]), fields[3]));

    /// <param name="except">The sockets to omit, as /proc names them.</param>
    private static List<(PortProtocol Protocol, SocketEnd Local)> ReadListeners(HashSet<string?> except) =>
        [
            .. from protocol in Protocols
            from fields in ReadRows(protocol)
            where IsListener(protocol, ParseEnd(fields[2]), fields[3]) && !except.Contains($"socket:[{fields[9]}]")
            select (protocol, ParseEnd(fields[1])),
        ];

    private static IEnumerable<string[]> ReadRows(PortProtocol protocol)
    {
        var file = $"/proc/thread-self/net/{(protocol == PortProtocol.Tcp ? "tcp" : "udp")}";
        return from path in new[] { file, file + "6" }
            from line in File.Exists(path) ? File.ReadAllLines(path).Skip(1) : []
            select line.Split(' ', StringSplitOptions.RemoveEmptyEntries);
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

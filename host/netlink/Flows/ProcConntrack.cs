using System.Globalization;
using IpvlanActors.Netlink.Nftables;

namespace IpvlanActors.Netlink.Flows;

/// <summary>
/// Reads a small conntrack table from /proc. A netlink dump locks each bucket of the table that all namespaces share,
/// and takes 12 ms where this takes 0.7 ms.
/// </summary>
internal static class ProcConntrack
{
    /// <summary>Each page of the file starts the search again, so a dump is faster for more entries.</summary>
    public const int MaxEntries = 500;

    private const string Path = "/proc/thread-self/net/nf_conntrack";

    /// <summary>Reads the calling thread's table. Returns null if the kernel was built without the file.</summary>
    public static List<ConntrackEntry>? Read() => File.Exists(Path) ? [.. File.ReadLines(Path).Select(Parse)] : null;

    /// <summary>A line has each key twice, first for the original direction and then for the reply.</summary>
    private static ConntrackEntry Parse(string line)
    {
        var words = line.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        var values = words.Select(word => word.Split('=')).ToLookup(pair => pair[0], pair => pair[^1]);
        return new(
            new((PortProtocol)ToNumber(words[3]), GetEnd("src", "sport", 0), GetEnd("dst", "dport", 0)),
            GetEnd("src", "sport", 1),
            HasReply: !values.Contains("[UNREPLIED]"),
            values.Contains("bytes") ? values["bytes"].Sum(ToNumber) : null
        );

        SocketEnd GetEnd(string address, string port, int direction) =>
            new(
                Ip.Parse(values[address].ElementAt(direction)),
                (ushort)ToNumber(values[port].ElementAtOrDefault(direction) ?? "0")
            );

        static long ToNumber(string text) => long.Parse(text, CultureInfo.InvariantCulture);
    }
}

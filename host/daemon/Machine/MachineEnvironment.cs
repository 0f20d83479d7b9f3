using System.Buffers.Binary;
using System.Globalization;
using System.Numerics;

namespace IpvlanActors.Daemon.Machine;

/// <summary>Reads the machine's boot ID, routes and name servers from /proc and /etc.</summary>
internal static class MachineEnvironment
{
    private const string BootIdPath = "/proc/sys/kernel/random/boot_id";
    private const string RoutePath = "/proc/net/route";
    private const string Route6Path = "/proc/net/ipv6_route";
    private const string ResolvPath = "/etc/resolv.conf";

    /// <summary>The upstream name servers. With systemd-resolved, /etc/resolv.conf lists only its local stub.</summary>
    private const string ResolvedPath = "/run/systemd/resolve/resolv.conf";

    private const string NoGateway = "00000000";

    /// <summary>RTF_REJECT of linux/route.h.</summary>
    private const uint Reject = 0x200;

    public static string ReadBootId() => File.ReadAllText(BootIdPath).Trim();

    /// <summary>The link of the IPv4 default route with the lowest metric, else of the IPv6 one.</summary>
    public static LinkName? FindDefaultLink() => FindDefaultLink4(File.ReadLines(RoutePath)) ?? FindDefaultLink6();

    /// <summary>
    /// Gateway routes with a shorter prefix are ignored when choosing a free subnet, because they can cover a whole RFC
    /// 1918 range (10.0.0.0/8 or 172.16.0.0/12).
    /// </summary>
    private const int MinRoutedPrefixLength = 13;

    /// <summary>
    /// Returns name servers and routed prefixes, which a default subnet must avoid even if no link has an address in
    /// them.
    /// </summary>
    public static ImmutableArray<Prefix> GetUsedPrefixes() =>
        [
            .. new[] { ResolvPath, ResolvedPath }
                .Where(File.Exists)
                .SelectMany(f => ParseNameServers(File.ReadLines(f)))
                .Distinct(),
            .. ParseRoutedPrefixes(File.ReadLines(RoutePath)),
        ];

    internal static IEnumerable<Prefix> ParseNameServers(IEnumerable<string> lines)
    {
        foreach (var line in lines)
        {
            if (SplitFields(line) is ["nameserver", var text, ..] && Ip.TryParse(text, out var server))
                yield return Prefix.Single(server);
        }
    }

    /// <summary>
    /// Returns the destinations in /proc/net/route. Skips unreachable routes and catch-all routes: default routes, a
    /// VPN's two /1 routes, and gateway routes to a whole private range such as 10.0.0.0/8. ipvland's own unicast
    /// routes need no filtering, because they lie within existing networks.
    /// </summary>
    internal static IEnumerable<Prefix> ParseRoutedPrefixes(IEnumerable<string> lines)
    {
        foreach (var line in lines.Skip(1))
        {
            if (
                SplitFields(line) is not [_, var destination, var gateway, var flags, _, _, _, var mask, ..]
                || (ParseHex(flags) & Reject) != 0
            )
            {
                continue;
            }

            var length = BitOperations.PopCount(ParseHex(mask));
            if (length >= (gateway == NoGateway ? 2 : MinRoutedPrefixLength))
            {
                yield return Prefix.Create(
                    Ip.FromBits(0, BinaryPrimitives.ReverseEndianness(ParseHex(destination)), IpFamily.V4),
                    length
                );
            }
        }
    }

    /// <summary>Columns: Iface Destination Gateway Flags RefCnt Use Metric Mask ...; addresses in hex.</summary>
    internal static LinkName? FindDefaultLink4(IEnumerable<string> lines) =>
        lines
            .Skip(1)
            .Select(SplitFields)
            .Where(c => c.Length > 7 && c[1] == "00000000" && c[7] == "00000000" && (ParseHex(c[3]) & Reject) == 0)
            .OrderBy(c => long.Parse(c[6], CultureInfo.InvariantCulture))
            .Select(c => (LinkName?)LinkName.Parse(c[0]))
            .FirstOrDefault();

    /// <summary>Columns: destination length source length next-hop metric refcnt use flags device.</summary>
    private static LinkName? FindDefaultLink6() =>
        !File.Exists(Route6Path)
            ? null
            : File.ReadLines(Route6Path)
                .Select(SplitFields)
                .Where(c =>
                    c.Length > 9
                    && c[1] == "00"
                    && c[0].All(d => d == '0')
                    && c[9] != "lo"
                    && (ParseHex(c[8]) & Reject) == 0
                )
                .OrderBy(c => long.Parse(c[5], NumberStyles.HexNumber, CultureInfo.InvariantCulture))
                .Select(c => (LinkName?)LinkName.Parse(c[9]))
                .FirstOrDefault();

    private static string[] SplitFields(string line) =>
        line.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries);

    private static uint ParseHex(string text) => uint.Parse(text, NumberStyles.HexNumber, CultureInfo.InvariantCulture);
}

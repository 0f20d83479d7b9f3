using System.Globalization;

namespace IpvlanActors.Daemon.Health;

/// <summary>Reads the gateways of the host's default routes from /proc/net.</summary>
internal static class DefaultRouters
{
    /// <summary>Returns the gateway with the lowest metric for each link and family.</summary>
    public static IReadOnlyDictionary<(string Link, IpFamily Family), Ip> Read(MachineFiles machine)
    {
        // Columns: link, destination, gateway, flags, two counters, metric, mask. Addresses are in host byte order.
        var v4 =
            from c in ReadColumns(machine, "/proc/net/route")
            where c is [_, "00000000", _, _, _, _, _, "00000000", ..]
            let gateway = Ip.FromNetworkBytes(BitConverter.GetBytes(ParseHex(c[2])))
            select (Link: c[0], Gateway: gateway, Metric: long.Parse(c[6], CultureInfo.InvariantCulture));

        // Columns: destination, its length, source, its length, gateway, metric, two counters, flags, link.
        var v6 =
            from c in ReadColumns(machine, "/proc/net/ipv6_route")
            where c is [_, "00", _, "00", _, _, _, _, _, _]
            select (
                Link: c[9],
                Gateway: Ip.FromNetworkBytes(Convert.FromHexString(c[4])),
                Metric: (long)ParseHex(c[5])
            );
        return v4.Concat(v6)
            .Where(r => !r.Gateway.IsUnspecified)
            .GroupBy(r => (r.Link, r.Gateway.Family))
            .ToDictionary(g => g.Key, g => g.MinBy(r => r.Metric).Gateway);
    }

    private static IEnumerable<string[]> ReadColumns(MachineFiles machine, string path) =>
        machine.ReadLines(path).Select(l => l.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries));

    private static uint ParseHex(string text) => uint.Parse(text, NumberStyles.HexNumber, CultureInfo.InvariantCulture);
}

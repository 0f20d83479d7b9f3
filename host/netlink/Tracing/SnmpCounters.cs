using System.Globalization;
using IpvlanActors.Domain.Tracing;

namespace IpvlanActors.Netlink.Tracing;

/// <summary>Reads the ICMP statistics of a network namespace.</summary>
internal static class SnmpCounters
{
    /// <summary>Returns the echo counters of the calling thread's namespace, or null if they are unavailable.</summary>
    public static EchoCounters? Read(IpFamily family)
    {
        try
        {
            return Parse(File.ReadAllLines($"/proc/thread-self/net/snmp{(family == IpFamily.V6 ? "6" : "")}"), family);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>The IPv4 file has a line of names and a line of values. The IPv6 file has one pair per line.</summary>
    public static EchoCounters? Parse(IEnumerable<string> lines, IpFamily family)
    {
        var rows = lines
            .Where(line => line.StartsWith(family == IpFamily.V6 ? "Icmp6" : "Icmp:", StringComparison.Ordinal))
            .Select(line => line.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries))
            .ToList();
        var (requests, replies) =
            family == IpFamily.V6
                ? (FindInRow("Icmp6InEchos"), FindInRow("Icmp6OutEchoReplies"))
                : (FindInColumn("InEchos"), FindInColumn("OutEchoReps"));
        return
            long.TryParse(requests, CultureInfo.InvariantCulture, out var received)
            && long.TryParse(replies, CultureInfo.InvariantCulture, out var sent)
            ? new(received, sent)
            : null;

        string? FindInRow(string name) => rows.Find(row => row[0] == name)?.ElementAtOrDefault(1);

        string? FindInColumn(string name) =>
            rows is [var names, var values] ? values.ElementAtOrDefault(Array.IndexOf(names, name)) : null;
    }
}

using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Xunit;

namespace IpvlanActors.Tests.Lab.Support;

/// <summary>
/// Reads reconciliation and probe counters, so that tests can wait for work with no other visible effect.
/// </summary>
internal static class HostCounters
{
    private const int WebPort = 7440;

    /// <summary>Returns the number of completed reconciliations from the daemon's metrics.</summary>
    public static async Task<long> CountReconciliations(this LabHost host) =>
        (await host.ReadWebPage("/metrics"))
            .Split('\n')
            .Where(line => line.StartsWith("ipvland_reconcile_duration_seconds_count", StringComparison.Ordinal))
            .Sum(line => ParseColumn(line, 1));

    /// <summary>Returns the headers and body of a successful response from the daemon's web port.</summary>
    public static async Task<string> ReadWebPage(this LabHost host, string path)
    {
        if (path.StartsWith("/v1/", StringComparison.Ordinal))
            path += new Uri(await host.Ctl.RunChecked("page --format {{.url}}")).Query;
        using var timeout = new CancellationTokenSource(Machine.ScaleTimeout(10));
        using var client = host.Namespace.Enter(() => new TcpClient(AddressFamily.InterNetwork));
        try
        {
            await client.ConnectAsync(IPAddress.Loopback, WebPort, timeout.Token);
        }
        catch (SocketException e)
        {
            throw new LabException($"Failed to connect to the web port: {e.Message}", e);
        }

        var request = Encoding.ASCII.GetBytes($"GET {path} HTTP/1.0\r\nHost: localhost\r\n\r\n");
        await client.GetStream().WriteAsync(request, timeout.Token);
        using var response = new StreamReader(client.GetStream());
        Assert.Equal("HTTP/1.1 200 OK", await response.ReadLineAsync(timeout.Token));
        return await response.ReadToEndAsync(timeout.Token);
    }

    /// <summary>
    /// Waits until peers have had ample time to notice that this host's daemon is down: 15 unanswered probes per peer,
    /// where 3 would be enough.
    /// </summary>
    public static async Task WaitForUnansweredProbes(this LabHost host, int peers)
    {
        const int ProbesPerPeer = 15;
        var expected = CountDatagramsToClosedPorts(host) + (peers * ProbesPerPeer);
        await Eventually.IsTrue(
            () => CountDatagramsToClosedPorts(host) >= expected,
            "The peers stopped sending probes.",
            seconds: 20,
            host
        );
    }

    private static long CountDatagramsToClosedPorts(LabHost host)
    {
        const int NoPortsColumn = 2;
        var lines = host.Namespace.Enter(() => File.ReadAllLines("/proc/thread-self/net/snmp"));
        return ParseColumn(lines.Last(line => line.StartsWith("Udp:", StringComparison.Ordinal)), NoPortsColumn);
    }

    private static long ParseColumn(string line, int column) =>
        long.Parse(line.Split(' ')[column], CultureInfo.InvariantCulture);
}

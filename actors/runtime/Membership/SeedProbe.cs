using System.Net.Sockets;
using Akka.Actor;

namespace IpvlanActors.Runtime.Membership;

internal enum ProbeResult
{
    /// <summary>The probe timed out, or the address is unreachable or cannot be resolved.</summary>
    NoResponse,
    Refused,
    Accepted,
}

/// <summary>Probes the cluster port of other hosts over TCP.</summary>
internal static class SeedProbe
{
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(2);

    /// <returns>The first seed that accepts a connection, or null. Its identity is not verified.</returns>
    public static async Task<Address?> FindListening(IEnumerable<Address> seeds)
    {
        var results = await Task.WhenAll(
            seeds.Select(async seed => await Connect(seed) == ProbeResult.Accepted ? seed : null)
        );
        return results.FirstOrDefault(seed => seed is not null);
    }

    public static async Task<ProbeResult> Connect(Address seed)
    {
        using var timeout = new CancellationTokenSource(ConnectTimeout);
        using var client = new TcpClient();
        try
        {
            await client.ConnectAsync(seed.Host!, seed.Port ?? 0, timeout.Token);
            return ProbeResult.Accepted;
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.ConnectionRefused)
        {
            return ProbeResult.Refused;
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            return ProbeResult.NoResponse;
        }
    }
}

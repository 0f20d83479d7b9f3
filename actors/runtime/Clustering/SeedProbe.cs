using System.Net.Sockets;
using Akka.Actor;

namespace IpvlanActors.Runtime.Clustering;

internal enum ProbeResult
{
    /// <summary>The probe timed out, or the address is unreachable or cannot be resolved.</summary>
    Silent,
    Refused,
    Accepted,
}

/// <summary>Probes the cluster port of other hosts over TCP.</summary>
internal static class SeedProbe
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    /// <returns>The first seed that accepts a connection, or null. Its identity is not verified.</returns>
    public static async Task<Address?> At(IEnumerable<Address> seeds)
    {
        var answers = await Task.WhenAll(
            seeds.Select(async seed => await Connect(seed) == ProbeResult.Accepted ? seed : null)
        );
        return answers.FirstOrDefault(seed => seed is not null);
    }

    public static async Task<ProbeResult> Connect(Address seed)
    {
        using var limit = new CancellationTokenSource(Patience);
        using var client = new TcpClient();
        try
        {
            await client.ConnectAsync(seed.Host!, seed.Port ?? 0, limit.Token);
            return ProbeResult.Accepted;
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.ConnectionRefused)
        {
            return ProbeResult.Refused;
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            return ProbeResult.Silent;
        }
    }
}

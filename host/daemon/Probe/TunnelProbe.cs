using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using System.Security.Cryptography;
using IpvlanActors.Domain.Kernel;

namespace IpvlanActors.Daemon.Probe;

/// <summary>The traffic that passed a tunnel test.</summary>
internal enum TunnelCarries
{
    /// <summary>Neither TCP nor pings.</summary>
    Nothing,

    PingsOnly,

    /// <summary>A connection opens, and packets of full size are lost.</summary>
    SmallPackets,

    Everything,
}

/// <summary>
/// Echoes enough data through a tunnel to exercise segmentation, checksum and encapsulation offloads, and verifies the
/// result. Some network cards corrupt such traffic while pings still work.
/// </summary>
internal static class TunnelProbe
{
    private const int Amount = 256 * 1024;
    private static readonly TimeSpan ToAnswer = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ToConnect = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan ToExchange = TimeSpan.FromSeconds(2);

    public static async Task<TunnelCarries> Try(TunnelEnd end)
    {
        if (TunnelInside.Of(end) is not { } host)
            return TunnelCarries.Nothing;
        using var client = new TcpClient(AddressFamily.InterNetworkV6);
        try
        {
            using var late = new CancellationTokenSource(ToConnect);
            await client.ConnectAsync(host, late.Token);
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            return await Pings(host.Address) ? TunnelCarries.PingsOnly : TunnelCarries.Nothing;
        }

        return await Exchange(client.GetStream()) ? TunnelCarries.Everything : TunnelCarries.SmallPackets;
    }

    private static async Task<bool> Pings(IPAddress host)
    {
        try
        {
            using var ping = new Ping();
            return (await ping.SendPingAsync(host, ToAnswer)).Status == IPStatus.Success;
        }
        catch (PingException)
        {
            return false;
        }
    }

    private static async Task<bool> Exchange(NetworkStream stream)
    {
        var (sent, back) = (RandomNumberGenerator.GetBytes(Amount), new byte[Amount]);
        try
        {
            using var late = new CancellationTokenSource(ToExchange);
            await Task.WhenAll(
                stream.WriteAsync(sent, late.Token).AsTask(),
                stream.ReadExactlyAsync(back, late.Token).AsTask()
            );
            return back.AsSpan().SequenceEqual(sent);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            return false;
        }
    }
}

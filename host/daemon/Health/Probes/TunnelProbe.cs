using System.Net.Sockets;
using System.Security.Cryptography;
using IpvlanActors.Netlink.Icmp;

namespace IpvlanActors.Daemon.Health.Probes;

/// <summary>The kinds of traffic that got through the tunnel during a probe.</summary>
internal enum TunnelProbeResult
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
    private const int PayloadBytes = 256 * 1024;
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan StallTimeout = TimeSpan.FromSeconds(2);

    public static async Task<TunnelProbeResult> Run(TunnelEndpoint end)
    {
        if (TunnelInnerAddress.GetEndpoint(end) is not { } host)
            return TunnelProbeResult.Nothing;
        using var client = new TcpClient(AddressFamily.InterNetworkV6);
        try
        {
            using var timeout = new CancellationTokenSource(ConnectTimeout);
            await client.ConnectAsync(host, timeout.Token);
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            return await TryPing(end.InnerAddress) ? TunnelProbeResult.PingsOnly : TunnelProbeResult.Nothing;
        }

        return await Exchange(client.GetStream()) ? TunnelProbeResult.Everything : TunnelProbeResult.SmallPackets;
    }

    private static async Task<bool> TryPing(Ip host)
    {
        try
        {
            return await Pinger.IsReachable(host, Ownership.TunnelBridge);
        }
        catch (SocketException)
        {
            return false;
        }
    }

    /// <summary>Returns whether the data comes back intact. A slow path passes while data keeps arriving.</summary>
    private static async Task<bool> Exchange(NetworkStream stream)
    {
        var (sent, received) = (RandomNumberGenerator.GetBytes(PayloadBytes), new byte[PayloadBytes]);
        try
        {
            using var timeout = new CancellationTokenSource(StallTimeout);
            await Task.WhenAll(stream.WriteAsync(sent, timeout.Token).AsTask(), Receive(stream, received, timeout));
            return received.AsSpan().SequenceEqual(sent);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            return false;
        }
    }

    private static async Task Receive(NetworkStream stream, Memory<byte> rest, CancellationTokenSource timeout)
    {
        while (!rest.IsEmpty)
        {
            rest = rest[await stream.ReadAtLeastAsync(rest, 1, cancellationToken: timeout.Token)..];
            timeout.CancelAfter(StallTimeout);
        }
    }
}

using System.Net;
using System.Net.Sockets;

namespace IpvlanActors.Testing.Internal;

/// <summary>
/// Allocates each test its own loopback ports for TCP and UDP. They are below the ephemeral range, so the kernel cannot
/// assign them elsewhere before use or while a host restarts.
/// </summary>
public static class FreePort
{
    private const int First = 20_000,
        Last = 32_000;

    // Offset by process ID so that concurrent test runs use different ports.
    private static int _offset = Environment.ProcessId % (Last - First) * 97;

    public static int[] Take(int count) => [.. Enumerable.Range(0, count).Select(_ => Next())];

    public static int Next()
    {
        for (var attempt = 0; attempt < Last - First; attempt++)
        {
            var port = First + (Interlocked.Increment(ref _offset) % (Last - First));
            if (IsFree(port))
                return port;
        }

        throw new InvalidOperationException($"no loopback port from {First} to {Last - 1} is free.");
    }

    private static bool IsFree(int port)
    {
        try
        {
            using var tcp = new TcpListener(IPAddress.Loopback, port);
            tcp.Start();
            using var udp = new UdpClient(new IPEndPoint(IPAddress.Loopback, port));
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}

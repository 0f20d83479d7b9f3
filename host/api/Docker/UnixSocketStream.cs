using System.Net.Sockets;

namespace IpvlanActors.Api.Docker;

internal static class UnixSocketStream
{
    /// <summary>Opens a connection to a Unix socket, for an HTTP client.</summary>
    public static async ValueTask<Stream> Open(string path, CancellationToken cancel)
    {
        var connection = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            await connection.ConnectAsync(new UnixDomainSocketEndPoint(path), cancel);
            return new NetworkStream(connection, ownsSocket: true);
        }
        catch
        {
            connection.Dispose();
            throw;
        }
    }
}

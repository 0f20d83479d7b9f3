using System.Net.Sockets;

namespace IpvlanActors.Tests.Lab.Docker;

/// <summary>Replaces dockerd's socket, so that a test can delay ipvland's requests on new connections.</summary>
public sealed class DockerApiProxy : IDisposable
{
    private readonly Socket _listener = CreateSocket();
    private readonly string _path;
    private volatile Task _release = Task.CompletedTask;

    public DockerApiProxy(Dockerd docker)
    {
        _path = docker.Socket;
        File.Move(_path, RealPath);
        _listener.Bind(new UnixDomainSocketEndPoint(_path));
        _listener.Listen();
        _ = Accept();
    }

    private string RealPath => _path + ".real";

    /// <summary>Holds all requests except those of Docker's own client until the task has completed.</summary>
    public void HoldUntil(Task release) => _release = release;

    public void Dispose()
    {
        _listener.Dispose();
        File.Move(RealPath, _path, overwrite: true);
    }

    private static Socket CreateSocket() => new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);

    private async Task Accept()
    {
        while (true)
            _ = Serve(await _listener.AcceptAsync());
    }

    private async Task Serve(Socket accepted)
    {
        using var client = accepted;
        using var server = CreateSocket();
        await server.ConnectAsync(new UnixDomainSocketEndPoint(RealPath));
        await Task.WhenAll(Copy(client, server), Copy(server, client));
    }

    private async Task Copy(Socket from, Socket to)
    {
        var buffer = new byte[65_536];
        while (await from.ReceiveAsync(buffer.AsMemory()) is > 0 and var length)
        {
            var data = buffer.AsMemory(0, length);
            if (data.Span.StartsWith("GET "u8) && data.Span.IndexOf("Docker-Client"u8) < 0)
                await _release;
            await to.SendAsync(data);
        }

        to.Shutdown(SocketShutdown.Send);
    }
}

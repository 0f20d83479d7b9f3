using System.Net;
using System.Net.Sockets;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Netlink.Nat;
using Xunit;

namespace IpvlanActors.Tests.Unit.Nat;

/// <summary>Tests the relay with real sockets on loopback.</summary>
[Trait("run", "ci")]
public sealed class PortRelayTests : IDisposable
{
    private readonly List<IDisposable> _opened = [];

    public void Dispose() => _opened.ForEach(opened => opened.Dispose());

    [Fact]
    public async Task Idle_clients_of_one_port_do_not_block_another()
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        var (web, git) = (StartRelay(), StartRelay());
        for (var client = 0; client < 2048; client++)
        {
            await Open().ConnectAsync(web.Address, timeout.Token);
            (await web.Server.AcceptAsync(timeout.Token)).Dispose();
        }

        var last = Open();
        await last.ConnectAsync(git.Address, timeout.Token);
        using var served = await git.Server.AcceptAsync(timeout.Token);
        await served.SendAsync(new byte[1], timeout.Token);

        Assert.Equal(1, await last.ReceiveAsync(new byte[1], timeout.Token));
    }

    private (EndPoint Address, Socket Server) StartRelay()
    {
        var (listener, server) = (Listen(), Listen());
        var port = new PublishedPort(PortProtocol.Tcp, null, 1, (ushort)((IPEndPoint)server.LocalEndPoint!).Port);
        _opened.Add(PortRelay.Start(listener, new(port, Ip.Parse("127.0.0.1"))));
        return (listener.LocalEndPoint!, server);
    }

    private Socket Listen()
    {
        var socket = Open();
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        socket.Listen();
        return socket;
    }

    private Socket Open()
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        _opened.Add(socket);
        return socket;
    }
}

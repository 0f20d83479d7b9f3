using System.Net;
using System.Net.Sockets;
using System.Text;
using IpvlanActors.Tests.Lab.Nat;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.ServiceAddresses;

/// <summary>
/// A container with a server on all of its addresses. Over TCP and UDP, it replies with its name and the client's
/// address.
/// </summary>
internal sealed class Member(LabHost host, Container container) : IDisposable
{
    public const int Port = 80;

    private static readonly ProtocolType[] Protocols = [ProtocolType.Tcp, ProtocolType.Udp];

    private readonly List<Socket> _sockets = [];

    public LabHost Host => host;

    public Container Container { get; private set; } = container;

    public string Name => $"{host.Name}/{Container.Name}";

    /// <param name="arguments">The network's name, followed by join options.</param>
    public static async Task<Member> Start(LabHost host, string arguments)
    {
        var member = new Member(host, await host.NewContainer());
        member.Listen();
        await member.Join(arguments);
        return member;
    }

    /// <summary>Returns the server's reply, or null if there is none in time.</summary>
    public static async Task<string?> Query(
        Netns client,
        string address,
        ProtocolType protocol,
        int port = Port,
        double seconds = 0.1
    )
    {
        using var socket = AddressEcho.Open(client.Path, protocol);
        using var timeout = new CancellationTokenSource(Machine.ScaleTimeout(seconds));
        try
        {
            await socket.ConnectAsync(IPAddress.Parse(address), port, timeout.Token);
            await socket.SendAsync(new byte[1], timeout.Token);
            var reply = new byte[100];
            return Encoding.ASCII.GetString(reply, 0, await socket.ReceiveAsync(reply, timeout.Token));
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            return null;
        }
    }

    public async Task Join(string arguments) => Container = await host.Join(Container, arguments);

    /// <param name="address">The only address to listen on, or null for all.</param>
    public void Listen(string? address = null, bool isV6Only = false)
    {
        foreach (var protocol in Protocols)
        {
            var socket = AddressEcho.Open(Container.Namespace.Path, protocol);
            socket.DualMode = !isV6Only;
            socket.Bind(new IPEndPoint(IPAddress.Parse(address ?? "::").MapToIPv6(), Port));
            _sockets.Add(socket);
            _ = Serve(socket);
        }
    }

    /// <summary>Waits until this member replies at each address over both protocols.</summary>
    /// <returns>The client's addresses as the server sees them.</returns>
    public async Task<string[]> WaitUntilServes(Netns client, string[] addresses, double seconds = 5)
    {
        var seen = new List<string>();
        await Eventually.Holds(
            async () =>
            {
                seen.Clear();
                foreach (var (address, protocol) in addresses.SelectMany(_ => Protocols, (a, p) => (a, p)))
                {
                    var reply = (await Query(client, address, protocol))?.Split(' ');
                    Assert.True(reply?[0] == Name, $"{reply?[0] ?? "nothing"} replied at {address} over {protocol}");
                    seen.Add(reply![1]);
                }
            },
            seconds,
            host
        );
        return [.. seen.Distinct()];
    }

    public async Task<bool> Has(string address) => (await Container.GetAddresses()).Contains(address);

    public void Dispose()
    {
        _sockets.ForEach(socket => socket.Dispose());
        _sockets.Clear();
    }

    private byte[] Describe(EndPoint? client) =>
        Encoding.ASCII.GetBytes(
            $"{Name} {((IPEndPoint)client!).Address}".Replace("::ffff:", "", StringComparison.Ordinal)
        );

    private async Task Serve(Socket socket)
    {
        var buffer = new byte[100];
        if (socket.ProtocolType == ProtocolType.Tcp)
            socket.Listen();
        while (_sockets.Contains(socket))
        {
            try
            {
                if (socket.ProtocolType == ProtocolType.Udp)
                {
                    var from = (await socket.ReceiveFromAsync(buffer, socket.LocalEndPoint!)).RemoteEndPoint;
                    await socket.SendToAsync(Describe(from), from);
                    continue;
                }

                using var connection = await socket.AcceptAsync();
                using var timeout = new CancellationTokenSource(Machine.ScaleTimeout(0.1));
                await connection.ReceiveAsync(buffer, timeout.Token);
                await connection.SendAsync(Describe(connection.RemoteEndPoint));
            }
            catch (Exception e) when (e is SocketException or ObjectDisposedException or OperationCanceledException)
            {
                // The client has given up, or the server was stopped.
            }
        }
    }
}

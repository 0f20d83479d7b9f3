using System.Net;
using System.Net.Sockets;
using System.Text;
using IpvlanActors.Tests.Lab.Kernel;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Nat;

/// <summary>A test that is skipped unless the kernel supports NAT.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class NatFactAttribute : FactAttribute
{
    private static readonly Lazy<string?> Reason = new(Probe);

    public NatFactAttribute(bool needsIpvlan = true) => Skip = needsIpvlan ? SkipReason : Reason.Value;

    /// <summary>The reason to skip tests that need both NAT and ipvlan, or null if they can run.</summary>
    public static string? SkipReason => Machine.SkipReason ?? Reason.Value;

    /// <summary>The reason to skip tests that need only NAT, or null if they can run.</summary>
    public static string? NatSkipReason => Reason.Value;

    private static string? Probe()
    {
        const string Rules = "table inet t { chain c { type nat hook postrouting priority 0; masquerade; }; }";
        using var probe = System.Diagnostics.Process.Start("sh", ["-c", $"unshare --net nft '{Rules}' 2> /dev/null"]);
        probe.WaitForExit();
        return probe.ExitCode == 0 ? null : "needs a kernel with NAT, root and nft. Run 'tests/run nat'.";
    }
}

/// <summary>Serves TCP and UDP port 80 in a namespace, and replies with the address of the client.</summary>
internal sealed class AddressEcho : IDisposable
{
    private readonly Socket _tcp;
    private readonly Socket _udp;

    /// <param name="netns">The path of the namespace.</param>
    public AddressEcho(string netns)
    {
        (_tcp, _udp) = (Open(netns, ProtocolType.Tcp), Open(netns, ProtocolType.Udp));
        _tcp.Bind(new IPEndPoint(IPAddress.IPv6Any, 80));
        _udp.Bind(new IPEndPoint(IPAddress.IPv6Any, 80));
        _tcp.Listen();
        _ = ServeTcp(); // Both tasks end when their socket is disposed.
        _ = ServeUdp();
    }

    /// <summary>Opens a socket for both address families.</summary>
    public static Socket Open(string netns, ProtocolType protocol) =>
        KernelHost.RunInNamespace(netns, () =>
            new Socket(protocol == ProtocolType.Tcp ? SocketType.Stream : SocketType.Dgram, protocol)
        );

    /// <summary>Asserts over TCP and UDP that a client reaches a server, and which address the server sees.</summary>
    public static async Task AssertSeenAs(string expected, string netns, string server)
    {
        foreach (var protocol in new[] { ProtocolType.Tcp, ProtocolType.Udp })
        {
            using var socket = Open(netns, protocol);
            Assert.Equal((server, protocol, expected), (server, protocol, await Query(socket, server)));
        }
    }

    /// <summary>Returns whether one datagram arrives, which needs no way back.</summary>
    public static async Task<bool> Arrives(Netns client, Netns server, string address, string source = "::")
    {
        using Socket sender = Open(client.Path, ProtocolType.Udp),
            receiver = Open(server.Path, ProtocolType.Udp);
        sender.Bind(new IPEndPoint(IPAddress.Parse(source), 0));
        receiver.Bind(new IPEndPoint(IPAddress.Parse(address), 0));
        await sender.SendToAsync("?"u8.ToArray(), receiver.LocalEndPoint!);
        return await Task.Run(() => receiver.Poll(Machine.ScaleTimeout(2), SelectMode.SelectRead));
    }

    /// <inheritdoc cref="Query"/>
    public static async Task<string> Connect(string netns, string server, ProtocolType protocol = ProtocolType.Tcp)
    {
        using var socket = Open(netns, protocol);
        return await Query(socket, server);
    }

    /// <returns>The client's address as the server sees it, or the error.</returns>
    public static async Task<string> Query(Socket socket, string server)
    {
        using var timeout = new CancellationTokenSource(Machine.ScaleTimeout(5));
        try
        {
            await socket.ConnectAsync(IPEndPoint.Parse(server), timeout.Token);
            if (socket.ProtocolType == ProtocolType.Udp)
                await socket.SendAsync("?"u8.ToArray(), timeout.Token);
            var reply = new byte[64];
            return Encoding.ASCII.GetString(reply, 0, await socket.ReceiveAsync(reply, timeout.Token));
        }
        catch (OperationCanceledException)
        {
            return nameof(SocketError.TimedOut);
        }
        catch (SocketException e)
        {
            return e.SocketErrorCode.ToString();
        }
    }

    public void Dispose()
    {
        _tcp.Dispose();
        _udp.Dispose();
    }

    private static byte[] Format(EndPoint? client)
    {
        var address = ((IPEndPoint)client!).Address;
        return Encoding.ASCII.GetBytes((address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address).ToString());
    }

    private async Task ServeTcp()
    {
        while (true)
        {
            using var client = await _tcp.AcceptAsync();
            await client.SendAsync(Format(client.RemoteEndPoint));
        }
    }

    private async Task ServeUdp()
    {
        while (true)
        {
            var request = await _udp.ReceiveFromAsync(new byte[64], new IPEndPoint(IPAddress.IPv6Any, 0));
            await _udp.SendToAsync(Format(request.RemoteEndPoint), request.RemoteEndPoint);
        }
    }
}

using System.Collections.Immutable;
using System.Net.Sockets;
using IpvlanActors.Domain.Dhcp;
using IpvlanActors.Netlink.Occupancy;

namespace IpvlanActors.Netlink.Dhcp;

/// <summary>
/// A packet socket for DHCP on a parent link. It is bound to all protocols, because only such sockets see a frame
/// before ipvlan passes it to a container, and the reply to a renewal is addressed to the container. The kernel runs
/// the filter for every frame on the link, so a channel is open only during an exchange.
/// </summary>
internal sealed class DhcpChannel : IDhcpChannel
{
    private const int MaxFrameLength = 2048;

    /// <summary>The classic BPF program for "ip and udp dst port 68".</summary>
    private static readonly sock_filter[] Filter =
    [
        Bpf.LoadHalfWord(12), // the EtherType
        Bpf.SkipUnless(Packets.ETH_P_IP, 6),
        Bpf.LoadByte(23), // the IP protocol
        Bpf.SkipUnless(17, 4),
        Bpf.LoadHeaderLength(14),
        Bpf.LoadIndexedHalfWord(16), // the destination port
        Bpf.SkipUnless(68, 1),
        Bpf.Return(MaxFrameLength),
        Bpf.Return(0),
    ];

    private readonly byte[] _buffer = new byte[MaxFrameLength];
    private readonly HashSet<string> _senders = [];
    private readonly Socket _socket;
    private readonly LocalDhcpServers _local;

    private DhcpChannel(Socket socket, LocalDhcpServers local, ObservedLink link, ImmutableArray<Ip> hostAddresses) =>
        (_socket, _local, Link, HostAddresses) = (socket, local, link, hostAddresses);

    public ObservedLink Link { get; }

    public ImmutableArray<Ip> HostAddresses { get; }

    public static DhcpChannel Open(NetlinkConnection connection, LinkName parent)
    {
        if (KernelTables.FindLink(connection.Host, parent)?.Link is not { Up: true, Mac.Length: 17 } link)
            throw new IOException($"{parent} is missing, down or not an Ethernet interface");
        ImmutableArray<Ip> addresses = [.. KernelTables.Addresses(connection.Host).Select(a => a.Address.Address)];
        return new(connection.RunInHost(() => OpenSocket(link.Index)), new(connection, link), link, addresses);
    }

    public void Send(byte[] frame)
    {
        // The network card drops replies to a MAC address that no link has yet.
        var source = frame[MacAddresses.Length..(2 * MacAddresses.Length)];
        if (MacAddresses.Format(source) is var sender && sender != Link.Mac && _senders.Add(sender))
            PacketSocket.Subscribe((int)_socket.Handle, Link.Index, source);
        _socket.Send(frame, SocketFlags.None, out var error);
        if (error is not (SocketError.Success or SocketError.WouldBlock or SocketError.NoBufferSpaceAvailable))
            throw new IOException($"cannot send on {Link.Name} ({error})");
    }

    public bool SendToLocalServers(byte[] message) => _local.Send(message);

    public async Task<byte[]?> Receive(CancellationToken timeout)
    {
        try
        {
            var length = await _socket.ReceiveAsync(_buffer, SocketFlags.None, timeout);
            return _buffer[..length];
        }
        catch (OperationCanceledException)
        {
            return null;
        }
        catch (SocketException e)
        {
            throw new IOException($"cannot receive on {Link.Name} ({e.Message})", e);
        }
    }

    /// <summary>Closes the socket without making the caller wait for an RCU grace period.</summary>
    public void Dispose() => _ = Task.Run(_socket.Dispose);

    private static Socket OpenSocket(int link) =>
        PacketSocket.OpenFiltered(link, TrafficControl.ETH_P_ALL, Filter).Detach();
}

internal sealed class DhcpKernel(NetlinkConnection connection) : IDhcpKernel
{
    public IDhcpChannel OpenDhcp(LinkName link) => DhcpChannel.Open(connection, link);
}

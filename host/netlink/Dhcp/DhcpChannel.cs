using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Net.Sockets;
using Tmds.Linux;

namespace IpvlanActors.Netlink.Dhcp;

/// <summary>
/// A packet socket for DHCP on a parent link. It is bound to all protocols, because only such sockets see a frame
/// before ipvlan passes it to a container, and the reply to a renewal is addressed to the container. The kernel runs
/// the filter for every frame on the link, so a channel is open only during an exchange.
/// </summary>
internal sealed class DhcpChannel : IDhcpChannel
{
    private const ushort AllProtocols = 3; // ETH_P_ALL
    private const int MaxFrameLength = 2048;

    /// <summary>The classic BPF program for "ip and udp dst port 68".</summary>
    private static readonly sock_filter[] Filter =
    [
        Instruction(0x28, 12), // load the EtherType
        Instruction(0x15, Packets.ETH_P_IP, skipIfFalse: 6),
        Instruction(0x30, 23), // load the IP protocol
        Instruction(0x15, 17, skipIfFalse: 4),
        Instruction(0xB1, 14), // load the IP header length as the index
        Instruction(0x48, 16), // load the destination port
        Instruction(0x15, 68, skipIfFalse: 1),
        Instruction(0x06, MaxFrameLength), // accept
        Instruction(0x06, 0), // drop
    ];

    private readonly byte[] _buffer = new byte[MaxFrameLength];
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

    private static unsafe Socket OpenSocket(int link)
    {
        var fd = LibC.socket(Packets.AF_PACKET, LibC.SOCK_RAW | LibC.SOCK_CLOEXEC, 0);
        if (fd < 0)
            throw NetlinkException.FromErrno("socket(AF_PACKET)");
        var handle = new SafeSocketHandle(fd, ownsHandle: true);
        try
        {
            fixed (sock_filter* instructions = Filter)
            {
                var program = new sock_fprog { len = (ushort)Filter.Length, filter = instructions };
                if (
                    LibC.setsockopt(fd, LibC.SOL_SOCKET, Packets.SO_ATTACH_FILTER, &program, (uint)sizeof(sock_fprog))
                    != 0
                )
                {
                    throw NetlinkException.FromErrno("setsockopt(SO_ATTACH_FILTER)");
                }
            }

            var address = new sockaddr_ll
            {
                sll_family = Packets.AF_PACKET,
                sll_protocol = BinaryPrimitives.ReverseEndianness(AllProtocols),
                sll_ifindex = link,
            };
            return LibC.bind(fd, (sockaddr*)&address, (uint)sizeof(sockaddr_ll)) == 0
                ? new(handle) { Blocking = false }
                : throw NetlinkException.FromErrno("bind(AF_PACKET)");
        }
        catch
        {
            handle.Dispose();
            throw;
        }
    }

    private static sock_filter Instruction(ushort code, uint operand, byte skipIfFalse = 0) =>
        new()
        {
            code = code,
            jf = skipIfFalse,
            k = operand,
        };
}

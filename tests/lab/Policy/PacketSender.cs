using System.Buffers.Binary;
using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using IpvlanActors.Domain.Addressing;

namespace IpvlanActors.Tests.Lab.Policy;

/// <summary>
/// Writes UDP datagrams to a link through a packet socket, which bypasses the IP stack and its hooks.
/// </summary>
internal sealed class PacketSender(string link) : IDisposable
{
    private readonly Socket _socket = new(AddressFamily.Packet, SocketType.Raw, ProtocolType.Unspecified);
    private readonly int _index = NetworkInterface
        .GetAllNetworkInterfaces()
        .Single(i => i.Name == link)
        .GetIPProperties()
        .GetIPv4Properties()
        .Index;

    /// <summary>Sends one frame. A frame that the link's filter drops is no error.</summary>
    /// <param name="mac">The receiver. The default is a broadcast, which a host does not forward.</param>
    public void Send(IPAddress source, IPAddress destination, byte port, string mac = "ff:ff:ff:ff:ff:ff")
    {
        byte[] header =
        [
            0x45,
            0,
            0,
            29,
            0,
            0,
            0,
            0,
            64,
            17,
            0,
            0,
            .. source.GetAddressBytes(),
            .. destination.GetAddressBytes(),
        ];
        BinaryPrimitives.WriteUInt16BigEndian(header.AsSpan(10), InternetChecksum.Compute(header));
        var receiver = PhysicalAddress.Parse(mac).GetAddressBytes();
        byte[] frame = [.. receiver, 2, 9, 9, 9, 9, 9, 8, 0, .. header, 0, 9, 0, port, 0, 9, 0, 0, 0];

        // struct sockaddr_ll: the protocol, then the index.
        var address = new SocketAddress(AddressFamily.Packet, 20) { [2] = 8 };
        BitConverter.TryWriteBytes(address.Buffer.Span[4..], _index);
        try
        {
            _socket.SendTo(frame, SocketFlags.None, address);
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.NoBufferSpaceAvailable)
        {
            return;
        }
    }

    public void Dispose() => _socket.Dispose();
}

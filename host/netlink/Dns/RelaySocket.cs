using System.Buffers.Binary;
using System.Net.Sockets;
using IpvlanActors.Netlink.Serving;
using Microsoft.Win32.SafeHandles;
using Tmds.Linux;
using static Tmds.Linux.LibC;

namespace IpvlanActors.Netlink.Dns;

/// <summary>
/// A UDP socket that relays one query at a time, each from a new random port. It never blocks. It avoids the Socket
/// class, whose extra system calls and allocations would delay every query. Not thread-safe.
/// </summary>
public sealed unsafe class RelaySocket : SafeHandleMinusOneIsInvalid
{
    // The offsets of the port, sin_addr and sin6_addr.
    private const int PortOffset = 2;
    private const int V4AddressOffset = 4;
    private const int V6AddressOffset = 8;

    internal RelaySocket(int descriptor, IpFamily family)
        : base(ownsHandle: true)
    {
        SetHandle(descriptor);
        Family = family;
    }

    public IpFamily Family { get; }

    private int Fd => (int)handle;

    /// <summary>Creates a socket in the host's namespace.</summary>
    /// <exception cref="IOException">The kernel refused.</exception>
    public static RelaySocket Create(IpFamily family) =>
        socket((int)family, SOCK_DGRAM | SOCK_CLOEXEC, 0) is >= 0 and var descriptor
            ? new(descriptor, family)
            : throw NetlinkException.FromErrno("socket");

    /// <summary>Sends a response from a listener's socket. Does nothing if the kernel refuses.</summary>
    /// <exception cref="ObjectDisposedException">The listener has been closed.</exception>
    public static void Respond(Socket listener, SocketEnd client, ReadOnlySpan<byte> response)
    {
        using var reference = new HandleReference(listener.SafeHandle);
        var (descriptor, address) = ((int)listener.SafeHandle.DangerousGetHandle(), default(sockaddr_in6));
        var length = WriteAddress(client, &address);
        fixed (byte* data = response)
            _ = sendto(descriptor, data, response.Length, MSG_DONTWAIT, (sockaddr*)&address, length);
    }

    /// <summary>Sends a query, after which only that server can respond.</summary>
    /// <param name="source">The address to send from, or null to let the kernel choose.</param>
    /// <returns>False if the kernel refused, for example because the container has no route to the server.</returns>
    public bool TrySend(Ip? source, SocketEnd server, ReadOnlySpan<byte> query)
    {
        // Always bind, because an earlier query's source address outlasts TryReset.
        sockaddr_in6 local = default;
        sockaddr_in6 remote = default;
        var localLength = WriteAddress(new(source ?? Ip.FromBits(0, 0, Family), 0), &local);
        var remoteLength = WriteAddress(server, &remote);
        fixed (byte* data = query)
        {
            return bind(Fd, (sockaddr*)&local, localLength) == 0
                && connect(Fd, (sockaddr*)&remote, remoteLength) == 0
                && send(Fd, data, query.Length, MSG_DONTWAIT) >= 0;
        }
    }

    /// <summary>Receives a datagram.</summary>
    /// <returns>Its length, 0 if none is waiting, or null after an error such as an unreachable server.</returns>
    public int? Receive(Span<byte> buffer)
    {
        fixed (byte* data = buffer)
        {
            var length = (int)recv(Fd, data, buffer.Length, MSG_DONTWAIT);
            return length >= 0 ? length
                : errno == Errno.EAGAIN ? 0
                : null;
        }
    }

    /// <summary>Releases the socket's port, so that it receives nothing until the next query.</summary>
    /// <returns>False if the socket must not be reused, because it still has a datagram or an error.</returns>
    public bool TryReset()
    {
        sockaddr unspecified = default;
        return connect(Fd, &unspecified, (uint)sizeof(sockaddr)) == 0
            && recv(Fd, null, 0, MSG_DONTWAIT) < 0
            && errno == Errno.EAGAIN;
    }

    protected override bool ReleaseHandle() => close(Fd) == 0;

    /// <summary>Writes a sockaddr_in or sockaddr_in6 to zeroed memory, and returns its length.</summary>
    private static uint WriteAddress(SocketEnd end, sockaddr_in6* target)
    {
        var bytes = new Span<byte>(target, sizeof(sockaddr_in6));
        *(ushort*)target = (ushort)end.Address.Family;
        BinaryPrimitives.WriteUInt16BigEndian(bytes[PortOffset..], end.Port);
        end.Address.WriteNetworkBytes(bytes[(end.Address.IsV4 ? V4AddressOffset : V6AddressOffset)..]);
        return (uint)(end.Address.IsV4 ? sizeof(sockaddr_in) : sizeof(sockaddr_in6));
    }
}

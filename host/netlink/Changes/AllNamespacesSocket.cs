using Tmds.Linux;
using static Tmds.Linux.LibC;

namespace IpvlanActors.Netlink.Changes;

/// <summary>
/// Receives the notifications of every namespace that has an ID (nsid) in the constructing thread's namespace. A socket
/// inside a container would keep its namespace alive, but an ID does not.
/// </summary>
internal sealed class AllNamespacesSocket : IDisposable
{
    /// <summary>Fits the notifications that one advertisement causes in several thousand containers.</summary>
    private const int ReceiveBuffer = 8 * 1024 * 1024;

    /// <summary>Limits one read, so that a flood of notifications cannot stall the caller.</summary>
    private const int MaxDatagramsPerRead = 4096;

    private const int MaxDatagramLength = 4096;
    private const int ControlLength = 64;

    private readonly NetlinkSocket _socket = NetlinkSocket.Open(ReceiveBuffer);

    /// <exception cref="IOException">The socket cannot be opened.</exception>
    public unsafe AllNamespacesSocket(params int[] groups)
    {
        try
        {
            var on = 1;
            IsListening = setsockopt(_socket.Fd, SOL_NETLINK, Nl.NETLINK_LISTEN_ALL_NSID, &on, sizeof(int)) == 0;
            foreach (var group in IsListening ? groups : [])
                _socket.JoinGroup(group);
        }
        catch
        {
            _socket.Dispose();
            throw;
        }
    }

    /// <param name="nsid">The ID of the message's namespace, or null for the socket's own.</param>
    public delegate void Handler(NetlinkMessage message, int? nsid);

    /// <summary>Whether notifications arrive. False if the process lacks CAP_NET_BROADCAST.</summary>
    public bool IsListening { get; }

    public int Fd => _socket.Fd;

    public bool IsClosed => _socket.IsClosed;

    /// <summary>Reads queued notifications without waiting.</summary>
    /// <returns>Whether any were lost, and whether more remain.</returns>
    public unsafe (bool HasLost, bool HasMore) Read(Handler onMessage)
    {
        var data = stackalloc byte[MaxDatagramLength];
        var control = stackalloc long[ControlLength / sizeof(long)];
        var vector = new iovec { iov_base = data, iov_len = MaxDatagramLength };
        var hasLost = false;
        for (var i = 0; i < MaxDatagramsPerRead; i++)
        {
            var header = new msghdr
            {
                msg_iov = &vector,
                msg_iovlen = 1,
                msg_control = control,
                msg_controllen = ControlLength,
            };
            var length = (int)recvmsg(_socket.Fd, &header, MSG_DONTWAIT);
            if (length < 0)
            {
                if (errno is Errno.EAGAIN or Errno.EINTR)
                    return (hasLost, errno == Errno.EINTR);
                if (errno != Errno.ENOBUFS)
                    throw NetlinkException.FromErrno("receive notifications");
                hasLost = true;
                continue;
            }

            // The only control message is the namespace's ID.
            var nsid = CMSG_FIRSTHDR(&header);
            var reader = new NetlinkReader(new(data, length));
            while (reader.Next(out var message))
                onMessage(message, nsid == null ? null : *(int*)CMSG_DATA(nsid));
        }

        return (hasLost, true);
    }

    public void Dispose() => _socket.Dispose();
}

using System.Buffers;
using System.Runtime.CompilerServices;
using Microsoft.Win32.SafeHandles;
using Tmds.Linux;
using static Tmds.Linux.LibC;

namespace IpvlanActors.Netlink.Sockets;

internal delegate void Encode<T>(ref NetlinkWriter writer, uint sequence, in T request);

internal delegate void Request(ref NetlinkWriter writer, uint sequence);

internal delegate bool Parse<T>(NetlinkMessage message, out T item);

/// <summary>
/// A netlink socket in the namespace of the thread that opened it. Any thread may use it, but not concurrently.
/// The kernel processes requests inside sendmsg(2), so a sent batch completes even if this process is killed.
/// </summary>
internal sealed class NetlinkSocket : SafeHandleZeroOrMinusOneIsInvalid
{
    /// <summary>Larger batches are no faster and hold the host's RTNL lock longer.</summary>
    private const int MaxBatch = 512;

    /// <summary>The I/O buffer size. A dump datagram is at most 32 KiB, and a batch of 512 routes is similar.</summary>
    private const int BufferLength = 64 * 1024;

    /// <summary>An upper bound on the size of one request.</summary>
    private const int MaxRequestLength = 2048;

    /// <summary>
    /// The time after which a reply is considered lost. The kernel queues non-dump replies before sendmsg returns.
    /// </summary>
    private const int TimeoutSeconds = 5;

    private const int MaxDumpAttempts = 20;

    /// <summary>Limits the threads of <see cref="ExecuteUntilNotified"/> that are blocked in the kernel.</summary>
    private static readonly SemaphoreSlim Senders = new(128);

    private static readonly Lock ClosingLock = new();
    private static Task _closing = Task.CompletedTask;

    private uint _sequence;

    private NetlinkSocket(int fd)
        : base(ownsHandle: true) => SetHandle(fd);

    public int Fd => (int)handle;

    /// <summary>Whether a lost reply or an abandoned dump has left the socket unusable.</summary>
    public bool IsBroken { get; private set; }

    /// <summary>Opens a socket in the calling thread's namespace.</summary>
    /// <param name="receiveBuffer">
    /// The buffer size in bytes, or 0 for the default. It can exceed the system limit if the process is privileged.
    /// </param>
    public static NetlinkSocket Open(int receiveBuffer = 0, int protocol = Nl.NETLINK_ROUTE)
    {
        var fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, protocol);
        if (fd < 0)
            throw NetlinkException.FromErrno("socket(AF_NETLINK)");
        var opened = new NetlinkSocket(fd);
        try
        {
            opened.Configure(receiveBuffer);
            return opened;
        }
        catch
        {
            opened.Dispose();
            throw;
        }
    }

    /// <summary>Returns the socket's address, which no other socket of its protocol and namespace has.</summary>
    public unsafe uint GetPortId()
    {
        var (address, length) = (default(sockaddr_nl), (socklen_t)sizeof(sockaddr_nl));
        return getsockname(Fd, (sockaddr*)&address, &length) == 0
            ? address.nl_pid
            : throw NetlinkException.FromErrno("getsockname(AF_NETLINK)");
    }

    public void JoinGroup(int group)
    {
        if (!TrySetOption(SOL_NETLINK, Nl.NETLINK_ADD_MEMBERSHIP, group))
            throw NetlinkException.FromErrno($"join netlink group {group}");
    }

    /// <summary>
    /// Sends up to 512 requests per system call. The kernel acknowledges only the last one, and reports each failure by
    /// sequence number. A failed request does not stop later ones.
    /// </summary>
    /// <param name="results">One slot per request, initially null. Receives the error of each failed request.</param>
    public void Batch<T>(ReadOnlySpan<T> requests, Encode<T> encode, Span<NetlinkFailure?> results)
    {
        var buffer = ArrayPool<byte>.Shared.Rent(BufferLength);
        try
        {
            for (var done = 0; done < requests.Length; )
                done += SendBatch(requests[done..], encode, results[done..], buffer);
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    public NetlinkFailure?[] Batch(params ReadOnlySpan<Request> requests)
    {
        var results = new NetlinkFailure?[requests.Length];
        Batch(requests, static (ref writer, sequence, in request) => request(ref writer, sequence), results);
        return results;
    }

    public NetlinkFailure? Execute(Request request) => Batch(request)[0];

    /// <summary>Sends a request of any size in one system call, as an nftables transaction must be.</summary>
    /// <param name="maxLength">An upper bound on the request's length. The request must ask for its own ack.</param>
    public NetlinkFailure? Execute(Request request, int maxLength)
    {
        var buffer = ArrayPool<byte>.Shared.Rent(Math.Max(maxLength, BufferLength));
        try
        {
            var writer = new NetlinkWriter(buffer);
            request(ref writer, ++_sequence);
            if (writer.Length > BufferLength)
                TrySetOption(SOL_SOCKET, SO_SNDBUFFORCE, writer.Length);
            if (Send(writer.Written) is var sendErrno and not 0)
                return new(sendErrno);
            var results = new NetlinkFailure?[1];
            return ReceiveAcks(_sequence, results, buffer) is var errno and not 0 ? OnReplyLost(errno) : results[0];
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    /// <summary>
    /// Sends a request from a new thread, and returns once a notification shows its effect, although the system call
    /// may still be blocked. The socket must be in the notification's group.
    /// </summary>
    public NetlinkFailure? ExecuteUntilNotified(Request request, Func<NetlinkMessage, bool> isEffect)
    {
        var buffer = ArrayPool<byte>.Shared.Rent(BufferLength);
        try
        {
            var writer = new NetlinkWriter(buffer);
            request(ref writer, ++_sequence);
            var sender = SendInBackground(writer.Written.ToArray());
            while (true)
            {
                // The timeout starts only after the system call, which may wait long for the RTNL lock.
                var isSending = sender.IsAlive;
                var length = Receive(buffer);
                if (length == -Errno.EAGAIN && isSending)
                    continue;
                if (length < 0)
                    return OnReplyLost(-length);
                var reader = new NetlinkReader(buffer.AsSpan(0, length));
                while (reader.Next(out var message))
                {
                    if (isEffect(message))
                        return null;
                    if (message.Sequence == _sequence && message.TryReadError(out var errno, out var text))
                        return new(errno, text);
                }
            }
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    public static NetlinkSocket OpenNetfilter() => Open(protocol: Netfilter.NETLINK_NETFILTER);

    /// <summary>Closing a netfilter socket can wait for an RCU grace period, which must not delay the caller.</summary>
    public void CloseInBackground()
    {
        lock (ClosingLock)
            _closing = _closing.ContinueWith(_ => Dispose(), TaskScheduler.Default);
    }

    /// <summary>Requests a single object.</summary>
    public NetlinkFailure? Query<T>(Request request, Parse<T> parse, out T? item)
    {
        var items = new List<T>(1);
        var failure = SendAndReceive(request, parse, items, single: true, out _);
        item = items.Count > 0 ? items[0] : default;
        return failure ?? (items.Count > 0 ? null : new(Errno.ENODEV));
    }

    /// <summary>Dumps a table, and restarts if it changes during the dump (NLM_F_DUMP_INTR).</summary>
    /// <param name="isComplete">Detects the changes that the kernel does not flag.</param>
    public List<T> Dump<T>(string operation, Request request, Parse<T> parse, Predicate<List<T>>? isComplete = null)
    {
        var items = new List<T>();
        for (var i = 0; i < MaxDumpAttempts; i++)
        {
            items.Clear();
            if (SendAndReceive(request, parse, items, single: false, out var interrupted) is { } failure)
                throw new NetlinkException(failure.ToFault(operation));
            if (!interrupted && isComplete?.Invoke(items) != false)
                return items;
        }

        throw new NetlinkException(
            Errno.Fault(Errno.EINTR, operation, "the table changed faster than it could be read")
        );
    }

    /// <summary>Receives one datagram from the kernel.</summary>
    /// <param name="blocking">False to return EAGAIN instead of blocking.</param>
    /// <returns>
    /// The length, or a negative errno. ENOBUFS means that messages were lost or the buffer is too small.
    /// </returns>
    public unsafe int Receive(Span<byte> buffer, bool blocking = true)
    {
        while (true)
        {
            sockaddr_nl from = default;
            socklen_t fromLength = (uint)sizeof(sockaddr_nl);
            long length;
            fixed (byte* target = buffer)
            {
                length = (long)recvfrom(
                    Fd,
                    target,
                    buffer.Length,
                    blocking ? MSG_TRUNC : MSG_TRUNC | MSG_DONTWAIT,
                    (sockaddr*)&from,
                    &fromLength
                );
            }

            if (length < 0 && errno == Errno.EINTR)
                continue; // SO_RCVTIMEO turns SA_RESTART off (signal(7)), and the runtime signals threads
            if (length < 0)
                return -errno;
            if (from.nl_pid != 0)
                continue; // sent by a user-space process
            if (length > buffer.Length)
                return -Errno.ENOBUFS;
            NetlinkText.Trace("<", buffer[..(int)length]);
            return (int)length;
        }
    }

    protected override bool ReleaseHandle() => close((int)handle) == 0;

    private int SendBatch<T>(ReadOnlySpan<T> requests, Encode<T> encode, Span<NetlinkFailure?> results, byte[] buffer)
    {
        var first = _sequence + 1;
        var count = 0;
        var writer = new NetlinkWriter(buffer);
        while (count < requests.Length && count < MaxBatch && writer.Length < BufferLength - MaxRequestLength)
            encode(ref writer, ++_sequence, in requests[count++]);
        writer.RequestAck();

        results = results[..count];
        if (Send(writer.Written) is var sendErrno and not 0)
            results.Fill(new NetlinkFailure(sendErrno));
        else if (ReceiveAcks(first, results, buffer) is var receiveErrno and not 0)
            FailPendingRequests(results, receiveErrno);
        return count;
    }

    private void FailPendingRequests(Span<NetlinkFailure?> results, int errno)
    {
        IsBroken = true;
        for (var i = 0; i < results.Length; i++)
            results[i] ??= new NetlinkFailure(errno, "the netlink reply was lost; the operation may have succeeded");
    }

    /// <returns>0 once the last request is acknowledged, or the errno of the failed receive.</returns>
    private int ReceiveAcks(uint first, Span<NetlinkFailure?> results, byte[] buffer)
    {
        while (true)
        {
            var length = Receive(buffer);
            if (length < 0)
                return -length == Errno.EAGAIN ? Errno.ETIMEDOUT : -length;
            var reader = new NetlinkReader(buffer.AsSpan(0, length));
            while (reader.Next(out var message))
            {
                var index = message.Sequence - first;
                if (index >= results.Length || !message.TryReadError(out var errno, out var text))
                    continue; // a reply to an abandoned request
                if (errno != 0)
                    results[(int)index] = new(errno, text);
                if (index == results.Length - 1)
                    return 0;
            }
        }
    }

    private NetlinkFailure? SendAndReceive<T>(
        Request request,
        Parse<T> parse,
        List<T> items,
        bool single,
        out bool interrupted
    )
    {
        interrupted = false;
        var buffer = ArrayPool<byte>.Shared.Rent(BufferLength);
        try
        {
            var writer = new NetlinkWriter(buffer);
            request(ref writer, ++_sequence);
            if (Send(writer.Written) is var sendErrno and not 0)
                return new(sendErrno);
            while (true)
            {
                var length = Receive(buffer);
                if (length < 0)
                    return OnReplyLost(-length);
                if (ParseDatagram(buffer.AsSpan(0, length), parse, items, single, ref interrupted) is { } end)
                    return end.Errno == 0 ? null : end;
            }
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    private NetlinkFailure OnReplyLost(int errno)
    {
        IsBroken = true;
        return new(errno == Errno.EAGAIN ? Errno.ETIMEDOUT : errno, "the netlink reply was lost");
    }

    /// <returns>Null if more messages follow; otherwise the result, with errno 0 on success.</returns>
    private NetlinkFailure? ParseDatagram<T>(
        ReadOnlySpan<byte> datagram,
        Parse<T> parse,
        List<T> items,
        bool single,
        ref bool interrupted
    )
    {
        var reader = new NetlinkReader(datagram);
        while (reader.Next(out var message))
        {
            if (message.Sequence != _sequence)
                continue;
            interrupted |= (message.Flags & Nl.NLM_F_DUMP_INTR) != 0;
            if (message.TryReadError(out var errno, out var text))
                return new(errno, text);
            if (message.Type == Nl.NLMSG_DONE)
                return new(message.TryReadHeader(out int code, out _) && code < 0 ? -code : 0);
            if (parse(message, out var item))
                items.Add(item);
            if (single)
                return new(0);
        }

        return null;
    }

    /// <summary>Keeps the socket open until the system call returns. A failure shows as a lost reply.</summary>
    private Thread SendInBackground(byte[] request)
    {
        var isReferenced = false;
        DangerousAddRef(ref isReferenced);
        Senders.Wait();
        var thread = new Thread(() =>
        {
            Send(request);
            DangerousRelease();
            Senders.Release();
        })
        {
            IsBackground = true,
        };
        thread.UnsafeStart();
        return thread;
    }

    private unsafe int Send(ReadOnlySpan<byte> bytes)
    {
        NetlinkText.Trace(">", bytes);
        while (true)
        {
            long sent;
            fixed (byte* source = bytes)
                sent = (long)send(Fd, source, bytes.Length, 0);
            if (sent >= 0)
                return 0;
            if (errno != Errno.EINTR)
                return errno;
        }
    }

    private unsafe void Configure(int receiveBuffer)
    {
        // Ignore failures, as older kernels may lack these options. Dumps are also filtered in user space.
        TrySetOption(SOL_NETLINK, Nl.NETLINK_CAP_ACK, 1);
        TrySetOption(SOL_NETLINK, Nl.NETLINK_EXT_ACK, 1);
        TrySetOption(SOL_NETLINK, Nl.NETLINK_GET_STRICT_CHK, 1);
        if (receiveBuffer > 0 && !TrySetOption(SOL_SOCKET, SO_RCVBUFFORCE, receiveBuffer))
            TrySetOption(SOL_SOCKET, SO_RCVBUF, receiveBuffer);
        SetTimeout(TimeSpan.FromSeconds(TimeoutSeconds));
        var address = new sockaddr_nl { nl_family = (ushort)(int)AF_NETLINK };
        if (bind(Fd, (sockaddr*)&address, (uint)sizeof(sockaddr_nl)) != 0)
            throw NetlinkException.FromErrno("bind(AF_NETLINK)");
    }

    private unsafe void SetTimeout(TimeSpan timeout)
    {
        // struct timeval: two longs
        Span<nint> time = [(nint)timeout.TotalSeconds, timeout.Milliseconds * 1000];
        fixed (nint* value = time)
        {
            if (setsockopt(Fd, SOL_SOCKET, SO_RCVTIMEO, value, (uint)(2 * Unsafe.SizeOf<nint>())) != 0)
                throw NetlinkException.FromErrno("setsockopt(SO_RCVTIMEO)");
        }
    }

    private unsafe bool TrySetOption(int level, int option, int value) =>
        setsockopt(Fd, level, option, &value, sizeof(int)) == 0;
}

/// <summary>The errno of a failed request, and the extended ACK message if there is one.</summary>
internal readonly record struct NetlinkFailure(int Errno, string? Detail = null)
{
    /// <summary>Whether the reply was lost, in which case the request may have succeeded.</summary>
    public bool IsReplyLost => Errno is Domain.Kernel.Errno.ETIMEDOUT or Domain.Kernel.Errno.ENOBUFS;

    public KernelFault ToFault(string operation) => Domain.Kernel.Errno.Fault(Errno, operation, Detail);
}

/// <summary>
/// An error that aborts the operation, such as an unavailable socket or namespace, or an incomplete dump.
/// </summary>
internal sealed class NetlinkException(KernelFault fault) : IOException(fault.Text)
{
    public KernelFault Fault { get; } = fault;

    public static NetlinkException FromErrno(string operation) => new(Errno.Fault(Tmds.Linux.LibC.errno, operation));
}

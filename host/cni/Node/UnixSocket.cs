using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;
using Tmds.Linux;

namespace IpvlanActors.Cni.Node;

/// <summary>A failed libc call.</summary>
/// <param name="errorNumber">The errno value.</param>
internal sealed class LibCException(int errorNumber) : Exception(Marshal.GetPInvokeErrorMessage(errorNumber))
{
    public int Errno { get; } = errorNumber;
}

/// <summary>
/// A blocking stream socket that calls libc directly. .NET sockets start an epoll thread, which is a significant cost
/// for a process that sends one request.
/// </summary>
internal sealed partial class UnixSocket : IDisposable
{
    /// <summary>The size of sun_path in unix(7), including the NUL terminator.</summary>
    private const int MaxPathBytes = 108;

    private readonly SafeFileHandle _socket = new(
        ThrowIfFailed(Open(LibC.AF_UNIX, LibC.SOCK_STREAM | LibC.SOCK_CLOEXEC, 0)),
        ownsHandle: true
    );

    /// <param name="timeout">The send and receive timeout.</param>
    /// <exception cref="LibCException">The connection failed.</exception>
    public UnixSocket(string path, TimeSpan timeout)
    {
        try
        {
            long[] time = [(long)timeout.TotalSeconds, timeout.Milliseconds * 1000L]; // struct timeval
            ThrowIfFailed(SetOption(_socket, LibC.SOL_SOCKET, LibC.SO_RCVTIMEO, time, sizeof(long) * time.Length));
            ThrowIfFailed(SetOption(_socket, LibC.SOL_SOCKET, LibC.SO_SNDTIMEO, time, sizeof(long) * time.Length));
            var address = new byte[sizeof(ushort) + MaxPathBytes];
            address[0] = (byte)LibC.AF_UNIX;
            if (!Encoding.UTF8.TryGetBytes(path, address.AsSpan(sizeof(ushort), MaxPathBytes - 1), out _))
                throw new LibCException(LibC.ENAMETOOLONG);
            ThrowIfFailed(Connect(_socket, address, address.Length));
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <exception cref="LibCException"/>
    public void Send(ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
            bytes = bytes[ThrowIfFailed((int)Send(_socket, bytes, bytes.Length, LibC.MSG_NOSIGNAL))..];
    }

    /// <returns>The number of bytes received, or 0 if the peer closed the connection.</returns>
    /// <exception cref="LibCException">The call failed or timed out.</exception>
    public int Receive(Span<byte> buffer) => ThrowIfFailed((int)Receive(_socket, buffer, buffer.Length, 0));

    public void Dispose() => _socket.Dispose();

    /// <summary>Throws on failure. EINTR is not retried, because the plugin installs no signal handlers.</summary>
    private static int ThrowIfFailed(int result) =>
        result >= 0 ? result : throw new LibCException(Marshal.GetLastPInvokeError());

    [LibraryImport("libc", EntryPoint = "socket", SetLastError = true)]
    private static partial int Open(int domain, int type, int protocol);

    [LibraryImport("libc", EntryPoint = "setsockopt", SetLastError = true)]
    private static partial int SetOption(SafeFileHandle socket, int level, int name, long[] value, int length);

    [LibraryImport("libc", EntryPoint = "connect", SetLastError = true)]
    private static partial int Connect(SafeFileHandle socket, byte[] address, int length);

    [LibraryImport("libc", EntryPoint = "send", SetLastError = true)]
    private static partial nint Send(SafeFileHandle socket, ReadOnlySpan<byte> bytes, nint length, int flags);

    [LibraryImport("libc", EntryPoint = "recv", SetLastError = true)]
    private static partial nint Receive(SafeFileHandle socket, Span<byte> buffer, nint length, int flags);
}

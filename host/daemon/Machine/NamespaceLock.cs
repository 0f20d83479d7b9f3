using System.Diagnostics;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using IpvlanActors.Daemon.Logging;

namespace IpvlanActors.Daemon.Machine;

/// <summary>
/// Ensures one node per network namespace, since two would delete each other's kernel objects. The lock is an abstract
/// Unix socket, which is scoped to the namespace and released when the process exits. Any user can bind an abstract
/// name, so the lock is honoured only if the peer credentials show that root holds it.
/// </summary>
internal static class NamespaceLock
{
    private const int SocketLevel = 1; // SOL_SOCKET
    private const int PeerCredentials = 17; // SO_PEERCRED: struct ucred of pid, uid, gid

    /// <summary>The time allowed for a starting node to accept connections after binding the name.</summary>
    private static readonly TimeSpan ListenTimeout = TimeSpan.FromSeconds(1);

    /// <summary>How long to wait for a previous node that was killed to exit.</summary>
    public static TimeSpan DefaultTimeout { get; } = TimeSpan.FromSeconds(3);

    /// <param name="timeout">How long to wait for a running node to exit.</param>
    /// <param name="name">The socket name. Only tests override it.</param>
    /// <param name="root">The user ID whose lock is honoured.</param>
    /// <exception cref="InvalidOperationException">Another node is running in this namespace.</exception>
    public static IDisposable Acquire(TimeSpan timeout, string name = "ipvland.node", uint root = 0)
    {
        var address = new UnixDomainSocketEndPoint("\0" + name);
        var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        uint? holder = null;
        var since = Stopwatch.GetTimestamp();
        SpinWait.SpinUntil(() =>
            TryBind(socket, address)
            || Stopwatch.GetElapsedTime(since) >= GetTimeout(holder = GetHolderUid(address) ?? holder)
        );
        if (!socket.IsBound && holder == root)
        {
            socket.Dispose();
            throw new InvalidOperationException(
                "another ipvland is running in this network namespace. Stop it first, or use a separate network "
                    + "namespace. If it is the host's service, run 'systemctl disable --now ipvland'."
            );
        }

        if (!socket.IsBound)
        {
            Stderr.Warn(
                $"warning: the lock socket @{name} is held by "
                    + $"{(holder is null ? "an unresponsive process" : $"user {holder}")}, so a second ipvland in this "
                    + "network namespace would not be detected. Find the process with 'ss -xlp', stop it, and restart "
                    + "ipvland."
            );
        }

        return socket;

        TimeSpan GetTimeout(uint? user) =>
            user is null ? ListenTimeout
            : user == root ? timeout
            : TimeSpan.Zero;
    }

    private static bool TryBind(Socket socket, UnixDomainSocketEndPoint address)
    {
        try
        {
            socket.Bind(address);
            socket.Listen();
            _ = DrainConnections(socket);
            return true;
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.AddressAlreadyInUse)
        {
            return false;
        }
    }

    /// <summary>
    /// Accepts and closes connections. Otherwise the backlog would fill up, and other processes could no longer
    /// identify the lock's holder.
    /// </summary>
    private static async Task DrainConnections(Socket socket)
    {
        try
        {
            while (true)
                (await socket.AcceptAsync()).Dispose();
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The node has stopped.
        }
    }

    /// <returns>The user ID of the socket's owner, or null if the connection fails.</returns>
    private static uint? GetHolderUid(UnixDomainSocketEndPoint address)
    {
        using var client = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified)
        {
            Blocking = false,
        }; // A blocking connect would hang on a full backlog.
        try
        {
            client.Connect(address);
            Span<uint> credentials = stackalloc uint[3];
            client.GetRawSocketOption(SocketLevel, PeerCredentials, MemoryMarshal.AsBytes(credentials));
            return credentials[1];
        }
        catch (SocketException)
        {
            return null;
        }
    }
}

using System.Globalization;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;

namespace IpvlanActors.Daemon.Http;

/// <summary>
/// The peer of a Unix socket connection, as reported by the kernel. It has full rights, because the socket's file mode
/// already controls access.
/// </summary>
/// <param name="Uid">The user ID, or null if the kernel does not report it.</param>
internal sealed record SocketUser(uint? Uid)
{
    /// <summary>The header in which a runtime plugin running as root names the container that it acts for.</summary>
    private const string Header = "Ipvland-For";

    private const int SocketLevel = 1; // SOL_SOCKET
    private const int PeerCredentials = 17; // SO_PEERCRED: process, user, group

    private static readonly Lock LookupLock = new();

    public static SocketUser FromConnection(ConnectionContext connection)
    {
        Span<int> credentials = stackalloc int[3];
        var socket = connection.Features.Get<IConnectionSocketFeature>()?.Socket;
        return
            socket is { AddressFamily: AddressFamily.Unix }
            && socket.GetRawSocketOption(SocketLevel, PeerCredentials, MemoryMarshal.AsBytes(credentials))
                == MemoryMarshal.AsBytes(credentials).Length
            ? new((uint)credentials[1])
            : new(Uid: null);
    }

    public Principal GetPrincipal(HttpRequest request) =>
        Uid == 0 && request.Headers[Header].ToString() is { Length: > 0 } runtime
            ? new(PrintableText.Sanitize(runtime))
            : new($"user {Name}");

    private string Name =>
        Uid switch
        {
            null => "unknown",
            0 => "root",
            { } uid => FindUserName(uid) ?? uid.ToString(CultureInfo.InvariantCulture),
        };

    /// <returns>The user name, or null if the ID has none, as with a container's user.</returns>
    private static string? FindUserName(uint uid)
    {
        lock (LookupLock) // getpwuid returns a shared static buffer.
        {
            var entry = Entry(uid);
            return entry == 0 ? null : Marshal.PtrToStringUTF8(Marshal.ReadIntPtr(entry));
        }
    }

    [DllImport("libc", EntryPoint = "getpwuid")]
    private static extern nint Entry(uint user);
}

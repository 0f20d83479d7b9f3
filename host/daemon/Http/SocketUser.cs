using System.Globalization;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Runtime;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;

namespace IpvlanActors.Daemon.Http;

/// <summary>
/// The peer of a Unix socket connection, as reported by the kernel. It has full rights, because the socket's file mode
/// already controls access.
/// </summary>
/// <param name="Number">The user ID, or null if the kernel does not report it.</param>
internal sealed record SocketUser(uint? Number)
{
    /// <summary>The header in which a runtime plugin running as root names the container that it acts for.</summary>
    private const string Header = "Ipvland-For";

    private const int SocketLevel = 1; // SOL_SOCKET
    private const int PeerCredentials = 17; // SO_PEERCRED: process, user, group

    private static readonly Lock Lookup = new();

    public static SocketUser Of(ConnectionContext connection)
    {
        Span<int> credentials = stackalloc int[3];
        var socket = connection.Features.Get<IConnectionSocketFeature>()?.Socket;
        return
            socket is { AddressFamily: AddressFamily.Unix }
            && socket.GetRawSocketOption(SocketLevel, PeerCredentials, MemoryMarshal.AsBytes(credentials))
                == MemoryMarshal.AsBytes(credentials).Length
            ? new((uint)credentials[1])
            : new(Number: null);
    }

    public Asker Asker(HttpRequest request) =>
        Number == 0 && request.Headers[Header].ToString() is { Length: > 0 } runtime
            ? new(PrintableText.Of(runtime))
            : new($"user {Name}");

    private string Name =>
        Number switch
        {
            null => "unknown",
            0 => "root",
            { } number => Find(number) ?? number.ToString(CultureInfo.InvariantCulture),
        };

    /// <returns>The user name, or null if the ID has none, as with a container's user.</returns>
    private static string? Find(uint number)
    {
        lock (Lookup) // getpwuid returns a shared static buffer.
        {
            var found = Entry(number);
            return found == 0 ? null : Marshal.PtrToStringUTF8(Marshal.ReadIntPtr(found));
        }
    }

    [DllImport("libc", EntryPoint = "getpwuid")]
    private static extern nint Entry(uint user);
}

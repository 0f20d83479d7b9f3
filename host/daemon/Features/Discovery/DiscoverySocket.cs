using System.Net.Sockets;
using IpvlanActors.Daemon.Machine;
using IpvlanActors.Netlink.Serving;

namespace IpvlanActors.Daemon.Features.Discovery;

/// <summary>
/// The listening socket. It lasts as long as the process, and under systemd longer, so that clients wait during a
/// restart instead of getting an error.
/// </summary>
internal static class DiscoverySocket
{
    private const string StoredName = "discovery";

    private static Socket? _listener = Systemd.FindStored(StoredName);

    /// <summary>Whether clients may be waiting, so that the socket must be served even without a network.</summary>
    public static bool IsOpen => _listener is not null;

    /// <summary>Returns a new descriptor of the socket, which the caller owns.</summary>
    public static int Open(string path, SocketGroup group)
    {
        if (_listener?.LocalEndPoint?.ToString() == path && FileStatus.Read(path) is { IsSocket: true })
        {
            group.GrantAccess(path);
            return SharedDescriptors.Duplicate(_listener);
        }

        _listener?.Dispose();
        _listener = null;
        SocketPath.Prepare(path);
        var listener = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            listener.Bind(new UnixDomainSocketEndPoint(path));
            group.GrantAccess(path);
            listener.Listen();
        }
        catch
        {
            listener.Dispose();
            throw;
        }

        Systemd.Store(StoredName, _listener = listener);
        return SharedDescriptors.Duplicate(listener);
    }
}

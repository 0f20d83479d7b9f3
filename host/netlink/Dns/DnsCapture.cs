using IpvlanActors.Netlink.Nftables;

namespace IpvlanActors.Netlink.Dns;

/// <summary>
/// Redirects a container's DNS queries to ipvland's listeners. The kernel deletes the rules when the process ends, and
/// they stop matching 3 s after the last call to <see cref="Renew"/>. Thread-safe.
/// </summary>
public sealed class DnsCapture : IDisposable
{
    public const ushort Port = 53;

    /// <summary>Avoids repeating a transaction that fails, which takes an RCU grace period.</summary>
    private static volatile bool _kernelHasZones = true;

    private readonly Lock _lock = new();
    private NetlinkSocket? _socket;

    private DnsCapture(NetlinkSocket socket) => _socket = socket;

    /// <exception cref="IOException">The kernel lacks nftables or conntrack, or refused the table.</exception>
    public static DnsCapture Install(ContainerSockets container, IReadOnlyList<CaptureRule> rules)
    {
        var socket = container.OpenNetlink(Netfilter.NETLINK_NETFILTER);
        try
        {
            // Without lookups, captured queries could not be relayed. This one finds nothing.
            var (protocol, _, listener) = rules[0];
            if (
                Conntrack.FindByReply(socket, protocol, listener, listener, out _) is { Errno: not Errno.ENOENT } lookup
            )
            {
                throw new NetlinkException(lookup.ToFault("conntrack -G (module nf_conntrack_netlink)"));
            }
            if (CreateTable(socket, rules) is { } failure)
                throw new NetlinkException(failure.ToFault($"nft create table inet {CaptureTable.Name}"));
            return new(socket);
        }
        catch
        {
            socket.CloseInBackground();
            throw;
        }
    }

    /// <exception cref="IOException">The kernel refused the change.</exception>
    public void Renew()
    {
        lock (_lock)
        {
            if (_socket is not null && CaptureTable.Renew().Commit(_socket) is { } failure)
                throw new NetlinkException(failure.ToFault($"nft add element inet {CaptureTable.Name} lease"));
        }
    }

    /// <summary>Returns the server to which a client sent its query, or null if it was not redirected.</summary>
    public Ip? FindServer(PortProtocol protocol, SocketEnd listener, SocketEnd client)
    {
        lock (_lock)
        {
            if (
                _socket is null
                || Conntrack.FindByReply(_socket, protocol, listener, client, out var found) is not null
            )
            {
                return null;
            }
            return found.Port == Port ? found.Address : null;
        }
    }

    public void Dispose()
    {
        lock (_lock)
        {
            if (_socket is null)
                return;
            CaptureTable.Delete().Commit(_socket); // After a failure, closing the socket deletes the table.
            _socket.CloseInBackground();
            _socket = null;
        }
    }

    private static NetlinkFailure? CreateTable(NetlinkSocket socket, IReadOnlyList<CaptureRule> rules)
    {
        var hasZones = _kernelHasZones;
        var failure = CaptureTable.Create(rules, hasZones).Commit(socket);
        if (!hasZones || failure is not { Errno: Errno.EOPNOTSUPP })
            return failure;
        failure = CaptureTable.Create(rules, hasZones: false).Commit(socket);
        _kernelHasZones = failure is not null;
        return failure;
    }
}

using static IpvlanActors.Netlink.Uapi.NfFilters;
using static IpvlanActors.Netlink.Uapi.NfTables;

namespace IpvlanActors.Netlink.Nftables;

/// <summary>Reports changes to the host's nftables objects, such as their deletion by a firewall reload.</summary>
internal sealed class TableMonitor : IDisposable
{
    private readonly Predicate<uint>? _isIgnored;
    private volatile bool _stopping;

    private TableMonitor(Predicate<uint>? isIgnored) => _isIgnored = isIgnored;

    /// <param name="type">An NFT_MSG constant.</param>
    /// <param name="chain">The chain that the change concerns, if it is one of a chain or rule.</param>
    public delegate bool Filter(int type, string table, string chain);

    /// <param name="isIgnored">Selects, by their port ID, the sockets whose changes are not reported.</param>
    /// <returns>The monitor, or null if the kernel has no netfilter socket.</returns>
    public static TableMonitor? Start(
        NetlinkConnection connection,
        Filter filter,
        Action onChanged,
        Predicate<uint>? isIgnored = null
    )
    {
        NetlinkSocket? socket = null;
        try
        {
            socket = connection.RunInHost(NetlinkSocket.OpenNetfilter);
            socket.JoinGroup(Netfilter.NFNLGRP_NFTABLES);
        }
        catch (NetlinkException)
        {
            socket?.Dispose();
            return null;
        }

        var monitor = new TableMonitor(isIgnored);
        new Thread(() => monitor.Listen(socket, filter, onChanged))
        {
            IsBackground = true,
            Name = "nft-monitor",
        }.Start();
        return monitor;
    }

    /// <summary>Stops the callbacks. The thread ends at the socket's next receive timeout.</summary>
    public void Dispose() => _stopping = true;

    private bool Matches(ReadOnlySpan<byte> datagram, Filter filter)
    {
        for (var reader = new NetlinkReader(datagram); reader.Next(out var message); )
        {
            if (
                _isIgnored?.Invoke(message.PortId) == true
                || !message.TryReadHeader(out nfgenmsg _, out var attributes)
            )
            {
                continue;
            }

            var type = message.Type & byte.MaxValue;
            var chain = type is NFT_MSG_NEWRULE or NFT_MSG_DELRULE ? NFTA_RULE_CHAIN : NFTA_CHAIN_NAME;
            var table = NftReader.Find(attributes, Netfilter.NFTA_TABLE_NAME).Text;
            if (filter(type, table, NftReader.Find(attributes, chain).Text))
                return true;
        }

        return false;
    }

    private void Listen(NetlinkSocket socket, Filter filter, Action onChanged)
    {
        using var owned = socket;
        var buffer = new byte[64 * 1024];
        while (socket.Receive(buffer) is var length and (>= 0 or -Errno.EAGAIN or -Errno.ENOBUFS) && !_stopping)
        {
            if (length == -Errno.ENOBUFS || (length > 0 && Matches(buffer.AsSpan(0, length), filter)))
                onChanged();
        }
    }
}

using IpvlanActors.Domain.Policy;

namespace IpvlanActors.Netlink.Nftables;

/// <summary>Reports the deletion of the host's policy table, as by a firewall reload.</summary>
internal sealed class TableMonitor : IDisposable
{
    private const int DeleteTable = (NfTables.NFNL_SUBSYS_NFTABLES << 8) | NfTables.NFT_MSG_DELTABLE;

    private volatile bool _stopping;

    /// <param name="socket">A netfilter socket in the host's namespace, which the monitor then owns.</param>
    public TableMonitor(NetlinkSocket socket, Action onDeleted)
    {
        socket.JoinGroup(Netfilter.NFNLGRP_NFTABLES);
        new Thread(() => Listen(socket, onDeleted)) { IsBackground = true, Name = "policy-monitor" }.Start();
    }

    /// <summary>Stops the callbacks. The thread ends at the socket's next receive timeout.</summary>
    public void Dispose() => _stopping = true;

    private static bool DeletesTable(ReadOnlySpan<byte> datagram)
    {
        for (var reader = new NetlinkReader(datagram); reader.Next(out var message); )
        {
            if (
                message.Type == DeleteTable
                && message.TryReadHeader(out nfgenmsg _, out var attributes)
                && NftReader.Find(attributes, Netfilter.NFTA_TABLE_NAME).Text == HostFilter.Table
            )
            {
                return true;
            }
        }

        return false;
    }

    private void Listen(NetlinkSocket socket, Action onDeleted)
    {
        using var owned = socket;
        var buffer = new byte[64 * 1024];
        while (socket.Receive(buffer) is var length and (>= 0 or -Errno.EAGAIN or -Errno.ENOBUFS) && !_stopping)
        {
            if (length == -Errno.ENOBUFS || (length > 0 && DeletesTable(buffer.AsSpan(0, length))))
                onDeleted();
        }
    }
}

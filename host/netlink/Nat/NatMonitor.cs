using IpvlanActors.Domain.Encryption;
using IpvlanActors.Domain.Nat;

namespace IpvlanActors.Netlink.Nat;

/// <summary>
/// Reports changes to the tables of NAT and encryption, such as their deletion by a firewall reload, and to the chain
/// of <see cref="HostForwarding"/>.
/// </summary>
internal sealed class NatMonitor : IDisposable
{
    private volatile bool _stopping;

    private NatMonitor() { }

    /// <returns>The monitor, or null if the kernel has no netfilter socket.</returns>
    public static NatMonitor? Start(NetlinkConnection connection, Action onChanged)
    {
        NetlinkSocket? socket = null;
        try
        {
            socket = connection.RunInHost(() => NetlinkSocket.Open(protocol: Netfilter.NETLINK_NETFILTER));
            socket.JoinGroup(Netfilter.NFNLGRP_NFTABLES);
        }
        catch (NetlinkException)
        {
            socket?.Dispose();
            return null;
        }

        var monitor = new NatMonitor();
        new Thread(() => monitor.Listen(socket, onChanged)) { IsBackground = true, Name = "nft-monitor" }.Start();
        return monitor;
    }

    /// <summary>Stops the callbacks. The thread ends at the socket's next receive timeout.</summary>
    public void Dispose() => _stopping = true;

    private void Listen(NetlinkSocket socket, Action onChanged)
    {
        using var owned = socket;
        var buffer = new byte[64 * 1024];
        while (socket.Receive(buffer) is var length and (>= 0 or -Errno.EAGAIN or -Errno.ENOBUFS) && !_stopping)
        {
            if (length == -Errno.ENOBUFS || (length > 0 && MentionsTable(buffer.AsSpan(0, length))))
                onChanged();
        }
    }

    private static bool MentionsTable(ReadOnlySpan<byte> datagram)
    {
        var reader = new NetlinkReader(datagram);
        while (reader.Next(out var message))
        {
            if (!message.TryReadHeader(out nfgenmsg _, out var attributes))
                continue;
            while (attributes.Next(out var attribute))
            {
                if (attribute is { Type: Netfilter.NFTA_TABLE_NAME, Text: NatRules.Table or HostEncryption.Table })
                    return true;
                if (
                    attribute is
                    { Type: NfTables.NFTA_RULE_CHAIN or NfTables.NFTA_CHAIN_NAME, Text: HostForwarding.Chain }
                )
                {
                    return true;
                }
            }
        }

        return false;
    }
}

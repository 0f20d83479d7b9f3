using IpvlanActors.Domain.Policy;
using static IpvlanActors.Netlink.Uapi.NfTables;

namespace IpvlanActors.Netlink.Nftables;

/// <summary>
/// A second copy of a host table that this process owns, so that <c>nft flush ruleset</c> skips it. The kernel deletes
/// it with the process, whereas the original outlives the daemon. See actors/design/firewalls.md.
/// </summary>
internal sealed class GuardTable(NetlinkConnection connection, string original) : IDisposable
{
    private readonly string _name = GetName(original);
    private readonly NftTableWriter _writer = new() { TableFlags = NFT_TABLE_F_OWNER };
    private NetlinkSocket? _socket;
    private bool _isUnsupported;

    /// <summary>
    /// nft drops the final space when it loads a saved ruleset. Otherwise that file would name this table, and a reload
    /// would fail because the table has an owner.
    /// </summary>
    public static string GetName(string original) => $"{original}_guard ";

    /// <summary>Writes the difference from the last contents, or deletes the table if they are empty.</summary>
    public void Write(NftTable table)
    {
        if (!table.IsEmpty || _socket is not null)
            Change(socket => _writer.Write(socket, NFPROTO_INET, _name, table, FilterMode.Update));
    }

    /// <summary>Replaces the table's contents in one transaction.</summary>
    /// <param name="previous">The last contents, to write only the difference, or null to write everything.</param>
    public void Replace(NftTable table, NftTable? previous = null)
    {
        var installed = _socket is null ? null : previous;
        Change(socket =>
        {
            var transaction = new NftTransaction(NFPROTO_INET, _name) { TableFlags = NFT_TABLE_F_OWNER };
            if (installed is null)
                transaction.Delete();
            if (transaction.Update(installed, table).Commit(socket) is { } failure)
                throw new NetlinkException(failure.ToFault($"nft add table inet {_name}"));
        });
    }

    public void Dispose()
    {
        _socket?.Dispose();
        _socket = null;
    }

    /// <summary>The original stays in force after a failure, but an outdated copy must not.</summary>
    private void Change(Action<NetlinkSocket> change)
    {
        try
        {
            if (!_isUnsupported)
            {
                change(_socket ??= connection.RunInHost(NetlinkSocket.OpenNetfilter));
            }
        }
        catch (NetlinkException e)
        {
            // Kernels before 5.12 reject the flag.
            _isUnsupported = e.Fault.Errno is Errno.EOPNOTSUPP or Errno.EINVAL;
            Dispose();
        }
    }
}

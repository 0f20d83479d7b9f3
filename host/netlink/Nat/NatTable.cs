using IpvlanActors.Domain.Nat;
using IpvlanActors.Netlink.Nftables;

namespace IpvlanActors.Netlink.Nat;

/// <summary>Writes and verifies NAT's nftables table. A new process rewrites it once.</summary>
internal sealed class NatTable(NetlinkConnection connection) : INatKernel, IDisposable
{
    private readonly GuardTable _guard = new(connection, NatRules.Table);
    private readonly HostForwarding _forwarding = new(connection);
    private readonly ParentForwarding _parents = new(connection);
    private readonly PortRelays _relays = new(connection);
    private (NatRules Rules, NftTable Table, long Handle, List<LinkName> Parents)? _written;

    public PublishedPort? FindBoundPort(PortList ports) =>
        connection.RunInHost(() => HostPorts.FindBound(ports, _relays.Has));

    public NatRules? ReadNat()
    {
        try
        {
            return connection.UseNetfilter(null, Read);
        }
        catch (NetlinkException)
        {
            _written = null;
            return null;
        }
    }

    public KernelFault? Set(SetNat op)
    {
        var (previous, parents) = (_written?.Rules, _parents.FindOwn(op.Rules));
        var table = op.Rules is null ? new() : NatLayout.Create(op.Rules, parents);

        // Forwarding is on only while the table limits it.
        if (_written?.Parents.SequenceEqual(parents) != true)
            _parents.Restore(parents);
        _relays.Set(op.Rules?.Relays ?? []);
        _written = null;
        long handle;
        try
        {
            handle = connection.UseNetfilter(null, socket => Write(socket, table, op.ToString()));
        }
        catch (NetlinkException e) when (IsUnsupported(e.Fault))
        {
            return new(FaultClass.Unsupported, Errno.EOPNOTSUPP, $"{e.Fault.Text}. nat=on requires nftables")
            {
                SuggestedFix =
                    "Use a kernel with the modules nf_tables, nft_chain_nat, nft_nat, nft_masq, nft_ct and "
                    + "nft_fib_inet.",
            };
        }

        if (op.Rules is not { } rules)
        {
            _guard.Write(table);
            return _forwarding.Set(null, previous);
        }

        _guard.Replace(NatLayout.CreateGuard(table));
        _parents.Enable(parents);
        if (_forwarding.Set(rules, previous) is { } refused)
            return refused;

        // Scanning conntrack takes time on a busy host, and new TCP ports have no entries that bypass them.
        if (
            previous?.Sources.SequenceEqual(rules.Sources) != true
            || rules.Forwards.Except(previous.Forwards).Any(f => f.Port.Protocol == PortProtocol.Udp)
        )
        {
            var local = KernelTables.Addresses(connection.Host).Select(a => a.Address.Address).ToHashSet();
            Conntrack.Delete(connection, c => rules.IsBypassedBy(c, IsLocal) || rules.IsMisdirected(c, IsLocal));

            bool IsLocal(Ip address) => address.IsLoopback || local.Contains(address);
        }

        _written = (rules, table, handle, parents);
        return null;
    }

    public KernelFault? Delete(DeleteConnections op)
    {
        Conntrack.Delete(connection, c => op.Addresses.Any(c.EndsAt));
        return null;
    }

    public void Dispose()
    {
        _relays.Set([]);
        _guard.Dispose();
    }

    /// <summary>A missing expression or chain type is ENOENT. Without nftables, a read fails with EINVAL too.</summary>
    private bool IsUnsupported(KernelFault fault) =>
        fault is { Errno: Errno.ENOENT } or { Class: FaultClass.Unsupported }
        || (fault.Errno == Errno.EINVAL && !connection.UseNetfilter(null, NftReader.IsAvailable));

    /// <returns>The new table's handle, or 0 if it was only deleted.</returns>
    private static long Write(NetlinkSocket socket, NftTable table, string operation)
    {
        var transaction = new NftTransaction(NfTables.NFPROTO_INET, NatRules.Table).Delete();
        return (table.IsEmpty ? transaction : transaction.Update(null, table)).Commit(socket) is { } failure
            ? throw new NetlinkException(failure.ToFault(operation))
            : GetHandle(socket) ?? 0;
    }

    private static long? GetHandle(NetlinkSocket socket) =>
        new NftReader(socket, NfTables.NFPROTO_INET, NatRules.Table).GetTable()?.Handle;

    /// <summary>A saved firewall can restore the same rules, but connections may have begun without them.</summary>
    private NatRules? Read(NetlinkSocket socket)
    {
        var handle = GetHandle(socket);
        if (
            _written is not var (rules, table, written, parents)
            || handle != written
            || !NftTableWriter.IsInstalled(socket, NfTables.NFPROTO_INET, NatRules.Table, table)
            || new NftReader(socket, NfTables.NFPROTO_INET, NatRules.Table).HasDropPolicy()
            || !_parents.IsSet(rules, parents)
            || !_forwarding.IsSet(rules)
        )
        {
            _written = null;
        }

        if (_written is { } intact)
            _relays.Set(intact.Rules.Relays); // Another program may have given up a port.
        return handle is null ? null : _written?.Rules ?? NatRules.Unknown;
    }
}

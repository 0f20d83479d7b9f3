using IpvlanActors.Domain.Nat;
using IpvlanActors.Netlink.Nftables;

namespace IpvlanActors.Netlink.Nat;

/// <summary>Writes and verifies NAT's nftables table. A new process rewrites it once.</summary>
internal sealed class NatTable(NetlinkConnection connection) : INatKernel, IDisposable
{
    private readonly GuardTable _guard = new(connection, NatRules.Table);
    private readonly HostForwarding _forwarding = new(connection);
    private readonly HostRouting _routing = new(connection);
    private readonly PortSockets _sockets = new(connection);
    private (NatRules Rules, NftTable Table, long Handle, TransitLinks Links)? _written;

    /// <summary>The last rules that were in force, even if another program has changed the table since.</summary>
    private NatRules? _applied;

    /// <summary>The socket of <see cref="TryUpdate"/>. It stays open, so that its port ID identifies it.</summary>
    private NetlinkSocket? _updater;

    private volatile uint _updaterId;

    /// <summary>Returns whether a notification reports an update of the ports by this object. Thread-safe.</summary>
    public bool IsUpdater(uint portId) => portId != 0 && portId == _updaterId;

    public PublishedPort? FindBoundPort(PortList ports) => connection.RunInHost(() => HostPorts.FindBound(ports));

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
        // The other firewalls take time to read, and a change of the published ports does not concern them.
        var previous = _written?.Rules;
        var known =
            previous is not null && op.Rules is not null && HasSameScope(previous, op.Rules) ? _written?.Links : null;
        var firewall = known is null ? _forwarding.Compare(op.Rules) : null;
        var links = known ?? _routing.Find(op.Rules, firewall!.DockerBridges);
        var table = op.Rules is null ? new() : NatLayout.Create(op.Rules, links);

        // Forwarding is on only while the table limits it.
        if (known is null)
            _routing.Restore(links);
        _sockets.Set(op.Rules);
        var updated = known is not null && ChangesOnlyEndpoints(previous!, op.Rules!) ? _written : null;
        _written = null;
        long handle;
        try
        {
            if (updated is { } last && !TryUpdate(last.Handle, last.Table, table))
                updated = null;
            handle = updated?.Handle ?? connection.UseNetfilter(null, socket => Write(socket, table, op.ToString()));
        }
        catch (NetlinkException e) when (IsUnsupported(e.Fault))
        {
            return new(FaultClass.Unsupported, Errno.EOPNOTSUPP, $"{e.Fault.Text}. nat=on requires nftables")
            {
                SuggestedFix =
                    "Use a kernel with the modules nf_tables, nft_chain_nat, nft_nat, nft_masq, nft_redir, "
                    + "nft_ct and nft_fib_inet.",
            };
        }

        if (op.Rules is not { } rules)
        {
            _guard.Write(table);
            _applied = null;
            return firewall!.Apply();
        }

        _guard.Replace(NatLayout.CreateGuard(table), updated?.Table);
        if (known is null)
            _routing.Enable(links);
        if (firewall is not null && firewall.Apply() is { } refused)
            return refused;
        if (previous is null || MayOutdateConnections(previous, rules))
            DeleteOutdatedConnections(rules);
        (_written, _applied) = ((rules, table, handle, links), rules);
        return null;
    }

    public KernelFault? Delete(DeleteConnections op)
    {
        if (!op.Addresses.All(a => ConntrackFilter.TryDelete(connection, a)))
            Conntrack.Delete(connection, c => op.Addresses.Any(c.EndsAt));
        return null;
    }

    public void Dispose()
    {
        _sockets.Set(null);
        _guard.Dispose();
        _updater?.Dispose();
    }

    /// <summary>Other changes replace the table, because they alter sets of ranges, whose ends can coincide.</summary>
    private static bool ChangesOnlyEndpoints(NatRules previous, NatRules next) =>
        next
        == previous with
        {
            Forwards = next.Forwards,
            Relays = next.Relays,
            Reserved = next.Reserved,
            Multihomed = next.Multihomed,
        };

    /// <summary>Writes the chains that differ. Returns false if another program has replaced the table.</summary>
    private bool TryUpdate(long handle, NftTable installed, NftTable table)
    {
        if (_updater is null or { IsBroken: true })
        {
            _updaterId = 0;
            _updater?.Dispose();
            _updater = connection.RunInHost(NetlinkSocket.OpenNetfilter);
            _updaterId = _updater.GetPortId();
        }

        var transaction = new NftTransaction(NfTables.NFPROTO_INET, NatRules.Table).Update(installed, table);
        return GetHandle(_updater) == handle && transaction.Commit(_updater) is null;
    }

    private bool HasSameScope(NatRules previous, NatRules next) =>
        previous.Sources == next.Sources
        && previous.Parents == next.Parents
        && previous.Openings == next.Openings
        && previous.Closed == next.Closed
        && next.Parents.All(parent => connection.ReadForwarding(parent) != HostRouting.Off);

    /// <summary>Scanning conntrack is slow on a busy host, and no entry bypasses a new TCP port.</summary>
    private static bool MayOutdateConnections(NatRules previous, NatRules next) =>
        previous.Routed != next.Routed
        || previous.Openings != next.Openings
        || previous.Closed != next.Closed
        || previous.Hosts.Except(next.Hosts).Any()
        || next.Forwards.Except(previous.Forwards).Any(f => f.Port.Protocol == PortProtocol.Udp);

    private void DeleteOutdatedConnections(NatRules rules)
    {
        var local = KernelTables.Addresses(connection.Host).Select(a => a.Address.Address).ToHashSet();
        Conntrack.Delete(connection, c =>
            rules.IsBypassedBy(c, IsLocal) || rules.IsMisdirected(c, IsLocal) || rules.Revokes(_applied, c, IsLocal)
        );

        bool IsLocal(Ip address) => address.IsLoopback || local.Contains(address);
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
            _written is not var (rules, table, written, links)
            || handle != written
            || !NftTableWriter.IsInstalled(socket, NfTables.NFPROTO_INET, NatRules.Table, table)
            || new NftReader(socket, NfTables.NFPROTO_INET, NatRules.Table).HasDropPolicy()
            || _forwarding.Compare(rules) is not { Commands.Count: 0 } firewall
            || _routing.Find(rules, firewall.DockerBridges) != links
            || !_routing.IsEnabled(links)
        )
        {
            _written = null;
        }

        if (_written is { } intact)
            _sockets.Set(intact.Rules); // Another program may have given up a port.
        if (handle is null)
            return _routing.HasOwnSettings() ? NatRules.Unknown : null;
        var reader = new NftReader(socket, NfTables.NFPROTO_INET, NatRules.Table);
        return _written?.Rules ?? NatRules.Unknown with { Hosts = NatLayout.GetHosts(reader.Read()) };
    }
}

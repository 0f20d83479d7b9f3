using IpvlanActors.Domain.Nat;
using IpvlanActors.Netlink.Nftables;

namespace IpvlanActors.Netlink.Nat;

/// <summary>
/// Writes and verifies ipvland's nftables table. nft lists rules in a form that differs from its input and between
/// versions, so the table is compared with the listing taken after the last write. A new process rewrites it once.
/// </summary>
internal sealed class NatTable(NetlinkConnection connection) : INatKernel, IDisposable
{
    private readonly GuardTable _guard = new(connection, NatRules.Table);
    private readonly HostForwarding _forwarding = new(connection);
    private (NatRules Rules, string Listing)? _written;

    public PublishedPort? FindBoundPort(PortList ports) => connection.RunInHost(() => HostPorts.FindBound(ports));

    public NatRules? ReadNat()
    {
        var listing = List();
        if (_written is not var (rules, written) || listing != written || !_forwarding.IsSet(rules))
            _written = null;
        return listing is null ? null : _written?.Rules ?? NatRules.Unknown;
    }

    public KernelFault? Set(SetNat op)
    {
        var (previous, json) = (_written?.Rules, NftRuleset.Format(op.Rules));
        var (_, fault) = connection.RunInHost(() => NftProgram.Run(op.ToString(), ["--json", "--file", "-"], json));
        _written = null;
        if (fault is not null)
            return fault;
        if (op.Rules is not { } rules)
        {
            _guard.Write(new());
            return _forwarding.Set(null, previous);
        }

        _guard.CopyOriginal();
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

        if (List() is { } listing)
            _written = (rules, listing);
        return null;
    }

    public KernelFault? Delete(DeleteConnections op)
    {
        Conntrack.Delete(connection, c => op.Addresses.Any(c.EndsAt));
        return null;
    }

    public void Dispose() => _guard.Dispose();

    private string? List() =>
        connection.RunInHost(() => NftProgram.Run("nft list", ["--json", "list", "table", "inet", NatRules.Table]))
            is (var listing, null)
            ? listing
            : null;
}

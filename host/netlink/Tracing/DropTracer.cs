using System.Buffers.Binary;
using IpvlanActors.Netlink.Nftables;
using static IpvlanActors.Netlink.Uapi.NfFilters;
using static IpvlanActors.Netlink.Uapi.NfTables;

namespace IpvlanActors.Netlink.Tracing;

/// <summary>Finds the host's nftables chain that drops a TCP probe, as <c>nft monitor trace</c> does.</summary>
internal sealed class DropTracer : IDisposable
{
    private const int FirstPriority = -500;

    private readonly NetlinkSocket _events;
    private readonly GuardTable _table;

    /// <param name="port">The client's port, by which both directions are recognized.</param>
    public DropTracer(NetlinkConnection connection, ushort port)
    {
        _events = connection.RunInHost(NetlinkSocket.OpenNetfilter);
        _events.JoinGroup(Netfilter.NFNLGRP_NFTRACE);
        var (rule, table, tcp) = (new RuleBuilder(), new NftTable(), new PortRange(PortRange.Tcp, port, port));
        NftRule[] rules =
        [
            rule.Service(tcp, RuleBuilder.SourcePort).Trace(),
            rule.Service(tcp, RuleBuilder.DestinationPort).Trace(),
        ];
        table.Chains["prerouting"] = new(rules, new(NF_INET_PRE_ROUTING, FirstPriority));
        table.Chains["output"] = new(rules, new(NF_INET_LOCAL_OUT, FirstPriority));
        _table = new(connection, $"ipvland_probe{port}");
        _table.Replace(table);
    }

    /// <summary>Returns the first rule or policy that has dropped a traced packet, or null.</summary>
    public string? FindDrop()
    {
        var buffer = new byte[64 * 1024];
        while (_events.Receive(buffer, blocking: false) is var length and (> 0 or -Errno.ENOBUFS))
        {
            for (var reader = new NetlinkReader(buffer.AsSpan(0, Math.Max(length, 0))); reader.Next(out var message); )
            {
                if (Describe(message) is { } drop)
                    return drop;
            }
        }

        return null;
    }

    public void Dispose()
    {
        _table.Dispose();
        _events.Dispose();
    }

    private static string? Describe(NetlinkMessage message)
    {
        if (!message.TryReadHeader(out nfgenmsg header, out var all))
            return null;
        var family = header.nfgen_family switch
        {
            NFPROTO_INET => "inet",
            (byte)IpFamily.V4 => "ip",
            (byte)IpFamily.V6 => "ip6",
            _ => "netdev",
        };
        var (table, name) = (NftReader.Find(all, NFTA_TRACE_TABLE).Text, NftReader.Find(all, NFTA_TRACE_CHAIN).Text);
        var verdict = NftReader.Find(NftReader.Find(all, NFTA_TRACE_VERDICT).Nested, NFTA_VERDICT_CODE);
        if (NftReader.Find(all, NFTA_TRACE_POLICY).Value is [0, 0, 0, (byte)NF_DROP])
            return $"the policy of chain {family} {table} {name}";
        return
            verdict.Value is [_, _, _, (byte)NF_DROP]
            && NftReader.Find(all, NFTA_TRACE_RULE_HANDLE).Value is { Length: 8 } handle
            ? $"the rule with handle {BinaryPrimitives.ReadUInt64BigEndian(handle)} in chain {family} {table} {name}"
            : null;
    }
}

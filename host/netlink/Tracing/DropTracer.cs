using System.Buffers.Binary;
using IpvlanActors.Netlink.Nftables;
using static IpvlanActors.Netlink.Uapi.NfFilters;
using static IpvlanActors.Netlink.Uapi.NfTables;

namespace IpvlanActors.Netlink.Tracing;

/// <summary>Finds the host's nftables chain that drops a probe, as <c>nft monitor trace</c> does.</summary>
internal sealed class DropTracer : IDisposable
{
    private const int FirstPriority = -500;

    /// <summary>Each packet causes an event in every chain, and they are read only after the probe.</summary>
    private const int EventBuffer = 8 * 1024 * 1024;

    private readonly NetlinkSocket _events;
    private readonly GuardTable _table;
    private readonly string _name = $"ipvland_probe{Random.Shared.Next():x8}";

    /// <summary>The IDs of the packets that this tracer's rules matched. The rest are other tracers'.</summary>
    private readonly HashSet<uint> _packets = [];

    /// <param name="probeId">The identifier of the probe's echo packets, which also selects its TCP port.</param>
    public DropTracer(NetlinkConnection connection, IpFamily family, ushort probeId)
    {
        _events = connection.RunInHost(() => NetlinkSocket.Open(EventBuffer, Netfilter.NETLINK_NETFILTER));
        _events.JoinGroup(Netfilter.NFNLGRP_NFTRACE);
        var (rule, table, port) = (new RuleBuilder(), new NftTable(), TcpProbe.GetClientPort(probeId));
        var tcp = new PortRange(PortRange.Tcp, port, port);
        NftRule[] rules =
        [
            rule.Service(tcp, RuleBuilder.SourcePort).Trace(),
            rule.Service(tcp, RuleBuilder.DestinationPort).Trace(),
            rule.Meta(NFT_META_L4PROTO, family == IpFamily.V4 ? PortRange.Icmp : PortRange.Icmp6)
                .Payload(NFT_PAYLOAD_TRANSPORT_HEADER, 4, (byte)(probeId >> 8), (byte)probeId)
                .Trace(),
        ];
        table.Chains["prerouting"] = new(rules, new(NF_INET_PRE_ROUTING, FirstPriority));
        table.Chains["output"] = new(rules, new(NF_INET_LOCAL_OUT, FirstPriority));
        _table = new(connection, _name);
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

    private string? Describe(NetlinkMessage message)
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
        if (NftReader.Find(all, NFTA_TRACE_ID).Value is not { Length: 4 } id)
            return null;
        var handle = NftReader.Find(all, NFTA_TRACE_RULE_HANDLE).Value;
        if (handle.Length == 8 && table.StartsWith(_name, StringComparison.Ordinal))
            _packets.Add(BitConverter.ToUInt32(id));
        if (!_packets.Contains(BitConverter.ToUInt32(id)))
            return null;
        var verdict = NftReader.Find(NftReader.Find(all, NFTA_TRACE_VERDICT).Nested, NFTA_VERDICT_CODE);
        if (NftReader.Find(all, NFTA_TRACE_POLICY).Value is [0, 0, 0, (byte)NF_DROP])
            return $"the policy of chain {family} {table} {name}";
        return verdict.Value is [_, _, _, (byte)NF_DROP] && handle.Length == 8
            ? $"the rule with handle {BinaryPrimitives.ReadUInt64BigEndian(handle)} in chain {family} {table} {name}"
            : null;
    }
}

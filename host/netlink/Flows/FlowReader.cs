using System.Globalization;
using System.Runtime.InteropServices;
using IpvlanActors.Domain.Flows;
using IpvlanActors.Netlink.Links;
using IpvlanActors.Netlink.Namespaces;
using IpvlanActors.Netlink.Nftables;
using IpvlanActors.Netlink.Traffic;

namespace IpvlanActors.Netlink.Flows;

/// <inheritdoc cref="IFlowReader"/>
public sealed class FlowReader : IFlowReader
{
    private const string Accounting = "netfilter/nf_conntrack_acct";

    /// <summary>The first port that Linux gives to clients by default.</summary>
    private const ushort FirstClientPort = 32768;

    private const string SynSent = "02";

    private readonly NetlinkConnection _connection = new();

    public LinkCounters? ReadCounters(Sandbox sandbox, string alias)
    {
        using var netns = NetworkNamespace.TryFind(sandbox);
        return netns is null ? null : ReadCounters(netns, alias);
    }

    public IReadOnlyList<SeenConnection>? ReadContainer(Sandbox sandbox, string alias, bool addsSockets)
    {
        // Only the link proves that the namespace is still the endpoint's.
        using var netns = NetworkNamespace.TryFind(sandbox);
        if (netns is null || ReadCounters(netns, alias) is null)
            return null;
        var entries = _connection.UseSysctls(netns, ReadSmallTable) ?? _connection.UseNetfilter(netns, Conntrack.List);

        // A captured DNS query never leaves the container. The relay's own query has another entry.
        var found = entries.Where(e => !e.Responder.Address.IsLoopback).Select(e => Describe(e, e.Original.Server));
        if (!addsSockets)
            return [.. found];
        var known = entries.SelectMany(e => (Connection[])[e.Original, Reverse(e.Original)]).ToHashSet();
        var sockets = _connection.RunIn(netns, ReadSockets).Where(s => !known.Contains(s.Original));
        return [.. found, .. sockets.Select(s => Describe(s, s.Responder))];
    }

    public IReadOnlyList<SeenConnection> ReadHost()
    {
        var entries = _connection.UseSysctls(ReadSmallTable) ?? _connection.UseNetfilter(null, Conntrack.List);
        return entries.ConvertAll(e => Describe(e, e.Responder));
    }

    public void Dispose() => _connection.Dispose();

    private static SeenConnection Describe(ConntrackEntry entry, SocketEnd server) =>
        new(
            entry.Original.Client.Address,
            server.Address,
            PortRange.Of((byte)entry.Original.Protocol, server.Port),
            entry.HasReply,
            entry.Bytes
        );

    private static Connection Reverse(Connection connection) =>
        connection with
        {
            Client = connection.Server,
            Server = connection.Client,
        };

    /// <summary>Starts counting bytes, and returns the entries unless they need a dump.</summary>
    private static List<ConntrackEntry>? ReadSmallTable(Sysctls sysctls)
    {
        if (sysctls.Read(Accounting) == "0")
            sysctls.Write(Accounting, "1");

        // The count is missing while the module is not loaded.
        _ = int.TryParse(sysctls.Read("netfilter/nf_conntrack_count"), CultureInfo.InvariantCulture, out var count);
        return count == 0 ? []
            : count <= ProcConntrack.MaxEntries ? ProcConntrack.Read()
            : null;
    }

    /// <summary>Lists the connected sockets of the calling thread's namespace, including those in TIME_WAIT.</summary>
    private static List<ConntrackEntry> ReadSockets()
    {
        var found = new List<ConntrackEntry>();
        foreach (var protocol in ProcSockets.Protocols)
        {
            var sockets = ProcSockets
                .ReadSockets(protocol)
                .ToLookup(s => ProcSockets.IsListener(protocol, s.Remote, s.State));
            var listening = sockets[true].Select(s => s.Local.Port).ToHashSet();
            foreach (var (local, remote, state) in sockets[false])
            {
                // A server may have closed its listener after the first connection.
                var isServer =
                    state != SynSent
                    && (
                        listening.Contains(local.Port)
                        || (local.Port < FirstClientPort && remote.Port >= FirstClientPort)
                    );
                var connection = isServer ? new Connection(protocol, remote, local) : new(protocol, local, remote);
                found.Add(new(connection, connection.Server, state != SynSent, null));
            }
        }

        return found;
    }

    private static bool TryParse(NetlinkMessage message, out (ObservedLink Link, LinkStats Stats) found)
    {
        found = default;
        if (!LinkReplies.TryParse(message, out var reply))
            return false;
        message.TryReadHeader(out ifinfomsg _, out var attributes);
        found.Link = reply.Link;
        while (attributes.Next(out var attribute))
        {
            if (attribute.Type == IfLink.IFLA_STATS64)
                MemoryMarshal.TryRead(attribute.Value, out found.Stats);
        }

        return true;
    }

    private LinkCounters? ReadCounters(NetworkNamespace netns, string alias)
    {
        using var socket = _connection.OpenIn(netns);
        var links = socket.Dump<(ObservedLink Link, LinkStats)>("ip -s link", LinkRequests.DumpWithCounters, TryParse);
        if (links.Find(l => l.Link.Alias == alias) is not ({ } link, var stats))
            return null;
        var drops = stats.RxDropped + stats.TxDropped + new LinkLimits(socket).CountDrops(link.Index);
        return new(stats.RxBytes, stats.TxBytes, stats.RxPackets, stats.TxPackets, drops);
    }

    /// <summary>The first fields of struct rtnl_link_stats64.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct LinkStats(
        long RxPackets,
        long TxPackets,
        long RxBytes,
        long TxBytes,
        long RxErrors,
        long TxErrors,
        long RxDropped,
        long TxDropped
    );
}

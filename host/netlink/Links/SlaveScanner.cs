using System.Collections.Immutable;
using IpvlanActors.Netlink.Namespaces;

namespace IpvlanActors.Netlink.Links;

/// <summary>
/// Scans all namespaces on the machine for the ipvlan slaves that this daemon created. Another ipvland may run in a
/// different namespace, as in tests, so a slave is ours only if its parent is in this host's namespace or in the
/// container itself. In the second case it must not be that other daemon's link for host_access.
/// </summary>
internal sealed class SlaveScanner(NetlinkConnection connection, SlaveMaintainer slaves)
{
    public ImmutableArray<ObservedSandbox> Run(IReadOnlySet<ulong> excludedInodes)
    {
        var host = connection.HostIdentity.Inode;
        var paths = NamespaceEnumerator.GetPaths().Where(p => p.Key != host && !excludedInodes.Contains(p.Key));
        return [.. paths.Select(p => ScanNamespace(p.Key, p.Value)).OfType<ObservedSandbox>()];
    }

    private static bool IsHostSlave(ObservedLink link) =>
        link.Name.ToString().StartsWith(Ownership.HostPrefix, StringComparison.Ordinal);

    /// <returns>Null if the namespace has none of our links, no longer exists or cannot be entered.</returns>
    private ObservedSandbox? ScanNamespace(ulong inode, string path)
    {
        try
        {
            using var netns = NetworkNamespace.Open(path);
            if (netns.Inode != inode)
                return null;
            using var socket = connection.OpenIn(netns);
            var links = KernelTables.Links(socket).FindAll(l => Ownership.IsSlaveAlias(l.Link.Alias, out _, out _));
            if (links.Count == 0)
                return null;
            var host = connection.GetHostNsid(socket);
            var managedIndexes = links
                .Where(l => l.ParentNamespace is null ? !IsHostSlave(l.Link) : l.ParentNamespace == host)
                .Select(l => l.Link.Index)
                .ToHashSet();
            var observed = slaves.Observe(netns.Identity, netns);
            return managedIndexes.Count == 0
                ? null
                : observed with
                {
                    Slaves = [.. observed.Slaves.Where(s => managedIndexes.Contains(s.Link.Index))],
                };
        }
        catch (NetlinkException e)
            when (e.Fault.Class is FaultClass.NotFound or FaultClass.NotPermitted || e.Fault.Errno == Errno.EINVAL)
        {
            return null;
        }
    }
}

/// <summary>Encodes and parses RTM_*NSID messages, which give one namespace's ID within another.</summary>
internal static class NsidMessages
{
    public static void Get(ref NetlinkWriter writer, uint sequence, int namespaceFd)
    {
        writer.Begin(NetNs.RTM_GETNSID, 0, sequence);
        writer.Header(new rtgenmsg { rtgen_family = Rtnetlink.AF_UNSPEC });
        writer.U32(NetNs.NETNSA_FD, (uint)namespaceFd);
        writer.End();
    }

    public static void Dump(ref NetlinkWriter writer, uint sequence)
    {
        writer.Begin(NetNs.RTM_GETNSID, Nl.NLM_F_DUMP, sequence);
        writer.Header(new rtgenmsg { rtgen_family = Rtnetlink.AF_UNSPEC });
        writer.End();
    }

    /// <summary>Requests any free ID for a namespace.</summary>
    public static void Assign(ref NetlinkWriter writer, uint sequence, int namespaceFd)
    {
        const uint AnyId = uint.MaxValue;
        writer.Begin(NetNs.RTM_NEWNSID, 0, sequence);
        writer.Header(new rtgenmsg { rtgen_family = Rtnetlink.AF_UNSPEC });
        writer.U32(NetNs.NETNSA_FD, (uint)namespaceFd);
        writer.U32(NetNs.NETNSA_NSID, AnyId);
        writer.End();
    }

    /// <param name="nsid">The nsid, or -1 if none is assigned.</param>
    public static bool TryParse(NetlinkMessage message, out int nsid)
    {
        nsid = -1;
        if (message.Type is not (NetNs.RTM_NEWNSID or NetNs.RTM_DELNSID))
            return false;
        if (!message.TryReadHeader(out rtgenmsg _, out var attributes))
            return false;
        while (attributes.Next(out var attribute))
        {
            if (attribute.Type == NetNs.NETNSA_NSID)
                nsid = attribute.I32;
        }

        return true;
    }
}

using System.Collections.Immutable;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Netlink.Namespaces;
using IpvlanActors.Netlink.Sockets;
using IpvlanActors.Netlink.Uapi;
using IpvlanActors.Netlink.Wire;

namespace IpvlanActors.Netlink.Links;

/// <summary>
/// Scans all namespaces on the machine for our slaves. Another ipvland may run in a different namespace, as in tests,
/// so a slave is ours only if its parent is in this host's namespace or in the container itself.
/// </summary>
internal sealed class SlaveSurvey(KernelLane lane, SlaveMaintainer slaves)
{
    public ImmutableArray<ObservedSandbox> Run(IReadOnlySet<ulong> but)
    {
        var host = lane.HostIdentity.Inode;
        var paths = AllNamespaces.Paths().Where(p => p.Key != host && !but.Contains(p.Key));
        return [.. paths.Select(p => Look(p.Key, p.Value)).OfType<ObservedSandbox>()];
    }

    /// <returns>Null if the namespace has none of our links, no longer exists or cannot be entered.</returns>
    private ObservedSandbox? Look(ulong inode, string path)
    {
        try
        {
            using var there = NetworkNamespace.Open(path);
            if (there.Inode != inode)
                return null;
            using var socket = lane.OpenIn(there);
            var links = Tables.Links(socket).FindAll(l => Ownership.IsSlaveAlias(l.Link.Alias, out _, out _));
            if (links.Count == 0)
                return null;
            var host = lane.HostIn(socket);
            var ours = links
                .Where(l => l.ParentNamespace is null || l.ParentNamespace == host)
                .Select(l => l.Link.Index)
                .ToHashSet();
            var all = slaves.Observe(there.Identity, there);
            return ours.Count == 0
                ? null
                : all with
                {
                    Slaves = [.. all.Slaves.Where(s => ours.Contains(s.Link.Index))],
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
internal static class NamespaceNumbers
{
    public static void Get(ref NetlinkWriter writer, uint sequence, int namespaceFd)
    {
        writer.Begin(NetNs.RTM_GETNSID, 0, sequence);
        writer.Header(new rtgenmsg { rtgen_family = Rtnetlink.AF_UNSPEC });
        writer.U32(NetNs.NETNSA_FD, (uint)namespaceFd);
        writer.End();
    }

    /// <param name="number">The nsid, or -1 if none is assigned.</param>
    public static bool TryParse(NetlinkMessage message, out int number)
    {
        number = -1;
        if (message.Type != NetNs.RTM_NEWNSID || !message.TryHeader(out rtgenmsg _, out var attributes))
            return false;
        while (attributes.Next(out var attribute))
        {
            if (attribute.Type == NetNs.NETNSA_NSID)
                number = attribute.I32;
        }

        return true;
    }
}

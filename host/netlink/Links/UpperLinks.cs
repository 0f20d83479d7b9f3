using IpvlanActors.Netlink.Namespaces;

namespace IpvlanActors.Netlink.Links;

/// <summary>Searches every namespace for links whose parent is in the host's namespace.</summary>
internal sealed class UpperLinks(NetlinkConnection connection)
{
    /// <summary>
    /// Enumerates the matching links with their namespaces, which stay open until the next item is requested. Recent
    /// namespaces come first and the host's (null) last, because Docker soon moves a link away from the host.
    /// </summary>
    public IEnumerable<(ObservedLink Link, NetworkNamespace? Namespace)> Find(Func<ObservedLink, bool> isMatch)
    {
        var host = connection.HostIdentity.Inode;
        foreach (var (_, path) in NamespaceEnumerator.GetPaths().Where(p => p.Key != host).Reverse())
        {
            using var netns = TryOpen(path);
            foreach (var link in netns is null ? [] : GetLinks(netns, isMatch))
                yield return (link, netns);
        }

        var local = KernelTables.Links(connection.Host).Where(l => l.ParentNamespace is null && isMatch(l.Link));
        foreach (var link in local)
            yield return (link.Link, null);
    }

    /// <summary>Returns null if the namespace is gone or may not be opened.</summary>
    public static NetworkNamespace? TryOpen(string path)
    {
        try
        {
            return NetworkNamespace.Open(path);
        }
        catch (NetlinkException e) when (IsInaccessible(e))
        {
            return null;
        }
    }

    public static bool IsInaccessible(NetlinkException e) =>
        e.Fault.Class is FaultClass.NotFound or FaultClass.NotPermitted || e.Fault.Errno == Errno.EINVAL;

    private List<ObservedLink> GetLinks(NetworkNamespace netns, Func<ObservedLink, bool> isMatch)
    {
        try
        {
            using var socket = connection.OpenIn(netns);
            var links = KernelTables.Links(socket).FindAll(l => isMatch(l.Link));
            return links.Count > 0 && connection.GetHostNsid(socket) is { } host
                ? [.. links.Where(l => l.ParentNamespace == host).Select(l => l.Link)]
                : [];
        }
        catch (NetlinkException e) when (IsInaccessible(e))
        {
            return [];
        }
    }
}

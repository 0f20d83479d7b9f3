namespace IpvlanActors.Netlink.Links;

/// <summary>Finds out why a link cannot be a parent. The kernel reports only EBUSY or EINVAL.</summary>
/// <remarks>An instance inspects each parent once, so use it for one batch of links only.</remarks>
internal sealed class ParentInspector(NetlinkConnection connection)
{
    private readonly Dictionary<LinkName, ParentObstacle?> _obstacles = [];

    /// <summary>Returns one link per host parent that excludes ours. Searches the namespaces once.</summary>
    public List<ParentObstacle> FindCompetingLinks(IEnumerable<ObservedLink> parents, LinkType type)
    {
        var names = parents.DistinctBy(p => p.Index).ToDictionary(p => p.Index, p => p.Name);
        if (names.Count == 0)
            return [];
        return
        [
            .. new UpperLinks(connection)
                .Find(l => names.ContainsKey(l.ParentIndex) && ParentObstacle.Excludes(l, type))
                .Select(l => ParentObstacle.UsedBy(names[l.Link.ParentIndex], l.Link, l.Namespace?.Path, type))
                .DistinctBy(o => o.Parent)
                .Take(names.Count),
        ];
    }

    /// <summary>Replaces the fault of a failed link creation with its cause, if the parent is the cause.</summary>
    /// <param name="sandbox">A socket in the container that has the parent, or null if the host has it.</param>
    public KernelFault Explain(KernelFault fault, LinkName parent, LinkType type, NetlinkSocket? sandbox = null)
    {
        if (fault.Errno is not (Errno.EBUSY or Errno.EINVAL))
            return fault;
        if (!_obstacles.TryGetValue(parent, out var obstacle))
            _obstacles[parent] = obstacle = FindObstacle(parent, type, sandbox);
        if (fault.Errno == Errno.EBUSY)
            obstacle ??= ParentObstacle.Unidentified(parent, type);
        return obstacle is null ? fault : fault with { Text = obstacle.ToRefusal().Text };
    }

    private ParentObstacle? FindObstacle(LinkName name, LinkType type, NetlinkSocket? sandbox)
    {
        try
        {
            var links = KernelTables.Links(sandbox ?? connection.Host);
            if (links.Find(l => l.Link.Name == name)?.Link is not { } parent)
                return null;
            var local = links.Where(l => l.ParentNamespace is null).Select(l => l.Link);
            return ParentObstacle.Find(parent, new([.. local], [], [], []), type)
                ?? (sandbox is null ? FindCompetingLinks([parent], type).FirstOrDefault() : null);
        }
        catch (IOException)
        {
            return null; // The caller still reports the original failure.
        }
    }
}

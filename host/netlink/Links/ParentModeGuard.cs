using IpvlanActors.Netlink.Namespaces;

namespace IpvlanActors.Netlink.Links;

/// <summary>Finds other programs' ipvlan links whose mode or flag a new link on the same parent would change.</summary>
/// <remarks>
/// A parent reports neither its mode nor its ipvlan links, and those can be in any namespace. They share one mode and
/// flag, however, so any one of them (the witness) shows the current values. The guard remembers a witness for each
/// parent and reads it with one request. It searches the namespaces only if that link is gone or has other values.
/// </remarks>
internal sealed class ParentModeGuard(NetlinkConnection connection)
{
    /// <summary>Bounds the entries of deleted parents, which are never looked up again.</summary>
    private const int MaxWitnesses = 16_384;

    private readonly Dictionary<int, Witness> _witnesses = [];

    /// <summary>The number of times that the namespaces were searched.</summary>
    public int Searches { get; private set; }

    /// <summary>
    /// Returns why a network's link must not be created on a host link, or null if it may. An isolated network's own
    /// dummy link is not checked.
    /// </summary>
    public KernelFault? Check(NetworkId network, LinkName parent, LinkType type) =>
        type.SharedMode is not { } mode || parent == Ownership.DummyName(network)
            ? null
            : FindConflict(connection.IndexOf(parent), mode)?.ToFault(parent, mode);

    /// <summary>Returns a conflicting link on a parent in the host's namespace, or null if there is none.</summary>
    public ForeignLink? FindConflict(int parentIndex, LinkType.Ipvlan mode)
    {
        if (ReadWitness(parentIndex)?.SharedMode == mode)
            return null;
        Searches++;
        _witnesses.Remove(parentIndex);
        if (_witnesses.Count >= MaxWitnesses)
            _witnesses.Clear();
        foreach (var (link, netns) in FindLinks([parentIndex]))
        {
            if (link.SharedMode == mode)
            {
                Remember(link, netns);
                return null;
            }

            if (IsForeign(link))
                return ToForeignLink(link, netns?.Path);
        }

        return null;
    }

    /// <summary>Returns other programs' ipvlan links on parents in the host's namespace.</summary>
    public List<ObservedLink> FindForeignLinks(HashSet<int> parents) =>
        [.. FindLinks(parents).Select(l => l.Link).Where(IsForeign)];

    /// <summary>Checks a parent inside a container. Only that container is searched.</summary>
    public static KernelFault? CheckInSandbox(NetlinkSocket socket, int parentIndex, Slave slave) =>
        slave.Type.SharedMode is not { } mode
            ? null
            : GetLinks(socket, [parentIndex])
                .Where(l => l.ParentNamespace is null && IsForeign(l.Link) && l.Link.SharedMode != mode)
                .Select(l => ToForeignLink(l.Link, slave.Sandbox.Path).ToFault(slave.Parent, mode))
                .FirstOrDefault();

    /// <summary>Returns whether an ipvlan link that an earlier check found on the parent still exists.</summary>
    public bool HasWitness(int parentIndex) => ReadWitness(parentIndex) is { Mode: not null };

    private IEnumerable<(ObservedLink Link, NetworkNamespace? Namespace)> FindLinks(HashSet<int> parents) =>
        new UpperLinks(connection).Find(l => l.Mode is not null && parents.Contains(l.ParentIndex));

    private ObservedLink? ReadWitness(int parentIndex)
    {
        if (!_witnesses.TryGetValue(parentIndex, out var witness))
            return null;
        var failure = connection.Host.Query<LinkReply>(witness.WriteQuery, LinkReplies.TryParse, out var reply);
        // The kernel reuses namespace IDs and link indexes.
        return failure is null && reply!.Link.ParentIndex == parentIndex && reply.Link.Alias == witness.Alias
            ? reply.Link
            : null;
    }

    /// <summary>
    /// Remembers a link by its namespace's ID (nsid). Unlike an open file or socket, the ID does not keep the namespace
    /// alive after its container exits.
    /// </summary>
    private void Remember(ObservedLink link, NetworkNamespace? netns)
    {
        var nsid = netns is null ? null : connection.AssignNsid(netns.Fd);
        if (netns is null || nsid is not null)
            _witnesses[link.ParentIndex] = new(nsid, link.Index, link.Alias);
    }

    private static List<LinkReply> GetLinks(NetlinkSocket socket, HashSet<int> parents) =>
        KernelTables.Links(socket).FindAll(l => l.Link is { Mode: not null } && parents.Contains(l.Link.ParentIndex));

    private static bool IsForeign(ObservedLink link) =>
        !Ownership.IsOurAlias(link.Alias) && !Ownership.IsTemporaryName(link.Name.Value);

    private static ForeignLink ToForeignLink(ObservedLink link, string? path) => new(link.Name, path, link.SharedMode!);

    /// <param name="Nsid">The ID of the link's namespace, or null if the link is on the host.</param>
    private sealed record Witness(int? Nsid, int Index, string Alias)
    {
        public void WriteQuery(ref NetlinkWriter writer, uint sequence) =>
            LinkRequests.Get(ref writer, sequence, Index, Nsid);
    }
}

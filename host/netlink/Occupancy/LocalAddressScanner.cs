using IpvlanActors.Netlink.Namespaces;

namespace IpvlanActors.Netlink.Occupancy;

/// <summary>Finds addresses on the links that other programs created on a parent, in any namespace.</summary>
internal sealed class LocalAddressScanner(NetlinkConnection connection)
{
    public List<ProbeReply> Run(ObservedLink parent, IReadOnlySet<Ip> addresses, IReadOnlySet<ulong> skippedInodes) =>
        [
            .. NamespaceEnumerator
                .GetPaths()
                .Where(p => p.Key == connection.HostIdentity.Inode || !skippedInodes.Contains(p.Key))
                .SelectMany(p => Scan(p.Value, parent))
                .Where(r => addresses.Contains(r.Address)),
        ];

    private List<ProbeReply> Scan(string path, ObservedLink parent)
    {
        try
        {
            using var netns = NetworkNamespace.Open(path);
            using var socket = connection.OpenIn(netns);
            var links = KernelTables
                .Links(socket)
                .FindAll(l =>
                    (l.Link.IsIpvlan || l.Link.IsMacvlan)
                    && l.Link.ParentIndex == parent.Index
                    && !Ownership.IsOurAlias(l.Link.Alias)
                    && !Ownership.IsTemporaryName(l.Link.Name.Value)
                );
            if (links.Count == 0)
                return [];

            // Link indexes are unique only within a namespace, so the parent's namespace must match too.
            var isHost = netns.Inode == connection.HostIdentity.Inode;
            var host = isHost ? null : connection.GetHostNsid(socket);
            return
            [
                .. from link in links
                where link.ParentNamespace == host && (isHost || host is not null)
                from address in KernelTables.Addresses(socket, link.Link.Index)
                select new ProbeReply(address.Address.Address, link.Link.Mac)
                {
                    LocalLink = $"{link.Link.Name} {(isHost ? "on this host" : $"in {path}")}",
                },
            ];
        }
        catch (NetlinkException)
        {
            // The namespace is gone or cannot be entered. The kernel still rejects a duplicate address on one parent.
            return [];
        }
    }
}

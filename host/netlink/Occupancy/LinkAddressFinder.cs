using IpvlanActors.Netlink.Addresses;
using IpvlanActors.Netlink.Links;
using IpvlanActors.Netlink.Namespaces;

namespace IpvlanActors.Netlink.Occupancy;

/// <summary>Runs an <see cref="AddressSearch"/> without entering a namespace, and reads only changed ones.</summary>
/// <remarks>
/// The host can read every namespace that has an ID (nsid) there. The kernel assigns one when a link is moved out of
/// the host, so Docker's containers are found even if ipvland cannot see their paths.
/// </remarks>
internal sealed class LinkAddressFinder(NetlinkConnection connection) : IDisposable
{
    private NamespaceAddressCache? _cache;

    private NamespaceAddressCache Cache => _cache ??= connection.RunInHost(() => new NamespaceAddressCache());

    public List<LinkAddress> Find(AddressSearch search)
    {
        var parent = search.Parent is { } name ? KernelTables.FindLink(connection.Host, name)?.Link.Index : null;
        if (search.Parent is not null && parent is null)
            return [];
        Cache.Refresh();
        AssignIds(search);
        var found = connection
            .Host.Dump<int>("ip netns list-id", NsidMessages.Dump, NsidMessages.TryParse)
            .SelectMany(nsid => Read(nsid, search))
            .ToList();

        // The kernel identifies a parent's namespace by its ID in the requesting one, even if that is the same.
        var host = found.Count > 0 ? connection.GetHostNsid(connection.Host) : null;
        return
        [
            .. found
                .Where(f => IsOnParent(f.Link))
                .Select(f => new LinkAddress(f.Address.Address.Address, f.Link.Link)),
        ];

        bool IsOnParent(LinkReply link) =>
            (link.Link.IsIpvlan || link.Link.IsMacvlan)
            && (
                parent is null
                    ? link.ParentNamespace is null
                    : link.Link.ParentIndex == parent && host is not null && link.ParentNamespace == host
            );
    }

    public void Dispose() => _cache?.Dispose();

    private void AssignIds(AddressSearch search)
    {
        foreach (var sandbox in search.Sandboxes)
            AssignId(sandbox.Path);
        foreach (var path in search.IsExhaustive ? NamespaceEnumerator.GetPaths().Values.ToList() : [])
            AssignId(path);
    }

    /// <summary>The kernel keeps the ID until the namespace is destroyed.</summary>
    private void AssignId(string path)
    {
        using var netns = UpperLinks.TryOpen(path);
        if (netns is not null && netns.Inode != connection.HostIdentity.Inode)
            connection.AssignNsid(netns.Fd);
    }

    private List<(ObservedAddress Address, LinkReply Link)> Read(int nsid, AddressSearch search)
    {
        try
        {
            if (!Cache.Addresses.TryGetValue(nsid, out var addresses))
            {
                addresses = Cache.Addresses[nsid] = connection.Host.Dump<ObservedAddress>(
                    "ip addr show",
                    (ref writer, sequence) => WriteDump(ref writer, sequence, nsid),
                    AddressMessages.TryParse
                );
            }

            if (!addresses.Exists(IsWanted))
                return [];
            return
            [
                .. from address in addresses
                where IsWanted(address)
                group address by address.LinkIndex into onLink
                let link = GetLink(nsid, onLink.Key)
                where link is not null
                from address in onLink
                select (address, link),
            ];
        }
        catch (NetlinkException e) when (UpperLinks.IsInaccessible(e))
        {
            return []; // The container has just exited.
        }

        bool IsWanted(ObservedAddress address) => !address.IsService && search.IsWanted(address.Address.Address);
    }

    private LinkReply? GetLink(int nsid, int index) =>
        connection.Host.Query<LinkReply>(
            (ref writer, sequence) => LinkRequests.Get(ref writer, sequence, index, nsid),
            LinkReplies.TryParse,
            out var link
        )
            is null
            ? link
            : null;

    private static void WriteDump(ref NetlinkWriter writer, uint sequence, int nsid)
    {
        writer.Begin(Rtnetlink.RTM_GETADDR, Nl.NLM_F_DUMP, sequence);
        writer.Header(default(ifaddrmsg));
        writer.U32(IfAddr.IFA_TARGET_NETNSID, (uint)nsid);
        writer.End();
    }
}

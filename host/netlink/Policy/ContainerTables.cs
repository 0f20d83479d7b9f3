using IpvlanActors.Domain.Policy;
using IpvlanActors.Netlink.Nftables;
using static IpvlanActors.Netlink.Uapi.NfFilters;
using static IpvlanActors.Netlink.Uapi.NfTables;

namespace IpvlanActors.Netlink.Policy;

/// <summary>Writes the two tables of one endpoint, and chooses the generation of its connection marks.</summary>
internal sealed class ContainerTables(string name, Func<ContainerFilter, PolicyTables> getLayout, ConnectionMarks marks)
{
    private readonly NftTableWriter _writer = new();

    /// <summary>The last encoding, which a change of only the members reuses.</summary>
    private (ContainerFilter Filter, LinkName? Link, byte Generation, NftTable Table)? _encoded;

    /// <summary>The last filter that was written while the link existed.</summary>
    private ContainerFilter? _complete;

    /// <summary>The number of transactions by other writers in the namespace, when the tables were last read.</summary>
    private uint? _foreignCommits;

    /// <summary>
    /// The number of flushes of the host's conntrack table after which the connections were restored.
    /// </summary>
    public int HostFlushes { get; set; }

    public bool DiffersOnlyInMembers(ContainerFilter container) =>
        _complete is not null && container.Members != _complete.Members && HasSameRules(container, _complete);

    /// <summary>Creates no table, so it cannot affect another namespace. Returns false if it changed nothing.</summary>
    public bool TryUpdateMembers(NetlinkSocket socket, ContainerFilter container)
    {
        var link = _encoded!.Value.Link;
        var isUpdated = _writer.TryUpdate(socket, NFPROTO_INET, name, old => Choose(socket, container, link, old));
        _complete = isUpdated ? container : null;
        return isUpdated;
    }

    /// <param name="onMissing">Called before the table that starts connection tracking is created.</param>
    public FilterResult Write(
        NetlinkSocket socket,
        ContainerFilter container,
        ObservedLink? link,
        FilterMode mode,
        Action onMissing
    )
    {
        _complete = null;
        if (container.Filter is not { } filter)
        {
            _writer.Write(socket, NFPROTO_NETDEV, name, new NftTable(), mode);
            return new(null)
            {
                HasChanged = _writer.Write(socket, NFPROTO_INET, name, new NftTable(), mode).HasChanged,
            };
        }

        if (link is null && mode != FilterMode.Prepare)
            return new(null);

        // Reading large sets is costly, and needless if no other program has changed any table.
        var (known, foreign) = (_foreignCommits, _foreignCommits);
        if (mode == FilterMode.Verify)
            foreign = unchecked(NftReader.CountCommits(socket) - _writer.Commits);
        (_foreignCommits, mode) = (null, mode == FilterMode.Verify && foreign == known ? FilterMode.Update : mode);
        var (existed, hasChanged) = _writer.Write(
            socket,
            NFPROTO_INET,
            name,
            installed =>
            {
                if (installed is null)
                    onMissing();
                return Choose(socket, container, link?.Name ?? container.Link, installed);
            },
            mode
        );
        if (link is not null)
        {
            hasChanged |= _writer
                .Write(socket, NFPROTO_NETDEV, name, getLayout(container).ForLink(filter, link), mode)
                .HasChanged;
            _complete = _encoded is null ? null : container;
        }

        _foreignCommits = foreign;
        return new(null)
        {
            HasLink = link is not null,
            WasMissing = !existed && link is { Up: true },
            HasChanged = hasChanged,
        };
    }

    private static bool HasSameRules(ContainerFilter next, ContainerFilter last) =>
        next with { Members = last.Members, Dns = last.Dns } == last;

    /// <summary>Starts a new generation unless the change only admits further members.</summary>
    private NftTable Choose(NetlinkSocket socket, ContainerFilter container, LinkName? link, NftTable? installed)
    {
        // The earlier layout has no set of members to which the known peers could be added.
        if (container.KeepsPeers && installed is not null && PolicyTables.HasUnsharedLayout(installed))
        {
            _encoded = null;
            return installed;
        }

        // No change of a shared group starts a generation, so each packet must be checked.
        if (container.SharesGroups)
            return Encode(container, link, generation: 0);
        var generation = ConnectionMarks.GetGeneration(installed);
        if (installed is not null)
        {
            var table = Encode(container, link, generation).Keep(installed);
            if (!new NftTransaction(NFPROTO_INET, name).Update(installed, table).MayRestrict)
                return table;
        }

        return Encode(container, link, marks.GetNext(socket, generation));
    }

    private NftTable Encode(ContainerFilter container, LinkName? link, byte generation)
    {
        if (
            _encoded is not { } last
            || (last.Link, last.Generation) != (link, generation)
            || !HasSameRules(container, last.Filter)
        )
        {
            var layout = getLayout(container);
            var table = layout.ForContainer(container.Filter!, link, container.FiltersOutbound, generation);
            if (container.Resolver is { } block)
                layout.AddResolverBlock(table, block);
            _encoded = last = (container, link, generation, table);
        }

        return last.Table.With(container.Members, container.KeepsPeers);
    }
}

using IpvlanActors.Netlink.Traffic;

namespace IpvlanActors.Netlink.Tunnels;

/// <summary>Adds and removes the filters that redirect frames from parent links into the tunnels.</summary>
internal sealed class ParentFilterOps(NetlinkConnection connection, TunnelRequests requests)
{
    /// <summary>
    /// False if the kernel was found to lack cls_bpf. Tunnels then work without <see cref="UnfragmentedFilter"/>.
    /// </summary>
    public bool SupportsBpf { get; private set; } = true;

    /// <summary>Installs a parent's filters for the given hosts.</summary>
    /// <returns>The numbers of the hosts whose frames now reach the tunnel link.</returns>
    public HashSet<uint> Add(LinkName name, int parent, List<uint> hosts, TunnelState actual)
    {
        if (actual.IngressOnly.Contains(parent))
        {
            requests.RecordFailure(
                Errno.EBUSY,
                $"{name} has an ingress qdisc, which cannot hold the tunnels' egress filters, so its containers cannot "
                    + $"reach other racks. Run 'tc qdisc del dev {name} ingress' and 'tc qdisc add dev {name} clsact', "
                    + "then add your ingress filters again"
            );
            return [];
        }

        var existing = actual.Parents.GetValueOrDefault(parent) ?? new(null, []);
        if (existing.Marker is null && !TryAddMarker(name, parent, TryCreateQdisc(parent)))
            return [];
        var steered = new HashSet<uint>();
        foreach (var host in hosts)
        {
            foreach (var (filter, target) in actual.GetRedirects(parent, host))
            {
                var isInstalled =
                    existing.Redirects.GetValueOrDefault(filter) == target
                    || requests.TryExecute($"failed to add a tunnel filter on {name}", (ref writer, sequence) =>
                        ParentFilters.AddRedirect(ref writer, sequence, filter, target)
                    );
                if (target == actual.Link && isInstalled)
                    steered.Add(host);
            }
        }

        SetUnfragmented(name, existing.Unfragmented, [.. actual.GetUnfragmented(parent, hosts)]);
        return steered;
    }

    /// <summary>
    /// Removes the filters of all but the given hosts. If none remain, it also removes the marker, and the clsact qdisc
    /// if ipvland created it and it has no other filters.
    /// </summary>
    public void Remove(int parent, ParentFilters filters, IReadOnlySet<uint> keptHosts)
    {
        foreach (var filter in filters.Redirects.Keys.Where(f => !keptHosts.Contains(f.Handle)))
            requests.DeleteFilter(filter);
        if (keptHosts.Count > 0)
            return;
        filters.Unfragmented.ForEach(f => requests.DeleteFilter(f.Filter));
        if (filters.Marker is null)
            return;
        requests.DeleteFilter(filters.Marker.Filter);
        if (
            filters.OwnsClsact
            && FilterReply.Read(connection.Host, parent, Filter.Egress).Count == 0
            && FilterReply.Read(connection.Host, parent, Filter.Ingress).Count == 0
        )
        {
            requests.TryExecute("failed to delete the clsact qdisc", (ref writer, sequence) =>
                FilterMessages.DeleteQdisc(ref writer, sequence, parent)
            );
        }
    }

    private void SetUnfragmented(LinkName name, List<UnfragmentedFilter> existing, List<UnfragmentedFilter> desired)
    {
        foreach (var filter in desired.Except(existing).Where(_ => SupportsBpf))
        {
            var failure = connection.Host.Execute(filter.Add);
            if (failure is { Errno: Errno.ENOENT })
                SupportsBpf = false;
            else if (failure is { Errno: var errno })
                requests.RecordFailure(errno, $"failed to add the tunnel filter with pref 215 on {name}");
        }

        foreach (var filter in existing.Select(f => f.Filter).Except(desired.Select(f => f.Filter)))
            requests.DeleteFilter(filter);
    }

    private bool TryCreateQdisc(int parent) =>
        connection.Host.Execute(
            (ref writer, sequence) => FilterMessages.AddQdisc(ref writer, sequence, parent, "clsact")
        )
            is null;

    private bool TryAddMarker(LinkName name, int parent, bool ownsClsact) =>
        requests.TryExecute(
            $"failed to add a tunnel filter on {name} (check 'tc filter show dev {name} egress' for another program's "
                + "filter with pref 213)",
            (ref writer, sequence) =>
                ParentFilters.AddMarker(ref writer, sequence, ParentFilters.GetMarker(parent, ownsClsact))
        );
}

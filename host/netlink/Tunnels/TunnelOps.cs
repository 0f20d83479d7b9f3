using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Netlink.Addresses;
using IpvlanActors.Netlink.Links;
using IpvlanActors.Netlink.Neighbours;
using IpvlanActors.Netlink.Sockets;
using IpvlanActors.Netlink.Traffic;

namespace IpvlanActors.Netlink.Tunnels;

/// <summary>
/// Reconciles tunnels from any partial state. The entries that steer packets into a tunnel are added last and removed
/// first, because a packet for a missing tunnel would be flooded to the whole segment.
/// </summary>
internal sealed class TunnelOps(NetlinkConnection connection, HostLinks links)
{
    private readonly List<string> _faults = [];
    private int _errno;

    public TunnelState Read() => TunnelState.Read(connection.Host);

    public KernelFault? Set(SetTunnels op)
    {
        (_errno, var actual) = (0, Read());
        _faults.Clear();
        if (op.Tunnels is not { } desired)
        {
            Remove(actual);
        }
        else
        {
            if (actual.Self != desired.Self)
            {
                Remove(actual);
                Create(desired.Self);
                connection.ClearIndexCache();
                actual = Read();
            }

            if (actual.Self == desired.Self)
                Reconcile(desired, actual);
        }

        connection.ClearIndexCache();
        return _errno == 0 ? null : Errno.Fault(_errno, KernelText.Format(op), string.Join("; ", _faults));
    }

    private void Reconcile(HostTunnels desired, TunnelState actual)
    {
        var subnets = desired.Subnets.ToDictionary(s => s.Key, s => connection.IndexOf(s.Value));
        var hosts = desired.Hosts.ToHashSet();
        if (desired.Links.Contains(Ownership.TunnelBridge))
            AssignInnerAddress(actual.Bridge, desired.Self);
        AddSubnetFilters(subnets, actual);
        AddHostFilters(hosts, desired.Self, actual);
        ReconcileNextHops(desired, actual);

        // Delete the tc filters of hosts that no longer need a tunnel, now that no neighbour entry points to them.
        foreach (var host in actual.Senders.Where(h => !hosts.Contains(h)))
        {
            DeleteFilter(TunnelFilters.FromHost(actual.Link, host));
            DeleteFilter(TunnelFilters.ToHost(actual.Link, host));
        }

        foreach (var subnet in actual.Subnets.Keys.Where(s => !subnets.ContainsKey(s)))
            DeleteFilter(TunnelFilters.ToSubnet(actual.Link, subnet));
    }

    /// <param name="subnets">Maps each subnet to the index of its parent link.</param>
    private void AddSubnetFilters(Dictionary<Prefix, int> subnets, TunnelState actual)
    {
        foreach (var (subnet, parent) in subnets)
        {
            if (parent == 0 || actual.Subnets.GetValueOrDefault(subnet) == parent)
                continue;
            TryExecute($"failed to add the filter that redirects {subnet} to its parent link", (ref writer, sequence) =>
                TunnelFilters.AddToSubnet(ref writer, sequence, actual.Link, subnet, parent)
            );
        }
    }

    private void AddHostFilters(HashSet<Ip> hosts, TunnelEndpoint self, TunnelState actual)
    {
        foreach (var host in hosts.Where(h => !actual.Senders.Contains(h)))
        {
            TryExecute($"failed to add the ingress filter for {host}", (ref writer, sequence) =>
                TunnelFilters.AddFromHost(ref writer, sequence, actual.Link, host)
            );
        }

        foreach (var host in hosts.Where(h => !actual.Receivers.Contains(TunnelHop.GetHostNumber(h))))
        {
            TryExecute($"failed to create the tunnel to {host}", (ref writer, sequence) =>
                TunnelFilters.AddToHost(ref writer, sequence, actual.Link, self, host)
            );
        }
    }

    /// <summary>
    /// Updates the neighbour entries that steer traffic into the tunnels. A parent link gets them only once its tc
    /// redirect filter is installed.
    /// </summary>
    private void ReconcileNextHops(HostTunnels desired, TunnelState actual)
    {
        var parents = desired
            .Links.Select(connection.IndexOf)
            .Where(p =>
                p != 0 && (actual.Parents.GetValueOrDefault(p).Target == actual.Link || TryAddParentFilter(p, actual))
            )
            .ToHashSet();
        var gateways = new HashSet<(int, Ip)>();
        foreach (var hop in desired.Hops.Where(h => parents.Contains(connection.IndexOf(h.Link))))
        {
            var link = connection.IndexOf(hop.Link);
            gateways.Add((link, hop.Gateway));
            if (actual.Neighbours.Contains(new(link, hop.Gateway, TunnelHop.GetHostNumber(hop.Host))))
                continue;
            TryExecute($"failed to add next hop {hop.Gateway} on {hop.Link}", (ref writer, sequence) =>
                NeighbourMessages.SetPermanent(ref writer, sequence, link, hop.Gateway, TunnelMac.ForHost(hop.Host))
            );
        }

        // Remove the neighbour entries of unused gateways. A gateway that moved to another host was updated in place.
        RemoveNeighbours(actual.Neighbours.Where(n => !gateways.Contains((n.Link, n.Gateway))));
        foreach (var (parent, (filter, _)) in actual.Parents.Where(p => !parents.Contains(p.Key)))
            RemoveFromParent(parent, filter);
    }

    /// <summary>
    /// Creates the bridge and the VXLAN link, which comes up only after its drop filters are installed.
    /// </summary>
    private void Create(TunnelEndpoint self)
    {
        var (bridge, link) = (HostLinks.NewIndex(), HostLinks.NewIndex());
        if (
            !TryCreateLink(bridge, Ownership.TunnelBridge, (ref writer, sequence) =>
                TunnelLink.CreateBridge(ref writer, sequence, bridge)
            )
            || !TryCreateLink(link, Ownership.TunnelLink, (ref writer, sequence) =>
                TunnelLink.Create(ref writer, sequence, link, self, bridge)
            )
        )
        {
            return;
        }

        TryExecute("failed to add the clsact qdisc", (ref writer, sequence) =>
            FilterMessages.AddQdisc(ref writer, sequence, link, "clsact")
        );
        TryExecute("failed to add the default drop filter", (ref writer, sequence) =>
            TunnelFilters.AddDefaultDrop(ref writer, sequence, link, 0)
        );
        TryExecute("failed to add the default drop filter", (ref writer, sequence) =>
            TunnelFilters.AddDefaultDrop(ref writer, sequence, link, 1)
        );
        foreach (var index in new[] { bridge, link })
        {
            // Errors are ignored: this is unnecessary on a kernel without IPv6.
            connection.Host.Execute(
                (ref writer, sequence) => TunnelLink.DisableAddressGeneration(ref writer, sequence, index)
            );
        }

        if (_errno == 0)
        {
            TryExecute("failed to bring the tunnel link up", (ref writer, sequence) =>
                TunnelLink.Activate(ref writer, sequence, link, self)
            );
        }
    }

    /// <summary>
    /// Assigns this host's address inside the tunnels. Best effort: tunnels work without it, but cannot be tested.
    /// </summary>
    private void AssignInnerAddress(int bridge, TunnelEndpoint self)
    {
        try
        {
            connection.EnableIpv6(Ownership.TunnelBridge);
        }
        catch (NetlinkException)
        {
            return;
        }

        connection.Host.Execute(
            (ref writer, sequence) => LinkRequests.Change(ref writer, sequence, bridge, new LinkChange(Up: true))
        );
        connection.Host.Execute(
            (ref writer, sequence) => AddressMessages.Add(ref writer, sequence, bridge, new(self.InnerAddress, 64))
        );
    }

    private bool TryCreateLink(int index, LinkName name, Request create) =>
        links.Create(index, name, Ownership.TunnelAlias, $"ip link add {name}", create, bringUp: false) is not { } fault
        || RecordFailure(fault.Errno, fault.Text);

    /// <returns>False if the filter could not be added to the parent.</returns>
    private bool TryAddParentFilter(int parent, TunnelState actual)
    {
        // An existing filter may point to a deleted VXLAN link. Replace it under the same handle, because the handle
        // encodes whether ipvland created the clsact qdisc.
        var ownsClsact = actual.Parents.TryGetValue(parent, out var old) && TunnelFilters.OwnsClsact(old.Filter);
        if (old.Filter == default)
        {
            var failure = connection.Host.Execute(
                (ref writer, sequence) => FilterMessages.AddQdisc(ref writer, sequence, parent, "clsact")
            );
            ownsClsact = failure is null;
        }

        return TryExecute(
            "failed to add a filter on the parent (if 'tc qdisc show' lists an ingress qdisc, replace it with clsact)",
            (ref writer, sequence) =>
                TunnelFilters.AddToTunnel(ref writer, sequence, TunnelFilters.ToTunnel(parent, ownsClsact), actual.Link)
        );
    }

    private void Remove(TunnelState actual)
    {
        RemoveNeighbours(actual.Neighbours);
        foreach (var (parent, (filter, _)) in actual.Parents)
            RemoveFromParent(parent, filter);
        foreach (var index in new[] { actual.Link, actual.Bridge }.Where(i => i != 0))
        {
            TryExecute("failed to delete a link", (ref writer, sequence) =>
                LinkRequests.Delete(ref writer, sequence, index)
            );
        }
    }

    private void RemoveNeighbours(IEnumerable<TunnelNeighbour> neighbours)
    {
        foreach (var neighbour in neighbours)
        {
            TryExecute(
                "failed to delete a next hop",
                (ref writer, sequence) =>
                    NeighbourMessages.Delete(ref writer, sequence, neighbour.Link, neighbour.Gateway),
                ignoredErrno: Errno.ENOENT
            );
        }
    }

    /// <summary>Removes our filter, and the clsact qdisc if we created it and it has no other filters.</summary>
    private void RemoveFromParent(int parent, Filter filter)
    {
        DeleteFilter(filter);
        if (
            TunnelFilters.OwnsClsact(filter)
            && FilterReply.Read(connection.Host, parent, Filter.Egress).Count == 0
            && FilterReply.Read(connection.Host, parent, Filter.Ingress).Count == 0
        )
        {
            TryExecute("failed to delete the clsact qdisc", (ref writer, sequence) =>
                FilterMessages.DeleteQdisc(ref writer, sequence, parent)
            );
        }
    }

    private void DeleteFilter(Filter filter) =>
        TryExecute(
            "failed to delete a filter",
            (ref writer, sequence) => FilterMessages.Delete(ref writer, sequence, filter),
            ignoredErrno: Errno.ENOENT
        );

    /// <returns>False on failure. The error is recorded and reported at the end.</returns>
    private bool TryExecute(string errorMessage, Request request, int ignoredErrno = 0) =>
        connection.Host.Execute(request) is not { } failure
        || failure.Errno == ignoredErrno
        || RecordFailure(failure.Errno, failure.Detail is null ? errorMessage : $"{errorMessage}: {failure.Detail}");

    private bool RecordFailure(int errno, string text)
    {
        if (_errno == 0)
            _errno = errno;
        _faults.Add(text);
        return false;
    }
}

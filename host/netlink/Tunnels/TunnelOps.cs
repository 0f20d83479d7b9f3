using IpvlanActors.Netlink.Addresses;
using IpvlanActors.Netlink.Links;
using IpvlanActors.Netlink.Neighbours;
using IpvlanActors.Netlink.Traffic;

namespace IpvlanActors.Netlink.Tunnels;

/// <summary>
/// Reconciles tunnels from any partial state. The entries that steer packets into a tunnel are added last and removed
/// first, because a packet for a missing tunnel would be flooded to the whole segment.
/// </summary>
internal sealed class TunnelOps(NetlinkConnection connection, HostLinks links)
{
    private readonly TunnelRequests _requests = new(connection);

    private ParentFilterOps Parents => field ??= new(connection, _requests);

    public TunnelState Read() => TunnelState.Read(connection.Host, Parents.SupportsBpf);

    public KernelFault? Set(SetTunnels op)
    {
        var actual = Read();
        _requests.Clear();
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
                Reconcile(desired, desired.HasFragmenter ? AddFragmenter(actual) : actual);
        }

        connection.ClearIndexCache();
        return _requests.GetFault();
    }

    private void Reconcile(HostTunnels desired, TunnelState actual)
    {
        var subnets = desired.Subnets.ToDictionary(s => s.Key, s => connection.IndexOf(s.Value));
        var hosts = desired.Hosts.ToHashSet();
        if (desired.Links.Contains(Ownership.TunnelBridge))
            AssignInnerAddress(actual.Bridge, desired.Self);
        AddSubnetFilters(subnets, actual);
        ReconcileErrorFilters(subnets, actual);
        var destinations = desired.Destinations.Where(d => connection.IndexOf(d.Link) != 0).ToHashSet();
        actual.Guards.ForEach(guard => guard.Reconcile(destinations, _requests));
        AddHostFilters(hosts, desired.Self, actual);
        ReconcileNextHops(desired, actual);

        // Delete the tc filters of hosts that no longer need a tunnel, now that no neighbour entry points to them.
        foreach (var host in actual.Senders.Where(h => !hosts.Contains(h)))
        {
            _requests.DeleteFilter(TunnelFilters.FromHost(actual.Link, host));
            _requests.DeleteFilter(TunnelFilters.ToHost(actual.Link, host));
        }

        foreach (var subnet in actual.Subnets.Keys.Where(s => !subnets.ContainsKey(s)))
            _requests.DeleteFilter(TunnelFilters.ToSubnet(actual.Link, subnet));
    }

    /// <param name="subnets">Maps each subnet to the index of its parent link.</param>
    private void AddSubnetFilters(Dictionary<Prefix, int> subnets, TunnelState actual)
    {
        foreach (var (subnet, parent) in subnets)
        {
            if (parent == 0 || actual.Subnets.GetValueOrDefault(subnet) == parent)
                continue;
            _requests.TryExecute(
                $"failed to add the filter that redirects {subnet} to its parent link",
                (ref writer, sequence) => TunnelFilters.AddToSubnet(ref writer, sequence, actual.Link, subnet, parent)
            );
        }
    }

    private void ReconcileErrorFilters(Dictionary<Prefix, int> subnets, TunnelState actual)
    {
        var unused = actual.ErrorFilters.Keys.ToHashSet();
        foreach (var (subnet, parent) in subnets.Where(s => !s.Key.IsSingle && s.Value != 0))
        {
            var filter = TunnelFilters.ErrorsAbout(actual.Link, subnet);
            if (unused.Remove(filter) && actual.ErrorFilters[filter] == parent)
                continue;
            _requests.TryExecute($"failed to add the filter for ICMP errors about {subnet}", (ref writer, sequence) =>
                TunnelFilters.AddErrorsAbout(ref writer, sequence, actual.Link, subnet, parent)
            );
        }

        foreach (var filter in unused)
            _requests.DeleteFilter(filter);
    }

    private void AddHostFilters(HashSet<Ip> hosts, TunnelEndpoint self, TunnelState actual)
    {
        foreach (var host in hosts.Where(h => !actual.Senders.Contains(h)))
        {
            _requests.TryExecute($"failed to add the ingress filter for {host}", (ref writer, sequence) =>
                TunnelFilters.AddFromHost(ref writer, sequence, actual.Link, host)
            );
        }

        foreach (var host in hosts.Where(h => !actual.Receivers.Contains(TunnelHop.GetHostNumber(h))))
        {
            _requests.TryExecute($"failed to create the tunnel to {host}", (ref writer, sequence) =>
                TunnelFilters.AddToHost(ref writer, sequence, actual.Link, self, host)
            );
        }
    }

    /// <summary>
    /// Updates the neighbour entries that steer traffic into the tunnels. A parent link gets them only once its tc
    /// redirect filters are installed.
    /// </summary>
    private void ReconcileNextHops(HostTunnels desired, TunnelState actual)
    {
        var steered = new Dictionary<int, HashSet<uint>>();
        foreach (var hops in desired.Hops.GroupBy(h => h.Link, h => TunnelHop.GetHostNumber(h.Host)))
        {
            if (connection.IndexOf(hops.Key) is not 0 and var parent)
                steered[parent] = Parents.Add(hops.Key, parent, [.. hops.Distinct()], actual);
        }

        var gateways = new HashSet<(int, Ip)>();
        foreach (var hop in desired.Hops)
        {
            var link = connection.IndexOf(hop.Link);
            if (steered.GetValueOrDefault(link)?.Contains(TunnelHop.GetHostNumber(hop.Host)) != true)
                continue;
            gateways.Add((link, hop.Gateway));
            if (actual.Neighbours.Contains(new(link, hop.Gateway, TunnelHop.GetHostNumber(hop.Host))))
                continue;
            _requests.TryExecute($"failed to add next hop {hop.Gateway} on {hop.Link}", (ref writer, sequence) =>
                NeighbourMessages.SetPermanent(ref writer, sequence, link, hop.Gateway, TunnelMac.ForHost(hop.Host))
            );
        }

        RemoveNeighbours(actual.Neighbours.Where(n => !gateways.Contains((n.Link, n.Gateway))));
        foreach (var (parent, filters) in actual.Parents)
            Parents.Remove(parent, filters, steered.GetValueOrDefault(parent) ?? []);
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

        _requests.TryExecute("failed to add the clsact qdisc", (ref writer, sequence) =>
            FilterMessages.AddQdisc(ref writer, sequence, link, "clsact")
        );
        _requests.TryExecute("failed to add the default drop filter", (ref writer, sequence) =>
            TunnelFilters.AddDrop(ref writer, sequence, TunnelFilters.DefaultDrop(link, 0))
        );
        _requests.TryExecute("failed to add the default drop filter", (ref writer, sequence) =>
            TunnelFilters.AddDrop(ref writer, sequence, TunnelFilters.DefaultDrop(link, 1))
        );
        foreach (var index in new[] { bridge, link })
        {
            // Errors are ignored: this is unnecessary on a kernel without IPv6.
            connection.Host.Execute(
                (ref writer, sequence) => TunnelLink.DisableAddressGeneration(ref writer, sequence, index)
            );
        }

        if (!_requests.HasFailed)
        {
            _requests.TryExecute("failed to bring the tunnel link up", (ref writer, sequence) =>
                TunnelLink.Activate(ref writer, sequence, link, self)
            );
        }
    }

    /// <summary>Creates the fragmenter link or brings it up, and returns the resulting state.</summary>
    private TunnelState AddFragmenter(TunnelState actual)
    {
        if (actual.Fragmenter is { Up: true })
            return actual;
        var index = actual.Fragmenter?.Index ?? HostLinks.NewIndex();
        if (
            actual.Fragmenter is null
            && !TryCreateLink(index, Ownership.TunnelFragmenter, (ref writer, sequence) =>
                TunnelLink.CreateFragmenter(ref writer, sequence, index, actual.Bridge)
            )
        )
        {
            return actual;
        }

        _requests.TryExecute(
            $"failed to disable IPv6 addresses on {Ownership.TunnelFragmenter}",
            (ref writer, sequence) => TunnelLink.DisableAddressGeneration(ref writer, sequence, index)
        );
        _requests.TryExecute($"failed to bring {Ownership.TunnelFragmenter} up", (ref writer, sequence) =>
            LinkRequests.Change(ref writer, sequence, index, new LinkChange(Up: true))
        );
        return Read();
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
        || _requests.RecordFailure(
            fault.Errno,
            name == Ownership.TunnelFragmenter && fault.Errno == Errno.EOPNOTSUPP
                ? "tunnels over IPv6 need the kernel module ipvlan, without which they drop IPv4 fragments. Run "
                    + "'modprobe ipvlan', or set ipvland.cluster.bind to an IPv4 address on every host"
                : fault.Text
        );

    private void Remove(TunnelState actual)
    {
        RemoveNeighbours(actual.Neighbours);
        foreach (var (parent, filters) in actual.Parents)
            Parents.Remove(parent, filters, new HashSet<uint>());

        // The kernel deletes the fragmenter together with the bridge.
        foreach (var index in new[] { actual.Link, actual.Bridge }.Where(i => i != 0))
        {
            _requests.TryExecute("failed to delete a link", (ref writer, sequence) =>
                LinkRequests.Delete(ref writer, sequence, index)
            );
        }
    }

    private void RemoveNeighbours(IEnumerable<TunnelNeighbour> neighbours)
    {
        foreach (var neighbour in neighbours)
        {
            _requests.TryExecute(
                "failed to delete a next hop",
                (ref writer, sequence) =>
                    NeighbourMessages.Delete(ref writer, sequence, neighbour.Link, neighbour.Gateway),
                ignoredErrno: Errno.ENOENT
            );
        }
    }
}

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
internal sealed class TunnelOps(KernelLane lane, HostLinks links)
{
    private readonly List<string> _faults = [];
    private int _errno;

    public TunnelState Read() => TunnelState.Read(lane.Host);

    public KernelFault? Set(SetTunnels op)
    {
        (_errno, var there) = (0, Read());
        _faults.Clear();
        if (op.Tunnels is not { } wanted)
        {
            Remove(there);
        }
        else
        {
            if (there.Self != wanted.Self)
            {
                Remove(there);
                Create(wanted.Self);
                lane.ForgetIndexes();
                there = Read();
            }

            if (there.Self == wanted.Self)
                Follow(wanted, there);
        }

        lane.ForgetIndexes();
        return _errno == 0 ? null : Errno.Fault(_errno, KernelText.Of(op), string.Join("; ", _faults));
    }

    private void Follow(HostTunnels wanted, TunnelState there)
    {
        var subnets = wanted.Subnets.ToDictionary(s => s.Key, s => lane.IndexOf(s.Value));
        var hosts = wanted.Hosts.ToHashSet();
        if (wanted.Links.Contains(Ownership.TunnelBridge))
            GoInside(there.Bridge, wanted.Self);
        HandIn(subnets, there);
        Connect(hosts, wanted.Self, there);
        LeadIn(wanted, there);

        // No traffic is steered to these hosts any more.
        foreach (var host in there.Senders.Where(h => !hosts.Contains(h)))
        {
            Forget(TunnelFilters.FromHost(there.Link, host));
            Forget(TunnelFilters.ToHost(there.Link, host));
        }

        foreach (var subnet in there.Subnets.Keys.Where(s => !subnets.ContainsKey(s)))
            Forget(TunnelFilters.ToSubnet(there.Link, subnet));
    }

    /// <param name="subnets">Maps each subnet to the index of its parent link.</param>
    private void HandIn(Dictionary<Prefix, int> subnets, TunnelState there)
    {
        foreach (var (subnet, parent) in subnets)
        {
            if (parent == 0 || there.Subnets.GetValueOrDefault(subnet) == parent)
                continue;
            Do($"failed to add the filter that redirects {subnet} to its parent link", (ref writer, sequence) =>
                TunnelFilters.AddToSubnet(ref writer, sequence, there.Link, subnet, parent)
            );
        }
    }

    private void Connect(HashSet<Ip> hosts, TunnelEnd self, TunnelState there)
    {
        foreach (var host in hosts.Where(h => !there.Senders.Contains(h)))
        {
            Do($"failed to add the ingress filter for {host}", (ref writer, sequence) =>
                TunnelFilters.AddFromHost(ref writer, sequence, there.Link, host)
            );
        }

        foreach (var host in hosts.Where(h => !there.Receivers.Contains(TunnelHop.NumberOf(h))))
        {
            Do($"failed to create the tunnel to {host}", (ref writer, sequence) =>
                TunnelFilters.AddToHost(ref writer, sequence, there.Link, self, host)
            );
        }
    }

    /// <summary>Steers traffic into the tunnels. A parent gets next hops only if its filter is installed.</summary>
    private void LeadIn(HostTunnels wanted, TunnelState there)
    {
        var parents = wanted
            .Links.Select(lane.IndexOf)
            .Where(p => p != 0 && (there.Parents.GetValueOrDefault(p).Target == there.Link || Lead(p, there)))
            .ToHashSet();
        var gateways = new HashSet<(int, Ip)>();
        foreach (var hop in wanted.Hops.Where(h => parents.Contains(lane.IndexOf(h.Link))))
        {
            var link = lane.IndexOf(hop.Link);
            gateways.Add((link, hop.Gateway));
            if (there.Neighbours.Contains(new(link, hop.Gateway, TunnelHop.NumberOf(hop.Host))))
                continue;
            Do($"failed to add next hop {hop.Gateway} on {hop.Link}", (ref writer, sequence) =>
                NeighbourMessages.Fix(ref writer, sequence, link, hop.Gateway, TunnelMac.Of(hop.Host))
            );
        }

        // Entries that now map to a different host were replaced above.
        RemoveNeighbours(there.Neighbours.Where(n => !gateways.Contains((n.Link, n.Gateway))));
        foreach (var (parent, (filter, _)) in there.Parents.Where(p => !parents.Contains(p.Key)))
            RemoveFromParent(parent, filter);
    }

    /// <summary>Creates the links. The drop filters are installed before the VXLAN link comes up.</summary>
    private void Create(TunnelEnd self)
    {
        var (bridge, link) = (HostLinks.NewIndex(), HostLinks.NewIndex());
        if (
            !Make(bridge, Ownership.TunnelBridge, (ref writer, sequence) =>
                TunnelLink.CreateBridge(ref writer, sequence, bridge)
            )
            || !Make(link, Ownership.TunnelLink, (ref writer, sequence) =>
                TunnelLink.Create(ref writer, sequence, link, self, bridge)
            )
        )
        {
            return;
        }

        Do("failed to add the clsact qdisc", (ref writer, sequence) =>
            FilterMessages.AddRoom(ref writer, sequence, link, "clsact")
        );
        Do("failed to add the default drop filter", (ref writer, sequence) =>
            TunnelFilters.AddRest(ref writer, sequence, link, 0)
        );
        Do("failed to add the default drop filter", (ref writer, sequence) =>
            TunnelFilters.AddRest(ref writer, sequence, link, 1)
        );
        foreach (var index in new[] { bridge, link })
        {
            // Errors are ignored: this is unnecessary on a kernel without IPv6.
            lane.Host.Execute((ref writer, sequence) => TunnelLink.Silence(ref writer, sequence, index));
        }

        if (_errno == 0)
        {
            Do("failed to bring the tunnel link up", (ref writer, sequence) =>
                TunnelLink.Finish(ref writer, sequence, link, self)
            );
        }
    }

    /// <summary>
    /// Assigns this host's address inside the tunnels. Best effort: tunnels work without it, but cannot be tested.
    /// </summary>
    private void GoInside(int bridge, TunnelEnd self)
    {
        try
        {
            lane.SwitchIpv6On(Ownership.TunnelBridge);
        }
        catch (NetlinkException)
        {
            return;
        }

        lane.Host.Execute(
            (ref writer, sequence) => LinkRequests.Change(ref writer, sequence, bridge, new LinkChange(Up: true))
        );
        lane.Host.Execute(
            (ref writer, sequence) => AddressMessages.Add(ref writer, sequence, bridge, new(self.Inside, 64))
        );
    }

    private bool Make(int index, LinkName name, Request create) =>
        links.Create(index, name, Ownership.TunnelAlias, $"ip link add {name}", create, setsUp: false) is not { } fault
        || Fail(fault.Errno, fault.Text);

    /// <returns>False if the filter could not be added to the parent.</returns>
    private bool Lead(int parent, TunnelState there)
    {
        // Reuse the handle of a filter that points to a deleted link, because it records who owns the clsact.
        var isOurs = there.Parents.TryGetValue(parent, out var old) && TunnelFilters.IsClsactOurs(old.Filter);
        if (old.Filter == default)
        {
            var failure = lane.Host.Execute(
                (ref writer, sequence) => FilterMessages.AddRoom(ref writer, sequence, parent, "clsact")
            );
            isOurs = failure is null;
        }

        return Do(
            "failed to add a filter on the parent (if 'tc qdisc show' lists an ingress qdisc, replace it with clsact)",
            (ref writer, sequence) =>
                TunnelFilters.AddToTunnel(ref writer, sequence, TunnelFilters.ToTunnel(parent, isOurs), there.Link)
        );
    }

    private void Remove(TunnelState there)
    {
        RemoveNeighbours(there.Neighbours);
        foreach (var (parent, (filter, _)) in there.Parents)
            RemoveFromParent(parent, filter);
        foreach (var index in new[] { there.Link, there.Bridge }.Where(i => i != 0))
            Do("failed to delete a link", (ref writer, sequence) => LinkRequests.Delete(ref writer, sequence, index));
    }

    private void RemoveNeighbours(IEnumerable<TunnelNeighbour> neighbours)
    {
        foreach (var neighbour in neighbours)
        {
            Do(
                "failed to delete a next hop",
                (ref writer, sequence) =>
                    NeighbourMessages.Delete(ref writer, sequence, neighbour.Link, neighbour.Gateway),
                except: Errno.ENOENT
            );
        }
    }

    /// <summary>Removes our filter, and the clsact qdisc if we created it and it has no other filters.</summary>
    private void RemoveFromParent(int parent, Filter filter)
    {
        Forget(filter);
        if (
            TunnelFilters.IsClsactOurs(filter)
            && FilterReply.Read(lane.Host, parent, Filter.Egress).Count == 0
            && FilterReply.Read(lane.Host, parent, Filter.Ingress).Count == 0
        )
        {
            Do("failed to delete the clsact qdisc", (ref writer, sequence) =>
                FilterMessages.DeleteRoom(ref writer, sequence, parent)
            );
        }
    }

    private void Forget(Filter filter) =>
        Do(
            "failed to delete a filter",
            (ref writer, sequence) => FilterMessages.Delete(ref writer, sequence, filter),
            except: Errno.ENOENT
        );

    /// <returns>False on failure. The error is recorded and reported at the end.</returns>
    private bool Do(string otherwise, Request request, int except = 0) =>
        lane.Host.Execute(request) is not { } failure
        || failure.Errno == except
        || Fail(failure.Errno, failure.Detail is null ? otherwise : $"{otherwise}: {failure.Detail}");

    private bool Fail(int errno, string text)
    {
        if (_errno == 0)
            _errno = errno;
        _faults.Add(text);
        return false;
    }
}

using System.Collections.Immutable;
using IpvlanActors.Domain.Reconciling;
using IpvlanActors.Netlink.Namespaces;
using IpvlanActors.Netlink.Traffic;

namespace IpvlanActors.Netlink.Links;

/// <summary>Reads, repairs and deletes containers' ipvlan links, found by alias or temporary name.</summary>
internal sealed class SlaveMaintainer(NetlinkConnection connection)
{
    /// <summary>
    /// Reads the links in a container's network namespace. Reports the namespace as gone only if it is not found, not
    /// if a link disappears during the scan, because that report removes all of its endpoints.
    /// </summary>
    public ObservedSandbox Observe(Sandbox sandbox)
    {
        NetworkNamespace netns;
        try
        {
            netns = NetworkNamespace.Find(sandbox, $"ip -n {KernelText.GetNamespaceName(sandbox)} link show");
        }
        catch (NetlinkException e) when (e.Fault.Class == FaultClass.NotFound)
        {
            return new(sandbox, false, []);
        }

        using (netns)
            return Observe(sandbox, netns);
    }

    public ObservedSandbox Observe(Sandbox sandbox, NetworkNamespace netns)
    {
        using var socket = connection.OpenIn(netns);
        var links = KernelTables.Links(socket);
        var managed = links.Where(l => IsManaged(l.Link)).ToList();
        var limits = managed.Count > 0 ? new LinkLimits(socket) : null;
        var unmanaged = links
            .Where(l => !IsManaged(l.Link) && !l.Link.IsLoopback)
            .Select(l => l.Link)
            .ToImmutableArray();
        var routes = unmanaged.IsEmpty ? [] : ReadRoutes(socket, unmanaged);
        return new(
            sandbox,
            netns.Path == sandbox.Path,
            [.. managed.Select(l => Observe(socket, l, limits!)).OfType<ObservedSlave>()]
        )
        {
            Path = netns.Path,
            UnmanagedLinks = unmanaged,
            UnmanagedRoutes = routes,
            DefaultLink = FindDefaultLink(routes),
        };
    }

    /// <summary>Applies missing configuration. Partial progress is kept, and it is always safe to retry.</summary>
    public KernelFault? Repair(Slave slave)
    {
        try
        {
            using var netns = NetworkNamespace.Find(slave.Sandbox, KernelText.SlaveUp(slave));
            using var socket = connection.OpenIn(netns);
            var links = KernelTables.Links(socket);
            if (Find(links, slave.Alias, slave.TemporaryName) is not { } found)
            {
                return Errno.Fault(
                    Errno.ENODEV,
                    KernelText.SlaveUp(slave),
                    $"link {slave.Alias} not found in {slave.Sandbox.Path}"
                );
            }

            if (links.Exists(l => l != found && l.Link.Name == slave.Name))
            {
                return Errno.Fault(
                    Errno.EEXIST,
                    KernelText.MarkSlave(slave),
                    $"link {slave.Name} already exists in {slave.Sandbox.Path}"
                );
            }

            if (found.Link is { Alias: "", Up: false })
                return FinishCreation(slave, found, netns, socket);
            if (RepairLink(slave, found, socket) is { } fault)
                return fault;
            connection.SetIpv6(netns, slave.Name, slave, found.Ipv6);
            return Configure(slave, found.Link.Index, socket);
        }
        catch (NetlinkException e)
        {
            return e.Fault;
        }
    }

    public KernelFault? Update(UpdateSlave op)
    {
        var (slave, command) = (op.Slave, KernelText.Format(op));
        using var netns = NetworkNamespace.Find(slave.Sandbox, command);
        using var socket = connection.OpenIn(netns);
        if (KernelTables.Links(socket).Find(l => l.Link.Alias == slave.Alias) is not { } found)
            return Errno.Fault(Errno.ENODEV, command, $"link {slave.Alias} not found in {slave.Sandbox.Path}");
        var steps = new SlaveSteps(slave, found.Link.Index, socket);
        if (op.Mtu is { } mtu)
            steps.Change(new(Mtu: mtu), KernelText.SetMtu(slave, mtu));
        steps.Delete(op.RemovedAddresses);
        steps.Add(op.AddedAddresses);
        steps.Add(op.Routes);
        return steps.Run();
    }

    public KernelFault? Limit(LimitRoutes op)
    {
        var command = KernelText.Format(op);
        using var netns = NetworkNamespace.Find(op.Sandbox, command);
        using var socket = connection.OpenIn(netns);
        if (KernelTables.Links(socket).Find(l => l.Link.Alias == op.Alias)?.Link.Index is not { } index)
            return Errno.Fault(Errno.ENODEV, command, $"link {op.Alias} not found in {op.Sandbox.Path}");
        return Routes.RouteLimits.Apply(socket, index, op);
    }

    /// <summary>Deletes containers' ipvlan links in one batch per network namespace.</summary>
    public void Unplug(ReadOnlySpan<KernelOp> ops, Span<KernelFault?> results)
    {
        var bySandbox = new Dictionary<Sandbox, List<(int Slot, UnplugSlave Op)>>();
        for (var i = 0; i < ops.Length; i++)
        {
            var op = (UnplugSlave)ops[i];
            if (!bySandbox.TryGetValue(op.Sandbox, out var list))
                bySandbox[op.Sandbox] = list = [];
            list.Add((i, op));
        }

        foreach (var (sandbox, list) in bySandbox)
            Unplug(sandbox, list, results);
    }

    private void Unplug(Sandbox sandbox, List<(int Slot, UnplugSlave Op)> ops, Span<KernelFault?> results)
    {
        try
        {
            using var netns = NetworkNamespace.Find(sandbox, KernelText.Format(ops[0].Op));
            using var socket = connection.OpenIn(netns);
            var links = KernelTables.Links(socket);
            var removal = new LinkRemoval(socket);
            foreach (var (slot, op) in ops)
            {
                // An interrupted second creation leaves an unfinished link next to the configured one.
                var owned = links.FindAll(l => l.Link.Alias == op.Alias || IsUnfinished(l, op.TemporaryName));
                foreach (var found in owned)
                {
                    removal.Add(
                        slot,
                        found.Link.Index,
                        $"ip -n {KernelText.GetNamespaceName(sandbox)} link del {found.Link.Name}"
                    );
                }

                if (owned.Count == 0)
                {
                    results[slot] = Errno.Fault(
                        Errno.ENODEV,
                        KernelText.Format(op),
                        $"link {op.Alias} not found in {sandbox.Path}"
                    );
                }
            }

            removal.Run(results);
            foreach (var (slot, op) in ops)
            {
                if (DeleteDiscardRoutes(op, socket) is { } fault)
                    results[slot] ??= fault;
            }
        }
        catch (NetlinkException e)
        {
            foreach (var (slot, _) in ops)
                results[slot] = e.Fault;
        }
    }

    private static KernelFault? DeleteDiscardRoutes(UnplugSlave op, NetlinkSocket socket)
    {
        foreach (var route in DiscardRoutes.Select(op.Discards))
        {
            var failure = socket.Execute(
                (ref writer, sequence) => Routes.RouteMessages.Delete(ref writer, sequence, route)
            );
            if (failure is { Errno: not Errno.ESRCH } failed)
                return failed.ToFault(KernelText.DeleteRoute(route, op.Sandbox));
        }

        return null;
    }

    /// <summary>
    /// Configures a link whose creation was interrupted. On failure the link is deleted, because its alias would mark
    /// it as configured.
    /// </summary>
    private KernelFault? FinishCreation(Slave slave, LinkReply found, NetworkNamespace netns, NetlinkSocket socket)
    {
        var index = found.Link.Index;
        connection.SetIpv6(netns, found.Link.Name, slave, found.Ipv6);
        var steps = new SlaveSteps(slave, index, socket);
        steps.ConfigureNewLink(slave.Addresses.Except(KernelTables.Addresses(socket, index).Select(a => a.Address)));
        var fault = steps.Run();
        if (fault is not null)
            socket.Execute((ref writer, sequence) => LinkRequests.Delete(ref writer, sequence, index));
        return fault;
    }

    private static KernelFault? RepairLink(Slave slave, LinkReply found, NetlinkSocket socket)
    {
        var link = found.Link;
        var change = new LinkChange(
            link.Name == slave.Name ? null : slave.Name,
            link.Alias == slave.Alias ? null : slave.Alias,
            slave.Mtu is { } mtu && mtu != link.Mtu ? mtu : null,
            ArpNotify: link.Alias != slave.Alias && slave.Type.HasNeighbours,
            Mac: link.Mac == slave.Spec.Mac ? null : slave.Spec.Mac
        ); // A missing alias means that the link's creation was interrupted.
        if (change == default)
            return null;
        var steps = new SlaveSteps(slave, link.Index, socket);
        // Before Linux 6.2, a link that is up cannot be renamed (EBUSY). Its routes are restored afterwards.
        if (change.Name is not null && link.Up)
        {
            steps.Change(
                new(Up: false),
                $"ip -n {KernelText.GetNamespaceName(slave.Sandbox)} link set {link.Name} down"
            );
        }
        steps.Change(change, KernelText.MarkSlave(slave));
        return steps.Run();
    }

    private static KernelFault? Configure(Slave slave, int index, NetlinkSocket socket)
    {
        var addresses = KernelTables.Addresses(socket, index).Select(a => a.Address).ToHashSet();
        var steps = new SlaveSteps(slave, index, socket);
        steps.LoopbackUp();
        steps.ApplyBandwidthLimits();
        steps.AddDiscardRoutes();
        steps.Add(slave.Addresses.Where(a => !addresses.Contains(a)));
        steps.Up();
        if (steps.Run() is { } fault)
            return fault;
        // Read routes once the link is up: going down removes its routes, and coming up adds some automatically.
        var routes = KernelTables
            .Routes(socket, index: index, anyTable: true)
            .Select(r => r.ToRoute(slave.Name))
            .ToHashSet();
        steps = new(slave, index, socket);
        steps.DeleteDisplacedRoutes();
        var present = LinkDifferences.IncludeMovedRoutes(routes, slave).ToHashSet();
        var missing = slave.Routes.Where(r => !present.Contains(Normalize(r))).ToList();
        steps.Delete(
            routes.Where(r =>
                r.Protocol != Uapi.Rtnetlink.RTPROT_KERNEL && missing.Exists(m => Normalize(m).Key == r.Key)
            )
        );
        // The kernel accepts a gateway only with a route to its subnet, which the container may have deleted too.
        steps.Add(
            from subnet in slave.Addresses.Select(a => a.Prefix).Distinct()
            where missing.Exists(r => r is { NextHop: { } gateway, OnLink: false } && subnet.Contains(gateway))
            where !routes.Concat(missing).Any(r => r.Destination == subnet && r.Table == 0)
            select Route.InContainer(subnet, null, slave.Name)
        );
        steps.Add(missing);
        return steps.Run();
    }

    private static Route Normalize(Route route) =>
        route with
        {
            Metric = Routes.RouteMessages.NormalizeMetric(route.Destination.Family, route.Metric),
        };

    /// <summary>
    /// Returns the link of the default route. Prefers IPv4, as users expect, and then the lowest metric, as the kernel
    /// does.
    /// </summary>
    private static LinkName? FindDefaultLink(ImmutableArray<Route> routes) =>
        routes
            .Where(r => r.IsDefault)
            .OrderBy(r => r.Destination.Family)
            .ThenBy(r => r.Metric)
            .FirstOrDefault()
            ?.Device;

    private static ImmutableArray<Route> ReadRoutes(NetlinkSocket socket, ImmutableArray<ObservedLink> links) =>
        [.. KernelTables.Routes(socket).Join(links, r => r.LinkIndex, l => l.Index, (r, l) => r.ToRoute(l.Name))];

    /// <returns>Null if the link was deleted after it was listed.</returns>
    private static ObservedSlave? Observe(NetlinkSocket socket, LinkReply link, LinkLimits limits)
    {
        var index = link.Link.Index;
        try
        {
            var all = KernelTables.Routes(socket, index: index, anyTable: true);
            var routes = all.Where(r => r.Route.Protocol != Uapi.Rtnetlink.RTPROT_KERNEL);
            return new(
                link.Link,
                [
                    .. KernelTables
                        .Addresses(socket, index)
                        .Where(a => !a.IsService)
                        .Select(a => a.Address)
                        .Where(a => a.Address is not { IsV6: true, IsLinkLocal: true }),
                ],
                [.. routes.Select(r => r.ToRoute(link.Link.Name))],
                link.Ipv6
            )
            {
                Bandwidth = limits.GetBandwidth(index),
                RouteMtus = [.. all.Where(Routes.RouteLimits.CanLimit).Select(r => r.Limit).Distinct()],
            };
        }
        catch (NetlinkException e) when (e.Fault.Errno == Errno.ENODEV)
        {
            return null;
        }
    }

    private static bool IsManaged(ObservedLink link) =>
        Ownership.IsOurAlias(link.Alias) || Ownership.IsTemporaryName(link.Name.Value);

    private static LinkReply? Find(List<LinkReply> links, string alias, LinkName temporary) =>
        links.Find(l => l.Link.Alias == alias) ?? links.Find(l => IsUnfinished(l, temporary));

    private static bool IsUnfinished(LinkReply link, LinkName temporary) =>
        link.Link.Name == temporary && link.Link.Alias.Length == 0;
}

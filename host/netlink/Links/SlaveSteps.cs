using IpvlanActors.Netlink.Addresses;
using IpvlanActors.Netlink.Routes;
using IpvlanActors.Netlink.Traffic;

namespace IpvlanActors.Netlink.Links;

/// <summary>Collects the requests that configure a container's ipvlan link and sends them in one system call.</summary>
internal sealed class SlaveSteps(Slave slave, int index, NetlinkSocket socket)
{
    private readonly List<(Request Request, string Words)> _steps = [];

    /// <summary>
    /// Adds every step for a link that has just been created. The alias shares a system call with the other steps,
    /// which SIGKILL cannot split, so the reconciler can treat a link with an alias as configured.
    /// </summary>
    /// <param name="addresses">The addresses that the link does not have yet.</param>
    public void ConfigureNewLink(IEnumerable<InterfaceAddress> addresses)
    {
        var change = new LinkChange(slave.Name, slave.Alias, slave.Mtu, ArpNotify: slave.Type.HasNeighbours);
        var needsArpFilter = slave.Sandbox.IsHost && !slave.Type.SharesParentMac;
        Change(change with { ArpFilter = needsArpFilter }, KernelText.MarkSlave(slave));
        LoopbackUp();
        ApplyBandwidthLimits();
        AddDiscardRoutes();
        Add(addresses);
        Up();
        DeleteDisplacedRoutes();
        Add(slave.Routes);
    }

    public void Change(LinkChange change, string command) =>
        Add((ref writer, sequence) => LinkRequests.Change(ref writer, sequence, index, change), command);

    /// <summary>Brings lo up, as Docker does. It is down in a new namespace.</summary>
    public void LoopbackUp() =>
        Add(
            (ref writer, sequence) => LinkRequests.Change(ref writer, sequence, IfLink.LOOPBACK_IFINDEX, new(Up: true)),
            "ip link set lo up"
        );

    public void Up() => Change(new(Up: true), KernelText.SlaveUp(slave));

    public void Add(IEnumerable<InterfaceAddress> addresses)
    {
        foreach (var address in addresses)
        {
            Add(
                (ref writer, sequence) => AddressMessages.Add(ref writer, sequence, index, address),
                KernelText.AddAddress(slave, address)
            );
        }
    }

    public void Delete(IEnumerable<InterfaceAddress> addresses)
    {
        foreach (var address in addresses)
        {
            Add(
                (ref writer, sequence) => AddressMessages.Delete(ref writer, sequence, index, address),
                KernelText.DeleteAddress(slave, address)
            );
        }
    }

    public void Add(IEnumerable<Route> routes)
    {
        foreach (var route in routes)
        {
            var device = GetLinkIndex(route);
            var prepends = slave.Spec.PrependsRoutes && route.Destination.Family == IpFamily.V4;
            Add(
                (ref writer, sequence) => RouteMessages.Add(ref writer, sequence, route, device, prepends),
                KernelText.AddRoute(route, slave.Sandbox)
            );
        }
    }

    /// <summary>Adds the missing <see cref="DiscardRoutes"/>. Another link may have the same ones.</summary>
    public void AddDiscardRoutes()
    {
        if (DiscardRoutes.Select(slave.Spec.Routes) is { IsEmpty: false } routes)
            Add(routes.Except(KernelTables.Routes(socket, anyTable: true).Select(r => r.Route)));
    }

    public void Delete(IEnumerable<Route> routes)
    {
        foreach (var route in routes)
        {
            Add(
                (ref writer, sequence) => RouteMessages.Delete(ref writer, sequence, route, index),
                KernelText.DeleteRoute(route, slave.Sandbox)
            );
        }
    }

    /// <summary>Adds missing bandwidth limits, replacing any conflicting qdisc or filter.</summary>
    public void ApplyBandwidthLimits()
    {
        if (slave.Spec.Bandwidth is not { } desired)
            return;
        var limits = new LinkLimits(socket);
        var existing = limits.GetBandwidth(index);
        if (!new Bandwidth(null, desired.Egress).IsEnforcedBy(existing))
        {
            Add(
                (ref writer, sequence) => TbfMessages.Replace(ref writer, sequence, index, desired.Egress!.Value),
                KernelText.LimitEgress(slave)
            );
        }

        if (new Bandwidth(desired.Ingress, null).IsEnforcedBy(existing))
            return;
        if (limits.HasIngress(index))
        {
            socket.Execute((ref writer, sequence) => PoliceMessages.Delete(ref writer, sequence, index));
        }
        else
        {
            Add(
                (ref writer, sequence) => FilterMessages.AddQdisc(ref writer, sequence, index, "ingress"),
                KernelText.AddIngress(slave)
            );
        }

        Add(
            (ref writer, sequence) => PoliceMessages.Add(ref writer, sequence, index, desired.Ingress!.Value),
            KernelText.LimitIngress(slave)
        );
    }

    /// <summary>Deletes any routes on the container's other links that this link's routes replace.</summary>
    public void DeleteDisplacedRoutes()
    {
        if (slave.DisplacedRoutes.IsEmpty)
            return;
        var existing = KernelTables.Routes(socket);
        foreach (var route in slave.DisplacedRoutes)
        {
            if (KernelTables.FindLink(socket, route.Device!.Value)?.Link.Index is not { } device)
                continue;
            if (existing.Exists(r => r.LinkIndex == device && r.Route.Key == route.Key))
            {
                Add(
                    (ref writer, sequence) => RouteMessages.Delete(ref writer, sequence, route, device),
                    KernelText.DeleteRoute(route, slave.Sandbox)
                );
            }
        }
    }

    /// <summary>Sends all requests and returns the first error. The kernel continues after a failed request.</summary>
    public KernelFault? Run()
    {
        if (_steps.Count == 0)
            return null;
        var failures = socket.Batch([.. _steps.Select(s => s.Request)]);

        // Network policy can add the same qdisc concurrently.
        for (var n = 0; n < failures.Length; n++)
        {
            if (failures[n]?.Errno == Errno.EEXIST && _steps[n].Words == KernelText.AddIngress(slave))
                failures[n] = null;
        }

        var first = Array.FindIndex(failures, f => f is not null);
        if (first < 0)
            return null;
        var failure = failures[first]!.Value;
        if (
            failure.Errno == Errno.EEXIST
            && slave.Routes.FirstOrDefault(r => KernelText.AddRoute(r, slave.Sandbox) == _steps[first].Words)
                is { } route
        )
        {
            return KernelText.RouteExistsFault(route, FindConflictingRoute(route), slave.Sandbox);
        }

        if (failure.Errno == Errno.ENOENT && KernelText.GetLimitCommands(slave).Contains(_steps[first].Words))
            return KernelText.LimitsUnsupportedFault(_steps[first].Words, failure.Detail);

        // The rename is the only step that can fail with EEXIST without the kernel giving details.
        if (failure is { Errno: Errno.EEXIST, Detail: null } && _steps[first].Words == KernelText.MarkSlave(slave))
            failure = failure with { Detail = $"link {slave.Name} already exists in {slave.Sandbox.Path}" };
        return failure.ToFault(_steps[first].Words);
    }

    private Route? FindConflictingRoute(Route route)
    {
        var existing = KernelTables.Routes(socket, anyTable: true).Find(r => r.Route.Key == route.Key);
        return existing?.ToRoute(KernelTables.Links(socket).Find(l => l.Link.Index == existing.LinkIndex)?.Link.Name);
    }

    private void Add(Request request, string command) => _steps.Add((request, command));

    private int GetLinkIndex(Route route) =>
        route.Device switch
        {
            null => 0,
            { } name when name == slave.Name => index,
            { } other => KernelTables.FindLink(socket, other)?.Link.Index
                ?? throw new NetlinkException(
                    Errno.Fault(Errno.ENODEV, KernelText.AddRoute(route, slave.Sandbox), $"link {other} not found")
                ),
        };
}

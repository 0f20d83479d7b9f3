using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Netlink.Addresses;
using IpvlanActors.Netlink.Routes;
using IpvlanActors.Netlink.Sockets;
using IpvlanActors.Netlink.Traffic;
using IpvlanActors.Netlink.Uapi;

namespace IpvlanActors.Netlink.Links;

/// <summary>Collects the requests that configure a slave in its sandbox and sends them in one system call.</summary>
internal sealed class SlaveSteps(Slave slave, int index, NetlinkSocket socket)
{
    private readonly List<(Request Request, string Words)> _steps = [];

    public void Mark() =>
        Change(new(slave.Name, slave.Alias, slave.Mtu, Announces: slave.HasNeighbours), KernelText.MarkSlave(slave));

    public void Change(LinkChange change, string words) =>
        Add((ref writer, sequence) => LinkRequests.Change(ref writer, sequence, index, change), words);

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

    public void Add(IEnumerable<Route> routes)
    {
        foreach (var route in routes)
        {
            var device = DeviceOf(route);
            Add(
                (ref writer, sequence) => RouteMessages.Add(ref writer, sequence, route, device),
                KernelText.AddRoute(route, slave.Sandbox)
            );
        }
    }

    /// <summary>Adds missing bandwidth limits, replacing any conflicting qdisc or filter.</summary>
    public void Limit()
    {
        if (slave.Bandwidth is not { } wanted)
            return;
        var limits = new LinkLimits(socket);
        var there = limits.Of(index);
        if (!new Bandwidth(null, wanted.Egress).IsKeptBy(there))
        {
            Add(
                (ref writer, sequence) => TbfMessages.Replace(ref writer, sequence, index, wanted.Egress!.Value),
                KernelText.LimitEgress(slave)
            );
        }

        if (new Bandwidth(wanted.Ingress, null).IsKeptBy(there))
            return;
        if (limits.HasIngress(index))
        {
            socket.Execute((ref writer, sequence) => PoliceMessages.Delete(ref writer, sequence, index));
        }
        else
        {
            Add(
                (ref writer, sequence) => FilterMessages.AddRoom(ref writer, sequence, index, "ingress"),
                KernelText.AddIngress(slave)
            );
        }

        Add(
            (ref writer, sequence) => PoliceMessages.Add(ref writer, sequence, index, wanted.Ingress!.Value),
            KernelText.LimitIngress(slave)
        );
    }

    /// <summary>Deletes the routes through other links that this slave's routes replace, if they exist.</summary>
    public void Displace()
    {
        if (slave.Displaced.IsEmpty)
            return;
        var there = Tables.Routes(socket);
        foreach (var route in slave.Displaced)
        {
            if (Tables.Find(socket, route.Device!.Value)?.Link.Index is not { } device)
                continue;
            if (there.Exists(r => r.LinkIndex == device && r.Route.Key == route.Key))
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
            return KernelText.IsTaken(route, InTheWayOf(route), slave.Sandbox);
        }

        if (failure.Errno == Errno.ENOENT && KernelText.LimitsOf(slave).Contains(_steps[first].Words))
            return KernelText.LacksLimits(_steps[first].Words, failure.Detail);

        // The rename is the only step that can fail with EEXIST without the kernel giving details.
        if (failure is { Errno: Errno.EEXIST, Detail: null } && _steps[first].Words == KernelText.MarkSlave(slave))
            failure = failure with { Detail = $"link {slave.Name} already exists in {slave.Sandbox.Path}" };
        return failure.ToFault(_steps[first].Words);
    }

    private Route? InTheWayOf(Route route)
    {
        var there = Tables.Routes(socket, anyTable: true).Find(r => r.Route.Key == route.Key);
        return there?.ToRoute(Tables.Links(socket).Find(l => l.Link.Index == there.LinkIndex)?.Link.Name);
    }

    private void Add(Request request, string words) => _steps.Add((request, words));

    private int DeviceOf(Route route) =>
        route.Device switch
        {
            null => 0,
            { } name when name == slave.Name => index,
            { } other => Tables.Find(socket, other)?.Link.Index
                ?? throw new NetlinkException(
                    Errno.Fault(Errno.ENODEV, KernelText.AddRoute(route, slave.Sandbox), $"link {other} not found")
                ),
        };
}

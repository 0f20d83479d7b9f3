using IpvlanActors.Domain.Kernel;

namespace IpvlanActors.Testing.Internal;

/// <summary>
/// Validation and side effects of operations, as measured on Linux 6.1. tests/lab/Kernel checks the real kernel.
/// </summary>
public sealed partial class FakeKernel
{
    private KernelFault? Create(CreateDummy op)
    {
        if (Find(op.Name) is not null)
            return Errno.Fault(Errno.EEXIST, KernelText.Format(op));
        _links.Add(
            new(_nextIndex++, op.Name.Value)
            {
                Kind = "dummy",
                Alias = op.Alias,
                Up = true,
            }
        );
        Change(KernelChanges.Links, KernelText.Format(op));
        return null;
    }

    private KernelFault? Create(CreateVlan op)
    {
        if (Find(op.Base) is not { } baseLink)
            return Errno.Fault(Errno.ENODEV, KernelText.Format(op), $"link {op.Base} not found");
        if (Find(op.Name) is not null)
            return Errno.Fault(Errno.EEXIST, KernelText.Format(op));
        if (baseLink.IsLoopback)
            return Errno.Fault(Errno.EOPNOTSUPP, KernelText.Format(op), "8021q: VLANs not supported on device.");
        if (_links.Exists(l => l.ParentIndex == baseLink.Index && l.Vlan == op.Id))
            return Errno.Fault(Errno.EEXIST, KernelText.Format(op), "8021q: VLAN device already exists.");
        if (!baseLink.Up)
            return Errno.Fault(Errno.ENETDOWN, $"ip link set {op.Name} up");
        _links.Add(
            new(_nextIndex++, op.Name.Value)
            {
                Kind = "vlan",
                Alias = op.Alias,
                Up = true,
                ParentIndex = baseLink.Index,
                Vlan = op.Id,
                Mtu = baseLink.Mtu,
                Running = baseLink.Running,
            }
        );
        Change(KernelChanges.Links, KernelText.Format(op));
        return null;
    }

    private KernelFault? Create(CreateRuntimeLink op)
    {
        if (Find(op.Slave.Parent) is not { } parent)
            return Errno.Fault(Errno.ENODEV, KernelText.Format(op), $"link {op.Slave.Parent} not found");
        if (Find(op.Slave.Name) is { } existing)
        {
            existing.Alias = op.Slave.Alias;
            return null;
        }

        _links.Add(
            new(_nextIndex++, op.Slave.Name.Value)
            {
                Kind = op.Slave.Type.Kind,
                Mac = op.Slave.Spec.Mac ?? "",
                Alias = op.Slave.Alias,
                ParentIndex = parent.Index,
                Mtu = op.Slave.Mtu ?? parent.Mtu,
                SharedMode = op.Slave.Type.SharedMode,
            }
        );
        Change(KernelChanges.Links, KernelText.Format(op));
        return null;
    }

    private KernelFault? SetUp(SetLinkUp op)
    {
        if (Find(op.Name) is not { } link)
            return Errno.Fault(Errno.ENODEV, KernelText.Format(op));
        if (link.Kind == "vlan" && _links.Find(l => l.Index == link.ParentIndex) is { Up: false })
            return Errno.Fault(Errno.ENETDOWN, KernelText.Format(op));
        link.Up = true;
        Change(KernelChanges.Links, KernelText.Format(op));
        return null;
    }

    private KernelFault? Set(SetTunnels op)
    {
        _tunnels = op.Tunnels;
        Change(KernelChanges.Links, KernelText.Format(op));
        return null;
    }

    private KernelFault? SetMtu(SetLinkMtu op)
    {
        if (Find(op.Name) is not { } link)
            return Errno.Fault(Errno.ENODEV, KernelText.Format(op));
        if (link.Kind == "vlan" && _links.Find(l => l.Index == link.ParentIndex)?.Mtu < op.Mtu)
            return Errno.Fault(Errno.ERANGE, KernelText.Format(op));
        SetMtu(link, op.Mtu);
        Change(KernelChanges.Links, KernelText.Format(op));
        return null;
    }

    /// <summary>
    /// Sets the MTU. Slaves follow any change (ipvlan_device_event), VLANs only a decrease (vlan_device_event).
    /// </summary>
    private void SetMtu(FakeLink link, int mtu)
    {
        link.Mtu = mtu;
        foreach (var slave in GetSlaves(link.Index))
            slave.Mtu = mtu;
        foreach (var vlan in _links.Where(l => l.Kind == "vlan" && l.ParentIndex == link.Index && l.Mtu > mtu))
            SetMtu(vlan, mtu);
    }

    private KernelFault? Delete(DeleteLink op)
    {
        if (Find(op.Name) is not { } link)
            return Errno.Fault(Errno.ENODEV, KernelText.Format(op));
        if (link.Alias != op.Alias)
        {
            return Errno.Fault(
                Errno.EEXIST,
                KernelText.Format(op),
                $"the link has another owner: its alias is '{link.Alias}', expected '{op.Alias}'"
            );
        }

        var users = new VlanUsers(
            _links.Select(l => l.Observed()),
            _links.SelectMany(l => l.Addresses.Select(a => new ObservedAddress(l.Index, a))),
            GetSlaves(link.Index).Where(IsUnmanaged).Select(l => l.Observed())
        );
        if (link.Kind == "vlan" && users.IsShared(link.Observed()))
            link.Alias = "";
        else
            Destroy(link);
        Change(KernelChanges.Links, KernelText.Format(op));
        return null;
    }

    private KernelFault? Add(AddRoute op)
    {
        var fault = Check(
            op.Route,
            op.Route.Device is { } device ? Find(device) : null,
            _routes,
            KernelText.Format(op)
        );
        if (fault is not null)
            return fault;
        _routes.Add(op.Route);
        Change(KernelChanges.Routes, KernelText.Format(op));
        return null;
    }

    private KernelFault? Delete(DeleteRoute op)
    {
        var index = _routes.FindIndex(r =>
            r.Key == op.Route.Key && r.Protocol == op.Route.Protocol && r.Kind == op.Route.Kind
        );
        if (index < 0)
            return Errno.Fault(Errno.ESRCH, KernelText.Format(op));
        _routes.RemoveAt(index);
        Change(KernelChanges.Routes, KernelText.Format(op));
        return null;
    }

    private static KernelFault? Check(Route route, FakeLink? device, List<Route> table, string operation)
    {
        if (route.Device is { } name && device is null)
            return Errno.Fault(Errno.ENODEV, operation, $"link {name} not found");
        if (
            route.NextHop is { } hop
            && device is not null
            && !route.OnLink
            && !IsOnLink(hop, device)
            && !HasDeviceRoute(hop, device, table)
        )
        {
            return hop.IsV4
                ? Errno.Fault(Errno.ENETUNREACH, operation, "Nexthop has invalid gateway.")
                : Errno.Fault(Errno.EHOSTUNREACH, operation);
        }

        // The kernel checks the gateway first, so an IPv4 gateway on a down link fails as not on-link.
        if (device is { Up: false })
            return Errno.Fault(Errno.ENETDOWN, operation);
        return table.Exists(r => r.Key == route.Key) ? Errno.Fault(Errno.EEXIST, operation) : null;
    }

    private static bool IsOnLink(Ip hop, FakeLink link) =>
        hop is { IsV6: true, IsLinkLocal: true } || (link.Up && link.Addresses.Exists(a => a.Prefix.Contains(hop)));

    private static bool HasDeviceRoute(Ip hop, FakeLink link, List<Route> table) =>
        table.Exists(r => r.NextHop is null && r.Device == link.Name && r.Destination.Contains(hop));

    private void SetUp(FakeLink link, bool up)
    {
        link.Up = up;
        Change(KernelChanges.Links);
        // An 802.1Q link goes up and down with its base link (vlan_device_event).
        foreach (var vlan in _links.Where(l => l.Kind == "vlan" && l.ParentIndex == link.Index).ToArray())
            SetUp(vlan, up);
        if (up)
            return;
        _routes.RemoveAll(r => r.Device == link.Name && r.Destination.Family == IpFamily.V4);
        if (_routes.RemoveAll(r => r.Device == link.Name) > 0)
            Change(KernelChanges.Routes);
        if (link.Addresses.RemoveAll(a => a.Address.IsV6) > 0)
            Change(KernelChanges.Addresses);
    }

    private void Destroy(FakeLink link)
    {
        foreach (var child in _links.Where(l => l.ParentIndex == link.Index).ToArray())
            Destroy(child);
        foreach (var sandbox in _sandboxes.Values)
        {
            foreach (var slave in sandbox.Links.Where(l => l.ParentIndex == link.Index).ToArray())
                RemoveFromSandbox(sandbox, slave);
        }

        _links.Remove(link);
        _routes.RemoveAll(r => r.Device == link.Name);
        Change(KernelChanges.Links);
    }

    private static void RemoveFromSandbox(FakeSandbox sandbox, FakeLink link)
    {
        sandbox.Links.Remove(link);
        foreach (var slave in sandbox.Links.Where(l => l.ParentIndex == link.Index).ToArray())
            RemoveFromSandbox(sandbox, slave);
        sandbox.Routes.RemoveAll(r => r.Device == link.Name);
    }

    private FakeLink? Find(LinkName name) => _links.Find(l => l.Name == name);

    private FakeSandbox? Find(Sandbox sandbox) =>
        sandbox == _host.Identity ? _host
        : _sandboxes.TryGetValue(sandbox.Path, out var found) && IsSameNamespace(found, sandbox) ? found
        : null;

    /// <summary>Finds the network namespace even if it is reachable only through another path.</summary>
    private FakeSandbox? FindAnywhere(Sandbox sandbox) =>
        Find(sandbox) ?? _sandboxes.Values.FirstOrDefault(s => IsSameNamespace(s, sandbox));

    private static bool IsSameNamespace(FakeSandbox found, Sandbox sandbox) =>
        (found.Identity.Inode, found.Identity.BootId) == (sandbox.Inode, sandbox.BootId);

    private IEnumerable<FakeLink> GetSlaves(int parent) =>
        _sandboxes.Values.SelectMany(s => s.Links).Where(l => l.Kind == "ipvlan" && l.ParentIndex == parent);
}

using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Reconciling;

namespace IpvlanActors.Testing.Internal;

/// <summary>Operations on ipvlan links, which are created atomically inside a container's namespace.</summary>
public sealed partial class FakeKernel
{
    private KernelFault? Plug(Slave slave)
    {
        var operation = KernelText.AddSlave(slave);
        if (Find(slave.Sandbox) is not { } sandbox)
            return NamespaceGoneFault(slave.Sandbox, operation);
        if (
            (slave.IsParentInSandbox ? sandbox.Links.Find(l => l.Name == slave.Parent) : Find(slave.Parent))
            is not { } parent
        )
        {
            return Errno.Fault(Errno.ENODEV, operation, KernelText.ParentNotFound(slave));
        }

        if (
            parent.IsLoopback && ParentObstacle.Find(parent.Observed(), new([], [], [], []), slave.Type) is { } obstacle
        )
        {
            return Errno.Fault(Errno.EINVAL, operation) with { Text = obstacle.ToRefusal().Text };
        }

        if (sandbox.Links.Exists(l => l.Name == slave.TemporaryName))
            return Errno.Fault(Errno.EEXIST, operation);
        if (sandbox.Links.Exists(l => l.Name == slave.Name))
        {
            return Errno.Fault(
                Errno.EEXIST,
                KernelText.MarkSlave(slave),
                $"link {slave.Name} already exists in {slave.Sandbox.Path}"
            );
        }

        var link = new FakeLink(_nextIndex++, slave.Name.Value)
        {
            Kind = slave.Type.Kind,
            Mac = slave.Spec.Mac ?? "",
            ParentIndex = parent.Index,
            Alias = slave.Alias,
            Mtu = slave.Mtu ?? parent.Mtu,
            Ipv6 = slave.HasIpv6 || slave.KeepsIpv6,
        };
        sandbox.Links.Add(link);
        List<string> lines = [operation, KernelText.MarkSlave(slave)];
        if (Complete(slave, sandbox, link, lines) is { } fault)
        {
            RemoveFromSandbox(sandbox, link);
            return fault;
        }

        // Mode and flag belong to the parent's port, so the last values written apply to all its slaves.
        foreach (var sibling in GetSlaves(parent.Index))
            sibling.SharedMode = slave.Type.SharedMode;
        Record(lines);
        Change(KernelChanges.Slaves);
        return null;
    }

    private KernelFault? Repair(Slave slave)
    {
        if (FindAnywhere(slave.Sandbox) is not { } sandbox)
            return NamespaceGoneFault(slave.Sandbox, KernelText.SlaveUp(slave));
        if (FindOwnedLink(sandbox, slave.Alias, slave.TemporaryName) is not { } link)
            return Errno.Fault(Errno.ENODEV, KernelText.SlaveUp(slave));
        if (sandbox.Links.Exists(l => l != link && l.Name == slave.Name))
        {
            return Errno.Fault(
                Errno.EEXIST,
                KernelText.MarkSlave(slave),
                $"link {slave.Name} already exists in {slave.Sandbox.Path}"
            );
        }

        List<string> lines = [];
        var mtu = slave.Mtu ?? link.Mtu;
        if (link.Name != slave.Name || link.Alias != slave.Alias || link.Mtu != mtu)
            lines.Add(KernelText.MarkSlave(slave));
        (link.Name, link.Alias, link.Mtu) = (slave.Name, slave.Alias, mtu);
        link.Ipv6 = slave.KeepsIpv6 ? link.Ipv6 : slave.HasIpv6;
        sandbox.Routes.RemoveAll(r => r.Device == link.Name && slave.Routes.Any(own => own.Key == r.Key && own != r));
        var fault = Complete(slave, sandbox, link, lines);
        Record(lines);
        return fault;
    }

    private KernelFault? Unplug(UnplugSlave op)
    {
        if (FindAnywhere(op.Sandbox) is not { } sandbox)
            return NamespaceGoneFault(op.Sandbox, KernelText.Format(op));
        sandbox.Routes.RemoveAll(DiscardRoutes.Select(op.Discards).Contains);
        if (FindOwnedLink(sandbox, op.Alias, op.TemporaryName) is not { } link)
            return Errno.Fault(Errno.ENODEV, KernelText.Format(op));
        RemoveFromSandbox(sandbox, link);
        Change(KernelChanges.Slaves, $"ip -n {KernelText.GetNamespaceName(op.Sandbox)} link del {link.Name}");
        return null;
    }

    private KernelFault? Complete(Slave slave, FakeSandbox sandbox, FakeLink link, List<string> lines)
    {
        if (slave.Spec.Bandwidth?.IsEnforcedBy(link.Bandwidth) == false)
        {
            link.Bandwidth = slave.Spec.Bandwidth;
            lines.Add($"tc dev {slave.Name} {slave.Spec.Bandwidth}");
        }

        foreach (var address in slave.Addresses.Except(link.Addresses).ToArray())
        {
            var operation = KernelText.AddAddress(slave, address);
            if (
                GetSlaves(link.ParentIndex).Any(l => l != link && l.Addresses.Exists(a => a.Address == address.Address))
            )
            {
                return Errno.Fault(Errno.EADDRINUSE, operation, "Address already assigned to an ipvlan device.");
            }
            link.Addresses.Add(address);
            lines.Add(operation);
        }

        if (!link.Up)
            lines.Add(KernelText.SlaveUp(slave));
        link.Up = true;
        foreach (var route in slave.DisplacedRoutes.Where(sandbox.Routes.Remove))
            lines.Add(KernelText.DeleteRoute(route, slave.Sandbox));
        var present = LinkDifferences.IncludeMovedRoutes(sandbox.Routes, slave);
        foreach (var route in slave.Routes.Concat(DiscardRoutes.Select(slave.Spec.Routes)).Except(present).ToArray())
        {
            var operation = KernelText.AddRoute(route, slave.Sandbox);
            var device = route.Device is { } name ? sandbox.Links.Find(l => l.Name == name) : null;
            var prepends = slave.Spec.PrependsRoutes && route.Destination.First.IsV4;
            var table = prepends ? sandbox.Routes.FindAll(r => r.Key != route.Key) : sandbox.Routes;
            if (Check(route, device, table, operation) is { } fault)
            {
                return fault.Errno == Errno.EEXIST
                    ? KernelText.RouteExistsFault(route, sandbox.Routes.Find(r => r.Key == route.Key), slave.Sandbox)
                    : fault;
            }

            sandbox.Routes.Add(route);
            lines.Add(operation);
        }

        return null;
    }

    private void Record(List<string> lines)
    {
        foreach (var line in lines)
            Change(0, line);
    }

    private static FakeLink? FindOwnedLink(FakeSandbox sandbox, string alias, LinkName temporary) =>
        sandbox.Links.Find(l => l.Alias == alias) ?? sandbox.Links.Find(l => l.Name == temporary);

    private static KernelFault NamespaceGoneFault(Sandbox sandbox, string operation) =>
        Errno.Fault(Errno.ENOENT, operation, $"namespace {sandbox.Inode} at {sandbox.Path} no longer exists");
}

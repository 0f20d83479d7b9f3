using IpvlanActors.Domain.Kernel;

namespace IpvlanActors.Testing.Internal;

public sealed partial class FakeKernel
{
    /// <summary>Adds another program's ipvlan link to a sandbox.</summary>
    public void AddForeignSlave(string path, string name, string parent, IpvlanMode mode) =>
        ApplyExternalChange(() =>
            _sandboxes[path]
                .Links.Add(
                    new(_nextIndex++, name)
                    {
                        Kind = "ipvlan",
                        ParentIndex = GetLink(parent).Index,
                        SharedMode = new(mode, IpvlanFlag.Bridge),
                    }
                )
        );

    public void SetSandboxMtu(string path, string name, int mtu) =>
        ApplyExternalChange(() => _sandboxes[path].Links.Single(l => l.Name.Value == name).Mtu = mtu);

    public ForeignLink? FindModeConflict(LinkName parent, LinkType.Ipvlan type)
    {
        lock (_lock)
        {
            var index = Find(parent)?.Index;
            return _sandboxes
                .SelectMany(s => s.Value.Links, (s, link) => (Path: s.Key, Link: link))
                .Where(s => IsUnmanaged(s.Link) && s.Link.SharedMode is not null && s.Link.ParentIndex == index)
                .Select(s => new ForeignLink(s.Link.Name, s.Path, s.Link.SharedMode!))
                .FirstOrDefault(l => l.Type != type);
        }
    }

    private KernelFault? Limit(LimitRoutes op)
    {
        if (FindAnywhere(op.Sandbox)?.Links.Find(l => l.Alias == op.Alias) is not { } link)
            return Errno.Fault(Errno.ENODEV, KernelText.Format(op));
        link.RouteMtu = op.Mtu;
        Change(0, KernelText.Format(op));
        return null;
    }

    private KernelFault? Update(UpdateSlave op)
    {
        var slave = op.Slave;
        if (FindAnywhere(slave.Sandbox) is not { } sandbox)
            return NamespaceGoneFault(slave.Sandbox, KernelText.Format(op));
        if (sandbox.Links.Find(l => l.Alias == slave.Alias) is not { } link)
            return Errno.Fault(Errno.ENODEV, KernelText.Format(op));
        link.Mtu = op.Mtu ?? link.Mtu;
        if (link.Addresses.RemoveAll(op.RemovedAddresses.Contains) > 0 && !link.Addresses.Exists(a => a.Address.IsV4))
            sandbox.Routes.RemoveAll(r => r.Device == link.Name && r.Destination.Family == IpFamily.V4);
        link.Addresses.AddRange(op.AddedAddresses);
        KernelFault? fault = null;
        foreach (var route in op.Routes.Select(r => r with { Device = link.Name }))
        {
            if (!link.Up || sandbox.Routes.Exists(r => r.Key == route.Key))
            {
                fault ??= Errno.Fault(
                    link.Up ? Errno.EEXIST : Errno.ENETDOWN,
                    KernelText.AddRoute(route, slave.Sandbox)
                );
            }
            else
            {
                sandbox.Routes.Add(route);
            }
        }

        Change(0, KernelText.Format(op));
        return fault;
    }
}

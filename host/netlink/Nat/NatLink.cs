using IpvlanActors.Domain.Nat;
using IpvlanActors.Netlink.Links;
using IpvlanActors.Netlink.Tunnels;

namespace IpvlanActors.Netlink.Nat;

/// <summary>Applies <see cref="CreateNatLink"/>. The link comes up last, so a link that is up is complete.</summary>
internal sealed class NatLink(NetlinkConnection connection, HostLinks links, ParentModeGuard guard)
{
    public KernelFault? Create(CreateNatLink op)
    {
        connection.ClearIndexCache();
        var (command, parent) = (op.ToString(), connection.IndexOf(op.Parent));
        if (parent == 0)
            return Errno.Fault(Errno.ENODEV, command, $"link {op.Parent} not found");
        var existing = KernelTables.FindLink(connection.Host, op.Name)?.Link;
        var index = existing?.Index ?? HostLinks.NewIndex();
        if (existing?.Alias != CreateNatLink.Alias && Add(op, parent, index) is { } fault)
            return new ParentInspector(connection).Explain(fault, op.Parent, op.Type);

        // The link needs IPv6 for its routes. Errors are ignored, because the kernel may lack IPv6.
        connection.Host.Execute(
            (ref writer, sequence) => TunnelLink.DisableAddressGeneration(ref writer, sequence, index)
        );
        connection.EnableIpv6(op.Name);
        var failure = connection.Host.Execute(
            (ref writer, sequence) => LinkRequests.EnableRouteLocalnet(ref writer, sequence, index)
        ) ?? connection.Host.Execute((ref writer, sequence) => LinkRequests.SetUp(ref writer, sequence, op.Name));
        return failure?.ToFault(command);
    }

    private KernelFault? Add(CreateNatLink op, int parent, int index)
    {
        if (guard.FindConflict(parent, op.Type) is { } conflict)
            return conflict.ToFault(op.Parent, op.Type);
        if (connection.IndexOf(op.Name) != 0)
            return Errno.Fault(Errno.EEXIST, op.ToString(), "another program owns a link with this name");
        return links.Create(
            index,
            op.Name,
            CreateNatLink.Alias,
            op.ToString(),
            (ref writer, sequence) => LinkRequests.CreateNatLink(ref writer, sequence, index, parent, op),
            bringUp: false
        );
    }
}

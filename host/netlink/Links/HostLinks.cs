using IpvlanActors.Netlink.Addresses;

namespace IpvlanActors.Netlink.Links;

/// <summary>Manages dummy, 802.1q and ipvlan links in the host's namespace.</summary>
internal sealed class HostLinks(NetlinkConnection connection, ParentModeGuard guard)
{
    /// <summary>
    /// The start of the 2^30 interface indexes that we assign. The kernel assigns its own sequentially from 1 and does
    /// not reach this range.
    /// </summary>
    private const int FirstIndex = 1 << 30;

    public static int NewIndex() => FirstIndex + Random.Shared.Next(FirstIndex - 1);

    public KernelFault? Create(CreateDummy op)
    {
        var index = NewIndex();
        return Create(index, op.Name, op.Alias, KernelText.Format(op), (ref writer, sequence) =>
            LinkRequests.CreateDummy(ref writer, sequence, index, op.Name)
        );
    }

    public KernelFault? Create(CreateVlan op)
    {
        var baseIndex = connection.IndexOf(op.Base);
        if (baseIndex == 0)
            return Errno.Fault(Errno.ENODEV, KernelText.Format(op), $"link {op.Base} not found");
        var index = NewIndex();
        Request create = (ref writer, sequence) =>
            LinkRequests.CreateVlan(ref writer, sequence, index, baseIndex, (op.Name, op.Id));
        var fault = Create(index, op.Name, op.Alias, KernelText.Format(op), create, bringUp: !op.IgnoresRouters);
        if (fault is not null || !op.IgnoresRouters)
            return fault;
        connection.DisableAcceptRa(op.Name); // while the link is down, so that no advertisement arrives first
        return SetUp(new(op.Name));
    }

    /// <summary>
    /// Creates a link for a container runtime and sets its alias in one system call. Addressing the link by name is
    /// safe, because only ipvland uses such names. The kernel chooses the interface index, which the container sees.
    /// </summary>
    public KernelFault? Create(CreateRuntimeLink op)
    {
        var (slave, command) = (op.Slave, KernelText.Format(op));
        var parent = connection.IndexOf(slave.Parent);
        if (parent == 0)
            return Errno.Fault(Errno.ENODEV, command, $"link {slave.Parent} not found");
        if (guard.Check(slave.Network, slave.Parent, slave.Type) is { } conflict)
            return conflict;
        var failures = connection.Host.Batch(
            (ref writer, sequence) => LinkRequests.CreateRuntimeLink(ref writer, sequence, parent, slave),
            (ref writer, sequence) => LinkRequests.SetAlias(ref writer, sequence, slave.Name, slave.Alias)
        );
        if (failures[0] is { Errno: Errno.EEXIST } && failures[1] is null)
            return null; // the link already existed and now has our alias
        return failures[0] is { } failure
            ? new ParentInspector(connection).Explain(failure.ToFault(command), slave.Parent, slave.Type)
            : failures[1]?.ToFault(command);
    }

    /// <summary>
    /// Creates a link, then sets its alias, which the kernel does not accept at creation. Both requests share one
    /// system call, so SIGKILL cannot separate them. The alias request addresses the link by a preassigned index. By
    /// name, it could tag and bring up another program's link with the same name.
    /// </summary>
    /// <param name="index">The <see cref="NewIndex"/> that <paramref name="create"/> requests.</param>
    public KernelFault? Create(
        int index,
        LinkName name,
        string alias,
        string command,
        Request create,
        bool bringUp = true
    )
    {
        var failures = connection.Host.Batch(create, (ref writer, sequence) =>
            LinkRequests.Change(ref writer, sequence, index, new LinkChange(Alias: alias, Up: bringUp ? true : null))
        );
        if (failures is [null, null])
            return null;
        if (failures[0] is not { IsReplyLost: false })
            connection.Host.Execute((ref writer, sequence) => LinkRequests.Delete(ref writer, sequence, index));
        return failures[0]?.ToFault(command) ?? failures[1]!.Value.ToFault($"ip link set {name} up");
    }

    public KernelFault? SetUp(SetLinkUp op) =>
        connection
            .Host.Execute((ref writer, sequence) => LinkRequests.SetUp(ref writer, sequence, op.Name))
            ?.ToFault(KernelText.Format(op));

    public KernelFault? SetMtu(SetLinkMtu op) =>
        connection
            .Host.Execute((ref writer, sequence) => LinkRequests.SetMtu(ref writer, sequence, op.Name, op.Mtu))
            ?.ToFault(KernelText.Format(op));

    /// <summary>
    /// Deletes links that have the expected alias. A VLAN that another program uses only loses the alias, so that
    /// ipvland no longer owns it.
    /// </summary>
    public void Delete(ReadOnlySpan<KernelOp> ops, Span<KernelFault?> results)
    {
        var owned = new List<(int Slot, ObservedLink Link)>();
        for (var i = 0; i < ops.Length; i++)
        {
            var op = (DeleteLink)ops[i];
            var link = KernelTables.FindLink(connection.Host, op.Name)?.Link;
            results[i] = CheckOwnership(link, op);
            if (results[i] is null)
                owned.Add((i, link!));
        }

        var shared = FindSharedVlans([.. owned.Select(o => o.Link).Where(l => l.Kind == "vlan")]);
        using var socket = connection.OpenInHost(NetlinkConnection.ReceiveBuffer);
        var removal = new LinkRemoval(socket);
        foreach (var (slot, link) in owned)
        {
            if (shared.Contains(link.Index))
                results[slot] = Release(link);
            else
                removal.Add(slot, link.Index, KernelText.Format(ops[slot]));
        }

        removal.Run(results);
    }

    /// <summary>Returns the indexes of the VLANs that other programs use. Searches the namespaces once.</summary>
    private HashSet<int> FindSharedVlans(List<ObservedLink> vlans)
    {
        if (vlans.Count == 0)
            return [];
        var links = KernelTables.Links(connection.Host).Where(l => l.ParentNamespace is null).Select(l => l.Link);
        var addresses = connection.Host.Dump<ObservedAddress>(
            "ip addr show",
            (ref writer, sequence) => AddressMessages.Dump(ref writer, sequence, 0),
            AddressMessages.TryParseConfigured
        );
        var users = new VlanUsers(links, addresses, guard.FindForeignLinks([.. vlans.Select(v => v.Index)]));
        return [.. vlans.Where(users.IsShared).Select(v => v.Index)];
    }

    private KernelFault? Release(ObservedLink link) =>
        connection
            .Host.Execute(
                (ref writer, sequence) => LinkRequests.Change(ref writer, sequence, link.Index, new(Alias: ""))
            )
            ?.ToFault($"ip link set {link.Name} alias ''");

    private static KernelFault? CheckOwnership(ObservedLink? link, DeleteLink op) =>
        link switch
        {
            null => Errno.Fault(Errno.ENODEV, KernelText.Format(op)),
            _ when link.Alias != op.Alias => Errno.Fault(
                Errno.EEXIST,
                KernelText.Format(op),
                $"the link has another owner: its alias is '{link.Alias}', expected '{op.Alias}'"
            ),
            _ => null,
        };
}

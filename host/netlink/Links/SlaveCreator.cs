using IpvlanActors.Netlink.Namespaces;

namespace IpvlanActors.Netlink.Links;

/// <summary>
/// Creates containers' links. One system call in the host namespace creates a whole batch directly in the
/// containers' namespaces, then one call in each configures the link. A link that cannot be configured is deleted. If
/// the parent link is inside the container, the create request is also sent from there.
/// </summary>
internal sealed class SlaveCreator(NetlinkConnection connection, ParentModeGuard guard)
{
    /// <summary>The batch size. Each pending creation holds two file descriptors.</summary>
    private const int MaxBatchSize = 64;

    public void Plug(ReadOnlySpan<KernelOp> ops, Span<KernelFault?> results)
    {
        while (ops.Length > 0)
        {
            var count = Math.Min(MaxBatchSize, ops.Length);
            PlugBatch(ops[..count], results[..count]);
            ops = ops[count..];
            results = results[count..];
        }
    }

    private void PlugBatch(ReadOnlySpan<KernelOp> ops, Span<KernelFault?> results)
    {
        var creations = new List<PendingSlave>(ops.Length);
        try
        {
            for (var i = 0; i < ops.Length; i++)
                results[i] = Prepare(i, ((PlugSlave)ops[i]).Slave, creations);
            CreateAndConfigure(connection.Host, [.. creations.Where(b => !b.Slave.IsParentInSandbox)], results);
            foreach (var creation in creations.Where(b => b.Slave.IsParentInSandbox))
                CreateAndConfigure(creation.Socket, [creation], results);
        }
        finally
        {
            creations.ForEach(b => b.Dispose());
        }
    }

    /// <param name="parentSocket">A socket in the namespace of the parent links.</param>
    private void CreateAndConfigure(NetlinkSocket parentSocket, PendingSlave[] creations, Span<KernelFault?> results)
    {
        var failures = new NetlinkFailure?[creations.Length];
        parentSocket.Batch(creations, Create, failures);
        var inspector = new ParentInspector(connection);
        for (var i = 0; i < creations.Length; i++)
        {
            results[creations[i].Slot] = Finish(creations[i], failures[i], inspector);
            creations[i].Dispose();
        }
    }

    /// <summary>
    /// Checks that the container's namespace and the parent link exist. Opens a socket in the namespace before the link
    /// is created, so that a failed link can always be deleted.
    /// </summary>
    private KernelFault? Prepare(int slot, Slave slave, List<PendingSlave> creations)
    {
        var command = KernelText.AddSlave(slave);
        NetworkNamespace? sandbox = null;
        NetlinkSocket? socket = null;
        KernelFault? fault;
        try
        {
            sandbox = NetworkNamespace.Open(slave.Sandbox, command);
            socket = connection.OpenIn(sandbox);
            var parent = slave.IsParentInSandbox
                ? KernelTables.FindLink(socket, slave.Parent)?.Link.Index ?? 0
                : connection.IndexOf(slave.Parent);
            fault =
                parent == 0
                    ? Errno.Fault(Errno.ENODEV, command, KernelText.ParentNotFound(slave))
                    : CheckMode(slave, parent, socket, creations);
            if (fault is null)
            {
                creations.Add(new(slot, slave, parent, sandbox, socket));
                return null;
            }
        }
        catch (NetlinkException e)
        {
            fault = e.Fault;
        }

        socket?.Dispose();
        sandbox?.Dispose();
        return fault;
    }

    /// <summary>Rejects a link that would change the mode of another program's links.</summary>
    /// <param name="accepted">The links of this batch that have passed. Each parent is checked once.</param>
    private KernelFault? CheckMode(Slave slave, int parent, NetlinkSocket socket, List<PendingSlave> accepted)
    {
        if (slave.IsParentInSandbox)
            return ParentModeGuard.CheckInSandbox(socket, parent, slave);
        return accepted.Exists(c => c.ParentIndex == parent && !c.Slave.IsParentInSandbox)
            ? null
            : guard.Check(slave.Network, slave.Parent, slave.Type);
    }

    private static void Create(ref Wire.NetlinkWriter writer, uint sequence, in PendingSlave creation) =>
        LinkRequests.CreateSlave(ref writer, sequence, creation.ParentIndex, creation.Sandbox.Fd, creation.Slave);

    private KernelFault? Finish(PendingSlave creation, NetlinkFailure? createFailure, ParentInspector inspector)
    {
        var slave = creation.Slave;
        if (createFailure is { Errno: Errno.EEXIST })
        {
            return Errno.Fault(
                Errno.EEXIST,
                KernelText.AddSlave(slave),
                $"link {slave.TemporaryName} already exists on the host or in {slave.Sandbox.Path}"
            );
        }

        var fault = createFailure?.ToFault(KernelText.AddSlave(slave));
        if (fault is { Errno: Errno.EOPNOTSUPP } && slave.Type is LinkType.Ipvlan)
        {
            return fault with { SuggestedFix = "Run 'modprobe ipvlan', or use an L2 network with '-o link=macvlan'." };
        }

        if (createFailure is { IsReplyLost: false })
        {
            var socket = slave.IsParentInSandbox ? creation.Socket : null;
            return inspector.Explain(fault!, slave.Parent, slave.Type, socket);
        }

        fault ??= Configure(creation);
        if (fault is not null)
            RollBack(creation);
        return fault;
    }

    private KernelFault? Configure(PendingSlave creation)
    {
        try
        {
            var slave = creation.Slave;
            if (KernelTables.FindLink(creation.Socket, slave.TemporaryName) is not { } created)
                return Errno.Fault(Errno.ENODEV, KernelText.MarkSlave(slave), "the link was deleted during setup");
            creation.Index = created.Link.Index;
            // Use the temporary name, because the final name might belong to an existing link.
            connection.SetIpv6(creation.Sandbox, slave.TemporaryName, slave, created.Ipv6);
            var steps = new SlaveSteps(slave, creation.Index, creation.Socket);
            steps.ConfigureNewLink(slave.Addresses);
            return steps.Run();
        }
        catch (NetlinkException e)
        {
            return e.Fault;
        }
    }

    private static void RollBack(PendingSlave creation)
    {
        try
        {
            if (creation.Index == 0)
                creation.Index = KernelTables.FindLink(creation.Socket, creation.Slave.TemporaryName)?.Link.Index ?? 0;
            if (creation.Index != 0)
            {
                creation.Socket.Execute(
                    (ref writer, sequence) => LinkRequests.Delete(ref writer, sequence, creation.Index)
                );
            }
        }
        catch (NetlinkException)
        {
            // Report the original error. A leftover link is still identifiable by its name or alias.
        }
    }

    private sealed class PendingSlave(
        int slot,
        Slave slave,
        int parentIndex,
        NetworkNamespace sandbox,
        NetlinkSocket socket
    ) : IDisposable
    {
        public int Slot { get; } = slot;

        public Slave Slave { get; } = slave;

        public int ParentIndex { get; } = parentIndex;

        public NetworkNamespace Sandbox { get; } = sandbox;

        public NetlinkSocket Socket { get; } = socket;

        public int Index { get; set; }

        public void Dispose()
        {
            Socket.Dispose();
            Sandbox.Dispose();
        }
    }
}

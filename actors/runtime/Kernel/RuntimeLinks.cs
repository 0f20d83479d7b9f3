namespace IpvlanActors.Runtime.Kernel;

/// <summary>
/// Manages links that a container runtime moves. They are created in the host namespace and deleted from whichever
/// namespace holds them.
/// </summary>
internal static class RuntimeLinks
{
    public static async Task<OpsApplied> Create(NetlinkWorkerPool netlink, PrepareRuntimeLink request)
    {
        if (
            !request.Fresh
            && (await FindOnHost(netlink, request.Slave.Alias) is not null || await IsInSandbox(netlink, request))
        )
        {
            return new([], []);
        }
        return await netlink.Apply([new CreateRuntimeLink(request.Slave)]);
    }

    /// <summary>
    /// Deletes the link by name, which saves a scan. Falls back to the alias, because a runtime that crashed may have
    /// left the link renamed.
    /// </summary>
    public static async Task<OpsApplied> Delete(NetlinkWorkerPool netlink, UnplugEndpoint unplug)
    {
        var alias = Ownership.SlaveAlias(unplug.Network, unplug.Endpoint);
        var deleted = await netlink.Unplug([new DeleteLink(Ownership.TemporaryName(unplug.Endpoint), alias)]);
        if (deleted.Faults is [null])
            return deleted;
        if (await FindOnHost(netlink, alias) is { } name)
            return await netlink.Unplug([new DeleteLink(name, alias)]);
        var found = await netlink.Identify(unplug.Sandbox.Path);
        if (found.Sandbox is { } sandbox)
            return await netlink.Unplug([new UnplugSlave(unplug.Network, unplug.Endpoint, sandbox)]);
        // A transient failure does not prove that the namespace is gone.
        return found.Fault is { Class: FaultClass.Transient } fault ? new([], [fault]) : new([], []);
    }

    private static async Task<LinkName?> FindOnHost(NetlinkWorkerPool netlink, string alias) =>
        (await netlink.Observe([])).Links.FirstOrDefault(l => l.Alias == alias)?.Name;

    private static async Task<bool> IsInSandbox(NetlinkWorkerPool netlink, PrepareRuntimeLink request) =>
        (await netlink.Identify(request.Sandbox.Path)).Sandbox is { } sandbox
        && (await netlink.ReadSandbox(sandbox)).Slaves.Any(s => s.Link.Alias == request.Slave.Alias);
}

using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;

namespace IpvlanActors.Runtime.Kernel;

/// <summary>
/// Manages links that a container runtime moves. They are created in the host namespace and deleted from whichever
/// namespace holds them.
/// </summary>
internal static class RuntimeLinks
{
    public static async Task<OpsApplied> Make(KernelLanes lanes, MakeRuntimeLink lend)
    {
        if (!lend.Fresh && (await InHost(lanes, lend.Slave.Alias) is not null || await IsTaken(lanes, lend)))
            return new([], []);
        return await lanes.Apply([new CreateRuntimeLink(lend.Slave)]);
    }

    /// <summary>
    /// Deletes the link by name, which saves a scan. Falls back to the alias, because a runtime that crashed may have
    /// left the link renamed.
    /// </summary>
    public static async Task<OpsApplied> Delete(KernelLanes lanes, UnplugEndpoint unplug)
    {
        var alias = Ownership.SlaveAlias(unplug.Network, unplug.Endpoint);
        var deleted = await lanes.Unplug([new DeleteLink(Ownership.TemporaryName(unplug.Endpoint), alias)]);
        if (deleted.Faults is [null])
            return deleted;
        if (await InHost(lanes, alias) is { } name)
            return await lanes.Unplug([new DeleteLink(name, alias)]);
        var found = await lanes.Identify(unplug.Sandbox.Path);
        if (found.Sandbox is { } sandbox)
            return await lanes.Unplug([new UnplugSlave(unplug.Network, unplug.Endpoint, sandbox)]);
        // A transient failure does not prove that the namespace is gone.
        return found.Fault is { Class: FaultClass.Transient } fault ? new([], [fault]) : new([], []);
    }

    private static async Task<LinkName?> InHost(KernelLanes lanes, string alias) =>
        (await lanes.Observe([])).Links.FirstOrDefault(l => l.Alias == alias)?.Name;

    private static async Task<bool> IsTaken(KernelLanes lanes, MakeRuntimeLink lend) =>
        (await lanes.Identify(lend.Sandbox.Path)).Sandbox is { } sandbox
        && (await lanes.Look(sandbox)).Slaves.Any(s => s.Link.Alias == lend.Slave.Alias);
}

using IpvlanActors.Domain.Dhcp;
using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Runtime.Dhcp;

/// <summary>Removes a lost lease's address from a link, or adds a valid lease's address and routes.</summary>
internal static class LeasedLinkChange
{
    public static ChangeLink Create(HostViewStore view, EndpointState endpoint, Lease lease) =>
        new(endpoint.Endpoint, netlink => Apply(netlink, view, endpoint, lease));

    private static async Task<OpsApplied> Apply(
        NetlinkWorkerPool netlink,
        HostViewStore view,
        EndpointState endpoint,
        Lease lease
    )
    {
        var (sandbox, fault) = (endpoint.Sandbox, (KernelFault?)null);
        if (endpoint.IsHandedOver && await netlink.Identify(sandbox!.Path) is var found)
            (sandbox, fault) = (found.Sandbox, found.Fault);
        if (sandbox is null) // The container may be running, with a namespace path that the daemon cannot see.
            return new([], [fault! with { Class = FaultClass.Transient }]);
        var update = LeasedLinks.GetUpdate(endpoint, lease, await netlink.ReadSandbox(sandbox), view.Current);
        if (update is null)
            return new([], []);

        // Add the routes separately. One that another link provides is no failure, but must not hide one.
        var applied = await netlink.Apply([
            update with
            {
                Routes = [],
            },
            .. update.Routes.Select(route => new UpdateSlave(update.Slave, null, [route])),
        ]);
        return new([], [.. applied.Faults.Where((f, n) => n == 0 || f?.Class != FaultClass.Exists)]);
    }
}

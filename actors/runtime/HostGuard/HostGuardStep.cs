using IpvlanActors.Domain.HostGuard;
using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Runtime.HostGuard;

/// <summary>Keeps the table of <see cref="DesiredHostGuard"/> in step with the host's networks and tunnels.</summary>
public sealed class HostGuardStep(NodeContext node, NetlinkWorkerPool netlink) : ReconcilerStep
{
    private SetHostGuard _guard = new([]);

    /// <summary>Reads the table only if one is desired or may remain, so that other hosts load no modules.</summary>
    public override async Task Plan(ReconcilePlan plan)
    {
        var mayExist = !_guard.IsEmpty || plan.Observed.Tables.Contains(SetHostGuard.Table);
        var guard = _guard = new(DesiredHostGuard.GetSubnets(plan.View), plan.Desired.Tunnels?.Self)
        {
            HasMacvlanOnBridge = DesiredHostGuard.HasMacvlanOnBridge(plan.View, plan.Observed),
        };
        if (!mayExist && guard.IsEmpty)
            return;
        netlink.WatchTables();
        if (!await netlink.ReadAfterOps(k => k.For<IHostGuardKernel>().IsInstalled(guard)))
            plan.Add(new DesiredHostGuard(guard), []);
    }

    public override IEnumerable<KernelOp> GetNetworkOps(NetworkSpec spec)
    {
        var (view, observed) = (node.View.Current, node.ReadModels.Kernel.Current.Observed);
        if (DesiredHostGuard.IsGuarded(spec))
            _guard = _guard with { Subnets = DesiredHostGuard.GetSubnets(view) };
        else if (spec.HasOwnMacs && DesiredHostGuard.HasMacvlanOnBridge(view, observed) != _guard.HasMacvlanOnBridge)
            _guard = _guard with { HasMacvlanOnBridge = !_guard.HasMacvlanOnBridge };
        else
            return [];
        netlink.WatchTables();
        return [_guard];
    }
}

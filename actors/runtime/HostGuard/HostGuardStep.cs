using IpvlanActors.Domain.HostGuard;
using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Runtime.HostGuard;

/// <summary>Keeps the table of <see cref="DesiredHostGuard"/> in step with the networks that have been used.</summary>
public sealed class HostGuardStep(NodeContext node, NetlinkWorkerPool netlink) : ReconcilerStep
{
    private ValueList<Prefix> _subnets;

    /// <summary>Reads the table only if one is desired or may remain, so that other hosts load no modules.</summary>
    public override async Task Plan(ReconcilePlan plan)
    {
        var mayExist = !_subnets.IsEmpty || plan.Observed.Tables.Contains(SetHostGuard.Table);
        var guard = new SetHostGuard(_subnets = DesiredHostGuard.GetSubnets(plan.View));
        if (!mayExist && _subnets.IsEmpty)
            return;
        netlink.WatchTables();
        if (!await netlink.ReadAfterOps(k => k.For<IHostGuardKernel>().IsInstalled(guard)))
            plan.Add(new DesiredHostGuard(guard), []);
    }

    /// <summary>A new network needs no run, because its first join adds it.</summary>
    public override bool NeedsRun(NetworkSpec spec) => spec.Subnets.Any(s => _subnets.Contains(s.Prefix));

    /// <summary>A kernel without nftables still connects containers. The next run reports its failure.</summary>
    public override async Task<KernelFault?> Prepare(EndpointId endpoint)
    {
        var view = node.View.Current;
        if (
            view.Endpoints.GetValueOrDefault(endpoint) is { } state
            && view.Networks.GetValueOrDefault(state.Network)?.Spec is { } spec
            && DesiredHostGuard.IsGuarded(spec)
            && !spec.Subnets.All(s => _subnets.Contains(s.Prefix))
        )
        {
            netlink.WatchTables();
            await netlink.Apply([new SetHostGuard(_subnets = DesiredHostGuard.GetSubnets(view))]);
        }

        return null;
    }
}

using System.Diagnostics;
using IpvlanActors.Domain.Routes;
using IpvlanActors.Runtime.Telemetry;

namespace IpvlanActors.Runtime.Kernel;

/// <summary>One reconciliation run: compares desired and observed state and applies the difference.</summary>
/// <param name="peerRoutes">The routes to peers. Installed routes are kept until these are known.</param>
/// <param name="repairs">Endpoints whose link must be restored even if it was changed inside the container.</param>
/// <param name="scan">The scan that selects the containers to read, or null to read all.</param>
internal sealed class ReconcileRun(
    NetlinkWorkerPool netlink,
    NodeContext node,
    ILoggingAdapter log,
    PeerRouteTable peerRoutes,
    LinkRequests links,
    ReconcilerSteps steps,
    ImmutableHashSet<EndpointId> repairs,
    ContainerScan? scan
)
{
    /// <summary>Endpoints whose links are being deleted, but that the journal still shows as connected.</summary>
    private readonly ImmutableHashSet<EndpointId> _leaving = links.GetLeavingEndpoints();

    public async Task<KernelReport> Run(bool withSandboxes, ChangeBackoff backoff, ITimeProvider clock)
    {
        var startedAt = Stopwatch.GetTimestamp();
        var report = await Reconcile(withSandboxes, backoff, clock);
        Instruments.RecordReconcile(report.Writes, Stopwatch.GetElapsedTime(startedAt));
        if (report.Writes > 0)
            log.Info("reconciled: {Writes} applied, {Failed} failed", report.Writes, report.Failed.Length);
        foreach (var (op, fault) in report.Failed.Except(node.ReadModels.Kernel.Current.Failed))
            log.Warning("kernel operation {Op} failed: {Fault}", op.GetType().Name, fault.Text);
        return report;
    }

    private async Task<KernelReport> Reconcile(bool withSandboxes, ChangeBackoff backoff, ITimeProvider clock)
    {
        var (destroyed, stale, previous) = (
            node.ReadModels.Kernel.Current.DestroyedSandboxes,
            node.ReadModels.Kernel.Current.Stale,
            node.View.Current
        );
        var observed = await netlink.Observe(withSandboxes ? [.. GetSandboxesToRead(previous, destroyed)] : []);
        if (withSandboxes)
            stale ??= previous.Host.MustConfirm ? StaleEndpoints.Find(previous, observed.Sandboxes) : [];
        var plan = await Plan(observed, withSandboxes, stale ?? []);
        foreach (var step in steps.All)
        {
            if (await step.Migrate(plan))
                return await Reconcile(withSandboxes, backoff, clock);
        }

        var (view, desired) = (plan.View, plan.Desired);
        var delta = KernelDelta.Between(desired, plan.Observed);
        if (withSandboxes)
            delta = await AddRuntimeLinks(delta, desired, view, plan.Observed);
        if (desired.Orphans.OutliveJournal(view, node.ReadModels.Catalogue.Current))
            delta = delta with { Ops = delta.Ops.RemoveAll(op => op is not UnplugSlave) };

        var (ops, deferred) = backoff.Select(delta.Ops, clock.Now);
        var failed = new List<(KernelOp Op, KernelFault Fault)>();
        observed = await Execute(ops, plan.Observed, failed);
        failed.ForEach(f => backoff.RecordFailure(f.Op, f.Fault));
        var report = new KernelReport(
            observed,
            withSandboxes ? delta.Problems : [.. delta.Problems, .. GetRetainedProblems(view)],
            [.. failed, .. deferred],
            ops.Length
        )
        {
            VanishedEndpoints = delta.Gone,
            Orphans = desired.Orphans,
            IsScanComplete = true,
            Stale = stale,
            DestroyedSandboxes = withSandboxes ? GetDestroyedSandboxes(view, destroyed, observed, delta) : destroyed,
            ShadowedRoutes = withSandboxes
                ? await FindShadowedRoutes(desired.Routes)
                : node.ReadModels.Kernel.Current.ShadowedRoutes,
            Differences = node.ReadModels.Kernel.Current.Differences,
        };
        return withSandboxes ? RecordContainerLinks(report, delta, view) : report;
    }

    /// <summary>Derives the desired state, and completes the observed one.</summary>
    private async Task<ReconcilePlan> Plan(
        ObservedKernel observed,
        bool withSandboxes,
        ImmutableHashSet<EndpointId> stale
    )
    {
        var found = await OrphanScanner.Scan(netlink, node, observed.Sandboxes, withSandboxes);

        // Read the journaled state after the kernel state, so that every newly created link has a known endpoint.
        var view = node.View.Current;
        observed = observed with
        {
            Sandboxes = [.. observed.Sandboxes, .. OrphanScanner.ExcludeKnownLinks(found, view)],
            Tables = withSandboxes ? await netlink.ListTables() : [],
        };
        var installed = observed.Routes.Where(r => r.Metric == Ownership.PeerMetric);
        var toLoans = await netlink.FindLoanRoutes(node.ReadModels.Routes.Current, observed);
        var toPeers = (peerRoutes.ActiveRoutes ?? installed).Concat(toLoans);
        var inodes = observed.Sandboxes.Select(s => s.Sandbox.Inode).ToHashSet();
        var desired = DesiredKernel.From(view, toPeers, node.Fabric, inodes);
        var toBlocklessHosts = RemoteHostRoutes.SelectWithoutBlocks(
            node.ReadModels.Routes.Current.HostRoutes ?? RemoteHostRoutes.GetInstalled(observed),
            peerRoutes.All ?? installed,
            view
        );
        var plan = new ReconcilePlan(view, withSandboxes, _leaving, toPeers)
        {
            Observed = observed,
            Desired = desired with
            {
                Tunnels = DesiredKernel
                    .GetTunnels(node.Fabric, (peerRoutes.All ?? installed).Concat(toBlocklessHosts), view)
                    ?.WithHostAddresses(observed),
                Slaves =
                [
                    .. desired
                        .Slaves.Where(s => !_leaving.Contains(s.Endpoint) && !stale.Contains(s.Endpoint))
                        .Select(s => steps.WithRouteMtu(s, view, observed)),
                ],
                Configured = links.Configured,
                EndpointsToRepair = desired.EndpointsToRepair.Union(repairs),
                Orphans = await OrphanScanner.FindOrphans(observed.Sandboxes, node, view, withSandboxes),
            },
        };
        foreach (var step in steps.All)
            await step.Plan(plan);
        desired = plan.Desired with { Routes = node.Announcements.Apply(plan.Desired.Routes) };
        var toHosts = GetRemoteHostRoutes(desired, plan.Observed).Concat(toBlocklessHosts);
        return plan with { Desired = PolicyRouting.AddTo(desired, view, plan.Observed, toHosts) };
    }

    /// <summary>Applies the operations by stage, and returns the observed state that follows the setup.</summary>
    private async Task<ObservedKernel> Execute(
        ImmutableArray<KernelOp> ops,
        ObservedKernel observed,
        List<(KernelOp Op, KernelFault Fault)> failed
    )
    {
        var setup = ops.Length - ops.Reverse().TakeWhile(o => o.GetStage() != KernelStage.Setup).Count();
        if (setup > 0)
        {
            // Joins and advertisements depend on the result, which may include a new parent.
            await Apply(ops.Take(setup), netlink.Apply, failed);
            var after = await netlink.Observe([]);
            observed = steps.All.Aggregate(observed with { Links = after.Links }, (all, s) => s.Refresh(all, after));
        }

        var changes = ops.Skip(setup).Where(o => o is not (UnplugSlave or DeleteLink));
        await ApplyChanges([.. changes.Where(o => o.GetStage() == KernelStage.Change)], observed, failed);
        await Apply(ops.Where(o => o is UnplugSlave), netlink.Unplug, failed);
        await Apply(ops.Where(o => o.GetStage() == KernelStage.Teardown), netlink.Apply, failed);
        await Apply(ops.Where(o => o is DeleteLink), netlink.Unplug, failed);
        return observed;
    }

    /// <summary>Creates or repairs a container's link only once every step is prepared for it.</summary>
    private async Task ApplyChanges(
        List<KernelOp> ops,
        ObservedKernel observed,
        List<(KernelOp Op, KernelFault Fault)> failed
    )
    {
        var guarded = ops.FindAll(op => op is PlugSlave or RepairSlave);
        foreach (var op in guarded)
        {
            var slave = GetSlave(op)!;
            var fault = steps.Check(slave.Network, observed) ?? await steps.Run(s => s.Prepare(slave.Endpoint));
            if (fault is not null && ops.Remove(op))
                failed.Add((op, fault));
        }

        await Apply(ops, netlink.Apply, failed);

        // A feature's own health conditions report a failure of these.
        foreach (var op in guarded)
            await steps.Run(s => s.Complete(GetSlave(op)!.Endpoint, verifies: false));
        foreach (var endpoint in repairs)
            await steps.Run(s => s.Complete(endpoint, verifies: true));
    }

    /// <summary>Skips hosts whose tunnel is not in use because a routing daemon has a route to their blocks.</summary>
    private IEnumerable<Route> GetRemoteHostRoutes(DesiredKernel desired, ObservedKernel observed)
    {
        var shadowed = node.ReadModels.Kernel.Current.ShadowedRoutes;
        return RemoteHostRoutes.Create(
            desired.Routes.Where(r => r.Tunnel is not null && !shadowed.ContainsKey(r.Destination)),
            node.ReadModels.Routes.Current.Advertised.Select(a => a.Verdict),
            observed.Routes
        );
    }

    /// <summary>Adds the operations and problems of links that a container runtime has moved.</summary>
    private async Task<KernelDelta> AddRuntimeLinks(
        KernelDelta delta,
        DesiredKernel desired,
        HostView view,
        ObservedKernel observed
    )
    {
        var expected = desired.RuntimeLinks.Where(l => !_leaving.Contains(l.Endpoint));
        var (ops, problems) = await links.RuntimeLinks.Check(
            expected,
            repairs,
            desired.EndpointsToRepair,
            scan,
            view,
            observed
        );
        // A problem of the whole network, such as a missing parent, already explains the missing links.
        var explained = delta.Problems.Where(p => p.Endpoint is null).SelectMany(p => p.Networks).ToHashSet();
        return delta with
        {
            Ops = [.. delta.Ops, .. ops],
            Problems = [.. delta.Problems, .. problems.Where(p => !explained.Overlaps(p.Networks))],
        };
    }

    /// <summary>
    /// Records what the containers' links were given and how they differ. An update or requested repair that conflicts
    /// with a container's own configuration is not a failure of the host, and is not retried.
    /// </summary>
    private KernelReport RecordContainerLinks(KernelReport report, KernelDelta delta, HostView view)
    {
        var abandoned = report.Failed.Where(IsAbandoned).ToList();
        foreach (var (op, fault) in abandoned)
            log.Warning("the link of endpoint {Endpoint} was not changed: {Fault}", GetSlave(op)!.Endpoint, fault.Text);
        var failed = report.Failed.RemoveRange(abandoned);
        var pending = failed.Select(f => f.Op).OfType<UpdateSlave>().Select(o => o.Slave.Endpoint).ToHashSet();
        var handled = delta.Slaves.Select(s => s.Slave).Where(s => !pending.Contains(s.Endpoint));
        links.Configured = links.Configured.AfterScan(handled, view, scan is null ? report.Observed.Links : scan.Links);

        var repairFaults = report
            .Failed.Where(f => GetSlave(f.Op) is { } slave && repairs.Contains(slave.Endpoint))
            .ToImmutableDictionary(f => GetSlave(f.Op)!.Endpoint, f => f.Fault);
        var read = report.Observed.Sandboxes.Select(s => s.Sandbox).ToHashSet();
        var retained = report.Differences.Where(d =>
            repairFaults.ContainsKey(d.Key)
            || (view.Endpoints.GetValueOrDefault(d.Key) is { IsJoined: true } e && !read.Contains(e.Sandbox!))
        );
        return report with
        {
            Failed = failed,
            RepairFaults = repairFaults,
            Differences = delta
                .Slaves.Where(s => !s.Differences.IsEmpty)
                .ToImmutableDictionary(s => s.Slave.Endpoint, s => s.Description)
                .SetItems(retained),
        };
    }

    private bool IsAbandoned((KernelOp Op, KernelFault Fault) failure) =>
        failure switch
        {
            (UpdateSlave, var fault) => fault.Class != FaultClass.Transient,
            (RepairSlave repair, _) => repairs.Contains(repair.Slave.Endpoint),
            _ => false,
        };

    private static Slave? GetSlave(KernelOp op) =>
        op switch
        {
            PlugSlave plug => plug.Slave,
            RepairSlave repair => repair.Slave,
            UpdateSlave update => update.Slave,
            _ => null,
        };

    /// <summary>
    /// Finds our routes that another kernel route overrides. Checks routes to peers, and routes to this host's address
    /// blocks, which another host may also advertise.
    /// </summary>
    private async Task<ImmutableDictionary<Prefix, ShadowedRoute>> FindShadowedRoutes(IEnumerable<Route> desired) =>
        (
            await netlink.FindShadowedRoutes(
                desired.Where(r => r is { Table: 0, Metric: Ownership.PeerMetric or Ownership.BlockUnreachableMetric })
            )
        )
            .DistinctBy(o => o.OwnRoute.Destination) // a block changing owner may briefly have both routes
            .ToImmutableDictionary(o => o.OwnRoute.Destination);

    /// <summary>
    /// Returns the problems that the last scan of containers found, including links that could not be created, for
    /// endpoints still connected.
    /// </summary>
    private IEnumerable<KernelProblem> GetRetainedProblems(HostView view)
    {
        var last = node.ReadModels.Kernel.Current;
        var missingLinks = last.Failed.Select(f =>
            f.Op is PlugSlave(var slave)
                ? new KernelProblem([slave.Network], f.Fault.Text) { Endpoint = slave.Endpoint }
                : null
        );
        return last
            .Problems.Concat(missingLinks.OfType<KernelProblem>())
            .Where(p => p.Endpoint is { } endpoint && view.Endpoints.GetValueOrDefault(endpoint) is { IsJoined: true });
    }

    /// <summary>Includes the containers that had a problem, because this run's report replaces the last.</summary>
    private IEnumerable<Sandbox> GetSandboxesToRead(HostView view, ImmutableHashSet<Sandbox> destroyed)
    {
        var last = node.ReadModels.Kernel.Current;
        var others = last
            .Problems.Select(p => p.Endpoint)
            .Concat(last.Failed.Select(f => GetSlave(f.Op)?.Endpoint))
            .OfType<EndpointId>()
            .Concat(repairs)
            .Select(e => view.Endpoints.GetValueOrDefault(e)?.Sandbox?.Inode)
            .ToHashSet();
        return ContainerScan
            .GetSandboxes(view, destroyed)
            .Where(s => scan is null || scan.Suspects.Contains(s.Inode) || others.Contains(s.Inode))
            .Distinct();
    }

    /// <summary>
    /// Returns the container namespaces known to be destroyed. A namespace is added once a scan fails to find it and no
    /// link in it awaits deletion.
    /// </summary>
    private static ImmutableHashSet<Sandbox> GetDestroyedSandboxes(
        HostView view,
        ImmutableHashSet<Sandbox> previous,
        ObservedKernel observed,
        KernelDelta delta
    )
    {
        var scanned = observed.Sandboxes.ToDictionary(s => s.Sandbox, s => s.Exists);
        if (previous.IsEmpty && !scanned.ContainsValue(false))
            return previous;
        var unclean = delta.Ops.OfType<UnplugSlave>().Select(o => o.Sandbox).ToHashSet();
        return
        [
            .. ContainerScan
                .GetSandboxes(view, [])
                .Where(s =>
                    scanned.TryGetValue(s, out var exists) ? !exists && !unclean.Contains(s) : previous.Contains(s)
                ),
        ];
    }

    private static async Task Apply(
        IEnumerable<KernelOp> ops,
        Func<ImmutableArray<KernelOp>, Task<OpsApplied>> apply,
        List<(KernelOp, KernelFault)> failed
    )
    {
        var batch = ops.ToImmutableArray();
        if (batch.IsEmpty)
            return;
        var applied = await apply(batch);
        for (var n = 0; n < applied.Ops.Length; n++)
        {
            if (applied.Faults[n] is { } fault && !IsAlreadyDeleted(applied.Ops[n], fault))
                failed.Add((applied.Ops[n], fault));
        }
    }

    private static bool IsAlreadyDeleted(KernelOp op, KernelFault fault) =>
        fault.Class == FaultClass.NotFound
        && (op is DeleteLink or DeleteRoute or DeleteRule or UnplugSlave or LimitRoutes || op.IsRemoval());
}

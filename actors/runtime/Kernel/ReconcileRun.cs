using System.Collections.Immutable;
using System.Diagnostics;
using Akka.Event;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Reconciling;
using IpvlanActors.Runtime.Telemetry;

namespace IpvlanActors.Runtime.Kernel;

/// <summary>One reconciliation run: compares desired and observed state and applies the difference.</summary>
/// <param name="peerRoutes">The routes to peers. Installed routes are kept until these are known.</param>
/// <param name="leaving">Endpoints whose slaves are being deleted, but whose leave is not yet persisted.</param>
internal sealed class ReconcileRun(
    KernelLanes lanes,
    NodeContext node,
    ILoggingAdapter log,
    PeerRouteTable peerRoutes,
    ImmutableHashSet<EndpointId> leaving
)
{
    public async Task<KernelReport> Run(bool withSandboxes)
    {
        var since = Stopwatch.GetTimestamp();
        var report = await Reconcile(withSandboxes);
        Instruments.Reconciled(report.Writes, Stopwatch.GetElapsedTime(since));
        if (report.Writes > 0)
            log.Info("reconciled: {Writes} kernel operations, {Failed} failed", report.Writes, report.Failed.Length);
        foreach (var (op, fault) in report.Failed.Except(node.ReadModels.Kernel.Current.Failed))
            log.Warning("kernel operation {Op} failed: {Fault}", op.GetType().Name, fault.Text);
        return report;
    }

    private async Task<KernelReport> Reconcile(bool withSandboxes)
    {
        var (ended, stale, before) = (
            node.ReadModels.Kernel.Current.Ended,
            node.ReadModels.Kernel.Current.Stale,
            node.View.Current
        );
        var observed = await lanes.Observe(withSandboxes ? [.. Sandboxes(node.View.Current, ended)] : []);

        if (withSandboxes)
            stale ??= before.Host.MustConfirm ? StaleEndpoints.Find(before, observed.Sandboxes) : [];
        var found = await StraySearch.Look(lanes, node, observed.Sandboxes, withSandboxes);

        // Read the view after the kernel. Every observed slave then has its event in the view, so none is mistaken for
        // an orphan.
        var view = node.View.Current;
        observed = observed with { Sandboxes = [.. observed.Sandboxes, .. StraySearch.Unexpected(found, view)] };
        var standing = observed.Routes.Where(r => r.Metric == Ownership.PeerMetric);
        var desired = DesiredKernel.From(view, peerRoutes.Standing ?? standing, node.Fabric);
        desired = desired with
        {
            Tunnels = DesiredKernel.TunnelsOf(node.Fabric, peerRoutes.All ?? standing, view),
            Slaves =
            [
                .. desired.Slaves.Where(s => !leaving.Contains(s.Endpoint) && stale?.Contains(s.Endpoint) != true),
            ],
            Routes = node.Announcements.Of(desired.Routes),
        };
        desired = desired with { Strays = await StraySearch.Among(observed.Sandboxes, node, view, withSandboxes) };
        var delta = KernelDelta.Between(desired, observed);

        var failed = new List<(KernelOp, KernelFault)>();
        await Apply(delta.Ops.Where(o => o is not (UnplugSlave or DeleteLink)), lanes.Apply, failed);
        await Apply(delta.Ops.Where(o => o is UnplugSlave), lanes.Unplug, failed);
        await Apply(delta.Ops.Where(o => o is DeleteLink), lanes.Unplug, failed);
        return new(
            observed,
            withSandboxes ? delta.Problems : [.. delta.Problems, .. Kept(view)],
            [.. failed],
            delta.Ops.Length
        )
        {
            Gone = delta.Gone,
            Strays = desired.Strays,
            IsSurveyed = true,
            Stale = stale,
            Ended = withSandboxes ? Ended(view, ended, observed, delta) : ended,
            Overruled = withSandboxes ? await Overruled(desired.Routes) : node.ReadModels.Kernel.Current.Overruled,
        };
    }

    /// <summary>Finds shadowed routes to peers and to local blocks, which another host may also advertise.</summary>
    private async Task<ImmutableDictionary<Prefix, RouteOverruled>> Overruled(IEnumerable<Route> desired) =>
        (
            await lanes.Overruled(
                desired.Where(r => r is { Table: 0, Metric: Ownership.PeerMetric or Ownership.BlockUnreachableMetric })
            )
        )
            .DistinctBy(o => o.Ours.Destination) // a block changing owner may briefly have both routes
            .ToImmutableDictionary(o => o.Ours.Destination);

    /// <summary>Returns the problems from the last sandbox scan for endpoints that are still joined.</summary>
    private IEnumerable<KernelProblem> Kept(HostView view) =>
        node.ReadModels.Kernel.Current.Problems.Where(p =>
            p.Endpoint is { } endpoint && view.Endpoints.GetValueOrDefault(endpoint) is { IsJoined: true }
        );

    /// <summary>
    /// Returns the sandboxes that may contain our links. One that an endpoint has left is included only until it is
    /// known to be destroyed: searching for a destroyed namespace scans all of /proc, and the endpoint may exist for
    /// years.
    /// </summary>
    private static IEnumerable<Sandbox> Sandboxes(HostView view, ImmutableHashSet<Sandbox> ended) =>
        view
            .Endpoints.Values.Where(e =>
                !e.IsHandedOver && e.Sandbox is { } sandbox && (e.IsJoined || !ended.Contains(sandbox))
            )
            .Select(e => e.Sandbox!)
            .Distinct();

    /// <summary>
    /// Returns the destroyed sandboxes: those already known and skipped, and those that this run did not find and that
    /// needed no cleanup.
    /// </summary>
    private static ImmutableHashSet<Sandbox> Ended(
        HostView view,
        ImmutableHashSet<Sandbox> before,
        ObservedKernel observed,
        KernelDelta delta
    )
    {
        var looked = observed.Sandboxes.ToDictionary(s => s.Sandbox, s => s.Exists);
        var unclean = delta.Ops.OfType<UnplugSlave>().Select(o => o.Sandbox).ToHashSet();
        return
        [
            .. Sandboxes(view, [])
                .Where(s =>
                    looked.TryGetValue(s, out var exists) ? !exists && !unclean.Contains(s) : before.Contains(s)
                ),
        ];
    }

    private static async Task Apply(
        IEnumerable<KernelOp> ops,
        Func<ImmutableArray<KernelOp>, Task<OpsApplied>> lane,
        List<(KernelOp, KernelFault)> failed
    )
    {
        var batch = ops.ToImmutableArray();
        if (batch.IsEmpty)
            return;
        var applied = await lane(batch);
        for (var n = 0; n < applied.Ops.Length; n++)
        {
            if (applied.Faults[n] is { } fault && !IsDoneAnyway(applied.Ops[n], fault))
                failed.Add((applied.Ops[n], fault));
        }
    }

    private static bool IsDoneAnyway(KernelOp op, KernelFault fault) =>
        op is DeleteLink or DeleteRoute or UnplugSlave && fault.Class == FaultClass.NotFound;
}

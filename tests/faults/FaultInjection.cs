using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Registry;
using Route = IpvlanActors.Domain.Kernel.Route;

namespace IpvlanActors.Daemon.Machine;

/// <summary>
/// Fault injection, compiled only by <c>host/build --faults</c>. IPVLAND_BREAK is a comma-separated list of deliberate
/// bugs, used to prove that tests detect them. IPVLAND_CRASH_AT selects a crash point at which the node sends itself
/// SIGKILL.
/// </summary>
internal sealed partial record NodeParts
{
    private const string FaultsVariable = "IPVLAND_BREAK";
    private const string CrashVariable = "IPVLAND_CRASH_AT";

    private static readonly ImmutableHashSet<string> EnabledFaults =
    [
        .. (Environment.GetEnvironmentVariable(FaultsVariable) ?? "").Split(
            ',',
            StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries
        ),
    ];

    public static bool Has(string fault) => EnabledFaults.Contains(fault);

    static partial void Replace(ref NodeParts parts, ILoggingAdapter log)
    {
        log.Warning("this ipvland was built with --faults and is for tests only. Run 'host/build' to rebuild it.");
        parts = parts with { CrashPoint = CreateCrashHook(Environment.GetEnvironmentVariable(CrashVariable)) };
        if (!EnabledFaults.IsEmpty)
            parts = parts with { Kernel = static kernel => new FaultyKernel(kernel) };
        if (Has("late-rules"))
            parts = parts with { Filters = static tables => new LateFilterTables(tables) };
        if (Has("skip-fence")) // Deliberate bug: trust copied or restored journals and keep revoked blocks.
        {
            parts = parts with
            {
                Fence = static (_, _, _) => null,
                CheckBlocks = KeepAllBlocks,
                IsCopy = static (_, _, _) => false,
            };
        }
    }

    private static ImmutableArray<HostNetworkCommand> KeepAllBlocks(
        Stamp now,
        HostNetworkState own,
        CatalogueEntry entry,
        IEnumerable<Prefix> blocks,
        IEnumerable<Ip>? unjournaled
    ) => [.. BlockCheck.GetCommands(now, own, entry, blocks, unjournaled).Where(c => c is not LoseBlock)];

    /// <param name="file">A file that names the crash point. It may change while the node runs.</param>
    private static Action<string> CreateCrashHook(string? file) =>
        point =>
        {
            if (File.Exists(file) && File.ReadAllText(file) == point)
                Crash.At(point);
        };

    /// <summary>A kernel wrapper that deliberately misapplies the node's correct decisions.</summary>
    private sealed class FaultyKernel(IKernel kernel) : IKernel
    {
        private static readonly Route ForeignRoute = Route.Unreachable(
            Prefix.Parse("198.51.101.0/24"),
            Ownership.PeerMetric
        ) with
        {
            Protocol = 4,
        };

        private bool _started;
        private long _lastRewrite;

        public ImmutableArray<KernelFault?> Apply(IReadOnlyList<KernelOp> ops)
        {
            var kept = ops.Select(op => Has("keep-routes") && op is DeleteRoute { Route.Metric: Ownership.PeerMetric })
                .ToList();
            var faults = new Queue<KernelFault?>(kernel.Apply([.. ops.Where((_, i) => !kept[i]).Select(Misroute)]));
            return [.. kept.Select(k => k ? null : faults.Dequeue())];
        }

        public ObservedKernel Observe(IReadOnlyCollection<Sandbox> sandboxes)
        {
            if (!_started)
                InjectStartupFaults();
            _started = true;
            if (Has("restless"))
                Rewrite();
            var seen = kernel.Observe(sandboxes);
            return Has("astray") ? seen with { Routes = [.. seen.Routes.Select(r => ShiftHop(r, back: true))] } : seen;
        }

        public ObservedKernel ObserveLinks() => kernel.ObserveLinks();

        public ObservedLink? Find(LinkName name) => kernel.Find(name);

        public ObservedSandbox ObserveSandbox(Sandbox sandbox) => kernel.ObserveSandbox(sandbox);

        public ImmutableArray<ObservedSandbox> ScanNamespaces(IReadOnlySet<ulong> excludedInodes) =>
            kernel.ScanNamespaces(excludedInodes);

        public (Sandbox? Sandbox, KernelFault? Fault) ResolveSandbox(string path) => kernel.ResolveSandbox(path);

        public ImmutableArray<Ip> FindUnresolvedNeighbours() => kernel.FindUnresolvedNeighbours();

        public ImmutableArray<NeighbourState> CheckNeighbours(IReadOnlyList<Hop> hops) => kernel.CheckNeighbours(hops);

        public Task<ImmutableArray<ProbeReply>> ProbeAddresses(
            LinkName link,
            IpvlanMode mode,
            ImmutableArray<Ip> addresses,
            ProbeOptions options
        ) => kernel.ProbeAddresses(link, mode, addresses, options);

        public ForeignLink? FindModeConflict(LinkName parent, LinkType.Ipvlan type) =>
            kernel.FindModeConflict(parent, type);

        public ImmutableArray<ParentObstacle> FindObstacles(IReadOnlyCollection<LinkName> parents, LinkType type) =>
            kernel.FindObstacles(parents, type);

        public ImmutableArray<LinkAddress> FindAddresses(AddressSearch search) => kernel.FindAddresses(search);

        public ImmutableArray<ShadowedRoute> FindShadowedRoutes(ImmutableArray<Route> ownRoutes) =>
            kernel.FindShadowedRoutes(ownRoutes);

        public ImmutableArray<string> ListTables() => kernel.ListTables();

        public IDisposable? WatchTables(Action onChanged) => kernel.WatchTables(onChanged);

        public T For<T>()
            where T : class => kernel.For<T>();

        public KernelFeatures Probe() => kernel.Probe();

        public IDisposable Watch(Action<KernelChanges> onChanged) => kernel.Watch(onChanged);

        public void Dispose() => kernel.Dispose();

        private void InjectStartupFaults()
        {
            if (Has("sweep"))
                kernel.Apply([.. PeerRoutes().Select(KernelOp (r) => new DeleteRoute(r))]);
            if (Has("touch-others"))
                kernel.Apply([new AddRoute(ForeignRoute)]);
        }

        private void Rewrite()
        {
            const long IntervalMs = 1000; // Each rewrite triggers another kernel scan.
            if (Environment.TickCount64 - _lastRewrite < IntervalMs || PeerRoutes() is not [var route, ..])
                return;
            _lastRewrite = Environment.TickCount64;
            kernel.Apply([new DeleteRoute(route), new AddRoute(route)]);
        }

        private ImmutableArray<Route> PeerRoutes() =>
            [.. kernel.Observe([]).Routes.Where(r => r.Metric == Ownership.PeerMetric)];

        private static KernelOp Misroute(KernelOp op) =>
            op switch
            {
                AddRoute add when Has("astray") => new AddRoute(ShiftHop(add.Route, back: false)),
                DeleteRoute delete when Has("astray") => new DeleteRoute(ShiftHop(delete.Route, back: false)),
                _ => op,
            };

        /// <summary>Shifts a peer route's next hop to the adjacent address, which belongs to another host.</summary>
        private static Route ShiftHop(Route route, bool back) =>
            route is { Metric: Ownership.PeerMetric, NextHop: { } hop }
                ? route with
                {
                    NextHop = back ? hop.Previous() : hop.Offset(1),
                }
                : route;
    }
}

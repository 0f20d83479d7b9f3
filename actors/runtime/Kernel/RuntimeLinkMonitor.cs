using System.Diagnostics;

namespace IpvlanActors.Runtime.Kernel;

/// <summary>
/// Finds Docker containers that have lost their link. A link that was deleted together with its parent is re-created.
/// Any other missing link is only reported, because Docker may still be about to request and move it.
/// </summary>
/// <remarks>
/// Every Docker join triggers a reconciliation, which later joins wait for. A container is therefore read only when its
/// parent has been replaced, while its link is missing, once per <see cref="ScanInterval"/>, or to limit its routes.
/// </remarks>
internal sealed class RuntimeLinkMonitor(NodeContext node, NetlinkWorkerPool netlink, ReconcilerSteps steps)
{
    private static readonly TimeSpan ScanInterval = TimeSpan.FromSeconds(30);

    /// <summary>The time that Docker is given to configure a link after moving it.</summary>
    private static readonly TimeSpan ConfigurationTime = TimeSpan.FromMilliseconds(500);

    private Dictionary<EndpointId, Tracked> _tracked = [];
    private long? _lastScan;

    /// <summary>
    /// Whether Docker may still be adding routes that must be limited, so that a check should follow.
    /// </summary>
    public bool AwaitsRoutes { get; private set; }

    public bool IsScanDue => _lastScan is not { } last || Stopwatch.GetElapsedTime(last) >= ScanInterval;

    /// <summary>Returns whether a periodic check has nothing to do for a link. Runs on a netlink worker.</summary>
    public bool IsIntact(EndpointState endpoint, HostView view, ObservedKernel host, IKernel kernel) =>
        DesiredKernel.GetRuntimeLink(endpoint, view) is { } link
        && !DesiredKernel.IsAlwaysRepaired(endpoint, view)
        && kernel.ResolveSandbox(endpoint.Sandbox!.Path).Sandbox is { } sandbox
        && kernel.ObserveSandbox(sandbox).Slaves.FirstOrDefault(s => s.Link.Alias == link.Alias) is { } actual
        && new LimitRoutes(link.Network, link.Endpoint, sandbox, GetRouteMtu(link, view, host)).For(actual) is null;

    /// <param name="links">The links that should exist.</param>
    /// <param name="repairs">The endpoints whose repair was requested.</param>
    /// <param name="repairable">The endpoints whose existing link is restored if it was changed.</param>
    public async Task<(List<KernelOp> Ops, List<KernelProblem> Problems)> Check(
        IEnumerable<RuntimeLink> links,
        ImmutableHashSet<EndpointId> repairs,
        ImmutableHashSet<EndpointId> repairable,
        ContainerScan? scan,
        HostView view,
        ObservedKernel observed
    )
    {
        var (tracked, suspects) = SelectSuspects(links, repairs, scan, view, observed);
        var sandboxes = await Task.WhenAll(suspects.Select(s => Read(s.Endpoint.Sandbox!)));
        var (ops, problems) = (new List<KernelOp>(), new List<KernelProblem>());
        AwaitsRoutes = false;
        foreach (var (suspect, sandbox) in suspects.Zip(sandboxes))
        {
            var (endpoint, link, parent, routeMtu, mayBeAbsent) = suspect;
            var (id, last) = (endpoint.Endpoint, tracked[endpoint.Endpoint]);
            var isReplaced = parent != last.ParentIndex && observed.Link(last.ParentIndex) is null;
            var actual = sandbox?.Slaves.FirstOrDefault(s => s.Link.Alias == link.Alias);
            var isMissing = sandbox is null ? isReplaced : actual is null;
            if (isMissing && mayBeAbsent)
                continue;
            tracked[id] = isMissing ? last with { IsMissing = true } : last.See(parent, routeMtu);
            AwaitsRoutes |= !isMissing && tracked[id].RouteMtu != routeMtu;
            if (actual is not null)
            {
                var limit = new LimitRoutes(endpoint.Network, id, sandbox!.Sandbox, routeMtu);
                ops.AddRange(limit.For(actual) is { } needed ? [needed] : []);
            }

            // Docker configures a link just after moving it, so a link is repaired only some time later.
            var mustConfigure = isMissing ? isReplaced : repairable.Contains(id) && last.IsConfigured;
            if (sandbox is not null && parent != 0 && (mustConfigure || repairs.Contains(id)))
            {
                var planned = ops.OfType<PlugSlave>().Select(o => o.Slave).Where(s => s.Sandbox == sandbox.Sandbox);
                if (RuntimeSlaves.Create(endpoint, sandbox, [.. planned.Select(s => s.Name)], view) is { } slave)
                {
                    ops.AddRange(KernelDelta.ForSlave(slave, sandbox, []));
                    AwaitsRoutes |= isMissing && isReplaced && routeMtu != 0;
                }
            }
            else if (isMissing)
            {
                var text =
                    $"endpoint {id.Short} has no link in {endpoint.Sandbox!.Path}. Run 'ipvlanctl endpoint repair "
                    + $"{id.Short}', or restart the container.";
                problems.Add(new([endpoint.Network], text) { Endpoint = id });
            }
        }

        _tracked = tracked;
        return (ops, problems);
    }

    private (Dictionary<EndpointId, Tracked> All, List<Suspect> Suspects) SelectSuspects(
        IEnumerable<RuntimeLink> links,
        ImmutableHashSet<EndpointId> repairs,
        ContainerScan? scan,
        HostView view,
        ObservedKernel observed
    )
    {
        var isFirstScan = _lastScan is null;
        var isDue = scan is null ? IsScanDue : scan.IntactRuntimeLinks is not null;
        if (isDue)
            _lastScan = Stopwatch.GetTimestamp();
        var onHost = observed.Links.Select(l => l.Alias).ToHashSet(StringComparer.Ordinal);
        var (tracked, suspects) = (new Dictionary<EndpointId, Tracked>(), new List<Suspect>());
        foreach (var link in links)
        {
            var endpoint = view.Endpoints[link.Endpoint];
            if (endpoint.Sandbox!.BootId != node.BootId)
                continue;
            var parent = observed.Link(link.Parent)?.Index ?? 0;
            var current = new Tracked(endpoint.Sandbox, parent);
            if (onHost.Contains(link.Alias)) // Docker has not moved it yet
            {
                tracked[link.Endpoint] = current;
                continue;
            }

            // The link of an endpoint that is new to this monitor may not have been created yet.
            var isKnown = _tracked.TryGetValue(link.Endpoint, out var last) && last.Sandbox == endpoint.Sandbox;
            last = tracked[link.Endpoint] = isKnown ? last! : current;
            var isIntact = scan?.IntactRuntimeLinks?.Contains(link.Endpoint) == true;
            var isSuspect =
                isFirstScan
                || repairs.Contains(link.Endpoint)
                || (isKnown && ((isDue && !isIntact) || last.IsMissing || last.ParentIndex != parent));
            var routeMtu = GetRouteMtu(link, view, observed);
            if (isSuspect || routeMtu != last.RouteMtu)
                suspects.Add(new(endpoint, link, parent, routeMtu, MayBeAbsent: !isSuspect));
            else if (isIntact)
                tracked[link.Endpoint] = last.See(parent, routeMtu);
        }

        return (tracked, suspects.OrderBy(s => s.Endpoint.Created).ToList());
    }

    /// <summary>Docker's link keeps its MTU while the container runs, so a configured one goes on the routes.</summary>
    private int GetRouteMtu(RuntimeLink link, HostView view, ObservedKernel observed) =>
        steps.GetRouteMtu(view.Networks[link.Network], observed) is > 0 and var mtu ? link.Mtu ?? mtu : 0;

    /// <summary>Reads a container's namespace, or returns null if its path cannot be opened.</summary>
    private async Task<ObservedSandbox?> Read(Sandbox sandbox) =>
        (await netlink.Identify(sandbox.Path)).Sandbox is { } found
        && await netlink.ReadSandbox(found) is { Exists: true } observed
            ? observed
            : null;

    /// <param name="ParentIndex">The index of the parent on which the link was last seen, or 0 if it had none.</param>
    private sealed record Tracked(Sandbox Sandbox, int ParentIndex, bool IsMissing = false)
    {
        /// <summary>The MTU that the link's routes were given after Docker had added them.</summary>
        public int RouteMtu { get; private init; }

        public bool IsConfigured => FirstSeen is { } seen && Stopwatch.GetElapsedTime(seen) >= ConfigurationTime;

        private long? FirstSeen { get; init; }

        /// <summary>Records that the link is in its container.</summary>
        public Tracked See(int parent, int routeMtu) =>
            new(Sandbox, parent)
            {
                FirstSeen = FirstSeen ?? Stopwatch.GetTimestamp(),
                RouteMtu = IsConfigured ? routeMtu : 0,
            };
    }

    private sealed record Suspect(
        EndpointState Endpoint,
        RuntimeLink Link,
        int ParentIndex,
        int RouteMtu,
        bool MayBeAbsent
    );
}

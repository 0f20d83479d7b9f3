namespace IpvlanActors.Runtime.Kernel;

/// <summary>
/// Dispatches requests to the netlink workers: one for fast requests and several for link deletions. Each
/// deletion waits about 18 ms for RCU, so deletions run concurrently and do not delay other requests.
/// </summary>
public sealed class NetlinkWorkerPool(IActorRef requestWorker, ImmutableArray<IActorRef> deleteWorkers)
{
    /// <summary>The most sandboxes that one worker scans. Larger scans are split across the workers.</summary>
    private const int MaxSandboxesPerWorker = 200;

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(60);

    /// <summary>Shorter than a join's timeout, because a join proceeds if its probe fails.</summary>
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(10);
    private int _next;
    private KernelFeatures? _capabilities;
    private SandboxIdentified? _host;

    public async Task<ObservedKernel> Observe(ImmutableArray<Sandbox> sandboxes)
    {
        if (sandboxes.Length <= MaxSandboxesPerWorker)
            return await requestWorker.Ask<ObservedKernel>(new ObserveKernel(sandboxes), RequestTimeout);
        var host = requestWorker.Ask<ObservedKernel>(new ObserveKernel([]), RequestTimeout);
        var scans = sandboxes
            .Chunk((sandboxes.Length + deleteWorkers.Length - 1) / deleteWorkers.Length)
            .Select(
                (chunk, worker) =>
                    deleteWorkers[worker].Ask<SandboxesObserved>(new ObserveSandboxes([.. chunk]), RequestTimeout)
            );
        var results = await Task.WhenAll([.. scans]);
        return await host with { Sandboxes = [.. results.SelectMany(s => s.Sandboxes)] };
    }

    /// <summary>Links and addresses of the host.</summary>
    public Task<ObservedKernel> GetLinks() => requestWorker.Ask<ObservedKernel>(new ObserveLinks(), RequestTimeout);

    public async Task<ObservedLink?> Find(LinkName link) =>
        (await requestWorker.Ask<LinkFound>(new FindLink(link), RequestTimeout)).Link;

    /// <summary>Finds a conflicting link. This may search all namespaces, so it runs on a deletion worker.</summary>
    public async Task<ForeignLink?> FindModeConflict(LinkName parent, IpvlanMode mode, IpvlanFlag flag) =>
        (await deleteWorkers[0].Ask<ModeConflictFound>(new FindModeConflict(parent, mode, flag), RequestTimeout)).Link;

    /// <summary>Uses the worker of <see cref="FindModeConflict"/>, which may already know that there is none.</summary>
    public async Task<ParentObstacle?> FindObstacle(LinkName parent) =>
        (await deleteWorkers[0].Ask<ObstacleFound>(new FindObstacle(parent), RequestTimeout)).Obstacle;

    /// <summary>Reads the nftables table on the worker that writes it, which remembers its contents.</summary>
    public async Task<NatRules?> ReadNat(IActorRef subscriber) =>
        (await requestWorker.Ask<NatObserved>(new ObserveNat(subscriber), RequestTimeout)).Rules;

    public async Task<PublishedPort?> FindBoundPort(PortList ports) =>
        (await NextDeleteWorker().Ask<BoundPortFound>(new FindBoundPort(ports), RequestTimeout)).Port;

    public Task<ObservedSandbox> ReadSandbox(Sandbox sandbox) =>
        requestWorker.Ask<ObservedSandbox>(new ObserveOneSandbox(sandbox), RequestTimeout);

    public Task<SandboxesFound> ScanNamespaces(ImmutableHashSet<ulong> excludedInodes) =>
        requestWorker.Ask<SandboxesFound>(new DiscoverSandboxes(excludedInodes), RequestTimeout);

    public Task<NeighboursObserved> GetNeighbours(ImmutableArray<Hop> hops) =>
        requestWorker.Ask<NeighboursObserved>(new ObserveNeighbours(hops), RequestTimeout);

    public Task<SandboxIdentified> Identify(string path) =>
        requestWorker.Ask<SandboxIdentified>(new IdentifySandbox(path), RequestTimeout);

    /// <summary>Finds shadowed routes. Each needs a kernel query, so chunking lets other requests interleave.</summary>
    public async Task<ImmutableArray<ShadowedRoute>> FindShadowedRoutes(IEnumerable<Route> routes)
    {
        const int ChunkSize = 200;
        var all = ImmutableArray.CreateBuilder<ShadowedRoute>();
        foreach (var chunk in routes.Chunk(ChunkSize))
        {
            all.AddRange(
                (
                    await requestWorker.Ask<ShadowedRoutesFound>(new ShadowedRoutesRequest([.. chunk]), RequestTimeout)
                ).Routes
            );
        }
        return all.DrainToImmutable();
    }

    /// <summary>Identifies ipvland's own namespace. It never changes, so the result is cached.</summary>
    public async Task<SandboxIdentified> IdentifyHost()
    {
        if (_host is { } cached)
            return cached;
        var found = await Identify(Sandbox.HostPath);
        return found.Sandbox is null ? found : _host = found;
    }

    /// <summary>
    /// Probes the kernel's capabilities. Probing creates links, so the result is cached if ipvlan is supported.
    /// </summary>
    public async Task<KernelFeatures> Probe()
    {
        if (_capabilities is { } cached)
            return cached;
        var found = await deleteWorkers[0].Ask<KernelFeatures>(new ProbeKernel(), RequestTimeout);
        return found.Ipvlan ? _capabilities = found : found;
    }

    public Task<OpsApplied> Apply(ImmutableArray<KernelOp> ops) =>
        ops.IsEmpty
            ? Task.FromResult(new OpsApplied([], []))
            : requestWorker.Ask<OpsApplied>(new ApplyOps(ops), RequestTimeout);

    /// <summary>
    /// Probes for addresses in use. The setup may scan namespaces, so it runs on a deletion worker.
    /// </summary>
    public Task<AddressProbeResult> ProbeAddresses(AddressProbeRequest request) =>
        NextDeleteWorker().Ask<AddressProbeResult>(request, ProbeTimeout);

    /// <summary>Searches containers for addresses. It runs on a deletion worker, so that joins do not wait.</summary>
    public Task<AddressesFound> FindAddresses(AddressSearch search) =>
        NextDeleteWorker().Ask<AddressesFound>(new FindAddresses(search), ProbeTimeout);

    public async Task<IDhcpChannel> OpenDhcp(LinkName parent) =>
        (await NextDeleteWorker().Ask<DhcpChannelOpened>(new OpenDhcpChannel(parent), RequestTimeout)).Channel;

    /// <summary>Deletes links, spread across the deletion workers.</summary>
    public async Task<OpsApplied> Unplug(ImmutableArray<KernelOp> ops)
    {
        var tasks = new List<Task<OpsApplied>>();
        foreach (var chunk in ops.Chunk(Math.Max(1, (ops.Length + deleteWorkers.Length - 1) / deleteWorkers.Length)))
        {
            tasks.Add(NextDeleteWorker().Ask<OpsApplied>(new ApplyOps([.. chunk]), RequestTimeout));
        }

        var applied = await Task.WhenAll(tasks);
        return new([.. applied.SelectMany(a => a.Ops)], [.. applied.SelectMany(a => a.Faults)]);
    }

    private IActorRef NextDeleteWorker() =>
        deleteWorkers[(int)((uint)Interlocked.Increment(ref _next) % deleteWorkers.Length)];
}

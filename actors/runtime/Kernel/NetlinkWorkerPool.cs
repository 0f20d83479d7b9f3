namespace IpvlanActors.Runtime.Kernel;

/// <summary>
/// Dispatches requests to the netlink workers: one for fast requests, and several for link deletions and scans,
/// which therefore do not delay a join.
/// </summary>
public sealed class NetlinkWorkerPool(IActorRef requestWorker, ImmutableArray<IActorRef> deleteWorkers)
{
    /// <summary>The most sandboxes that one worker scans. Larger scans are split across the workers.</summary>
    private const int MaxSandboxesPerWorker = 200;

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(60);

    /// <summary>Shorter than a join's timeout, because a join proceeds if its probe fails.</summary>
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(10);
    private int _next;
    private KernelFeatures? _features;
    private SandboxIdentified? _host;

    public async Task<ObservedKernel> Observe(ImmutableArray<Sandbox> sandboxes)
    {
        if (sandboxes.Length <= MaxSandboxesPerWorker)
            return await ReadAfterOps(requestWorker, kernel => kernel.Observe(sandboxes));
        var host = ReadAfterOps(requestWorker, kernel => kernel.Observe([]));
        var scans = sandboxes
            .Chunk((sandboxes.Length + deleteWorkers.Length - 1) / deleteWorkers.Length)
            .Select(
                (chunk, worker) =>
                    ReadAfterOps(deleteWorkers[worker], kernel => chunk.Select(kernel.ObserveSandbox).ToList())
            );
        var results = await Task.WhenAll([.. scans]);
        return await host with { Sandboxes = [.. results.SelectMany(chunk => chunk)] };
    }

    /// <summary>Links and addresses of the host.</summary>
    public Task<ObservedKernel> GetLinks() => ReadAfterOps(requestWorker, kernel => kernel.ObserveLinks());

    /// <summary>Finds a host link by name, or returns null.</summary>
    public Task<ObservedLink?> Find(LinkName link) => ReadAfterOps(requestWorker, kernel => kernel.Find(link));

    /// <summary>Finds a conflicting link. This may search all namespaces, so it runs on a deletion worker.</summary>
    public Task<ForeignLink?> FindModeConflict(LinkName parent, LinkType.Ipvlan type) =>
        Read(deleteWorkers[0], kernel => kernel.FindModeConflict(parent, type));

    /// <summary>Uses the worker of <see cref="FindModeConflict"/>, which may already know that there is none.</summary>
    public Task<ParentObstacle?> FindObstacle(LinkName parent, LinkType type) =>
        Read(deleteWorkers[0], kernel => kernel.FindObstacles([parent], type).FirstOrDefault());

    public Task<ImmutableArray<string>> ListTables() => ReadAfterOps(requestWorker, kernel => kernel.ListTables());

    /// <inheritdoc cref="Kernel.WatchTables"/>
    public void WatchTables() => requestWorker.Tell(new WatchTables(), ActorRefs.NoSender);

    /// <summary>Runs a feature's query on the worker that applies operations, after those already sent.</summary>
    public Task<T> ReadAfterOps<T>(Func<IKernel, T> read) => ReadAfterOps(requestWorker, read);

    /// <summary>Runs a feature's query on a deletion worker, so that joins do not wait for it.</summary>
    public Task<T> Read<T>(Func<IKernel, T> read) => Read(NextDeleteWorker(), read);

    public Task<ObservedSandbox> ReadSandbox(Sandbox sandbox) =>
        ReadAfterOps(requestWorker, kernel => kernel.ObserveSandbox(sandbox));

    /// <summary>Scans all namespaces for our ipvlan links.</summary>
    public Task<ImmutableArray<ObservedSandbox>> ScanNamespaces(ImmutableHashSet<ulong> excludedInodes) =>
        Read(requestWorker, kernel => kernel.ScanNamespaces(excludedInodes));

    public Task<NeighboursObserved> GetNeighbours(ImmutableArray<Hop> hops) =>
        Read(requestWorker, kernel => new NeighboursObserved([.. hops.Zip(kernel.CheckNeighbours(hops))]));

    public Task<SandboxIdentified> Identify(string path) =>
        requestWorker.Ask<SandboxIdentified>(new IdentifySandbox(path), RequestTimeout);

    /// <summary>Finds shadowed routes. Each needs a kernel query, so chunking lets other requests interleave.</summary>
    public async Task<ImmutableArray<ShadowedRoute>> FindShadowedRoutes(IEnumerable<Route> routes)
    {
        const int ChunkSize = 200;
        var all = ImmutableArray.CreateBuilder<ShadowedRoute>();
        foreach (var chunk in routes.Chunk(ChunkSize))
            all.AddRange(await ReadAfterOps(requestWorker, kernel => kernel.FindShadowedRoutes([.. chunk])));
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
    /// Returns why the kernel cannot create a network's links, or null. Probing creates links, so it is repeated only
    /// while their type is missing.
    /// </summary>
    public async Task<string?> FindLinkProblem(ImmutableSortedDictionary<string, string> options)
    {
        if (_features is { } cached && cached.GetLinkProblem(options) is null)
            return null;
        var found = _features = await deleteWorkers[0].Ask<KernelFeatures>(new ProbeKernel(), RequestTimeout);
        return found.GetLinkProblem(options);
    }

    public Task<OpsApplied> Apply(ImmutableArray<KernelOp> ops) =>
        ops.IsEmpty ? Task.FromResult(new OpsApplied([], [])) : requestWorker.Ask<OpsApplied>(ops, RequestTimeout);

    /// <summary>
    /// Probes for addresses in use. The setup may scan namespaces, so it runs on a deletion worker.
    /// </summary>
    public Task<AddressProbeResult> ProbeAddresses(AddressProbeRequest request) =>
        NextDeleteWorker().Ask<AddressProbeResult>(request, ProbeTimeout);

    /// <summary>
    /// Searches containers for addresses. It runs on a deletion worker, so that joins do not wait. That is always the
    /// same one, because each keeps its own cache, whose socket slows down every notification in the kernel.
    /// </summary>
    public Task<ImmutableArray<LinkAddress>> FindAddresses(AddressSearch search) =>
        Read(deleteWorkers[^1], kernel => kernel.FindAddresses(search), ProbeTimeout);

    /// <summary>Deletes links, spread across the deletion workers.</summary>
    public async Task<OpsApplied> Unplug(ImmutableArray<KernelOp> ops)
    {
        var tasks = new List<Task<OpsApplied>>();
        foreach (var chunk in ops.Chunk(Math.Max(1, (ops.Length + deleteWorkers.Length - 1) / deleteWorkers.Length)))
        {
            tasks.Add(NextDeleteWorker().Ask<OpsApplied>(chunk.ToImmutableArray(), RequestTimeout));
        }

        var applied = await Task.WhenAll(tasks);
        return new([.. applied.SelectMany(a => a.Ops)], [.. applied.SelectMany(a => a.Faults)]);
    }

    private static Task<T> Read<T>(IActorRef worker, Func<IKernel, T> read, TimeSpan? timeout = null) =>
        Query<T>(worker, new KernelQuery(kernel => read(kernel), FollowsOps: false), timeout ?? RequestTimeout);

    private static Task<T> ReadAfterOps<T>(IActorRef worker, Func<IKernel, T> read) =>
        Query<T>(worker, new KernelQuery(kernel => read(kernel), FollowsOps: true), RequestTimeout);

    private static async Task<T> Query<T>(IActorRef worker, object query, TimeSpan timeout) =>
        (T)(await worker.Ask<QueryResult>(query, timeout)).Value!;

    private IActorRef NextDeleteWorker() =>
        deleteWorkers[(int)((uint)Interlocked.Increment(ref _next) % deleteWorkers.Length)];
}

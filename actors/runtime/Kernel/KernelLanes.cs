using System.Collections.Immutable;
using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;

namespace IpvlanActors.Runtime.Kernel;

/// <summary>
/// Dispatches requests to the netlink workers: one for fast requests and several for link deletions. Each
/// deletion waits about 18 ms for RCU, so deletions run concurrently and do not delay other requests.
/// </summary>
public sealed class KernelLanes(IActorRef requests, ImmutableArray<IActorRef> deletes)
{
    /// <summary>The most sandboxes that one worker scans. Larger scans are split across the workers.</summary>
    private const int FewSandboxes = 200;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);
    private int _next;
    private KernelAbilities? _able;
    private SandboxIdentified? _host;

    public async Task<ObservedKernel> Observe(ImmutableArray<Sandbox> sandboxes)
    {
        if (sandboxes.Length <= FewSandboxes)
            return await requests.Ask<ObservedKernel>(new ObserveKernel(sandboxes), Patience);
        var host = requests.Ask<ObservedKernel>(new ObserveKernel([]), Patience);
        var shares = sandboxes
            .Chunk((sandboxes.Length + deletes.Length - 1) / deletes.Length)
            .Select((share, lane) => deletes[lane].Ask<SandboxesSeen>(new LookIntoSandboxes([.. share]), Patience));
        var seen = await Task.WhenAll([.. shares]);
        return await host with { Sandboxes = [.. seen.SelectMany(s => s.Sandboxes)] };
    }

    /// <summary>Links and addresses of the host.</summary>
    public Task<ObservedKernel> Links() => requests.Ask<ObservedKernel>(ObserveLinks.Instance, Patience);

    public async Task<ObservedLink?> Find(LinkName link) =>
        (await requests.Ask<LinkFound>(new FindLink(link), Patience)).Link;

    public Task<ObservedSandbox> Look(Sandbox sandbox) =>
        requests.Ask<ObservedSandbox>(new LookIntoSandbox(sandbox), Patience);

    public Task<SandboxesFound> Survey(ImmutableHashSet<ulong> but) =>
        requests.Ask<SandboxesFound>(new SurveySandboxes(but), Patience);

    public Task<NeighboursSeen> Neighbours(ImmutableArray<Hop> hops) =>
        requests.Ask<NeighboursSeen>(new LookAtNeighbours(hops), Patience);

    public Task<SandboxIdentified> Identify(string path) =>
        requests.Ask<SandboxIdentified>(new IdentifySandbox(path), Patience);

    /// <summary>Finds shadowed routes. Each needs a kernel query, so chunking lets other requests interleave.</summary>
    public async Task<ImmutableArray<RouteOverruled>> Overruled(IEnumerable<Route> ours)
    {
        const int Part = 200;
        var all = ImmutableArray.CreateBuilder<RouteOverruled>();
        foreach (var part in ours.Chunk(Part))
            all.AddRange((await requests.Ask<RoutesOverruled>(new LookForOverruled([.. part]), Patience)).Routes);
        return all.DrainToImmutable();
    }

    /// <summary>Identifies ipvland's own namespace. It never changes, so the result is cached.</summary>
    public async Task<SandboxIdentified> IdentifyHost()
    {
        if (_host is { } known)
            return known;
        var found = await Identify(Sandbox.HostPath);
        return found.Sandbox is null ? found : _host = found;
    }

    /// <summary>
    /// Probes the kernel's capabilities. Probing creates links, so the result is cached if ipvlan is supported.
    /// </summary>
    public async Task<KernelAbilities> Probe()
    {
        if (_able is { } known)
            return known;
        var found = await deletes[0].Ask<KernelAbilities>(ProbeKernel.Instance, Patience);
        return found.Ipvlan ? _able = found : found;
    }

    public Task<OpsApplied> Apply(ImmutableArray<KernelOp> ops) =>
        ops.IsEmpty ? Task.FromResult(new OpsApplied([], [])) : requests.Ask<OpsApplied>(new ApplyOps(ops), Patience);

    /// <summary>
    /// Probes for addresses in use. This takes a fraction of a second, so it runs on a deletion worker.
    /// </summary>
    public Task<AddressesAnswered> WhoHas(LinkName link, IpvlanMode mode, ImmutableArray<Ip> addresses) =>
        NextDelete().Ask<AddressesAnswered>(new AskForAddresses(link, mode, addresses), Patience);

    /// <summary>Deletes links, spread across the deletion workers.</summary>
    public async Task<OpsApplied> Unplug(ImmutableArray<KernelOp> ops)
    {
        var asked = new List<Task<OpsApplied>>();
        foreach (var share in ops.Chunk(Math.Max(1, (ops.Length + deletes.Length - 1) / deletes.Length)))
        {
            asked.Add(NextDelete().Ask<OpsApplied>(new ApplyOps([.. share]), Patience));
        }

        var applied = await Task.WhenAll(asked);
        return new([.. applied.SelectMany(a => a.Ops)], [.. applied.SelectMany(a => a.Faults)]);
    }

    private IActorRef NextDelete() => deletes[(int)((uint)Interlocked.Increment(ref _next) % deletes.Length)];
}

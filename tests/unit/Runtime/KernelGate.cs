using System.Collections.Concurrent;
using System.Collections.Immutable;
using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Dhcp;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Tests.Unit.Support;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>
/// Connects several netlink workers to one <see cref="FakeKernel"/>. Tests can observe or block calls, or shut the gate
/// to simulate a crash, after which the node can no longer change the kernel.
/// </summary>
internal sealed class KernelGate(FakeKernel kernel)
{
    private readonly ConcurrentQueue<ImmutableArray<KernelOp>> _batches = [];
    private volatile bool _isShut;

    /// <summary>The batches of operations received, in order.</summary>
    public ImmutableArray<ImmutableArray<KernelOp>> Batches => [.. _batches];

    public Action<IReadOnlyList<KernelOp>> BeforeApply { get; set; } = static _ => { };

    public Action BeforeObserve { get; set; } = static () => { };

    /// <summary>
    /// Makes every change fail, so that the reconciler cannot repair damage before a test observes it.
    /// </summary>
    public bool IsReadOnly { get; set; }

    public FakeDhcpServer Dhcp { get; init; } = new();

    public IKernel Open() => new GatedKernel(this, kernel);

    public void Shut() => _isShut = true;

    private void Enter()
    {
        if (_isShut)
            throw new ActorKilledException("the node has crashed");
    }

    private sealed class GatedKernel(KernelGate gate, FakeKernel kernel) : IKernel, IDhcpKernel
    {
        public ImmutableArray<KernelFault?> Apply(IReadOnlyList<KernelOp> ops)
        {
            gate.Enter();
            gate._batches.Enqueue([.. ops]);
            gate.BeforeApply(ops);
            gate.Enter();
            return gate.IsReadOnly
                ? [.. ops.Select(_ => new KernelFault(FaultClass.Transient, 0, "the kernel is read-only"))]
                : kernel.Apply(ops);
        }

        public ObservedKernel Observe(IReadOnlyCollection<Sandbox> sandboxes)
        {
            gate.Enter();
            gate.BeforeObserve();
            return kernel.Observe(sandboxes);
        }

        public ImmutableArray<ObservedSandbox> ScanNamespaces(IReadOnlySet<ulong> excludedInodes)
        {
            gate.Enter();
            return kernel.ScanNamespaces(excludedInodes);
        }

        public ObservedKernel ObserveLinks() => Observe([]) with { Routes = [] };

        public ObservedLink? Find(LinkName name) => Observe([]).Link(name);

        public ObservedSandbox ObserveSandbox(Sandbox sandbox) => Observe([sandbox]).Sandboxes[0];

        public ImmutableArray<ParentObstacle> FindObstacles(IReadOnlyCollection<LinkName> parents, LinkType type) =>
            kernel.FindObstacles(parents, type);

        public ImmutableArray<ShadowedRoute> FindShadowedRoutes(ImmutableArray<Route> ownRoutes) =>
            kernel.FindShadowedRoutes(ownRoutes);

        public ImmutableArray<string> ListTables() => kernel.ListTables();

        public IDisposable? WatchTables(Action onChanged) => kernel.WatchTables(onChanged);

        public T For<T>()
            where T : class => this as T ?? kernel.For<T>();

        public (Sandbox? Sandbox, KernelFault? Fault) ResolveSandbox(string path) => kernel.ResolveSandbox(path);

        public ImmutableArray<Ip> FindUnresolvedNeighbours() => kernel.FindUnresolvedNeighbours();

        public ImmutableArray<NeighbourState> CheckNeighbours(IReadOnlyList<Hop> hops)
        {
            gate.BeforeObserve();
            return kernel.CheckNeighbours(hops);
        }

        public Task<ImmutableArray<ProbeReply>> ProbeAddresses(
            LinkName link,
            IpvlanMode mode,
            ImmutableArray<Ip> addresses,
            ProbeOptions options
        ) => kernel.ProbeAddresses(link, mode, addresses, options);

        public IDhcpChannel OpenDhcp(LinkName link) => new FakeDhcpChannel(kernel.Observe([]).Link(link)!, gate.Dhcp);

        public ForeignLink? FindModeConflict(LinkName parent, LinkType.Ipvlan type) =>
            kernel.FindModeConflict(parent, type);

        public ImmutableArray<LinkAddress> FindAddresses(AddressSearch search) => kernel.FindAddresses(search);

        public KernelFeatures Probe() => kernel.Probe();

        public IDisposable Watch(Action<KernelChanges> onChanged) => kernel.Watch(onChanged);

        public void Dispose() { }
    }
}

/// <summary>Polls for an asynchronous condition and reports the remaining problems on timeout.</summary>
internal static class Eventually
{
    /// <summary>The default timeout in seconds, sized for slow machines. Only failing tests wait this long.</summary>
    private const double DefaultTimeoutSeconds = 60;
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(10);

    /// <param name="seconds">The timeout. Override it for operations that are inherently slow.</param>
    public static Task True(Func<bool> condition, string description, double seconds = DefaultTimeoutSeconds) =>
        NoProblems(() => condition() ? [] : [description], seconds);

    public static async Task True(Func<Task<bool>> condition, string description)
    {
        var deadline = DateTimeOffset.UtcNow.AddSeconds(DefaultTimeoutSeconds);
        while (!await condition())
        {
            if (DateTimeOffset.UtcNow > deadline)
                throw new TimeoutException($"Timed out after {DefaultTimeoutSeconds} s waiting for: {description}");
            await Task.Delay(PollInterval);
        }
    }

    /// <param name="getProblems">Returns the current problems. The wait ends when there are none.</param>
    public static async Task NoProblems(Func<IEnumerable<string>> getProblems, double seconds = DefaultTimeoutSeconds)
    {
        var deadline = DateTimeOffset.UtcNow.AddSeconds(seconds);
        while (getProblems().ToList() is { Count: > 0 } left)
        {
            if (DateTimeOffset.UtcNow > deadline)
                throw new TimeoutException($"Timed out after {seconds} s. Pending:\n{string.Join("\n", left)}");
            await Task.Delay(PollInterval);
        }
    }
}

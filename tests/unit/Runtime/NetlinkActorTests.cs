using System.Collections.Immutable;
using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

public sealed class NetlinkActorTests : ActorTestBase
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(15);
    private readonly FakeKernel _kernel = new();
    private readonly KernelGate _kernelGate;
    private readonly IActorRef _worker;

    public NetlinkActorTests()
        : base(GateJournal.Config)
    {
        _kernelGate = new(_kernel);
        _worker = Sys.ActorOf(Props.Create<NetlinkActor>((Func<IKernel>)_kernelGate.Open));
    }

    [Fact]
    public async Task Queued_operations_are_batched_and_each_caller_gets_its_own_results()
    {
        using var held = new ManualResetEventSlim();
        _kernelGate.BeforeApply = _ => held.Wait(WaitTimeout);
        var first = Apply(AddUnreachable(0));
        await Eventually.True(() => _kernelGate.Batches.Length == 1, "the worker is applying the first batch");

        var second = Apply(AddUnreachable(1), AddUnreachable(0));
        var third = Apply(AddUnreachable(2));
        held.Set();

        Assert.Equal([null], Classes(await first));
        Assert.Equal([null, FaultClass.Exists], Classes(await second));
        Assert.Equal([null], Classes(await third));
        Assert.Equal([1, 3], _kernelGate.Batches.Select(b => b.Length));
        Assert.Equal(3, _kernel.Writes);
    }

    [Fact]
    public async Task Kernel_state_is_read_only_after_previously_queued_operations_are_applied()
    {
        using var held = new ManualResetEventSlim();
        _kernelGate.BeforeApply = _ => held.Wait(WaitTimeout);
        var first = Apply(AddUnreachable(0));
        await Eventually.True(() => _kernelGate.Batches.Length == 1, "the worker is applying the first batch");
        var second = Apply(AddUnreachable(1));
        var observation = Observe();
        held.Set();

        await Task.WhenAll(first, second);
        Assert.Equal(2, (await observation).Routes.Length);
    }

    [Fact]
    public async Task Read_failure_affects_only_its_caller()
    {
        _kernelGate.BeforeObserve = () => throw new IOException("dump interrupted");
        await Assert.ThrowsAsync<IOException>(Observe);

        _kernelGate.BeforeObserve = static () => { };
        Assert.Equal([null], Classes(await Apply(AddUnreachable(0))));
        Assert.Single((await Observe()).Routes);
    }

    [Fact]
    public async Task Path_resolves_to_a_namespace_or_a_not_found_fault()
    {
        var web = _kernel.AddSandbox("/run/netns/web");
        Assert.Equal(
            new SandboxIdentified(web, null),
            await _worker.Ask<SandboxIdentified>(new IdentifySandbox(web.Path), WaitTimeout)
        );
        var none = await _worker.Ask<SandboxIdentified>(new IdentifySandbox("/run/netns/none"), WaitTimeout);
        Assert.Equal((null, FaultClass.NotFound), (none.Sandbox, none.Fault!.Class));
    }

    [Fact]
    public async Task Deletes_are_spread_across_workers_and_results_keep_their_order()
    {
        var other = new KernelGate(_kernel);
        var workers = new NetlinkWorkerPool(
            _worker,
            [_worker, Sys.ActorOf(Props.Create<NetlinkActor>((Func<IKernel>)other.Open))]
        );
        await Apply(AddUnreachable(0), AddUnreachable(2));
        ImmutableArray<KernelOp> deletes = [DeleteUnreachable(0), DeleteUnreachable(1), DeleteUnreachable(2)];

        var applied = await workers.Unplug(deletes);

        Assert.Equal(deletes.AsEnumerable(), applied.Ops);
        Assert.Equal([null, FaultClass.NotFound, null], Classes(applied));
        Assert.Equal(3, _kernelGate.Batches.Skip(1).Concat(other.Batches).Sum(b => b.Length));
        Assert.Single(other.Batches);
        Assert.Empty((await workers.Apply([])).Faults);
    }

    private Task<ObservedKernel> Observe() => new NetlinkWorkerPool(_worker, []).Observe([]);

    private Task<OpsApplied> Apply(params KernelOp[] ops) =>
        _worker.Ask<OpsApplied>(ops.ToImmutableArray(), WaitTimeout);

    private static AddRoute AddUnreachable(ulong n) => new(Blocked(n));

    private static DeleteRoute DeleteUnreachable(ulong n) => new(Blocked(n));

    private static Route Blocked(ulong n) =>
        Route.Unreachable(Prefix.Parse("10.1.0.0/16").GetSubnet(26, n), Ownership.BlockUnreachableMetric);

    private static IEnumerable<FaultClass?> Classes(OpsApplied applied) => applied.Faults.Select(f => f?.Class);
}

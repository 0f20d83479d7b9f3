using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.State;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>Tests hosts with so many containers that a scan precedes each run.</summary>
public sealed partial class ReconcilerTests
{
    [Fact]
    public async Task Link_is_created_while_the_containers_are_being_scanned()
    {
        await StartManyContainers();
        using var held = new ManualResetEventSlim();
        var entered = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _kernelGate.BeforeObserve = () =>
        {
            if (entered.TrySetResult())
                held.Wait();
        };
        var pass = RunPass();
        await entered.Task.WaitAsync(WaitTimeout);
        try
        {
            Join();
            Assert.Null((await Plug(fresh: true)).Fault);
        }
        finally
        {
            held.Set();
        }

        Assert.Equal(0, (await pass).Writes);
    }

    [Fact]
    public async Task Run_after_a_scan_reads_only_the_containers_that_need_attention()
    {
        await StartManyContainers();
        Assert.Empty((await RunPass()).Observed.Sandboxes);

        _kernel.RemoveSandboxLink("/run/netns/c3", "eth0");
        _kernel.RemoveSandbox("/run/netns/c4");
        ApplyEvent(5, new EndpointLeft(At, LeaveReason.Asked));
        var report = await RunPass();

        Assert.Equal(["/run/netns/c3", "/run/netns/c4", "/run/netns/c5"], GetReadPaths(report));
        Assert.Equal(GetContainerId(4), Assert.Single(report.VanishedEndpoints));
        Assert.Equal(2, report.Writes); // creates the link of c3, and deletes that of c5
        Assert.Equal(["/run/netns/c4"], GetReadPaths(await RunPass()));
    }

    [Fact]
    public async Task Difference_stays_reported_without_further_reads_until_it_is_repaired()
    {
        await StartManyContainers();
        _kernel.ChangeSandboxAddresses("/run/netns/c3", addresses => addresses.Clear());
        var found = await RunPass();
        var later = await RunPass();

        Assert.Equal(GetContainerId(3), Assert.Single(found.Differences).Key);
        Assert.Equal(found.Differences, later.Differences);
        Assert.Empty(later.Observed.Sandboxes);

        await RunOnly(3, GetContainerId(3));
        Assert.Empty((await RunPass()).Differences);
    }

    [Fact]
    public async Task Run_for_one_container_scans_no_others_and_keeps_their_failures()
    {
        await StartManyContainers();
        _kernel.RemoveSandboxLink("/run/netns/c3", "eth0");
        for (var n = 0; n < 2; n++)
            _kernel.FailNext(op => op is PlugSlave, Errno.Fault(Errno.ENOBUFS, "injected"));
        Assert.Single((await RunPass()).Failed);
        _kernel.RemoveSandboxLink("/run/netns/c4", "eth0");

        var report = await RunOnly(5);

        Assert.Equal(["/run/netns/c3", "/run/netns/c5"], GetReadPaths(report));
        Assert.Single(report.Failed);
    }

    [Fact]
    public async Task Run_reads_a_container_whose_request_outlasted_the_scan()
    {
        await StartManyContainers();
        var (reads, change) = (0, new TaskCompletionSource<OpsApplied>());
        _kernelGate.BeforeObserve = () => Interlocked.Increment(ref reads);
        _reconciler.Tell(new ChangeLink(GetContainerId(3), _ => change.Task), TestActor);
        var pass = RunPass();
        await Eventually.True(() => reads > ContainerScan.BatchSize, "the scan has read the first container");

        _kernel.RemoveSandboxLink("/run/netns/c3", "eth0");
        change.SetResult(new([], []));

        Assert.Equal(1, (await pass).Writes);
    }

    [Fact]
    public async Task Failed_scan_is_followed_by_a_run_that_reads_all_containers()
    {
        await StartManyContainers();
        var reads = 0;
        _kernelGate.BeforeObserve = () =>
        {
            if (Interlocked.Increment(ref reads) == 1)
                throw new IOException("dump interrupted");
        };

        Assert.Equal(_node.View.Current.Endpoints.Count, (await RunPass()).Observed.Sandboxes.Length);
    }

    private static EndpointId GetContainerId(int number) => EndpointId.Parse($"{number:x12}".PadRight(32, 'c'));

    private static IEnumerable<string> GetReadPaths(KernelReport report) =>
        report.Observed.Sandboxes.Select(s => s.Sandbox.Path).Order(StringComparer.Ordinal);

    private Task<KernelReport> RunOnly(int container, params EndpointId[] repairs) =>
        _reconciler.Ask<KernelReport>(
            new Reconcile(WithSandboxes: true)
            {
                Only = _node.View.Current.Endpoints[GetContainerId(container)].Sandbox,
                Repairs = [.. repairs],
            },
            WaitTimeout
        );

    private async Task StartManyContainers()
    {
        Attach("eth0");
        for (var n = 3; n < 3 + (2 * ContainerScan.BatchSize); n++)
        {
            var address = InterfaceAddress.Parse($"10.1.0.{n}/16");
            ApplyEvent(n, new EndpointCreated(At, GetContainerId(n), Network, $"c{n}", [address]));
            ApplyEvent(n, new EndpointJoined(At, _kernel.AddSandbox($"/run/netns/c{n}"), LinkName.Parse("eth0")));
        }

        Assert.Empty((await RunPass()).Failed);
    }

    private void ApplyEvent(int container, EndpointEvent @event) =>
        _node.View.Update(v => v.Apply(PersistenceIds.Endpoint(GetContainerId(container)), @event));
}

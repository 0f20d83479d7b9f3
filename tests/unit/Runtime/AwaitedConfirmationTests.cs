using Akka.Actor;
using Akka.Configuration;
using Akka.TestKit;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Clustering.Membership;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Hosting;
using IpvlanActors.Runtime.State;
using IpvlanActors.Tests.Unit.Support;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>
/// Tests that a rebooted host waits for the registry before allocating addresses, even if joining the cluster is slow.
/// Its address blocks may have been reassigned while it was off.
/// </summary>
public sealed class AwaitedConfirmationTests()
    : ActorTestBase(
        ConfigurationFactory
            .ParseString("akka.scheduler.implementation = \"Akka.TestKit.TestScheduler, Akka.TestKit\"")
            .WithFallback(GateJournal.Config)
    )
{
    private static readonly HostId Self = HostId.Parse(new string('1', 32));

    private readonly FakeTimeProvider _clock = new();

    [Fact]
    public async Task Rebooted_host_that_finds_its_cluster_cannot_allocate_until_the_registry_replies()
    {
        var (node, host) = await Reboot();
        Advance(TimeSpan.FromSeconds(6));
        host.Tell(new ClusterDiscovered(Guid.NewGuid(), 1, []));
        await Eventually.True(() => node.View.Current.Host.Cluster is not null, "the cluster is journaled");

        Advance(TimeSpan.FromSeconds(4));
        await Eventually.True(() => node.ReadModels.Confirmation.Current.IsCompleted, "the confirmation wait ends");
        Assert.Equal(RefusalCodes.Fenced, node.ReadModels.Fence?.Code);

        node.ReadModels.Writers.Compared.Current = new CatalogueCompared(7);
        host.Tell(new HostKnown(Self, Version: 7, LaterIncarnation: 0));
        await Eventually.True(() => node.ReadModels.Fence is null, "the host is no longer fenced");
    }

    [Fact]
    public async Task Host_that_finds_no_cluster_continues_with_its_local_state()
    {
        var (node, host) = await Reboot();
        await AdvanceAndAssertFence(fenced: false, node, host, after: 10);
        Assert.True(node.ReadModels.Confirmation.Current.IsCompleted);
    }

    [Fact]
    public async Task Rebooted_host_restarts_its_registry_timeout_at_each_stage_of_joining_the_cluster()
    {
        var (node, host) = await Reboot();
        node.ReadModels.Writers.Cluster.Current = ClusterReadModel.Empty;
        await AdvanceAndAssertFence(fenced: true, node, host, after: 12); // the connection is still being opened
        node.ReadModels.Writers.Cluster.Current = ClusterReadModel.Empty with
        {
            Problem = "waiting to rejoin the cluster",
        };
        await AdvanceAndAssertFence(fenced: true, node, host, after: 4);
        host.Tell(new ClusterDiscovered(Guid.NewGuid(), 1, []));
        await Eventually.True(() => node.View.Current.Host.Cluster is not null, "the cluster is journaled");
        await AdvanceAndAssertFence(fenced: true, node, host, after: 20);
        node.ReadModels.Writers.Cluster.Current = new([new(Self, "h1", "Up", true, false, IsSelf: true)], null);
        await AdvanceAndAssertFence(fenced: true, node, host, after: 9);
        await AdvanceAndAssertFence(fenced: false, node, host, after: 3); // the registry is down
    }

    [Fact]
    public async Task Rebooted_host_that_gave_up_waiting_suspends_allocation_when_it_finds_its_cluster()
    {
        var (node, host) = await Reboot();
        await AdvanceAndAssertFence(fenced: false, node, host, after: 20);
        host.Tell(new ClusterDiscovered(Guid.NewGuid(), 1, []));
        await Eventually.True(() => node.View.Current.Host.Cluster is not null, "the cluster is journaled");
        await AdvanceAndAssertFence(fenced: true, node, host, after: 1);
    }

    private async Task AdvanceAndAssertFence(bool fenced, NodeContext node, IActorRef host, int after)
    {
        for (var second = 0; second < after; second++)
        {
            Advance(TimeSpan.FromSeconds(1));
            await host.Ask<ActorIdentity>(new Identify(null), TimeSpan.FromSeconds(15)); // wait until processed
        }

        Assert.Equal(fenced ? RefusalCodes.Fenced : null, node.ReadModels.Fence?.Code);
    }

    /// <summary>Simulates a reboot, up to the point where the host is searching for its cluster.</summary>
    private async Task<(NodeContext Node, IActorRef Host)> Reboot()
    {
        var (_, first) = await Start("one boot");
        await first.GracefulStop(TimeSpan.FromSeconds(15));
        var (node, host) = await Start("another boot");
        Assert.False(node.ReadModels.Confirmation.Current.IsCompleted);
        node.ReadModels.Writers.Cluster.Current = ClusterReadModel.Empty with
        {
            Problem = "waiting to rejoin the cluster",
        };
        return (node, host);
    }

    private async Task<(NodeContext Node, IActorRef Host)> Start(string boot)
    {
        var view = new HostViewStore(HostView.Empty);
        var node = new NodeContext(Self, "h1", boot, _clock, new(view), TimeSpan.Zero, static _ => { });
        var host = Sys.ActorOf(Props.Create<HostActor>(node));
        Assert.IsType<HostState>(await host.Ask<object>(new HostActor.Start()));
        return (node, host);
    }

    private void Advance(TimeSpan time)
    {
        _clock.Advance(time);
        ((TestScheduler)Sys.Scheduler).Advance(time);
    }
}

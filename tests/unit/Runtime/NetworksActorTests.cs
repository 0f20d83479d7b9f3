using System.Collections.Concurrent;
using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.Networks;
using IpvlanActors.Runtime.State;
using IpvlanActors.Tests.Unit.Support;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>
/// Tests journal failures during attach and detach, and the delivery of catalogue updates to network actors.
/// </summary>
public sealed class NetworksActorTests : ActorTestBase
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(15);
    private static readonly NetworkId One = Network('1');
    private static readonly NetworkId Two = Network('2');
    private readonly FakeKernel _kernel = new();
    private readonly ConcurrentQueue<string> _compared = [];
    private readonly NodeContext _node;
    private readonly IActorRef _reconciler;
    private readonly IActorRef _networks;
    private long _version;

    public NetworksActorTests()
        : base(GateJournal.Config)
    {
        _kernel.AddLink("eth0", "10.0.0.1/24");
        _node = new(
            HostA,
            "h1",
            FakeKernel.BootId,
            TimeProvider.System,
            new(new HostViewStore(HostView.Empty)),
            TimeSpan.Zero,
            static _ => { }
        )
        {
            CheckBlocks = (now, own, entry, blocks, _) =>
            {
                _compared.Enqueue(entry.Spec.Name);
                return BlockCheck.GetCommands(now, own, entry, blocks);
            },
        };
        var kernelGate = new KernelGate(_kernel);
        var worker = Sys.ActorOf(Props.Create<NetlinkActor>((Func<IKernel>)kernelGate.Open));
        var workers = new NetlinkWorkerPool(worker, [worker]);
        _reconciler = Sys.ActorOf(Props.Create<ReconcilerActor>(_node, workers, ReconcilerSteps.None));
        var others = CreateTestProbe();
        _networks = NetworksActor
            .Supervised(_node, new(workers, _reconciler, others, others, static () => null))
            .Start(Sys);
    }

    private Gate Journal => Gate.Of(Sys);

    [Fact]
    public async Task Failed_detach_succeeds_on_retry()
    {
        await AttachNetwork();
        Journal.FailBeforeWrite = typeof(NetworkDetached);
        await Detach();
        Assert.Single(_node.View.Current.Networks);

        Journal.FailBeforeWrite = null;
        await Eventually.True(
            async () =>
            {
                await Detach();
                return _node.View.Current.Networks.IsEmpty;
            },
            "the network is detached"
        );
        Assert.DoesNotContain("eth0.10", _kernel.ToString(), StringComparison.Ordinal);
    }

    /// <summary>
    /// An older network list (catalogue) may still be in flight when the registry removes the network.
    /// </summary>
    [Fact]
    public async Task Stale_network_list_does_not_bring_back_a_removed_network()
    {
        var one = Entry("one", "10.1.0.0/24");
        SendCatalogue((One, one));
        await Eventually.True(() => _node.View.Current.Networks.ContainsKey(One), "the network is attached");
        await Detach();
        Assert.Empty(_node.ReadModels.Catalogue.Current.Networks);

        SendCatalogue((One, one));
        await Eventually.True(() => _node.ReadModels.Compared.Current.Version == _version, "the update is processed");
        Assert.Empty(_node.ReadModels.Catalogue.Current.Networks);
    }

    [Fact]
    public async Task Failed_detach_is_retried_automatically_when_the_journal_recovers()
    {
        await AttachNetwork();
        Journal.FailBeforeWrite = typeof(NetworkDetached);
        SendCatalogue();
        await Detach();
        Journal.FailBeforeWrite = null;
        await ReconcileUntil(() => _node.View.Current.Networks.IsEmpty, "the network is detached");
    }

    [Fact]
    public async Task Network_teardown_completes_even_if_the_network_actor_initially_fails_to_start()
    {
        await AttachNetwork();
        Journal.FailBeforeWrite = typeof(NetworkDetached);
        await Detach();
        var replayFailed = false;
        Journal.BeforeReplay = _ =>
        {
            Volatile.Write(ref replayFailed, true);
            return Task.FromException(new IOException("I/O error"));
        };
        SendCatalogue();
        var reply = Detach();
        await ReconcileUntil(() => Volatile.Read(ref replayFailed), "the network actor fails to start");
        Journal.FailBeforeWrite = null;
        Journal.BeforeReplay = static _ => Task.CompletedTask;
        await ReconcileUntil(() => reply.IsCompletedSuccessfully, "the detach request completes");
        Assert.Empty(_node.View.Current.Networks);
    }

    [Fact]
    public async Task A_network_whose_actor_could_not_start_is_attached_later()
    {
        var replayStarted = new TaskCompletionSource();
        Journal.BeforeReplay = _ =>
        {
            replayStarted.TrySetResult();
            return Task.FromException(new IOException("I/O error"));
        };
        SendCatalogue((One, Entry("one", "10.1.0.0/24")));
        await replayStarted.Task.WaitAsync(WaitTimeout);
        Journal.BeforeReplay = static _ => Task.CompletedTask;
        await ReconcileUntil(() => _node.View.Current.Networks.ContainsKey(One), "the network is attached");
    }

    /// <summary>Updates are frequent: every host gets one whenever any host is assigned an address block.</summary>
    [Fact]
    public async Task Cluster_state_update_is_delivered_only_to_the_actors_of_changed_networks()
    {
        var (one, two) = (Entry("one", "10.1.0.0/24"), Entry("two", "10.2.0.0/24"));
        SendCatalogue((One, one), (Two, two));
        await Eventually.True(() => _node.View.Current.Networks.Count == 2, "both networks are attached");
        SendCatalogue((One, one), (Two, two));
        await WaitUntilProcessed();
        _compared.Clear();

        SendCatalogue(
            (One, one with { Blocks = one.Blocks.Add(P("10.1.0.0/28"), new(HostB, 1)), LastEpoch = 1 }),
            (Two, two)
        );

        await WaitUntilProcessed();
        Assert.Equal(["one"], _compared);
    }

    private static CatalogueEntry Entry(string name, string subnet) =>
        new(Spec(subnet, "parent=eth0.10", name: name), Noon, PrefixMap<BlockOwner>.Empty);

    private void SendCatalogue(params (NetworkId Id, CatalogueEntry Entry)[] networks) =>
        _networks.Tell(
            new CatalogueUpdate(
                Catalogue.Empty with
                {
                    Version = ++_version,
                    Networks = networks.ToSortedMap(n => n.Id, n => n.Entry),
                }
            )
        );

    private async Task AttachNetwork()
    {
        SendCatalogue((One, Entry("one", "10.1.0.0/24")));
        await Eventually.True(
            () => _kernel.ToString().Contains("eth0.10", StringComparison.Ordinal),
            "the network is attached"
        );
    }

    private Task<DetachResult> Detach() => _networks.Ask<DetachResult>(new Detach(One), WaitTimeout);

    /// <summary>Waits until both network actors have processed all earlier messages.</summary>
    private async Task WaitUntilProcessed()
    {
        foreach (var network in new[] { One, Two })
            await _networks.Ask<Done>(new Unbind(network), WaitTimeout);
    }

    private Task ReconcileUntil(Func<bool> condition, string description) =>
        Eventually.True(
            async () =>
            {
                await _reconciler.Ask<KernelReport>(new Reconcile(WithSandboxes: false), WaitTimeout);
                return condition();
            },
            description
        );
}

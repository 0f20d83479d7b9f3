using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Hosting;
using IpvlanActors.Runtime.State;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

public sealed class HostActorTests() : ActorTestBase(GateJournal.Config)
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(15);

    [Fact]
    public async Task Host_retries_a_failed_journal_write_of_its_registration_and_can_then_allocate()
    {
        var self = HostId.Parse(new string('1', 32));
        var node = new NodeContext(
            self,
            "h1",
            "boot",
            TimeProvider.System,
            new(new HostViewStore(HostView.Empty)),
            TimeSpan.Zero,
            static _ => { }
        );
        var host = HostActor.Supervised(node).Start(Sys);
        Assert.IsType<HostState>(await host.Ask<object>(new HostActor.Start(), WaitTimeout));
        node.ReadModels.Writers.Compared.Current = new CatalogueCompared(7);
        var known = new HostKnown(self, Version: 7, LaterIncarnation: 5);

        Gate.Of(Sys).FailBeforeWrite = typeof(HostConfirmed);
        host.Tell(known);
        await Eventually.True(() => node.ReadModels.Registration.Current.Refusal is not null, "the write has failed");
        Assert.NotNull(node.ReadModels.Fence);
        Gate.Of(Sys).FailBeforeWrite = null;

        await AwaitAssertAsync(Registers, WaitTimeout, TimeSpan.FromMilliseconds(200));
        Assert.Equal(6, node.View.Current.Host.Incarnation);

        void Registers()
        {
            host.Tell(known);
            Assert.Null(node.ReadModels.Fence);
        }
    }

    [Fact]
    public async Task New_host_records_its_peers_when_their_list_arrives_after_the_reply_to_its_registration()
    {
        var (first, self) = (HostId.Parse(new string('1', 32)), HostId.Parse(new string('2', 32)));
        var (models, cluster) = (new ReadModels(new HostViewStore(HostView.Empty)), Guid.NewGuid());
        models.Writers.Cluster.Current = new(
            [
                new(first, "ipvland@10.0.0.1:4053", "Up", true, true, IsSelf: false),
                new(self, "ipvland@10.0.0.2:4053", "Up", true, true, IsSelf: true),
            ],
            "ipvland@10.0.0.1:4053"
        );
        var host = HostActor
            .Supervised(new(self, "h2", "boot", TimeProvider.System, models, TimeSpan.Zero, static _ => { }))
            .Start(Sys);
        await host.Ask<HostState>(new HostActor.Start(), WaitTimeout);
        host.Tell(new HostKnown(self, Version: 2) { Cluster = cluster, Term = 1 });
        await Eventually.True(() => models.View.Current.Host.Cluster is not null, "the cluster is journaled");

        var hosts = Catalogue.Empty.Hosts.SetItem(first, new("h1", 1)).SetItem(self, new("h2", 1));
        models.Writers.Catalogue.Current = Catalogue.Empty with { Cluster = cluster, Version = 2, Hosts = hosts };
        Sys.EventStream.Publish(new CatalogueCompared(2));

        await Eventually.True(() => models.View.Current.Host.HasHadPeers, "the peers are journaled");
        Assert.Equal(["h1", "h2"], models.View.Current.Host.Cluster!.Members.Select(m => m.Name));
    }

    [Fact]
    public async Task First_host_of_a_cluster_records_its_own_membership_without_waiting_for_the_host_list()
    {
        var self = HostId.Parse(new string('1', 32));
        var models = new ReadModels(new HostViewStore(HostView.Empty));
        models.Writers.Cluster.Current = new(
            [new(self, "ipvland@127.0.0.1:4053", "Up", true, true, IsSelf: true)],
            null
        );
        var host = HostActor
            .Supervised(new(self, "h1", "boot", TimeProvider.System, models, TimeSpan.Zero, static _ => { }))
            .Start(Sys);
        await host.Ask<HostState>(new HostActor.Start(), WaitTimeout);

        host.Tell(new HostKnown(self, Version: 2) { Cluster = Guid.NewGuid(), Term = 1 });

        await Eventually.True(() => models.View.Current.Host.Cluster is not null, "the cluster is journaled");
        Assert.Equal(new(self, "h1", "127.0.0.1:4053"), Assert.Single(models.View.Current.Host.Cluster!.Members));
    }
}

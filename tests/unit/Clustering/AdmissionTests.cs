using Akka.Actor;
using Akka.Configuration;
using Akka.TestKit;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Clustering.Connection;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Clustering.Replication;
using IpvlanActors.Runtime.State;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Clustering;

/// <summary>Verifies that a host does not register until it passes the cluster's compatibility check.</summary>
public sealed class AdmissionTests : ActorTestBase
{
    private static readonly Config OutsideAnyCluster = ConfigurationFactory.ParseString(
        """
        akka { loglevel = OFF, stdout-loglevel = OFF }
        akka.actor.provider = cluster
        akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
        akka.scheduler.implementation = "Akka.TestKit.TestScheduler, Akka.TestKit"
        """
    );

    private readonly NodeContext _node = new(
        new(Guid.NewGuid()),
        "h1",
        "boot",
        TimeProvider.System,
        new(new HostViewStore(HostView.Empty)),
        TimeSpan.Zero,
        static _ => { }
    );

    public AdmissionTests()
        : base(OutsideAnyCluster) { }

    [Fact]
    public void Host_registers_only_once_admitted_and_reports_the_end_of_the_attempt()
    {
        var node = StartNode();
        node.Tell(new ClusterNodeActor.Register());
        ExpectNoMsg(TimeSpan.FromMilliseconds(100));

        node.Tell(new Admitted());
        node.Tell(new Identify(1));
        ExpectMsg<ActorIdentity>();
        ((TestScheduler)Sys.Scheduler).Advance(TimeSpan.FromMilliseconds(1));
        ExpectMsg<RegisterHostRequest>();
        node.Tell(new RegistryRefused(new(RefusalCodes.NotReady, "it starts")));
        ExpectMsg<RegistrationEnded>();
    }

    [Fact]
    public void Refused_host_registers_again_as_soon_as_the_registry_changes()
    {
        var node = StartNode();
        Send(new Admitted());
        ExpectMsg<RegisterHostRequest>();
        node.Tell(new RegistryRefused(new(RefusalCodes.NotReady, "the registry is recovering")));
        ExpectMsg<RegistrationEnded>();

        Send(new ClusterNodeActor.RegistryChanged());
        ExpectMsg<RegisterHostRequest>();

        Send(new ClusterNodeActor.RegistryChanged());
        ExpectNoMsg(TimeSpan.FromMilliseconds(100));

        void Send(object message)
        {
            node.Tell(message);
            node.Tell(new Identify(1));
            ExpectMsg<ActorIdentity>();
            ((TestScheduler)Sys.Scheduler).Advance(TimeSpan.FromMilliseconds(1));
        }
    }

    private IActorRef StartNode()
    {
        var listeners = new ClusterListeners(ActorRefs.Nobody, ActorRefs.Nobody, ActorRefs.Nobody);
        return Sys.ActorOf(
            Props.Create<ClusterNodeActor>(
                _node,
                TestActor,
                listeners,
                new CatalogueGate(_node, listeners),
                new RegistrationLease(_node.Clock)
            )
        );
    }
}

using Akka.Actor;
using Akka.Configuration;
using Akka.TestKit;
using Akka.TestKit.Xunit2;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Clustering.Connection;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.State;
using Xunit;

namespace IpvlanActors.Tests.Unit.Clustering;

/// <summary>
/// Verifies that a host holds back its registry requests until it passes the cluster's compatibility check. Otherwise
/// Akka would deliver them even for a host that is about to be rejected.
/// </summary>
public sealed class AdmissionTests : TestKit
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

    private readonly TestProbe _registry;
    private readonly IActorRef _mesh;

    public AdmissionTests()
        : base(OutsideAnyCluster)
    {
        _registry = CreateTestProbe();
        _mesh = Sys.ActorOf(
            Props.Create(() =>
                new ClusterNodeActor(
                    _node,
                    TestActor,
                    new ClusterListeners(TestActor, TestActor, TestActor),
                    _registry.Ref,
                    new CatalogueGate(_node, new ClusterListeners(TestActor, TestActor, TestActor))
                )
            )
        );
    }

    private TestScheduler Clock => (TestScheduler)Sys.Scheduler;

    [Fact]
    public void Request_is_refused_and_not_forwarded_when_admission_times_out()
    {
        SendRequest();
        ExpectNoMsg(TimeSpan.FromMilliseconds(100));

        Clock.Advance(TimeSpan.FromSeconds(20));
        ExpectRefusal();
        SendRequest();
        ExpectRefusal();
        _registry.ExpectNoMsg(TimeSpan.FromMilliseconds(100));
    }

    [Fact]
    public void Pending_request_is_refused_when_the_cluster_connection_stops()
    {
        SendRequest();
        WaitUntilProcessed();
        Sys.Stop(_mesh);
        ExpectRefusal();
    }

    [Fact]
    public void Admitted_host_registers_before_forwarding_requests()
    {
        Clock.Advance(TimeSpan.FromSeconds(20));
        _mesh.Tell(new Admitted());
        SendRequest();
        WaitUntilProcessed();
        Clock.Advance(TimeSpan.FromMilliseconds(1));
        _registry.ExpectMsg<RegisterHostRequest>();
        _registry.Reply(new RegistryRefused(new(RefusalCodes.NotReady, "it starts")));
        _registry.ExpectMsg<RemoveNetworkRequest>();
    }

    private void SendRequest() =>
        _mesh.Tell(
            new RegistryRequestEnvelope(new RemoveNetworkRequest(_node.Now(), NetworkId.Parse(new('a', 32))), TestActor)
        );

    /// <summary>Waits until the actor has processed all earlier messages.</summary>
    private void WaitUntilProcessed()
    {
        _mesh.Tell(new Identify(1));
        ExpectMsg<ActorIdentity>();
    }

    private void ExpectRefusal() =>
        Assert.Contains(
            "has not joined the cluster yet",
            FishForMessage<RegistryRefused>(static _ => true).Reason.Text,
            StringComparison.Ordinal
        );
}

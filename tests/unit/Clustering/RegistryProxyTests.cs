using Akka.Actor;
using Akka.Configuration;
using Akka.TestKit.Xunit2;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Clustering.Registry;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace IpvlanActors.Tests.Unit.Clustering;

/// <summary>
/// Tests request handling while no registry is running. The test actor acts as the registry in a single-node cluster.
/// </summary>
public sealed class RegistryProxyTests : TestKit
{
    private static readonly Config Alone = ConfigurationFactory.ParseString(
        $$"""
        akka { loglevel = OFF, stdout-loglevel = OFF }
        akka.actor.provider = cluster
        akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
        akka.cluster.roles = ["{{MemberRoles.Registry}}"]
        """
    );

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(15);
    private readonly FakeTimeProvider _clock = new();
    private readonly IActorRef _proxy;

    public RegistryProxyTests()
        : base(Alone)
    {
        Akka.Cluster.Cluster.Get(Sys).Join(Akka.Cluster.Cluster.Get(Sys).SelfAddress);
        _proxy = Sys.ActorOf(Props.Create(() => new RegistryProxyActor(_clock, WaitTimeout)));
    }

    [Fact]
    public void Expired_request_is_not_delivered_when_the_registry_starts()
    {
        _proxy.Tell(Removal('a'));
        WaitUntilProcessed();
        _clock.Advance(WaitTimeout);
        _proxy.Tell(Removal('b'));

        StartRegistry();

        ExpectMsg(Removal('b'), WaitTimeout);
        _proxy.Tell(Removal('c'));
        ExpectMsg(Removal('c'), WaitTimeout);
    }

    [Fact]
    public void Request_is_buffered_while_the_registry_moves()
    {
        var registry = StartRegistry();
        var request = new RegisterHostRequest(Removal('a').Stamp, "h1");
        _proxy.Tell(request);
        ExpectMsg<RegisterHostRequest>(WaitTimeout);
        Sys.Stop(registry);
        ExpectMsg<RegistryStopped>(WaitTimeout);
        Watch(registry);
        ExpectTerminated(registry, WaitTimeout);

        _proxy.Tell(Removal('b'));
        WaitUntilProcessed();
        StartRegistry();

        ExpectMsg(Removal('b'), WaitTimeout);
    }

    private IActorRef StartRegistry()
    {
        var test = TestActor;
        return Sys.ActorOf(Props.Create(() => new Manager(test)), ClusterPaths.Registry.Split('/')[2]);
    }

    private void WaitUntilProcessed()
    {
        _proxy.Tell(new Identify(1));
        ExpectMsg<ActorIdentity>();
    }

    private static RemoveNetworkRequest Removal(char network) =>
        new(new Stamp(DateTimeOffset.UnixEpoch, HostId.Parse(new('1', 32))), NetworkId.Parse(new(network, 32)));

    private sealed class Manager : UntypedActor
    {
        public Manager(IActorRef test) =>
            Context.ActorOf(Props.Create(() => new Singleton(test)), ClusterPaths.Registry.Split('/')[3]);

        protected override void OnReceive(object message) => Unhandled(message);
    }

    private sealed class Singleton(IActorRef test) : UntypedActor
    {
        protected override void OnReceive(object message) => test.Forward(message);
    }
}

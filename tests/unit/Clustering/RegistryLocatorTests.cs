using Akka.Actor;
using Akka.Actor.Dsl;
using Akka.Configuration;
using IpvlanActors.Runtime.Clustering.Connection;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Clustering.Registry;
using IpvlanActors.Tests.Unit.Support;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace IpvlanActors.Tests.Unit.Clustering;

/// <summary>The system is an agent, and its own address also stands for each member that runs the registry.</summary>
[Trait("run", "ci")]
public sealed class RegistryLocatorTests : ActorTestBase
{
    private static readonly Config Agent = ConfigurationFactory.ParseString(
        """
        akka { loglevel = OFF, stdout-loglevel = OFF, test.single-expect-default = 15s }
        akka.actor.provider = cluster
        akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
        """
    );

    private readonly FakeTimeProvider _clock = new();

    public RegistryLocatorTests()
        : base(Agent) { }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Agent_contacts_a_new_leader_for_a_command_or_after_its_idle_delay(bool hasCommand)
    {
        Sys.ActorOf(
            manager => manager.OnPreStart = context => context.ActorOf(_ => { }, "singleton"),
            ClusterPaths.RegistryManager
        );
        SetLeader(1);
        var locator = Sys.ActorOf(Props.Create<RegistryLocatorActor>(_clock, TestActor));
        ExpectMsg<RegistryLocated>(l => l.Registry is null);
        AwaitRegistry(() => _clock.Advance(TimeSpan.FromSeconds(1)));

        SetLeader(2);
        ExpectMsg<RegistryLocated>(l => l.Registry is null);
        ExpectNoMsg(TimeSpan.FromMilliseconds(600));

        AwaitRegistry(() =>
        {
            if (hasCommand)
                locator.Tell(new RegistryNeeded());
            else
                _clock.Advance(TimeSpan.FromSeconds(1));
        });
    }

    [Fact]
    public void Idle_delay_grows_with_the_cluster_but_stays_below_the_registration_timeout()
    {
        Assert.InRange(RegistryLocatorActor.GetIdleDelay(150, 0).TotalSeconds, 1, 2);
        Assert.InRange(RegistryLocatorActor.GetIdleDelay(8, 1).TotalSeconds, 0, 0.5);
        Assert.True(RegistryLocatorActor.GetIdleDelay(10_000, 1) < ClusterNodeActor.RequestTimeout / 2);
    }

    private void AwaitRegistry(Action prompt) =>
        AwaitAssert(() =>
        {
            prompt();
            ExpectMsg<RegistryLocated>(l => l.Registry is not null, TimeSpan.FromMilliseconds(500));
        });

    private void SetLeader(int instance)
    {
        var self = Akka.Cluster.Cluster.Get(Sys).SelfUniqueAddress;
        ClusterRoster
            .Get(Sys)
            .SetRelayed([
                new(new(self.Address, instance), MemberRoles.Registry, 0),
                new(self, "", 1) { IsAgent = true },
            ]);
    }
}

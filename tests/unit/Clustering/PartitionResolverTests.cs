using Akka.Actor;
using IpvlanActors.Domain.Clustering;
using IpvlanActors.Runtime.Clustering.Membership;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Clustering;

[Trait("run", "ci")]
public sealed class PartitionResolverTests
{
    [Fact]
    public async Task Member_rejoins_only_if_a_query_sent_after_the_first_denial_is_denied_too()
    {
        var port = FreePort.Next();
        await using var host = new BareCluster(port, port, Akka.Configuration.Config.Empty, []);
        await Eventually.True(() => host.IsUpWith(1), "the cluster forms");
        var cluster = Akka.Cluster.Cluster.Get(KillSwitch.Systems[port]);
        var supervisor = new RecordingRef();
        var resolver = new PartitionResolver(cluster, supervisor);

        // The only member stands in for a peer that this host lists, but that does not list this host.
        var denial = new MembershipReport(host.Host, default, 0, 0)
        {
            ReachableCount = 1,
            InstanceId = cluster.SelfUniqueAddress.Uid,
        };
        bool Compare(int? sentAt, int now) =>
            resolver.Compare(
                cluster.SelfAddress,
                denial,
                denial,
                sentAt is { } at ? TimeSpan.FromSeconds(at) : null,
                TimeSpan.FromSeconds(now)
            );

        Assert.True(Compare(sentAt: null, now: 1));
        Assert.False(Compare(sentAt: 1, now: 20));
        Assert.False(Compare(sentAt: 5, now: 30));
        Assert.True(Compare(sentAt: null, now: 31));
        Assert.Empty(supervisor.Messages);

        Compare(sentAt: 31, now: 32);
        Assert.Equal([new RemovedFromCluster()], supervisor.Messages);

        // A member that lists this host will pass that on, so a slower member's denials do not count for a while.
        var (confirmation, at) = (denial with { RecipientIsMember = true }, TimeSpan.FromSeconds(40));
        resolver.Compare(cluster.SelfAddress, denial, confirmation, at, at);
        Compare(sentAt: 41, now: 42);
        Compare(sentAt: 48, now: 49);
        Assert.Single(supervisor.Messages);
        Compare(sentAt: 49, now: 50);
        Assert.Equal(2, supervisor.Messages.Count);
    }

    private sealed class RecordingRef : MinimalActorRef
    {
        public List<object> Messages { get; } = [];

        public override ActorPath Path { get; } = new RootActorPath(Address.AllSystems) / "recorder";

        public override IActorRefProvider Provider => throw new NotSupportedException();

        protected override void TellInternal(object message, IActorRef sender) => Messages.Add(message);
    }
}

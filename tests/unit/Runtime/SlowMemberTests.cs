using Akka.Actor;
using IpvlanActors.Tests.Unit.Clustering;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

[Trait("run", "ci")]
public sealed class SlowMemberTests
{
    private const string Coordinator = "/system/cluster/core/daemon";

    /// <summary>Akka's join by seeds would need a second reply, and would have given up on it after a second.</summary>
    [Fact]
    public async Task Host_joins_with_one_late_reply_from_an_overloaded_member()
    {
        var ports = FreePort.Take(2);
        await using var first = new ClusterHost("h1", "10.0.0.1", ports[0], ports[0]);
        await using var second = new ClusterHost("h2", "10.0.0.2", ports[1], ports[0]);
        await first.Start();
        await Eventually.True(() => first.ReadModels.Catalogue.Current.Hosts.Count == 1, "h1 forms the cluster");
        var selection = KillSwitch.Systems[first.Port].ActorSelection(Coordinator);
        var coordinator = (ActorRefWithCell)await selection.ResolveOne(TimeSpan.FromSeconds(30));
        var cell = (ActorCell)coordinator.Underlying;
        coordinator.Suspend();
        await second.Start();

        // The member handles only the first request of the joining host, after that host has repeated it.
        var requests = new List<Envelope>();
        await Eventually.True(() => TakeRequests() >= 3, "h2 repeats its request", seconds: 60);
        cell.UseThreadContext(() => cell.Invoke(requests[0]));

        var cluster = Akka.Cluster.Cluster.Get(KillSwitch.Systems[second.Port]);
        await Eventually.True(() => cluster.State.Members.Count == 2, "h2 is a member");
        Assert.Same(cell.System, KillSwitch.Systems[first.Port]);
        coordinator.Resume();

        int TakeRequests()
        {
            while (cell.Mailbox!.MessageQueue.TryDequeue(out var envelope))
            {
                if (envelope.Sender?.Path.Address.Port == second.Port)
                    requests.Add(envelope);
            }

            return requests.Count;
        }
    }
}

using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

[Trait("run", "ci")]
public sealed class InterruptedJoinTests
{
    /// <summary>Without gossip, only the member that admits a host knows of it.</summary>
    [Fact]
    public async Task Host_joins_again_if_the_member_that_admitted_it_fails_before_telling_the_others()
    {
        var ports = FreePort.Take(3);
        await using ClusterHost one = Create(0),
            two = Create(1),
            three = Create(2);
        await one.Start();
        foreach (var (index, host) in new[] { two, three }.Index())
        {
            await host.Start();
            await Eventually.True(
                () => host.View.Host.Cluster?.Members.Count(m => m.Address.Length > 0) == index + 2,
                "the host has joined, and remembers its peers"
            );
        }

        await one.Kill();

        await Eventually.True(
            () => two.ReadModels.Cluster.Current.Members.Any(m => m.Host == three.View.Host.Id && m.Reachable),
            "h3 has joined through h2",
            seconds: 60
        );

        ClusterHost Create(int index) =>
            new($"h{index + 1}", $"10.0.0.{index + 1}", ports[index], ports[0])
            {
                GossipInterval = "1 h",
                KeepsOneVoter = true,
            };
    }
}

using IpvlanActors.Client.Events;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Clients;

/// <summary>Tests requests that name an endpoint but no host.</summary>
[Trait("run", "ci")]
public sealed class EndpointRoutingTests : ClientClusterTestBase
{
    [Fact]
    public async Task Request_without_a_host_reaches_the_host_of_its_endpoint()
    {
        await CreateWebNetwork();
        var name = (await Client.Cluster()).Self.Name;
        var contact = HostNamed(name);
        string[] others = [.. ((string[])["h1", "h2", "h3"]).Except([name])];
        var (near, far) = (others[0], others[1]);

        var one = await Join(far, "one");
        await WaitUntilListed(contact, "one", 1);
        Assert.Equal(one.Id, (await Client.Endpoint("one")).Id);
        Assert.Equal(one.Id, (await Client.RepairEndpoint(one.Id[..12])).Id);
        Assert.Equal("left", (await Client.LeaveEndpoint(one.Id)).State);
        Assert.Equal("endpoint-unknown", (await AssertRefused(() => Client.RemoveEndpoint(one.Id[..4]))).Code);
        Assert.Equal(one.Id, (await Client.RemoveEndpoint("one")).Id);
        Assert.Equal("endpoint-unknown", (await AssertRefused(() => Client.RemoveEndpoint("one"))).Code);

        // The directory lags behind each of these moves.
        foreach (var (number, host) in ((string[])[near, far, near]).Index())
        {
            var netns = HostNamed(host).Kernel.AddSandbox($"/run/netns/moving{number}").Path;
            var moved = await Client.JoinEndpoint(new("web", netns) { Name = "moving", Host = host });
            Assert.Equal(moved.Id, (await Client.RemoveEndpoint("moving")).Id);
        }

        await Join(name, "twin");
        var twin = await Join(far, "twin");
        await WaitUntilListed(contact, "twin", 2);
        Assert.Equal("reference-ambiguous", (await AssertRefused(() => Client.RemoveEndpoint("twin"))).Code);
        await Client.On(name).RemoveEndpoint("twin");

        await HostNamed(far).Stop();
        await Eventually.True(
            () => contact.ReadModels.IsHostStale(HostNamed(far).View.Host.Id!.Value),
            "it is gone",
            60
        );
        Assert.Equal("host-unreachable", (await AssertRefused(() => Client.RemoveEndpoint("twin"))).Code);
        var unknown = await AssertRefused(() => Client.RemoveEndpoint("none"));
        Assert.Equal("endpoint-unknown", unknown.Code);
        Assert.Contains($"{far} did not reply", unknown.Message, StringComparison.Ordinal);
        Assert.Equal(twin.Id, Assert.Single(HostNamed(far).View.Endpoints).Key.Value);
    }

    [Fact]
    [Trait("run", "full")]
    public async Task Subscriber_learns_that_a_forgotten_host_may_have_had_unread_events()
    {
        var cursor = await Client.GetEventCursor();
        await Hosts[2].Stop();
        await Eventually.True(
            async () => await Hosts[0].Ask(new ForgetHostCommand("h3")) is HostReply,
            "h3 is forgotten"
        );

        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        var gap = await Assert.ThrowsAsync<EventsMissedException>(async () =>
            await Client.ReadEvents<EndpointJoined>(cursor).FirstAsync(timeout.Token)
        );
        Assert.Equal((Hosts[2].View.Host.Id.ToString(), "host-unknown"), (gap.Missed.HostId, gap.Missed.Reason.Code));
    }

    private static Task WaitUntilListed(ClusterHost host, string name, int count) =>
        Eventually.True(() => host.ReadModels.Directory.Current.FindByName(name).Length == count, $"{name} is listed");
}

using IpvlanActors.Runtime;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Macvlan;

/// <summary>Tests that hosts admit MAC addresses by current knowledge, with real actors and connections.</summary>
[Trait("run", "ci")]
public sealed class MacClusterTests : MergeScenario
{
    private const string Fixed = "02:00:5e:00:53:02";
    private const string Marker = "02:00:5e:00:53:03";

    [Fact]
    public async Task Restarted_host_refuses_an_address_in_use_and_a_removal_or_forget_frees_it()
    {
        foreach (var host in new[] { H1, H2 })
        {
            host.Seeds = [H1.Port];
            await host.Start();
        }

        await WaitForCluster(H1, H2);
        var create = TestNode.BuildCreate("lan", "10.9.0.0/16", ("parent", "eth0"), ("link", "macvlan"));
        var lan = Assert.IsType<NetworkReply>(await H1.Ask(create)).Network;
        await Eventually.True(() => H2.View.Networks.ContainsKey(lan), "the network is attached");
        AssertJoined(await Join(H2, "first", Fixed));
        Assert.IsType<EndpointReply>(await H2.Ask(new RemoveEndpointCommand("first")));
        AssertJoined(await Join(H2, "marker", Marker));
        await Eventually.True(
            () => H1.ReadModels.Directory.Current.All.ToList() is [{ Mac: Marker }],
            "the removal is known"
        );
        var id = H2.Node.Context.Host;
        await H2.Stop();
        await Eventually.True(() => H1.ReadModels.IsHostStale(id), "the host has left");

        AssertJoined(await Join(H1, "second", Fixed));

        await H2.Start();
        var refusal = Assert.IsType<Refused>(await Join(H2, "third", Fixed)).Reasons[0];
        Assert.Contains("in use by endpoint second on host h1", refusal.Text, StringComparison.Ordinal);

        await H2.Stop();
        await Eventually.True(() => H1.ReadModels.IsHostStale(id), "the host is unreachable", seconds: 60);
        Assert.IsType<Refused>(await Join(H1, "fourth", Marker));
        await Eventually.True(
            async () => await H1.Ask(new ForgetHostCommand("h2")) is not Refused,
            "the host is forgotten"
        );
        await Eventually.True(() => H1.ReadModels.IsHostForgotten(id), "the catalogue has arrived");
        AssertJoined(await Join(H1, "fifth", Marker));
    }

    private static void AssertJoined(object reply) => Assert.Null((reply as Refused)?.Reasons[0].Text);

    private static Task<object> Join(ClusterHost host, string name, string mac)
    {
        host.Kernel.AddSandbox($"/run/netns/{name}");
        return host.Ask(TestNode.BuildJoin("lan", name) with { Spec = new() { Mac = mac } });
    }
}

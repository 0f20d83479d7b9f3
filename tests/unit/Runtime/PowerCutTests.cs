using IpvlanActors.Domain.Deciding;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Clustering.Protocol;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>Joins that arrive while a rebooted host waits for the registry to confirm its blocks.</summary>
[Trait("run", "ci")]
public sealed class PowerCutTests
{
    private static readonly (string, string)[] Routed = [("parent", "eth0"), ("ipvlan_mode", "l3")];

    [Fact]
    public async Task Join_waits_for_the_confirmation_of_a_journal_that_moved_while_the_host_was_off()
    {
        await using var host = new TestHost();
        var node = await host.Start();
        await node.Create("web", "10.1.0.0/24", Routed);
        await node.Join("web", host.Container("c1"));
        var version = (await node.Catalogue()).Version;
        (host.Identity, host.BootId, host.IsRegistryUnreachable) = ("another disk", "the next boot", true);
        node = await host.Start();
        Assert.True(node.Context.ReadModels.IsFenced);

        var join = node.Join("web", host.Container("c2"));
        await Task.Delay(TimeSpan.FromMilliseconds(500));
        Assert.False(join.IsCompleted, join.Exception?.Message);
        node.Context.Writers.Compared.Current = new(version);
        node.System.ActorSelection("/user/node/host").Tell(new HostKnown(node.Context.Host, version, 0));

        await join;
    }

    [Fact]
    public async Task Held_join_ends_without_an_endpoint_when_its_caller_disconnects()
    {
        await using var host = new TestHost();
        await (await host.Start()).Create("web", "10.1.0.0/24", Routed);
        var boot = new RebootedHost(host);
        var node = await host.Start();
        await boot.Fence(node);
        using var caller = new CancellationTokenSource();

        var command = TestNode.BuildJoin("web", host.Container("c1"));
        var join = node.DaemonNode.Ask(command, TimeSpan.FromSeconds(20), caller.Token);
        await Task.Delay(TimeSpan.FromMilliseconds(500));
        Assert.False(join.IsCompleted);
        await caller.CancelAsync();

        Assert.NotNull((await join).Refusal);
        Assert.Empty(node.View.Endpoints);
    }

    [Fact]
    [Trait("run", "full")]
    public async Task Hosts_allocate_from_their_blocks_after_a_power_cut_if_the_first_host_stays_off()
    {
        var ports = FreePort.Take(3);
        await using var one = new ClusterHost("h1", "10.0.0.1", ports[0], ports);
        await using var two = new ClusterHost("h2", "10.0.0.2", ports[1], ports);
        await using var three = new ClusterHost("h3", "10.0.0.3", ports[2], ports);
        ClusterHost[] others = [two, three];
        await Task.WhenAll(one.Start(), two.Start(), three.Start());
        await Eventually.True(() => others.All(h => h.View.Host.Cluster?.Members.Count == 3), "all are registered");
        Assert.IsType<NetworkReply>(await one.Ask(TestNode.BuildCreate("web", "10.1.0.0/16", Routed)));
        await Eventually.True(() => others.All(h => h.View.Networks.Count == 1), "the network is attached");
        var blocks = await Task.WhenAll(others.Select(h => h.Join("web", "before")));

        await Task.WhenAll(one.Kill(), two.Kill(), three.Kill());

        Assert.Equal(
            blocks,
            await Task.WhenAll(
                others.Select(async host =>
                {
                    host.BootId = "the next boot";
                    await host.Start();
                    while (await host.TryJoin("web", "after") is Refused { Reasons: [var refusal, ..] })
                        Assert.IsType<TemporaryRefusal>(refusal); // The plugins repeat only such a request.
                    return await host.Join("web", "after");
                })
            )
        );
    }
}

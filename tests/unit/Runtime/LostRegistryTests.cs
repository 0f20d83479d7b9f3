using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Health;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>Tests a three-host cluster that loses the first host, which holds the registry's only journal.</summary>
[Trait("run", "ci")]
public sealed class LostRegistryTests : IAsyncLifetime
{
    private readonly ClusterHost _one;
    private readonly ClusterHost _two;
    private readonly ClusterHost _three;

    public LostRegistryTests()
    {
        var ports = FreePort.Take(3);
        _one = new("h1", "10.0.0.1", ports[0], ports) { KeepsOneVoter = true };
        _two = new("h2", "10.0.0.2", ports[1], ports) { KeepsOneVoter = true };
        _three = new("h3", "10.0.0.3", ports[2], ports) { KeepsOneVoter = true };
    }

    public async Task InitializeAsync()
    {
        foreach (var host in new[] { _one, _two, _three })
            await host.Start();
        await Eventually.True(() => _three.ReadModels.Catalogue.Current.Hosts.Count == 3, "all hosts are registered");
    }

    public async Task DisposeAsync()
    {
        foreach (var host in new[] { _three, _two, _one })
            await host.DisposeAsync();
    }

    [Fact]
    [Trait("run", "full")]
    public async Task Another_host_takes_over_the_registry_and_recovers_block_ownership_from_its_peers()
    {
        var network = Assert
            .IsType<NetworkReply>(
                await _one.Ask(TestNode.BuildCreate("web", "10.1.0.0/16", ("parent", "eth0"), ("ipvlan_mode", "l3")))
            )
            .Network;
        await Eventually.True(
            () => _two.View.Networks.ContainsKey(network) && _three.View.Networks.ContainsKey(network),
            "the network is attached on all hosts"
        );
        await _one.Join("web", "c1");
        var block = await _three.Join("web", "c3");
        await Eventually.True(
            () => _two.ReadModels.Catalogue.Current.Networks[network].Blocks.ContainsKey(block),
            "h2's catalogue has h3's block"
        );
        await _one.Kill();
        await Eventually.True(
            () => _three.ReadModels.Cluster.Current.Members.Any(m => !m.Reachable),
            "the registry host is unreachable"
        );

        var refused = Assert.IsType<Refused>(await _three.Ask(new ForgetHostCommand("h1")));
        Assert.Contains("ipvlanctl cluster promote", Assert.Single(refused.Reasons).Text, StringComparison.Ordinal);
        await Eventually.True(
            () => _three.ReadModels.Cluster.Current.Members.Length == 2,
            "the lost host is no longer a member"
        );
        await _two.Stop();
        _two.Seeds = [_two.Port, _three.Port];
        await _two.Start();

        await ForgetTheLostHost();

        await Eventually.True(
            () =>
                _two.ReadModels.Catalogue.Current is var now
                && !now.Hosts.Values.Any(h => h.Name == "h1")
                && now.Networks[network].Blocks.Count == 1,
            "the lost host is unregistered and its block is reclaimed",
            seconds: 60
        );
        Assert.Equal(
            _three.View.Host.Id,
            _two.ReadModels.Catalogue.Current.Networks[network].FindOwner(block)!.Value.Host
        );
        var taken = await _two.Join("web", "c2");
        Assert.False(block.Overlaps(taken));

        // The former registry host restarts with its old data, still configured to run the registry.
        await _one.Start();
        await _one.ReturnAsNewHost();
        await Eventually.True(
            () => _one.ReadModels.Cluster.Current.Members.Count(m => m is { Status: "Up", Reachable: true }) == 3,
            "h1 rejoins the cluster",
            seconds: 90
        );
        Assert.Equal(_two.ReadModels.Cluster.Current.Registry, _one.ReadModels.Cluster.Current.Registry);
        await Eventually.True(() => _one.View.Endpoints.Count == 1, "h1 has adopted its container");
        var again = await _one.Join("web", "c4");
        Assert.False(again.Overlaps(taken) || again.Overlaps(block));
    }

    /// <summary>An operator may complete the recovery steps while the lost host is still listed as a member.</summary>
    [Fact]
    public async Task Registry_takeover_succeeds_before_the_other_hosts_detect_the_loss()
    {
        await _one.Kill();
        await _two.Stop();
        _two.Seeds = [_two.Port, _three.Port];
        await _two.Start();
        await Eventually.True(
            () =>
                _three.ReadModels.Cluster.Current.Registry?.EndsWith($":{_two.Port}", StringComparison.Ordinal) == true,
            "the registry runs on the host that is configured for it",
            seconds: 90
        );
        await ForgetTheLostHost();
        Assert.DoesNotContain(NodeProblems.List(_two.ReadModels), p =>
            p.Contains("another host has taken over the registry", StringComparison.Ordinal)
        );
    }

    private async Task ForgetTheLostHost()
    {
        await Eventually.True(
            () =>
                _three.ReadModels.Registration.Current.Refusal?.Text.Contains(
                    "Waiting for h1.",
                    StringComparison.Ordinal
                ) == true,
            "the new registry is waiting only for the lost host's report",
            seconds: 90
        );
        Assert.Equal("h1", Assert.IsType<HostReply>(await _three.Ask(new ForgetHostCommand("h1"))).Name);
    }
}

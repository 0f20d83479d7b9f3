using IpvlanActors.Client;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Policy;

/// <summary>Tests rules and labels across two hosts, through the .NET client.</summary>
[Trait("run", "ci")]
public sealed class PolicyClusterTests : IAsyncLifetime
{
    private readonly ClusterHost[] _hosts;

    public PolicyClusterTests()
    {
        var ports = FreePort.Take(2);
        _hosts = [.. ports.Select((port, n) => new ClusterHost($"h{n + 1}", $"10.0.0.{n + 1}", port, ports[0]))];
    }

    public Task InitializeAsync() => Task.WhenAll(_hosts.Select(h => h.Start()));

    public Task DisposeAsync() => Task.WhenAll(_hosts.Select(h => h.DisposeAsync().AsTask()));

    [Fact]
    public async Task Rules_and_labels_reach_other_hosts_and_survive_the_restore_of_an_older_registry()
    {
        await using var client = IpvlanClient.Connect(new() { Contacts = [$"127.0.0.1:{_hosts[1].Port}"] });
        var create = TestNode.BuildCreate(
            "shop",
            "10.1.0.0/16",
            ("parent", "eth0"),
            ("ipvlan_mode", "l3"),
            ("policy", "closed")
        );
        await Eventually.True(
            () => _hosts.All(h => h.ReadModels.Catalogue.Current.Hosts.Count == 2),
            "both hosts register"
        );
        var network = Assert.IsType<NetworkReply>(await _hosts[0].Ask(create)).Network;
        await Eventually.True(() => _hosts[1].View.Networks.ContainsKey(network), "h2 attaches the network");
        await _hosts[0].Join("shop", "db");
        _hosts[1].Kernel.AddSandbox("/run/netns/web");
        var web = await client.JoinEndpoint(
            new("shop", "web")
            {
                Host = "h2",
                Name = "web",
                Labels = ["tier=front"],
            }
        );
        var address = I(web.Addresses[0].Split('/')[0]);
        await client.ChangePolicy(new() { Allow = [new("any", "any")] });
        var backup = _hosts[0].Backup();

        // The largest policy passes the client's protocol, the registry's journal and the catalogue's feed.
        var largest = await client.ChangePolicy(
            new()
            {
                Allow = [.. LargePolicy.Rules.Select(r => new Client.PolicyRule(r.From, r.To) { Ports = [r.Port] })],
                Prune = true,
            }
        );
        Assert.Equal(new(RuleSet.MaxRules, 1), largest);
        Assert.Equal(
            LargePolicy.Rules.Select(r => $"{r}").Order(),
            (await client.Rules()).Select(r => $"{r.From} {r.To} {r.Ports.Single()}").Order()
        );

        string[] ports = [.. Enumerable.Range(1, 2000).Select(n => $"{2 * n}")];
        var change = await client.ChangePolicy(
            new() { Allow = [new("shop/tier=front", "shop/db") { Ports = ports }], Prune = true }
        );

        Assert.Equal(new(2000, RuleSet.MaxRules), change);
        Assert.Equal(
            ports.Select(p => $"{p}/tcp").Order(),
            (await client.Rules()).Select(r => r.Ports.Single()).Order()
        );
        await Eventually.True(
            () => (Evaluate(80), Evaluate(81)) == (FilterVerdict.Allow, FilterVerdict.Deny),
            "h1 applies them"
        );
        _hosts[0].Filters.Denials = [new(address, I("192.0.2.1"), PortRange.Of(17, 53), false, 3, TimeSpan.Zero)];
        var denial = Assert.Single((await client.Denials()).Denials);
        Assert.Equal(
            ("denied", "shop/web", "192.0.2.1", "53/udp", "h1"),
            (denial.Verdict, denial.From, denial.To, denial.Port, denial.Host)
        );
        Assert.Empty((await client.Denials()).Gaps);
        _hosts[0].Filters.Denials = [new(I("10.1.0.9"), address, PortRange.Of(6, 80), true, 1, TimeSpan.Zero)];
        Assert.StartsWith(
            "no known container had 10.1.0.9",
            (await client.Denials()).Gaps.Single(),
            StringComparison.Ordinal
        );

        // The journal of h2 knows who had the address that h1 recorded.
        await client.RemoveEndpoint(web.Id);
        _hosts[0].Filters.Denials = [new(address, I("192.0.2.1"), PortRange.Whole(112), true, 1, TimeSpan.Zero)];
        denial = Assert.Single((await client.Denials()).Denials);
        Assert.Equal(("shop/web", "vrrp"), (denial.From, denial.Port));

        var rules = _hosts[1].ReadModels.Catalogue.Current.Policy;
        await _hosts[0].Stop();
        _hosts[0].Restore(backup);
        await _hosts[0].Start();
        await Eventually.True(
            () => rules.Equals(_hosts[0].ReadModels.Catalogue.Current.Policy),
            "the registry recovers the rules"
        );

        FilterVerdict Evaluate(ushort port) => _hosts[0].Filters.Containers.Values.Single().Inbound(address, port);
    }
}

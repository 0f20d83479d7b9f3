using System.Collections.Immutable;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Listings;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Runtime.Policy;
using IpvlanActors.Tests.Unit.Policy;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>Tests how commands and status report the hosts that have not applied a change.</summary>
[Trait("run", "ci")]
public sealed class RolloutTests : IAsyncLifetime
{
    private readonly ClusterHost[] _hosts;

    public RolloutTests()
    {
        var ports = FreePort.Take(3);
        _hosts =
        [
            .. ports.Select(
                (port, n) => new ClusterHost($"h{n + 1}", $"10.0.0.{n + 1}", port, ports[0]) { KeepsOneVoter = true }
            ),
        ];
    }

    private ClusterHost H1 => _hosts[0];

    private ClusterHost H2 => _hosts[1];

    private ClusterHost H3 => _hosts[2];

    public async Task InitializeAsync()
    {
        await Task.WhenAll(_hosts.Select(h => h.Start()));
        await Eventually.True(
            () => _hosts.All(h => h.ReadModels.Cluster.Current.Members.Count(m => m.Reachable) == 3),
            "the cluster forms"
        );
        await Eventually.True(
            () => _hosts.All(h => h.ReadModels.Catalogue.Current.Hosts.Count == 3),
            "all hosts register"
        );
        var create = TestNode.BuildCreate("shop", "10.1.0.0/16", ("parent", "eth0"), ("ipvlan_mode", "l3"));
        var network = Assert.IsType<NetworkReply>(await H1.Ask(create)).Network;
        await Eventually.True(() => H3.View.Networks.ContainsKey(network), "h3 attaches the network");
        await H3.Join("shop", "db");
    }

    public Task DisposeAsync() => Task.WhenAll(_hosts.Select(h => h.DisposeAsync().AsTask()));

    [Fact]
    public async Task Change_is_in_force_and_stored_on_every_host_when_the_command_returns()
    {
        Assert.Empty(await SetPolicy(H2, "closed"));
        Assert.Equal(FilterVerdict.Deny, ConnectToDb());
        Assert.Empty(await ChangeRule(H2, isAllowed: true));
        Assert.Equal(FilterVerdict.Allow, ConnectToDb());
        Assert.Empty(await ChangeRule(H2, isAllowed: false));
        Assert.Equal(FilterVerdict.Deny, ConnectToDb());
        Assert.Empty(await Revoke(H2));
        Assert.All(_hosts, host => Assert.Empty(GetGaps(host)));

        await H3.Kill();
        await Task.WhenAll(H1.Kill(), H2.Kill());
        await H3.Start();

        Assert.Empty(H3.ReadModels.Catalogue.Current.Policy.Rules);
        Assert.True(H3.ReadModels.IsRevoked("billing", ""));
    }

    [Fact]
    public async Task Stopped_host_is_named_by_commands_and_by_status_until_it_returns()
    {
        await SetPolicy(H2, "audit");
        await H3.Stop();
        var h3 = H3.View.Host.Id!.Value;
        await Eventually.True(() => H1.ReadModels.IsHostStale(h3) && H2.ReadModels.IsHostStale(h3), "h3 has left");

        // A runtime that starts to use the network changes nothing that h3 enforces.
        var labels = ImmutableSortedDictionary.CreateRange([KeyValuePair.Create("ipvland.user.docker-h2", "h2")]);
        await H2.Ask(
            new UpdateNetworkCommand(
                "shop",
                new()
                {
                    Add = new() { Name = "", Labels = labels },
                }
            )
        );
        Assert.Empty(await SetPolicy(H2, "audit"));
        Assert.Empty(GetGaps(H2));

        PendingHost[] expected = [new("h3", PendingHost.Unreachable, "is unreachable")];
        Assert.Equal(expected, await SetPolicy(H2, "closed"));
        Assert.Equal(expected, await SetPolicy(H2, "closed"));
        Assert.Equal(expected, await ChangeRule(H2, isAllowed: true));
        Assert.Equal(expected, await Revoke(H2));
        string[] gaps =
        [
            "the last change of the policy rules may not be in force on h3: it is unreachable",
            "the last change of the revocations may not be in force on h3: it is unreachable",
            "the last update of network shop may not be in force on h3: it is unreachable",
        ];
        Assert.Equal(gaps, GetGaps(H1));
        Assert.Equal(gaps, GetGaps(H2));

        // After a restart, h2 has no feed from h3, so it must still report h3 as pending.
        await H2.Stop();
        await H2.Start();
        await Eventually.True(
            () => GetGaps(H2) is { Count: 3 } found && found.All(g => g.Contains("on h3:", StringComparison.Ordinal)),
            "h2 reports h3 again"
        );

        await H3.Start();
        await Eventually.True(() => _hosts.All(h => GetGaps(h).Count == 0), "the gaps close");

        // Status gives a host that has just started some time to catch up, whereas commands wait for it.
        await Eventually.True(() => !H2.ReadModels.IsHostStale(h3), "h2 reaches h3");
        Assert.Empty(await SetPolicy(H2, "closed"));
        Assert.Equal(FilterVerdict.Allow, ConnectToDb());
    }

    [Fact]
    public async Task Host_that_cannot_apply_a_change_is_named_with_the_cause_until_it_recovers()
    {
        await SetPolicy(H1, "closed");
        H3.Filters.Fault = new(FaultClass.Transient, 12, "out of memory");

        Assert.Equal(
            [new PendingHost("h3", PendingHost.Failed, "reports a failure (out of memory)")],
            await ChangeRule(H1, isAllowed: true)
        );
        Assert.Contains(
            "the last change of the policy rules may not be in force on h3: it reports a failure (out of memory)",
            GetGaps(H1)
        );

        H3.Filters.Fault = null;
        await Eventually.True(() => GetGaps(H1).Count == 0, "the gap closes");
        Assert.Equal(FilterVerdict.Allow, ConnectToDb());
    }

    private static async Task<IEnumerable<PendingHost>> SetPolicy(ClusterHost host, string policy)
    {
        var options = ImmutableSortedDictionary.CreateRange([KeyValuePair.Create("policy", policy)]);
        var command = new UpdateNetworkCommand(
            "shop",
            new()
            {
                Add = new() { Name = "", Options = options },
            }
        );
        return Assert.IsType<NetworkUpdatedReply>(await host.Ask(command)).PendingHosts;
    }

    private static async Task<IEnumerable<PendingHost>> ChangeRule(ClusterHost host, bool isAllowed)
    {
        ImmutableArray<Domain.Policy.RuleRequest> rule = [new("192.0.2.50", "shop/db", ["5432"])];
        var command = isAllowed ? new ChangePolicyCommand(rule, []) : new([], rule);
        return Assert.IsType<RuleChanges>(await host.Ask(command)).PendingHosts!;
    }

    private static async Task<IEnumerable<PendingHost>> Revoke(ClusterHost host) =>
        Assert.IsType<AccessReply>(await host.Ask(new ChangeAccessCommand("billing", IsRevoked: true))).PendingHosts;

    private static List<string> GetGaps(ClusterHost host) =>
        [.. NodeHealth.Evaluate(host.ReadModels).Where(c => c.Code == HealthCodes.ChangePending).Select(c => c.Text)];

    private FilterVerdict ConnectToDb() =>
        H3.Filters.Containers.Values.Single().Inbound(Support.Domains.I("192.0.2.50"), 5432);
}

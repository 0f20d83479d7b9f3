using IpvlanActors.Domain.Deciding;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Runtime.Watching;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Journal.Postgres;

/// <summary>Tests behaviour during and after an outage of the registry database.</summary>
[Trait("run", "ci")]
public sealed class DatabaseOutageTests : IAsyncLifetime
{
    private readonly PostgresServer _server = new();
    private readonly List<ClusterHost> _hosts = [];

    public async Task InitializeAsync()
    {
        if (TestPostgres.SkipReason is not null)
            return;
        await _server.Initialize();
        var (database, ports) = (await _server.Create("ipvland") + ";Password=geheim", FreePort.Take(2));
        for (var n = 0; n < ports.Length; n++)
            _hosts.Add(new($"h{n + 1}", $"10.0.0.{n + 1}", ports[n], ports) { Database = database });
        foreach (var host in _hosts)
            await host.Start();
    }

    public async Task DisposeAsync()
    {
        foreach (var host in _hosts)
            await host.DisposeAsync();
        await _server.DisposeAsync();
    }

    [PostgresFact]
    public async Task Database_outage_is_reported_and_blocks_new_networks_but_not_new_containers()
    {
        await Eventually.True(
            async () => await Create(_hosts[1], "web", 1) is NetworkReply,
            "the first network is created"
        );
        await Eventually.True(async () => await _hosts[1].TryJoin("web", "a") is EndpointReply, "the host has a block");

        await _server.Stop();
        foreach (var host in _hosts)
        {
            await Eventually.True(
                () => Problems(host).Contains("database ipvland at /", StringComparison.Ordinal),
                "the host reports the database outage"
            );
            Assert.Contains("has been unavailable since 20", Problems(host), StringComparison.Ordinal);
            Assert.DoesNotContain("geheim", Problems(host), StringComparison.Ordinal);
            await Eventually.True(
                () => !host.ReadModels.Registration.Current.IsRegistryAvailable,
                "the host considers the registry unavailable"
            );
            await Eventually.True(
                () =>
                    NodeProblems
                        .GetClusterProblem(host.ReadModels)
                        .Contains("has been unavailable since", StringComparison.Ordinal),
                "cluster status reports the database outage"
            );
        }

        Assert.IsType<EndpointReply>(await _hosts[1].TryJoin("web", "b"));
        var refused = Assert.IsType<Refused>(await Create(_hosts[1], "refused", 2)).Reasons[0];
        Assert.Equal(RefusalCodes.JournalFailed, refused.Code);
        Assert.Contains("has been unavailable since", refused.Text, StringComparison.Ordinal);

        await _server.Start();
        var first = await Create(_hosts[1], "first", 3);
        Assert.True(first is NetworkReply, (first as Refused)?.Reasons[0].Text);
        foreach (var host in _hosts)
        {
            await Eventually.True(
                () => !Problems(host).Contains("database", StringComparison.Ordinal),
                "the host no longer reports a database problem"
            );
        }
    }

    [PostgresFact]
    [Trait("run", "full")]
    public async Task No_host_is_ready_when_the_registry_restarts_while_its_database_is_down()
    {
        await Eventually.NoProblems(() => _hosts.SelectMany(h => NodeProblems.List(h.ReadModels)));
        await _server.Stop();
        await _hosts[0].Stop();
        await _hosts[0].Start();
        foreach (var host in _hosts)
        {
            await Eventually.True(
                () =>
                    host.ReadModels.Cluster.Current.Registry is not null
                    && !host.ReadModels.Registration.Current.IsRegistryAvailable,
                "the registry's host is a member, and registration fails"
            );
            Assert.Equal("degraded", StateItems.GetNode(host.Node.Context).State);
        }

        await _server.Start();
        await Eventually.NoProblems(() => _hosts.SelectMany(h => NodeProblems.List(h.ReadModels)));
    }

    /// <summary>The registry is idle during the restart, so its pooled connections are stale.</summary>
    [PostgresFact]
    [Trait("run", "full")]
    public async Task Creating_a_network_succeeds_right_after_a_database_restart()
    {
        await Eventually.True(
            async () => await Create(_hosts[0], "web", 1) is NetworkReply,
            "the first network is created"
        );
        for (var n = 2; n < 5; n++)
        {
            await _server.Stop();
            await _server.Start();
            var next = await Create(_hosts[n % 2], $"n{n}", n);
            Assert.True(next is NetworkReply, (next as Refused)?.Reasons[0].Text);
        }
    }

    private static string Problems(ClusterHost host) => string.Join("\n", NodeProblems.List(host.ReadModels));

    private static Task<object> Create(ClusterHost host, string name, int n) =>
        host.Ask(TestNode.BuildCreate(name, $"10.{n}.0.0/16", ("parent", "eth0"), ("ipvlan_mode", "l3")));
}

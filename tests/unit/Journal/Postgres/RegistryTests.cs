using Akka.Actor.Setup;
using Akka.Configuration;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Postgres;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Tests.Unit.Clustering;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Journal.Postgres;

/// <summary>
/// Tests registry failover with the cluster-sql profile, real cluster connections and a shared database.
/// </summary>
[Collection(PostgresCollection.Name)]
[Trait("run", "ci")]
public sealed class RegistryTests(TestPostgres postgres) : IAsyncLifetime
{
    /// <summary>Shortens the default timeouts, which is safe on an otherwise idle loopback interface.</summary>
    private static readonly Config ShortTimeouts = ConfigurationFactory.ParseString(
        """
        akka.cluster {
          down-removal-margin = 1 s
          split-brain-resolver.stable-after = 2 s
          singleton.hand-over-retry-interval = 200 ms
        }
        """
    );

    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(30);
    private readonly List<BareCluster> _hosts = [];
    private string _connection = "";

    public Task InitializeAsync()
    {
        if (TestPostgres.SkipReason is null)
            _connection = postgres.CreateDatabase();
        return Task.CompletedTask;
    }

    public async Task DisposeAsync()
    {
        foreach (var host in _hosts)
            await host.DisposeAsync();
    }

    [PostgresFact]
    public async Task Registry_fails_over_without_data_loss_when_its_host_is_killed()
    {
        var ports = FreePort.Take(3);
        foreach (var port in ports)
            _hosts.Add(Start(port, ports[0]));
        await Eventually.True(() => _hosts.TrueForAll(h => h.IsUpWith(3)), "all three hosts are up", seconds: 60);
        var network = Id('a');
        Assert.IsType<NetworkGranted>(
            await _hosts[1].AskWithRetry(h => CreateRequest(h.Host, network, "web", "10.1.0.0/24"))
        );
        var first = Assert.IsType<BlockGranted>(await _hosts[1].AskWithRetry(h => Claim(h.Host, network)));

        await _hosts[0].Kill();

        var second = Assert.IsType<BlockGranted>(await _hosts[2].AskWithRetry(h => Claim(h.Host, network)));
        Assert.NotEqual(first.Block, second.Block);
        Assert.True(second.Epoch > first.Epoch, $"{second} must have a higher epoch than {first}");
        var refused = Assert.IsType<RegistryRefused>(
            await _hosts[2].AskWithRetry(h => CreateRequest(h.Host, Id('b'), "web", "10.2.0.0/24"))
        );
        Assert.Equal(RefusalCodes.NetworkExists, refused.Reason.Code);
    }

    /// <summary>
    /// Two clusters accidentally share one database. They would keep taking the term from each other, so only one at a
    /// time may rejoin.
    /// </summary>
    [PostgresFact]
    public async Task Registry_cannot_duplicate_a_network_that_another_one_created_in_the_same_database()
    {
        var ports = FreePort.Take(2);
        using var mayRejoin = new ManualResetEventSlim(initialState: true);
        var original = Start(ports[0], ports[0], () => mayRejoin.IsSet);
        _hosts.Add(original);
        Assert.IsType<NetworkGranted>(
            await original.AskWithRetry(h => CreateRequest(h.Host, Id('a'), "web", "10.1.0.0/24"))
        );

        // The first registry does not see this write.
        mayRejoin.Reset();
        var duplicate = Start(ports[1], ports[1]);
        _hosts.Add(duplicate);
        var granted = Assert.IsType<NetworkGranted>(
            await duplicate.AskWithRetry(h => CreateRequest(h.Host, Id('b'), "web2", "10.2.0.0/24"))
        );
        await duplicate.Kill();
        mayRejoin.Set();
        var reply = await original.AskWithRetry(h => CreateRequest(h.Host, Id('c'), "web2", "10.2.0.0/24"));

        Assert.Equal(RefusalCodes.NetworkExists, Assert.IsType<RegistryRefused>(reply).Reason.Code);
        var repeated = await original.AskWithRetry(h => CreateRequest(h.Host, Id('b'), "web2", "10.2.0.0/24"));
        Assert.Equal(granted with { Version = 0 }, Assert.IsType<NetworkGranted>(repeated) with { Version = 0 });
    }

    [PostgresFact]
    [Trait("run", "full")]
    public async Task Registry_refuses_requests_during_a_database_outage_and_accepts_them_afterwards()
    {
        var ports = FreePort.Take(1);
        var host = Start(ports[0], ports[0]);
        _hosts.Add(host);
        Assert.IsType<NetworkGranted>(
            await host.AskWithRetry(h => CreateRequest(h.Host, Id('a'), "web", "10.1.0.0/24"))
        );

        await postgres.Stop();
        var refused = Assert.IsType<RegistryRefused>(
            await host.Ask(CreateRequest(host.Host, Id('b'), "web2", "10.2.0.0/24"))
        );
        Assert.Contains(
            refused.Reason.Code,
            (string[])[RefusalCodes.JournalFailed, RefusalCodes.OutcomeUnknown, RefusalCodes.RegistryUnreachable]
        );
        await postgres.Start();

        Assert.IsType<NetworkGranted>(
            await host.AskWithRetry(h => CreateRequest(h.Host, Id('b'), "web2", "10.2.0.0/24"))
        );
        Assert.Equal(
            RefusalCodes.NetworkExists,
            Assert
                .IsType<RegistryRefused>(
                    await host.AskWithRetry(h => CreateRequest(h.Host, Id('c'), "web", "10.4.0.0/24"))
                )
                .Reason.Code
        );
        Assert.Equal(1, host.Starts);
    }

    [PostgresFact]
    public async Task Database_identity_is_unique_and_independent_of_connection_options()
    {
        var identity = await PostgresPersistence.Identify(_connection, QueryTimeout);

        Assert.Equal(
            identity,
            await PostgresPersistence.Identify(_connection + ";Application Name=other", QueryTimeout)
        );
        Assert.Equal(identity, await PostgresPersistence.Identify(postgres.AsGuest(_connection), QueryTimeout));
        Assert.NotEqual(identity, await PostgresPersistence.Identify(postgres.CreateDatabase(), QueryTimeout));
        await Assert.ThrowsAnyAsync<Npgsql.NpgsqlException>(() =>
            PostgresPersistence.Identify("Host=/nowhere;Database=x;Username=x", QueryTimeout)
        );
    }

    private BareCluster Start(int port, int seed, Func<bool>? mayJoin = null) =>
        new(
            port,
            seed,
            ShortTimeouts
                .WithFallback(HoconFiles.ClusterSql)
                .WithFallback(
                    new RegistryJournal(MemberRoles.PostgresRegistry, _connection).GetPersistenceConfig("", $"h{port}")
                ),
            [MemberRoles.Registry, MemberRoles.ProtocolRole(MemberRoles.PostgresRegistry)],
            () => mayJoin?.Invoke() == false ? throw new IOException("held by the test") : ActorSystemSetup.Empty,
            store: timeout => PostgresPersistence.Identify(_connection, timeout)
        );

    private static NetworkId Id(char digit) => NetworkId.Parse(new string(digit, 32));

    private static CreateNetworkRequest CreateRequest(HostId host, NetworkId id, string name, string subnet) =>
        new(
            new(DateTimeOffset.UnixEpoch, host),
            id,
            NetworkSpecReader.Read(new() { Name = name, Subnets = [subnet] }).Spec!,
            []
        );

    private static ClaimBlockRequest Claim(HostId host, NetworkId network) =>
        new(new(DateTimeOffset.UnixEpoch, host), network, Prefix.Parse("10.1.0.0/24"), null);
}

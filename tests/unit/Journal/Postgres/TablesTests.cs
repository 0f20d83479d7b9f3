using IpvlanActors.Tests.Unit.Journal.Conformance;
using Xunit;

namespace IpvlanActors.Tests.Unit.Journal.Postgres;

/// <summary>Tests table creation in a new database.</summary>
[Collection(PostgresCollection.Name)]
[Trait("run", "ci")]
public sealed class TablesTests(TestPostgres postgres)
{
    [PostgresFact]
    public async Task Hosts_starting_concurrently_can_all_use_the_tables()
    {
        for (var round = 0; round < 5; round++)
        {
            var database = postgres.CreateDatabase();
            var hosts = Enumerable.Range(0, 6).Select(_ => new Host(new PostgresPlugin(database))).ToArray();
            await Task.WhenAll(hosts.Select(h => h.Start()));
            await Task.WhenAll(hosts.Select(h => h.Write()));
            await Task.WhenAll(hosts.Select(h => h.Stop()));
        }
    }

    [PostgresFact]
    public async Task User_without_create_permission_can_use_existing_tables()
    {
        var database = postgres.CreateDatabase();
        var (owner, guest) = (
            new Host(new PostgresPlugin(database)),
            new Host(new PostgresPlugin(postgres.AsGuest(database)))
        );
        await owner.Start();
        await owner.Write();
        await owner.Stop();
        TestPostgres.ExecuteScalar(
            database,
            "GRANT SELECT, INSERT, UPDATE, DELETE ON journal, tags, snapshot TO guest"
        );

        await guest.Start();
        await guest.Write();
        await guest.Stop();
    }

    private sealed class Host(Plugin plugin) : PluginSpec(plugin)
    {
        public Task Start() => Plugin.InitializeAsync();

        public Task Write() => WriteEvents(Id, 1, 1);

        public Task Stop() => Plugin.DisposeAsync();
    }
}

using IpvlanActors.Tests.Unit.Journal.Conformance;
using Xunit;

namespace IpvlanActors.Tests.Unit.Journal.Postgres;

/// <summary>Tests table creation in a new database.</summary>
[Collection(PostgresCollection.Name)]
public sealed class TablesTests(TestPostgres postgres)
{
    [PostgresFact]
    public async Task Hosts_starting_concurrently_can_all_use_the_tables()
    {
        for (var round = 0; round < 5; round++)
        {
            var database = postgres.Database();
            var hosts = Enumerable.Range(0, 6).Select(_ => new Host(new PostgresPlugin(database))).ToArray();
            await Task.WhenAll(hosts.Select(h => h.Starts()));
            await Task.WhenAll(hosts.Select(h => h.Writes()));
            await Task.WhenAll(hosts.Select(h => h.Stops()));
        }
    }

    [PostgresFact]
    public async Task User_without_create_permission_can_use_existing_tables()
    {
        var database = postgres.Database();
        var (owner, guest) = (
            new Host(new PostgresPlugin(database)),
            new Host(new PostgresPlugin(postgres.AsGuest(database)))
        );
        await owner.Starts();
        await owner.Writes();
        await owner.Stops();
        TestPostgres.Ask(database, "GRANT SELECT, INSERT, UPDATE, DELETE ON journal, tags, snapshot TO guest");

        await guest.Starts();
        await guest.Writes();
        await guest.Stops();
    }

    private sealed class Host(Plugin plugin) : PluginSpec(plugin)
    {
        public Task Starts() => Plugin.InitializeAsync();

        public Task Writes() => Written(Id, 1, 1);

        public Task Stops() => Plugin.DisposeAsync();
    }
}

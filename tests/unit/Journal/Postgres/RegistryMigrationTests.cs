using IpvlanActors.Daemon.Cli;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Journal;
using IpvlanActors.Journal.Inspection;
using IpvlanActors.Journal.Transfer;
using IpvlanActors.Postgres;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Sqlite;
using IpvlanActors.Tests.Unit.Clustering;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Journal.Postgres;

/// <summary>Tests moving registry data between SQLite and PostgreSQL with the commands an operator would run.</summary>
[Collection(PostgresCollection.Name)]
[Trait("run", "ci")]
public sealed class RegistryMigrationTests(TestPostgres postgres) : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("ipvland-move-").FullName;
    private readonly JournalFile _single = new(SampleJournal.CreateEvents(70)); // a single host with two blocks

    public void Dispose()
    {
        _single.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [PostgresFact]
    public async Task Registry_migrates_from_a_single_host_to_PostgreSQL_and_back()
    {
        var before = ReadRegistryEvents(_single.Path);
        var config = WriteConfig(postgres.CreateDatabase());
        var (sqliteExport, postgresExport) = (
            Path.Combine(_folder, "registry.jsonl"),
            Path.Combine(_folder, "back.jsonl")
        );

        RunJournalCommand("export", "--registry", sqliteExport, "--data", _single.Directory);
        RunJournalCommand("import", "--config", config, sqliteExport);
        await AssertRegistryUsesImportedState(config);
        RunJournalCommand("export", "--config", config, postgresExport);
        RunJournalCommand("import", postgresExport, "--data", Path.Combine(_folder, "data"));

        var after = ReadRegistryEvents(Path.Combine(_folder, "data", "journal.db"));
        Assert.Equal(before, after[..before.Count]);
        Assert.Contains("NetworkNameReserved", after[^1], StringComparison.Ordinal);
    }

    [PostgresFact]
    public void Import_into_the_database_rejects_host_events()
    {
        var config = WriteConfig(postgres.CreateDatabase());
        var all = Path.Combine(_folder, "all.jsonl");
        RunJournalCommand("export", all, "--data", _single.Directory);
        var error = new StringWriter();
        Assert.Equal(1, JournalCommand.Run(["import", "--config", config, all], TextWriter.Null, error));
        Assert.Contains("--registry", error.ToString(), StringComparison.Ordinal);
    }

    /// <summary>
    /// Asserts that a registry on the database grants and refuses requests according to the imported state.
    /// </summary>
    private static async Task AssertRegistryUsesImportedState(string config)
    {
        var port = FreePort.Next();
        var connection = DaemonSettings
            .Read(HoconFiles.Load(config, new Dictionary<string, string>()), null, null)
            .Journal.Connection;
        await using var host = new BareCluster(
            port,
            port,
            PostgresPersistence.ConfigFor(connection),
            [MemberRoles.Registry, MemberRoles.ProtocolRole(MemberRoles.PostgresRegistry)]
        );
        await Eventually.True(() => host.IsUpWith(1), "the host is up");
        var taken = await host.AskWithRetry(h => CreateRequest(h, 'b', SampleJournal.Spec.Name, "10.9.0.0/16"));
        Assert.Contains("already exists", Assert.IsType<RegistryRefused>(taken).Reason.Text, StringComparison.Ordinal);
        Assert.IsType<NetworkGranted>(await host.AskWithRetry(h => CreateRequest(h, 'c', "later", "10.9.0.0/16")));
    }

    private static CreateNetworkRequest CreateRequest(BareCluster host, char id, string name, string subnet) =>
        new(
            new(DateTimeOffset.UnixEpoch, host.Host),
            Domain.Addressing.NetworkId.Parse(new string(id, 32)),
            NetworkSpecReader.Read(new() { Name = name, Subnets = [subnet] }).Spec!,
            []
        );

    private string WriteConfig(string connection)
    {
        var file = Path.Combine(_folder, "ipvland.conf");
        File.WriteAllText(
            file,
            $$"""
            ipvland {
              data = "{{_folder}}/node"
              registry {
                journal = "postgresql"
                connection-string = "{{connection}}"
              }
            }
            """
        );
        return file;
    }

    private static void RunJournalCommand(params string[] args)
    {
        var error = new StringWriter();
        Assert.Equal((0, ""), (JournalCommand.Run(args, TextWriter.Null, error), error.ToString()));
    }

    /// <summary>Returns the network events followed by the registry events.</summary>
    private static List<string> ReadRegistryEvents(string path) =>
        [
            .. SqliteJournalFile
                .PersistenceIds(path)
                .Where(i =>
                    ExportedEvent.IsRegistryStream(i.PersistenceId)
                    && i.PersistenceId != PersistenceIds.Network(Domain.Addressing.NetworkId.Parse(new string('c', 32)))
                )
                .SelectMany(i => JournalReader.Read(path, i.PersistenceId))
                .Where(e => JournalEvents.Manifest(e.Event!) != "HostRegistered" || e.Row.SequenceNr == 1)
                .Select(e => $"{e.Row.PersistenceId} {e.Row.Manifest} {Convert.ToHexString(e.Row.Payload)}"),
        ];
}

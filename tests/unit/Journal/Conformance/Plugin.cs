using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Persistence.Sql;
using Akka.TestKit.Xunit2;
using IpvlanActors.Sqlite;
using Xunit;

namespace IpvlanActors.Tests.Unit.Journal.Conformance;

/// <summary>
/// A persistence plugin under test: an actor system with its journal and snapshots in a temporary directory.
/// </summary>
public abstract class Plugin : IAsyncLifetime
{
    private static readonly Config CommonConfig = ConfigurationFactory
        .ParseString(
            """
            akka.loglevel = ERROR
            akka.stdout-loglevel = OFF
            akka.log-dead-letters = off
            akka.coordinated-shutdown.run-by-clr-shutdown-hook = off
            # The first write through Akka.Persistence.Sql compiles its query library, for several CPU seconds.
            akka.test.single-expect-default = 60s
            """
        )
        .WithFallback(TestEventSerializer.Config);

    public ActorSystem System => Kit.Sys;

    /// <summary>
    /// The Akka TestKit for the current actor system. Tests do not derive from TestKit, because that would terminate
    /// the system after the first test.
    /// </summary>
    public TestKit Kit { get; private set; } = null!;

    protected string Folder { get; } = Directory.CreateTempSubdirectory("ipvlan-journal-").FullName;

    protected abstract Config Config { get; }

    /// <summary>Additional actor system setup that the plugin needs.</summary>
    protected virtual ActorSystemSetup Setup => ActorSystemSetup.Empty;

    public Task InitializeAsync()
    {
        Kit = Start();
        return Task.CompletedTask;
    }

    /// <summary>Terminates the actor system and starts a new one on the same files.</summary>
    public async Task Restart()
    {
        await System.Terminate();
        Kit = Start();
    }

    public async Task DisposeAsync()
    {
        await System.Terminate();
        await WaitUntilClosed();
        Directory.Delete(Folder, recursive: true);
    }

    protected virtual Task WaitUntilClosed() => Task.CompletedTask;

    private TestKit Start()
    {
        // TestKit installs its own synchronization context, which must not leak into the runner.
        var context = SynchronizationContext.Current;
        var kit = new TestKit(
            ActorSystem.Create(
                "conformance",
                Setup.And(BootstrapSetup.Create().WithConfig(CommonConfig.WithFallback(Config)))
            )
        );
        SynchronizationContext.SetSynchronizationContext(context);
        return kit;
    }
}

public sealed class SqlitePluginFixture : Plugin
{
    private string DatabasePath => Path.Combine(Folder, "journal.db");

    protected override Config Config => SqlitePersistence.ConfigFor(DatabasePath);

    protected override Task WaitUntilClosed() => SqliteDatabase.WhenClosed(DatabasePath);
}

/// <summary>
/// The official Akka.Persistence.Sql plugin on SQLite. Running the suite against it shows that the tests check the
/// Akka.Persistence contract rather than details of this project's plugin.
/// </summary>
public sealed class AkkaSqlPluginFixture : Plugin
{
    /// <summary>
    /// Without provider-name the tables get no unique key. Parallelism is 1 because concurrent connections block each
    /// other for 150 ms at a time.
    /// </summary>
    protected override Config Config =>
        ConfigurationFactory
            .ParseString(
                $$"""
                akka.persistence.journal.plugin = "akka.persistence.journal.sql"
                akka.persistence.snapshot-store.plugin = "akka.persistence.snapshot-store.sql"
                akka.persistence.journal.sql {
                  provider-name = "SQLite.MS"
                  connection-string = "Data Source={{Folder}}/journal.db;Default Timeout=5"
                  parallelism = 1
                }
                akka.persistence.snapshot-store.sql {
                  provider-name = "SQLite.MS"
                  connection-string = "Data Source={{Folder}}/snapshots.db;Default Timeout=5"
                }
                """
            )
            .WithFallback(SqlPersistence.DefaultConfiguration);
}

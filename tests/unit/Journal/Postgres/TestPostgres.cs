using System.Collections.Concurrent;
using Akka.Actor.Setup;
using IpvlanActors.Postgres;
using IpvlanActors.Tests.Unit.Journal.Conformance;
using Npgsql;
using Xunit;

namespace IpvlanActors.Tests.Unit.Journal.Postgres;

/// <summary>A server shared by all tests in a collection, which creates databases on demand.</summary>
public sealed class TestPostgres : IAsyncLifetime
{
    private readonly PostgresServer _server = new();
    private int _databases;

    /// <summary>The reason PostgreSQL is unavailable, or null if it is available.</summary>
    public static string? SkipReason => PostgresServer.SkipReason;

    /// <summary>The plugin used by the conformance suite.</summary>
    internal PostgresPlugin Plugin => field ??= new(CreateDatabase());

    public async Task InitializeAsync()
    {
        if (SkipReason is not null)
            return;
        await _server.Initialize();
        await Plugin.InitializeAsync();
    }

    public async Task DisposeAsync()
    {
        if (SkipReason is null)
        {
            await Plugin.DisposeAsync();
            NpgsqlConnection.ClearAllPools();
        }

        await _server.DisposeAsync();
    }

    public Task Start() => _server.Start();

    public Task Stop() => _server.Stop();

    /// <returns>The connection string of a new, empty database.</returns>
    public string CreateDatabase()
    {
        var name = $"test{Interlocked.Increment(ref _databases)}";
        Execute($"CREATE DATABASE {name}");
        return _server.Connection(name);
    }

    /// <returns>A connection string for the same database with an unprivileged user.</returns>
    public string AsGuest(string connection)
    {
        Execute("DO $$ BEGIN CREATE ROLE guest LOGIN; EXCEPTION WHEN duplicate_object THEN END $$");
        return connection.Replace("Username=postgres", "Username=guest", StringComparison.Ordinal);
    }

    /// <returns>The first column of the first row.</returns>
    public static object? ExecuteScalar(string database, string sql)
    {
        using var connection = new NpgsqlConnection(database + ";Pooling=false");
        connection.Open();
#pragma warning disable CA2100 // the SQL comes from test code
        using var command = new NpgsqlCommand(sql, connection);
#pragma warning restore CA2100
        return command.ExecuteScalar();
    }

    private void Execute(string sql) => ExecuteScalar(_server.Connection("postgres"), sql);
}

[CollectionDefinition(Name)]
#pragma warning disable CA1711 // "Collection" is the xunit term
public sealed class PostgresCollection : ICollectionFixture<TestPostgres>
#pragma warning restore CA1711
{
    public const string Name = "PostgreSQL";
}

/// <summary>A fact that is skipped, with a reason, if PostgreSQL is unavailable.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class PostgresFactAttribute : FactAttribute
{
    public PostgresFactAttribute() => Skip = TestPostgres.SkipReason;
}

/// <summary>The theory counterpart of <see cref="PostgresFactAttribute"/>.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class PostgresTheoryAttribute : TheoryAttribute
{
    public PostgresTheoryAttribute() => Skip = TestPostgres.SkipReason;
}

/// <param name="host">
/// The writing host's name, or null to disable leadership checks. A leadership term begins when the persistence ID
/// <see cref="Leader"/> is replayed.
/// </param>
internal sealed class PostgresPlugin(string connection, string? host = null) : Plugin
{
    public const string Leader = "leader";

    /// <summary>Every reported change of database status, in order.</summary>
    public ConcurrentQueue<DatabaseStatus> StatusChanges { get; } = [];

    public ConcurrentQueue<string> LostCommits { get; } = [];

    public ConcurrentQueue<string> Takeovers { get; } = [];

    protected override Akka.Configuration.Config Config =>
        host is null
            ? PostgresPersistence.ConfigFor(connection)
            : PostgresPersistence.ConfigFor(connection, Leader, host);

    protected override ActorSystemSetup Setup =>
        ActorSystemSetup.Create(
            new PostgresMonitor(StatusChanges.Enqueue, LostCommits.Enqueue) { OnSuperseded = Takeovers.Enqueue }
        );
}

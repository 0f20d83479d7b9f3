using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Npgsql;

namespace IpvlanActors.Postgres.Storage;

/// <summary>Provides database access and creates the tables on first use.</summary>
internal sealed class Database(string connectionString, DatabaseHealth health) : IDisposable
{
    private readonly NpgsqlDataSource _source = CreateDataSource(connectionString);
    private readonly PerIdQueue _queue = new();
    private volatile bool _hasTables;

    public string Name { get; } = ConnectionDefaults.GetDisplayName(connectionString);

    public string User { get; } = new NpgsqlConnectionStringBuilder(connectionString).Username ?? Environment.UserName;

    public DatabaseHealth Health => health;

    /// <summary>Builds a data source with TLS and integrated security, but only the basic type mappings.</summary>
    public static NpgsqlDataSource CreateDataSource(string connectionString) =>
        new NpgsqlSlimDataSourceBuilder(ConnectionDefaults.Apply(connectionString).ConnectionString)
            .EnableTransportSecurity()
            .EnableIntegratedSecurity()
            .Build();

    /// <summary>Runs the work after all earlier operations on the same persistence ID.</summary>
    public Task<T> Enqueue<T>(string persistenceId, Func<Task<T>> work) => _queue.Enqueue(persistenceId, work);

    /// <summary>Executes the statements atomically, after earlier operations on the same persistence ID.</summary>
    public Task<int> Write(
        string persistenceId,
        IEnumerable<NpgsqlBatchCommand> statements,
        CancellationToken cancellationToken
    ) => _queue.Enqueue(persistenceId, async () =>
        {
            await using var connection = await Open(cancellationToken);
            return await Execute(connection, statements, cancellationToken);
        });

    /// <summary>
    /// Returns the first row or the default value, after earlier operations on the same persistence ID.
    /// </summary>
    public Task<T?> ReadFirst<T>(
        string persistenceId,
        Func<NpgsqlBatchCommand> query,
        Func<NpgsqlDataReader, T> mapRow,
        CancellationToken cancellationToken
    ) =>
        _queue.Enqueue(persistenceId, () =>
            DatabaseRetry.Run(
                () => Read(query(), mapRow, cancellationToken).FirstOrDefaultAsync(cancellationToken).AsTask(),
                cancellationToken
            )
        );

    /// <summary>Streams the rows of a query.</summary>
    public async IAsyncEnumerable<T> Read<T>(
        NpgsqlBatchCommand query,
        Func<NpgsqlDataReader, T> mapRow,
        [EnumeratorCancellation] CancellationToken cancellationToken = default
    )
    {
        await using var connection = await Open(cancellationToken);
        await using var batch = new NpgsqlBatch(connection) { BatchCommands = { query } };
        await using var rows = await TrackHealth(() => batch.ExecuteReaderAsync(cancellationToken));
        while (await rows.ReadAsync(cancellationToken))
            yield return mapRow(rows);
    }

    /// <summary>Executes the statements in one transaction and one round trip.</summary>
    public async Task<int> Execute(
        NpgsqlConnection connection,
        IEnumerable<NpgsqlBatchCommand> statements,
        CancellationToken cancellationToken = default
    )
    {
        await using var batch = new NpgsqlBatch(connection);
        foreach (var statement in statements)
            batch.BatchCommands.Add(statement);
        return await TrackHealth(() => batch.ExecuteNonQueryAsync(cancellationToken));
    }

    public async Task<NpgsqlConnection> Open(CancellationToken cancellationToken)
    {
        var connection = await TrackHealth(
            () => _source.OpenConnectionAsync(cancellationToken).AsTask(),
            provesAvailability: false
        );
        try
        {
            if (!_hasTables)
                await EnsureCreated(Schema.Exists, Schema.Create, connection, cancellationToken);
            _hasTables = true;
            return connection;
        }
        catch
        {
            await connection.DisposeAsync();
            throw;
        }
    }

    public static Task EnsureTermTable(NpgsqlConnection connection, CancellationToken cancellationToken) =>
        EnsureCreated(TermTable.Exists, TermTable.CreateWithLock, connection, cancellationToken);

    public void Dispose() => _source.Dispose();

    /// <summary>Checks for the tables first, so that no CREATE privilege is needed if they exist.</summary>
    private static async Task EnsureCreated(
        string exists,
        string create,
        NpgsqlConnection connection,
        CancellationToken cancellationToken
    )
    {
        await using var existsCommand = new NpgsqlCommand(exists, connection);
        if (await existsCommand.ExecuteScalarAsync(cancellationToken) is true)
            return;
        await using var createCommand = new NpgsqlCommand(create, connection);
        await createCommand.ExecuteNonQueryAsync(cancellationToken);
    }

    /// <summary>
    /// Runs an operation and updates the health status. An outage clears the pool, whose connections are dead if the
    /// server stopped.
    /// </summary>
    /// <param name="provesAvailability">
    /// Whether success proves availability. Opening a pooled connection does not contact the server.
    /// </param>
    private async Task<T> TrackHealth<T>(Func<Task<T>> work, bool provesAvailability = true)
    {
        try
        {
            var result = await work();
            if (provesAvailability)
                health.ReportAvailable();
            return result;
        }
        catch (Exception e) when (PostgresErrors.IsTransient(e))
        {
            _source.Clear();
            health.ReportUnavailable(e);
            throw;
        }
    }
}

/// <summary>
/// Serializes operations per persistence ID, while different IDs run concurrently. Recovery therefore sees every
/// earlier write for its ID, including one that the actor has timed out on.
/// </summary>
internal sealed class PerIdQueue
{
    private readonly ConcurrentDictionary<string, Task> _last = new(StringComparer.Ordinal);

    /// <summary>
    /// Queues the work. Only the plugin's actor calls this, so the code before the first await never runs concurrently.
    /// </summary>
    public async Task<T> Enqueue<T>(string id, Func<Task<T>> work)
    {
        var completion = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var previous = _last.GetValueOrDefault(id, Task.CompletedTask);
        _last[id] = completion.Task;
        try
        {
            await previous;
            return await work();
        }
        finally
        {
            _last.TryRemove(new(id, completion.Task));
            completion.SetResult();
        }
    }
}

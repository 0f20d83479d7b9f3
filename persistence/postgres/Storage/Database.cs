using System.Runtime.CompilerServices;
using Npgsql;

namespace IpvlanActors.Postgres.Storage;

/// <summary>Provides database access and creates the tables on first use.</summary>
internal sealed class Database(string connectionString, Health health) : IDisposable
{
    private readonly NpgsqlDataSource _source = Source(connectionString);
    private readonly OrderById _order = new();
    private volatile bool _hasTables;

    public string Name { get; } = ConnectionDefaults.NameOf(connectionString);

    public string User { get; } = new NpgsqlConnectionStringBuilder(connectionString).Username ?? Environment.UserName;

    public Health Health => health;

    /// <summary>Builds a data source with TLS and integrated security, but only the basic type mappings.</summary>
    public static NpgsqlDataSource Source(string connectionString) =>
        new NpgsqlSlimDataSourceBuilder(ConnectionDefaults.Of(connectionString).ConnectionString)
            .EnableTransportSecurity()
            .EnableIntegratedSecurity()
            .Build();

    /// <summary>Runs the work after all earlier operations on the same ID.</summary>
    public Task<T> Take<T>(string persistenceId, Func<Task<T>> work) => _order.Take(persistenceId, work);

    /// <summary>Executes the statements atomically, after earlier operations on the same ID.</summary>
    public Task<int> Write(
        string persistenceId,
        IEnumerable<NpgsqlBatchCommand> statements,
        CancellationToken cancellationToken
    ) => _order.Take(persistenceId, async () =>
        {
            await using var connection = await Open(cancellationToken);
            return await Execute(connection, statements, cancellationToken);
        });

    /// <summary>Returns the first row or the default value, after earlier operations on the same ID.</summary>
    public Task<T?> First<T>(
        string persistenceId,
        Func<NpgsqlBatchCommand> question,
        Func<NpgsqlDataReader, T> row,
        CancellationToken cancellationToken
    ) =>
        _order.Take(persistenceId, () =>
            Patience.Ask(
                () => Read(question(), row, cancellationToken).FirstOrDefaultAsync(cancellationToken).AsTask(),
                cancellationToken
            )
        );

    /// <summary>Streams the rows of a query.</summary>
    public async IAsyncEnumerable<T> Read<T>(
        NpgsqlBatchCommand question,
        Func<NpgsqlDataReader, T> row,
        [EnumeratorCancellation] CancellationToken cancellationToken = default
    )
    {
        await using var connection = await Open(cancellationToken);
        await using var batch = new NpgsqlBatch(connection) { BatchCommands = { question } };
        await using var rows = await Told(() => batch.ExecuteReaderAsync(cancellationToken));
        while (await rows.ReadAsync(cancellationToken))
            yield return row(rows);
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
        return await Told(() => batch.ExecuteNonQueryAsync(cancellationToken));
    }

    public async Task<NpgsqlConnection> Open(CancellationToken cancellationToken)
    {
        var connection = await Told(() => _source.OpenConnectionAsync(cancellationToken).AsTask(), isProof: false);
        try
        {
            if (!_hasTables)
                await Make(Schema.Exists, Schema.Create, connection, cancellationToken);
            _hasTables = true;
            return connection;
        }
        catch
        {
            await connection.DisposeAsync();
            throw;
        }
    }

    public static Task MakeTermTable(NpgsqlConnection connection, CancellationToken cancellationToken) =>
        Make(TermTable.Exists, TermTable.CreateOnce, connection, cancellationToken);

    public void Dispose() => _source.Dispose();

    /// <summary>Checks for the tables first, so that no CREATE privilege is needed if they exist.</summary>
    private static async Task Make(
        string exists,
        string create,
        NpgsqlConnection connection,
        CancellationToken cancellationToken
    )
    {
        await using var look = new NpgsqlCommand(exists, connection);
        if (await look.ExecuteScalarAsync(cancellationToken) is true)
            return;
        await using var make = new NpgsqlCommand(create, connection);
        await make.ExecuteNonQueryAsync(cancellationToken);
    }

    /// <summary>
    /// Runs an operation and updates the health status. An outage clears the pool, whose connections are dead if the
    /// server stopped.
    /// </summary>
    /// <param name="isProof">
    /// Whether success proves availability. Opening a pooled connection does not contact the server.
    /// </param>
    private async Task<T> Told<T>(Func<Task<T>> work, bool isProof = true)
    {
        try
        {
            var answer = await work();
            if (isProof)
                health.Answers();
            return answer;
        }
        catch (Exception e) when (Faults.IsAway(e))
        {
            _source.Clear();
            health.Fails(e);
            throw;
        }
    }
}

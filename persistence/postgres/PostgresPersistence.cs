using System.Diagnostics.CodeAnalysis;
using System.Net.Sockets;
using System.Text.Json;
using Akka.Configuration;
using IpvlanActors.Postgres.Storage;
using Npgsql;

namespace IpvlanActors.Postgres;

/// <summary>Configures an actor system to store its journal and snapshots in PostgreSQL.</summary>
public static class PostgresPersistence
{
    private static Config ReferenceConfig { get; } =
        ConfigurationFactory.FromResource("IpvlanActors.Postgres.reference.conf", typeof(PostgresPersistence).Assembly);

    /// <param name="connectionString">
    /// An Npgsql connection string, such as <c>Host=db1;Database=ipvland;Username=ipvland</c>.
    /// </param>
    /// <param name="termPersistenceId">
    /// Replaying this persistence ID makes this process the only writer and locks out earlier ones. Empty disables the
    /// lockout.
    /// </param>
    /// <param name="host">The name that identifies this writer to other hosts.</param>
    // Akka.Persistence loads these types by name from reference.conf, which the trimmer cannot see.
    [DynamicDependency(DynamicallyAccessedMemberTypes.PublicConstructors, typeof(PostgresJournal))]
    [DynamicDependency(DynamicallyAccessedMemberTypes.PublicConstructors, typeof(PostgresSnapshotStore))]
    public static Config ConfigFor(string connectionString, string termPersistenceId = "", string host = "")
    {
        var escaped = JsonEncodedText.Encode(connectionString);
        return ConfigurationFactory
            .ParseString(
                $$"""
                akka.persistence.journal.postgresql.connection-string = "{{escaped}}"
                akka.persistence.journal.postgresql.term-of = "{{JsonEncodedText.Encode(termPersistenceId)}}"
                akka.persistence.journal.postgresql.host = "{{JsonEncodedText.Encode(host)}}"
                akka.persistence.snapshot-store.postgresql.connection-string = "{{escaped}}"
                """
            )
            .WithFallback(ReferenceConfig);
    }

    /// <summary>
    /// Returns a database identity that is independent of its name and address: the server's system identifier and the
    /// database OID. A promoted replica keeps the identity; a dump loaded elsewhere does not.
    /// </summary>
    /// <param name="timeout">The timeout for connecting and again for the query, in whole seconds.</param>
    /// <exception cref="NpgsqlException">The database is unreachable or denies access.</exception>
    public static async Task<string> Identify(string connectionString, TimeSpan timeout)
    {
        var seconds = (int)timeout.TotalSeconds;
        var unpooled = new NpgsqlConnectionStringBuilder(connectionString)
        {
            Timeout = seconds,
            CommandTimeout = seconds,
            Pooling = false,
        };
        await using var source = Database.CreateDataSource(unpooled.ConnectionString);
        await using var command = source.CreateCommand(
            "SELECT system_identifier || '.' || (SELECT oid FROM pg_database WHERE datname = current_database()) "
                + "FROM pg_control_system()"
        );
        return (string)(await command.ExecuteScalarAsync())!;
    }

    /// <summary>Returns the database and server names for display, without credentials.</summary>
    public static string GetDisplayName(string connectionString) => ConnectionDefaults.GetDisplayName(connectionString);

    /// <returns>Why the database could not be queried within the timeout, or null on success.</returns>
    public static async Task<string?> GetConnectionError(string connectionString, TimeSpan timeout)
    {
        try
        {
            await Identify(connectionString, timeout);
            return null;
        }
        catch (Exception e) when (e is NpgsqlException or TimeoutException or SocketException)
        {
            return PostgresErrors.GetReason(e);
        }
    }

    /// <returns>Null if the connection string is invalid or already has a password.</returns>
    public static string? WithPassword(string connectionString, string password) =>
        Validate(connectionString) is null
        && new NpgsqlConnectionStringBuilder(connectionString) is { Password: null or "" } builder
            ? new NpgsqlConnectionStringBuilder(builder.ConnectionString) { Password = password }.ConnectionString
            : null;

    /// <returns>The validation error, or null if the string is valid. No connection is opened.</returns>
    public static string? Validate(string connectionString)
    {
        try
        {
            return new NpgsqlConnectionStringBuilder(connectionString) is { Host.Length: > 0, Database.Length: > 0 }
                ? null
                : "Host and Database are required";
        }
        catch (Exception e) when (e is ArgumentException or FormatException or KeyNotFoundException)
        {
            return LeaksPassword(e.Message, connectionString)
                ? "the text after the password is invalid (not shown, because it may be part of the password). Quote "
                    + "values that contain ';' or '='"
                : e.Message.TrimEnd('.');
        }
    }

    /// <summary>
    /// Checks whether an error would leak part of the password. After an unquoted semicolon, the rest of a password is
    /// parsed as a keyword, which the error quotes.
    /// </summary>
    private static bool LeaksPassword(string message, string connectionString)
    {
        var from = connectionString.IndexOf("password", StringComparison.OrdinalIgnoreCase);
        if (from < 0)
            from = connectionString.IndexOf("pwd", StringComparison.OrdinalIgnoreCase);
        return from >= 0
            && message
                .Split('\'', '"', ' ', '(', ')', '.')
                .Any(w => w.Length > 0 && connectionString.IndexOf(w, from, StringComparison.OrdinalIgnoreCase) >= 0);
    }
}

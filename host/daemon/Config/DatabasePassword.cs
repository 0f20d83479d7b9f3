using IpvlanActors.Postgres;

namespace IpvlanActors.Daemon.Config;

/// <summary>Supplies the registry database password when it is stored outside the connection string.</summary>
internal static class DatabasePassword
{
    private const string Key = "password-file";
    private const string Setting = $"ipvland.registry.{Key}";
    private const string Connection = "ipvland.registry.connection-string";
    private const string Credential = "ipvland-database-password";

    /// <exception cref="ConfigException">The file cannot be read, or a password is already set.</exception>
    public static string AddTo(string connection, SettingReader registry)
    {
        if (!registry.IsSet(Key))
            return FindSystemdCredential() is { } file
                ? WithPassword(connection, Read(file)) ?? connection
                : connection;
        if (connection.Length == 0)
        {
            throw new ConfigException($"{Setting} is set, but {Connection} is not. Set both or neither.");
        }

        if (PostgresPersistence.Validate(connection) is not null)
            return connection; // Validation rejects the connection string later.
        return WithPassword(connection, Read(registry.GetString(Key)))
            ?? throw new ConfigException(
                $"{Setting} is set, but {Connection} also contains a password. Remove one of them."
            );
    }

    private static string? WithPassword(string connection, string password) =>
        connection.Length == 0 ? null : PostgresPersistence.WithPassword(connection, password);

    private static string? FindSystemdCredential() =>
        Environment.GetEnvironmentVariable("CREDENTIALS_DIRECTORY") is { Length: > 0 } folder
        && Path.Combine(folder, Credential) is var file
        && File.Exists(file)
            ? file
            : null;

    private static string Read(string file)
    {
        try
        {
            return File.ReadAllText(file).TrimEnd('\r', '\n') is { Length: > 0 } password
                ? password
                : throw new ConfigException($"{Setting}: {file} is empty. It must contain the database password.");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new ConfigException($"{Setting}: failed to read the database password: {e.Message}");
        }
    }
}

using System.Text.RegularExpressions;
using IpvlanActors.Client.Security;
using IpvlanActors.Postgres;

namespace IpvlanActors.Daemon.Config;

/// <summary>Adds the registry database password to a connection string, and hides it for display.</summary>
internal static partial class DatabasePassword
{
    private const string Credential = "ipvland-database-password";

    /// <exception cref="ConfigException">The file cannot be read, or a password is already set.</exception>
    public static string AddTo(string connection, string? passwordFile)
    {
        if (passwordFile is null)
        {
            return FindSystemdCredential() is { } file
                ? WithPassword(connection, Read(file)) ?? connection
                : connection;
        }

        if (connection.Length == 0)
            throw Conflict("is not. Set both or neither.");
        if (PostgresPersistence.Validate(connection) is not null)
            return connection; // Validation rejects the connection string later.
        return WithPassword(connection, Read(passwordFile))
            ?? throw Conflict("also contains a password. Remove one of them.");
    }

    /// <summary>Hides passwords. An invalid string is hidden entirely, because any part of it could be one.</summary>
    public static string Redact(string connection) =>
        connection.Length == 0 || PostgresPersistence.Validate(connection) is null
            ? PasswordRegex().Replace(connection, "$1=...")
            : "...";

    /// <summary>Matches Npgsql's password keywords. A quoted value can contain semicolons and doubled quotes.</summary>
    [GeneratedRegex(
        """(password|pwd|psw)\s*=\s*(?:(?:"[^"]*")+|(?:'[^']*')+)?[^;]*""",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant
    )]
    private static partial Regex PasswordRegex();

    private static ConfigException Conflict(string reason) =>
        new(
            $"{ClusterKeys.PasswordFile} is set, but {ClusterKeys.ConnectionString} {reason}",
            ClusterKeys.PasswordFile,
            ClusterKeys.ConnectionString
        );

    private static ConfigException FileError(string reason) =>
        new($"{ClusterKeys.PasswordFile}: {reason}", ClusterKeys.PasswordFile);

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
            return CredentialFile.ReadAllText(file).TrimEnd('\r', '\n') is { Length: > 0 } password
                ? password
                : throw FileError($"{file} is empty. It must contain the database password.");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw FileError($"failed to read the database password: {e.Message}");
        }
    }
}

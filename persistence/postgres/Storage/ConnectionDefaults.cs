using System.Data.Common;
using Npgsql;

namespace IpvlanActors.Postgres.Storage;

/// <summary>Adds defaults to a connection string. Explicit values take precedence.</summary>
internal static class ConnectionDefaults
{
    public static NpgsqlConnectionStringBuilder Apply(string connectionString)
    {
        var settings = new NpgsqlConnectionStringBuilder(connectionString);
        var specified = new DbConnectionStringBuilder { ConnectionString = settings.ConnectionString };
        if (!specified.ContainsKey("Timeout"))
            settings.Timeout = 4; // below the journal's write timeout, leaving time to try a second host
        if (settings.Host?.Contains(',', StringComparison.Ordinal) != true)
            return settings;
        if (
            !specified.ContainsKey("Target Session Attributes")
            && Environment.GetEnvironmentVariable("PGTARGETSESSIONATTRS") is null
        )
        {
            settings.TargetSessionAttributes = "primary"; // the default could connect to a standby
        }

        if (!specified.ContainsKey("Host Recheck Seconds"))
            settings.HostRecheckSeconds = 1; // a promoted server is treated as a standby for this long
        return settings;
    }

    /// <summary>Returns the database and server names for display, without credentials.</summary>
    public static string GetDisplayName(string connectionString)
    {
        var settings = new NpgsqlConnectionStringBuilder(connectionString);
        return $"database {settings.Database} at {settings.Host}";
    }
}

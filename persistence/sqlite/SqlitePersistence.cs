using System.Text.Json;
using Akka.Actor;
using Akka.Configuration;

namespace IpvlanActors.Sqlite;

/// <summary>The plugins' configuration paths and defaults.</summary>
public static class SqlitePersistence
{
    public const string JournalPlugin = "akka.persistence.journal.sqlite";
    public const string SnapshotPlugin = "akka.persistence.snapshot-store.sqlite";

    /// <summary>The embedded reference.conf. Use it as a fallback for the actor system's configuration.</summary>
    public static Config DefaultConfig { get; } =
        ConfigurationFactory.FromResource("IpvlanActors.Sqlite.reference.conf", typeof(SqlitePersistence).Assembly);

    /// <summary>Returns a configuration that stores the journal and snapshots in one file.</summary>
    public static Config ConfigFor(string path) =>
        ConfigurationFactory
            .ParseString(
                $$"""
                akka.persistence.journal.plugin = "{{JournalPlugin}}"
                akka.persistence.snapshot-store.plugin = "{{SnapshotPlugin}}"
                {{JournalPlugin}}.path = "{{JsonEncodedText.Encode(path)}}"
                """
            )
            .WithFallback(DefaultConfig);
}

/// <summary>Resolves a plugin's database path. The snapshot store defaults to the journal's file.</summary>
internal static class PluginPath
{
    public static string Resolve(Config config, ActorSystem system)
    {
        var path = config.GetString("path", "");
        if (path.Length == 0)
            path = system.Settings.Config.GetString($"{SqlitePersistence.JournalPlugin}.path", "");
        return path.Length > 0
            ? path
            : throw new ConfigurationException(
                $"{SqlitePersistence.JournalPlugin}.path is not set. Set it to the path of the database file."
            );
    }
}

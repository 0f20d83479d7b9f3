using Akka.Actor;
using Akka.Configuration;

namespace IpvlanActors.Sqlite;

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

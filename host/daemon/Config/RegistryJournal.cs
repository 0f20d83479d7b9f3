using IpvlanActors.Daemon.Journal;
using IpvlanActors.Journal;
using IpvlanActors.Postgres;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Watching;
using IpvlanActors.Sqlite;

namespace IpvlanActors.Daemon.Config;

/// <summary>The location of the registry's journal: the host's own file or a shared database.</summary>
/// <param name="Kind">The value of ipvland.registry.journal, which is the same on all hosts of a cluster.</param>
/// <param name="Connection">The connection string. Empty if the registry never runs on this host.</param>
public sealed record RegistryJournal(string Kind, string Connection)
{
    /// <summary>The default, which stores the registry in the host's own journal file.</summary>
    public static RegistryJournal InFile { get; } = new(MemberRoles.SqliteRegistry, "");

    public bool IsShared => Kind == MemberRoles.PostgresRegistry;

    /// <exception cref="ConfigException">The journal kind is unknown, or the password cannot be read.</exception>
    public static RegistryJournal Read(SettingValues config) =>
        new(
            config.Get(ClusterKeys.Journal),
            DatabasePassword.AddTo(config.Get(ClusterKeys.ConnectionString), config.Get(ClusterKeys.PasswordFile))
        );

    /// <summary>
    /// Returns the persistence configuration for the cluster actor system. A host that never runs the registry needs no
    /// database.
    /// </summary>
    /// <param name="file">The host's own journal.</param>
    /// <param name="host">
    /// The name of the host that will write to the database as the registry. Empty for command-line tools, which must
    /// not take write access away from the running registry.
    /// </param>
    public Akka.Configuration.Config GetPersistenceConfig(string file, string host = "") =>
        !IsShared || Connection.Length == 0 ? SqlitePersistence.ConfigFor(file)
        : host.Length == 0 ? PostgresPersistence.ConfigFor(Connection)
        : PostgresPersistence.ConfigFor(Connection, PersistenceIds.Registry, host);

    /// <summary>
    /// Creates the monitor that publishes the database status. All cluster actor systems of a process share it.
    /// </summary>
    public static PostgresMonitor CreateMonitor(NodeContext node) =>
        new(
            status =>
                node.Writers.Database.Current = new(
                    status.UnavailableSince is null ? "" : status.ToString(),
                    status.UnavailableSince,
                    status.Advice,
                    status.Failures
                ),
            lost => node.Writers.ReportedLoss.Current = new(lost)
        )
        {
            OnSuperseded = details => node.Writers.LostTerm.Current = new(details),
        };

    /// <exception cref="ConfigException">The connection string is unusable or is set for SQLite.</exception>
    public void Validate(bool runsHere)
    {
        if (!IsShared)
        {
            if (Connection.Length > 0)
            {
                throw new ConfigException(
                    "ipvland.registry.connection-string is set, but ipvland.registry.journal is sqlite, which uses a "
                        + "local file. Set journal = postgresql, or remove the connection string.",
                    ClusterKeys.ConnectionString,
                    ClusterKeys.Journal
                );
            }
        }
        else if (runsHere && PostgresPersistence.Validate(Connection) is { } problem)
        {
            throw new ConfigException(
                $"ipvland.registry.connection-string is invalid: {problem}. Example: "
                    + "Host=db1;Database=ipvland;Username=ipvland;Password=...",
                ClusterKeys.ConnectionString,
                ClusterKeys.Journal,
                ClusterKeys.Registry
            );
        }
    }

    /// <summary>The database's display name, without user and password.</summary>
    public string Name => PostgresPersistence.GetDisplayName(Connection);

    /// <returns>The reason the database is unavailable, or null if it responds.</returns>
    public Task<string?> GetUnavailableReason(TimeSpan timeout) =>
        PostgresPersistence.GetConnectionError(Connection, timeout);

    /// <summary>Finds the networks that have events in the journal, skipping those that match <c>isKnown</c>.</summary>
    /// <param name="file">The host's own journal.</param>
    public async Task<ImmutableArray<NetworkId>> FindNetworks(string file, Func<NetworkId, bool> isKnown) =>
        IsShared
            ? JournaledNetworks.FromLastEvents(await PostgresIds.GetLastEvents(Connection), isKnown)
            : await Task.Run(() => JournaledNetworks.Find(file, isKnown));

    /// <summary>Opens the journal for event subscribers. A database is not contacted until it is read.</summary>
    /// <param name="file">The host's own journal.</param>
    public IRegistryHistory OpenHistory(string file) =>
        IsShared ? new PostgresRegistryHistory(Connection) : new SqliteRegistryHistory(file);

    /// <summary>Queries the identity of the database.</summary>
    public Task<string> Identify(TimeSpan timeout) => PostgresPersistence.Identify(Connection, timeout);
}

using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Event;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>
/// Configures each cluster connection: its seeds, database identity and registry role. Runs inside
/// <see cref="ClusterSupervisor"/>.
/// </summary>
/// <param name="database">Null if the registry never runs here or uses this host's SQLite file.</param>
internal sealed class ClusterStart(
    NodeContext node,
    Config config,
    Func<ActorSystemSetup> setup,
    DatabaseIdentity? database,
    ClusterConnection connection,
    RegistryPlacement placement,
    ClusterListeners listeners,
    IActorRef supervisor,
    ILoggingAdapter log
)
{
    /// <summary>The member to join at the next start, or null to use the seeds.</summary>
    private JoinInstead? _other;

    /// <summary>The registry's database, if it answered too late for the last start.</summary>
    private string? _lateDatabase;

    private Func<Task>? _whileClosed;

    /// <summary>Closes the connection, runs a task, and opens the connection again.</summary>
    public void Reopen(string why, Func<Task> whileClosed)
    {
        _whileClosed = whileClosed;
        connection.Close(why, isWelcome: true);
    }

    public void Begin()
    {
        if (_whileClosed is { } task)
        {
            _whileClosed = null;
            task().PipeTo(supervisor, success: () => Reconnect.Instance, failure: _ => Reconnect.Instance);
            return;
        }

        if (database is null)
            Open(config);
        else if (_lateDatabase is { } known)
            // Reuse the result: a slow database would miss the short timeout every time.
            Open(MemberRoles.WithStore(config, known));
        else
            database.Ask(isStart: true);
        _lateDatabase = null;
    }

    public void Use(DatabaseIdentified found)
    {
        if (connection.HasLeft || (connection.Cluster is null && !found.IsStart))
            return;
        if (found.Database.Length == 0)
        {
            log.Warning(
                "failed to read the ID of the registry's database, so this host cannot verify that the other hosts use "
                    + "the same database: {Why}",
                found.Why
            );
            database!.AskLater();
        }

        if (found.IsStart)
        {
            Open(MemberRoles.WithStore(config, found.Database));
        }
        else if (found.Database.Length > 0)
        {
            _lateDatabase = found.Database;
            connection.Close("the registry's database is now reachable. Rejoining to advertise the database ID.");
        }
    }

    public void JoinInstead(JoinInstead other)
    {
        _other = other;
        connection.Close(
            $"the cluster has split, and the partition containing {other.Address.HostPort()} takes precedence. Joining "
                + "that partition.",
            isWelcome: true
        );
    }

    private void Open(Config from)
    {
        var next = MembershipSettings.WithoutAkka(placement.Apply(from), _other);
        _other = null;
        connection.Open(() => ClusterSystem.Start(next, setup(), node, supervisor, listeners));
    }
}

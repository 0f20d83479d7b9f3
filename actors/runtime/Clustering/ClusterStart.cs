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
                "the registry's database cannot be asked which one it is, so nobody knows whether it is that of "
                    + "the other hosts: {Why}",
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
            connection.Close("the registry's database has been reached: joining again, as one that names it.");
        }
    }

    public void JoinInstead(JoinInstead other)
    {
        _other = other;
        connection.Close(
            $"{other.Address.HostPort()} is a member of this host's cluster where more of it is than here: "
                + "joining there.",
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

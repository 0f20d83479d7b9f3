using Akka.Actor.Setup;
using Akka.Configuration;
using IpvlanActors.Runtime.Clustering.Membership;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Connection;

/// <summary>
/// Configures each cluster connection: its seeds, database identity and registry role. Runs inside
/// <see cref="ClusterSupervisor"/>.
/// </summary>
/// <param name="database">Null if the registry never runs here or uses this host's SQLite file.</param>
internal sealed class ClusterConnectionStarter(
    NodeContext node,
    Func<ClusterOptions> options,
    Func<ActorSystemSetup> setup,
    DatabaseIdResolver? database,
    ClusterConnection connection,
    RegistryPlacement placement,
    ClusterListeners listeners,
    IActorRef supervisor,
    ILoggingAdapter log
)
{
    /// <summary>The member to join at the next start, or null to use the seeds.</summary>
    private JoinInstead? _joinTarget;

    /// <summary>The ID of the registry's database, if it arrived only after the connection had been opened.</summary>
    private string? _lateDatabaseId;

    private readonly Queue<Func<Task>> _whileClosed = [];

    /// <summary>Closes the connection, runs a task, and opens the connection again.</summary>
    public void Reopen(string reason, Func<Task> whileClosed)
    {
        _whileClosed.Enqueue(whileClosed);
        connection.Close(reason, resetBackoff: true);
    }

    public void Reconfigure(ReconfigureCluster request)
    {
        _joinTarget = null;
        _whileClosed.Enqueue(request.WhileClosed);
        connection.Restart(request.Reason);
    }

    public void Start()
    {
        if (_whileClosed.TryDequeue(out var task))
        {
            task().PipeTo(supervisor, success: () => new Reconnect(), failure: _ => new Reconnect());
            return;
        }

        if (database is null)
            Open(options().Config);
        else if (_lateDatabaseId is { } databaseId)
            // Reuse the ID from the previous query, because a slow database would time out again.
            Open(MemberRoles.WithDatabaseRole(options().Config, databaseId));
        else
            database.Query(isStart: true);
        _lateDatabaseId = null;
    }

    public void OnDatabaseIdentified(DatabaseIdentified result)
    {
        if (connection.HasLeft || (connection.Cluster is null && !result.IsStart))
            return;
        if (result.Database.Length == 0)
        {
            log.Warning(
                "failed to read the ID of the registry's database, so this host cannot verify that the other hosts use "
                    + "the same database: {Why}",
                result.Error
            );
            database!.ScheduleRetry();
        }

        if (result.IsStart)
        {
            Open(MemberRoles.WithDatabaseRole(options().Config, result.Database));
        }
        else if (result.Database.Length > 0)
        {
            _lateDatabaseId = result.Database;
            connection.Close("the registry's database is now reachable. Rejoining to advertise the database ID.");
        }
    }

    public void JoinInstead(JoinInstead target)
    {
        _joinTarget = target;
        connection.Close(
            $"the cluster has split, and the partition containing {target.Address.HostPort()} takes precedence. "
                + "Joining that partition.",
            resetBackoff: true
        );
    }

    private void Open(Config baseConfig)
    {
        var next = MembershipSettings.WithoutAkkaSeeds(placement.Apply(baseConfig), _joinTarget);
        _joinTarget = null;
        node.ReadModels.HasSeeds = !MembershipSettings.From(next).IsSingle;
        var active = options().ServesClients ? listeners : listeners with { ClientApi = null };
        connection.Open(() => ClusterSystem.Start(next, setup(), node, supervisor, active));
    }
}

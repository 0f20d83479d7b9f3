namespace IpvlanActors.Runtime.Clustering.Connection;

/// <param name="IsStart">This host is waiting for the result before it joins.</param>
/// <param name="Database">The database's identity, or empty if the query failed.</param>
internal sealed record DatabaseIdentified(bool IsStart, string Database, string Error);

/// <summary>
/// Queries the identity of the registry's database, which must match on all members. Routes need no database, so if it
/// is unavailable the host joins anyway and rejoins once it responds.
/// </summary>
/// <param name="queryId">Runs the query with the given timeout.</param>
internal sealed class DatabaseIdResolver(
    Func<TimeSpan, Task<string>> queryId,
    NodeContext node,
    ClusterStatus status,
    IActorRef supervisor,
    ITimerScheduler timers
)
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    /// <summary>A shorter timeout for a host that has peer routes, which are not updated during the wait.</summary>
    private static readonly TimeSpan TimeoutWithRoutes = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Starts querying the database's ID. A host that was never in a cluster uses a longer timeout: waiting delays no
    /// route updates, and avoids joining the wrong cluster.
    /// </summary>
    public void Query(bool isStart)
    {
        var hasRoutes = isStart && node.ReadModels.Catalogue.Current.Version > 0;
        if (isStart)
        {
            status.Problem ??=
                "waiting for the registry's database to return its ID. This host will join the cluster when the "
                + $"database responds, or after at most {Timeout.TotalSeconds:0} s.";
        }

        queryId(hasRoutes ? TimeoutWithRoutes : Timeout)
            .PipeTo(
                supervisor,
                success: id => new DatabaseIdentified(isStart, id, ""),
                failure: e => new DatabaseIdentified(isStart, "", e.GetBaseException().Message)
            );
    }

    public void ScheduleRetry() => timers.StartSingleTimer(new Retry(), new Retry(), RetryInterval);

    /// <summary>Tells the supervisor to retry the query.</summary>
    internal sealed record Retry;
}

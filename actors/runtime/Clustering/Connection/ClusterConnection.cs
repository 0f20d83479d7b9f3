using System.Net.Sockets;
using Akka.Cluster;
using IpvlanActors.Domain.Clustering;
using IpvlanActors.Runtime.Clustering.Membership;

namespace IpvlanActors.Runtime.Clustering.Connection;

/// <param name="Cluster">Null if the connection could not be opened.</param>
internal sealed record ClusterOpened(ClusterSystem? Cluster, string Error);

internal sealed record ClusterTerminated(ClusterSystem Cluster);

/// <summary>Triggers reopening the connection.</summary>
internal sealed record Reconnect;

/// <summary>
/// Manages the cluster actor system, and restarts it with backoff when it terminates. Runs inside
/// <see cref="ClusterSupervisor"/>.
/// </summary>
internal sealed class ClusterConnection(
    IActorRef supervisor,
    ITimerScheduler timers,
    ClusterStatus status,
    ILoggingAdapter log
)
{
    private static readonly TimeSpan MinBackoff = TimeSpan.FromSeconds(1);

    /// <summary>Must exceed retry-gate-closed-for, the time for which Akka avoids a peer after a failure.</summary>
    private static readonly TimeSpan BackoffAfterAbort = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan LeaveTimeout = TimeSpan.FromSeconds(10);

    private readonly Queue<Func<Task>> _whileClosed = [];
    private Task<ClusterSystem>? _opening;

    /// <summary>The reason for the close in progress, or null.</summary>
    private string? _closeReason;
    private bool _isPlanned;
    private TimeSpan _backoff = MinBackoff;

    /// <summary>The current actor system, or null while disconnected.</summary>
    public ClusterSystem? Cluster { get; private set; }

    public bool IsOpening => _opening is not null;

    public bool IsOpen => Cluster is not null && _closeReason is null && !HasLeft;

    /// <summary>This host has left the cluster and does not rejoin until it is restarted.</summary>
    public bool HasLeft { get; private set; }

    /// <summary>
    /// Opens the connection on a dedicated thread. Remoting blocks the caller until its actors have run, which could
    /// starve the thread pool.
    /// </summary>
    public void Open(Func<ClusterSystem> start)
    {
        _closeReason = null;
        status.EndSearch();
        _opening = Task.Factory.StartNew(
            start,
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );
        _opening.PipeTo(
            supervisor,
            success: cluster => new ClusterOpened(cluster, ""),
            failure: e => new ClusterOpened(null, DescribeFailure(e))
        );
    }

    public void OnOpened(ClusterOpened opened)
    {
        _opening = null;
        if (opened.Cluster is not { } cluster)
        {
            ScheduleReconnect($"failed to open the cluster connection: {opened.Error}");
            return;
        }

        Cluster = cluster;
        cluster.System.WhenTerminated.PipeTo(supervisor, success: () => new ClusterTerminated(cluster));
        log.Info("listening for cluster connections on {Address}", GetExtension(cluster).SelfAddress);
    }

    /// <summary>Closes the connection and retries later, since either side may have been fixed by then.</summary>
    /// <param name="resetBackoff">Resets the backoff, because peers may admit this host immediately.</param>
    public void Close(string reason, bool resetBackoff = false)
    {
        if (resetBackoff)
            ResetBackoff();
        status.Problem = _closeReason = reason;
        Cluster!.System.Terminate();
    }

    /// <summary>Queues a task that runs while the connection is closed, before it is next opened.</summary>
    public void RunWhileClosed(Func<Task> task) => _whileClosed.Enqueue(task);

    /// <summary>Starts a queued task, and triggers another reconnect when it ends.</summary>
    /// <returns>False if no task is queued, so the connection may be opened.</returns>
    public bool TryStartQueuedTask()
    {
        if (!_whileClosed.TryDequeue(out var task))
            return false;
        task().PipeTo(supervisor, success: () => new Reconnect(), failure: _ => new Reconnect());
        return true;
    }

    /// <summary>Reconnects to present a new certificate. A pending retry runs immediately.</summary>
    public void OnCredentialsRenewed()
    {
        if (IsOpen)
            Close("this host's certificate or CA has changed. Rejoining the cluster.", resetBackoff: true);
        else if (timers.IsTimerActive(new Reconnect()))
            timers.StartSingleTimer(new Reconnect(), new Reconnect(), TimeSpan.Zero);
    }

    /// <summary>
    /// Closes without a graceful leave, which peers would not receive. Reconnects once their remoting has released the
    /// old connection.
    /// </summary>
    public void Abort(string reason)
    {
        _backoff = BackoffAfterAbort;
        status.Problem = _closeReason = reason;
        ((ExtendedActorSystem)Cluster!.System).Abort();
    }

    /// <summary>Reopens the connection for a planned change, without a delay.</summary>
    public void Restart(string reason)
    {
        log.Info("{Reason}", reason);
        _isPlanned = IsOpen;
        ResetBackoff();
        if (IsOpen)
            Close(reason);
        else if (timers.IsTimerActive(new Reconnect()))
            timers.StartSingleTimer(new Reconnect(), new Reconnect(), TimeSpan.Zero);
    }

    public void ResetBackoff() => _backoff = MinBackoff;

    /// <summary>Leaves gracefully. Terminates after a timeout if no peer confirms the removal.</summary>
    public void Leave()
    {
        HasLeft = true;
        timers.Cancel(new Reconnect());
        if (Cluster is not { } cluster)
            return;
        var extension = GetExtension(cluster);
        if (extension.State.Members.IsEmpty) // An agent has no membership to end.
        {
            cluster.System.Terminate();
            return;
        }

        extension.RegisterOnMemberRemoved(() => cluster.System.Terminate());
        extension.Leave(extension.SelfAddress);
        Task.Delay(LeaveTimeout).ContinueWith(_ => cluster.System.Terminate(), TaskScheduler.Default);
    }

    public void OnTerminated()
    {
        Cluster = null;
        if (_isPlanned && !HasLeft)
        {
            _isPlanned = false;
            supervisor.Tell(new Reconnect());
            return;
        }

        if (!HasLeft)
        {
            ScheduleReconnect(
                _closeReason ?? "the cluster connection closed unexpectedly. See the ipvland log for the cause."
            );
            return;
        }

        status.Problem = "this host has left the cluster. If it has ipvland.cluster.seeds, restart ipvland to rejoin.";
        log.Warning("{Trouble}", status.Problem);
    }

    /// <summary>Terminates the cluster actor system, including one that is still starting.</summary>
    /// <returns>
    /// A task that waits for termination if this host may run the registry, which could still open the journal.
    /// </returns>
    public async Task Shutdown()
    {
        var cluster = Cluster;
        if (_opening is { } opening)
        {
            await ((Task)opening).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cluster = opening.IsCompletedSuccessfully ? await opening : null;
        }

        _ = cluster?.System.Terminate();
        if (cluster is { Settings: { HasRegistry: true } or { Placement: LocalPlacement } })
            await cluster.System.WhenTerminated;
    }

    private void ScheduleReconnect(string problem)
    {
        log.Warning("{Trouble} Reconnecting in {BackOff}", problem, _backoff);
        status.Problem = problem;
        timers.StartSingleTimer(new Reconnect(), new Reconnect(), Backoff.AddJitter(_backoff));
        _backoff = _backoff * 2 < MaxBackoff ? _backoff * 2 : MaxBackoff;
    }

    /// <summary>Includes the socket error, which Akka omits from the message of a bind failure.</summary>
    private static string DescribeFailure(Exception failure)
    {
        var message = failure
            .GetBaseException()
            .Message.Replace(" See InnerException for details.", "", StringComparison.Ordinal);
        var cause = failure;
        while (cause is not SocketException && cause.InnerException is { } inner)
            cause = inner;
        if (cause is not SocketException)
            return message;

        var detail = message == cause.Message ? "" : $" ({cause.Message})";
        return $"{message.TrimEnd('.')}{detail}. Check that ipvland.cluster.bind is an address of this host and that "
            + "ipvland.cluster.port is not in use.";
    }

    private static Cluster GetExtension(ClusterSystem cluster) => Akka.Cluster.Cluster.Get(cluster.System);
}

/// <summary>Published when this host's certificate or CA differs from the one its connection uses.</summary>
public sealed record CredentialsRenewed;

/// <summary>Published to close the cluster connection and reopen it with the configuration in effect by then.</summary>
/// <param name="WhileClosed">Changes the configuration while no cluster actor system is running.</param>
public sealed record ReconfigureCluster(string Reason, Func<Task> WhileClosed);

/// <summary>The settings that can change between two cluster connections.</summary>
/// <param name="Config">Configures the cluster actor system, except for its seeds and roles.</param>
/// <param name="ServesClients">Whether the cluster port accepts client commands.</param>
public sealed record ClusterOptions(Akka.Configuration.Config Config, MembershipSettings Membership, bool ServesClients)
{
    /// <summary>Opens the host's copy of a SQLite registry's journal. Not called for PostgreSQL.</summary>
    public required Func<ActorSystem, ReplicaHost, IReplica> OpenReplica { get; init; }

    /// <summary>Wraps the actor that serves clients. The test kit uses it to inject refusals.</summary>
    public Func<Props, Props> WrapClientApi { get; init; } = static api => api;
}

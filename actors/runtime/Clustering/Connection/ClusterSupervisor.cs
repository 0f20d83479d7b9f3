using Akka.Actor.Setup;
using Akka.Cluster;
using IpvlanActors.Runtime.Clustering.Compatibility;
using IpvlanActors.Runtime.Clustering.Membership;
using IpvlanActors.Runtime.Clustering.Merge;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Clustering.Registry;
using IpvlanActors.Runtime.Clustering.Voting;
using IpvlanActors.Runtime.Routes;

namespace IpvlanActors.Runtime.Clustering.Connection;

/// <summary>
/// Keeps this host in its cluster. The connection is a second actor system (<see cref="ClusterSystem"/>) that can
/// terminate at any time, for example after removal by peers, while the host keeps running.
/// This actor opens it, closes it if the host must not be a member, and sends its registry requests.
/// </summary>
/// <param name="options">Returns the current settings.</param>
/// <param name="setup">Called at each start. An exception aborts that start.</param>
/// <param name="database">
/// Identifies the registry's database. Null if the registry never runs here or uses this host's SQLite file.
/// </param>
public sealed class ClusterSupervisor(
    NodeContext node,
    Func<ClusterOptions> options,
    Func<ActorSystemSetup> setup,
    Func<TimeSpan, Task<string>>? database = null
) : UntypedActor, IWithTimers, IWithUnboundedStash
{
    private static readonly TimeSpan DatabaseRetryInterval = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan DatabaseTimeout = TimeSpan.FromSeconds(30);

    /// <summary>A shorter timeout for a host that has peer routes, which are not updated during the wait.</summary>
    private static readonly TimeSpan DatabaseTimeoutWithRoutes = TimeSpan.FromSeconds(5);

    private readonly MembershipSettings _configured = options().Membership;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly ClusterStatus _status = new(node, Context.GetLogger());
    private ClusterConnection _connection = null!;
    private ClusterListeners _listeners = null!;
    private RegistryRequestQueue _requests = null!;
    private RegistryRole _role = null!;
    private PlacementRequests? _placement;
    private ClusterMergeCoordinator? _otherClusters;
    private OwnRoutes? _localRoutes;

    /// <summary>The member to join at the next start, or null to use the seeds.</summary>
    private JoinInstead? _joinTarget;

    /// <summary>The ID of the registry's database, if it arrived only after the connection had been opened.</summary>
    private string? _lateDatabaseId;

    public ITimerScheduler Timers { get; set; } = null!;

    public IStash Stash { get; set; } = null!;

    protected override void PreStart()
    {
        _connection = new(Self, Timers, _status, _log);
        _requests = new(Self, _connection, _status, TimeProvider.System, _log);
        node.Writers.HasSeeds.Current = !_configured.IsSingle;
        Context.System.EventStream.Subscribe(Self, typeof(CredentialsRenewed));
        // Poll, because Akka's cluster state can lag behind its membership events.
        Timers.StartPeriodicTimer(new Tick(), new Tick(), TimeSpan.FromSeconds(1));
    }

    protected override void PostStop()
    {
        _requests.Stop();
        node.Writers.RegistryShutdown.Current = _connection.Shutdown();
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case ClusterOpened opened:
                OnOpened(opened);
                break;
            case Tick when _connection.IsOpening:
                break;
            case not null when _connection.IsOpening:
                Stash.Stash();
                break;

            case ClusterListeners listeners:
                Start(listeners with { Events = Context.System.EventStream });
                break;
            case ReconfigureCluster request:
                _joinTarget = null;
                _connection.RunWhileClosed(request.WhileClosed);
                _connection.Restart(request.Reason);
                break;
            case Reconnect:
                Connect();
                break;
            case CredentialsRenewed:
                _connection.OnCredentialsRenewed();
                break;
            case RetryDatabaseQuery:
                QueryDatabaseId(isStart: false);
                break;
            case DatabaseIdentified found:
                OnDatabaseIdentified(found);
                break;
            case ClusterTerminated ended when ended.Cluster == _connection.Cluster:
                _connection.OnTerminated();
                break;

            case SearchStatusChanged
            or JoinInstead
            or RegistryReplaced
            or OtherCluster
            or RemovedFromCluster:
                if (_connection.IsOpen && Sender.Equals(_connection.Cluster!.Membership)) // ignore old connections
                    OnMembershipNotification(message);
                break;
            case QuarantinedByPeer quarantined when _connection.IsOpen && Sender.Equals(_connection.Cluster!.Node):
                _connection.Close(
                    $"{quarantined.By.HostPort()} considered this host permanently down and removed it from the "
                        + "cluster. Rejoining."
                );
                break;
            case QuarantinedByPeer or ClusterTerminated:
                break;
            case ClusterEvent.IClusterDomainEvent or RosterChanged or Tick:
                _requests.Flush();
                if (message is Tick)
                    _connection.Cluster?.Voter.Tell(new RefreshReplica());
                if (_connection.IsOpen)
                    RefreshMembers(_connection.Cluster!);
                _role?.ReviewTerm();
                _placement?.Review();
                _otherClusters?.Update();
                _otherClusters?.Announce();
                break;

            case FormMembership when _connection.IsOpen:
                _connection.Cluster!.Membership.Forward(message);
                break;
            case FormMembership:
                Sender.Tell(false);
                break;
            case IPlacementMessage request:
                _placement!.Handle(request, Sender);
                break;
            case EndVoters end:
                _role.EndVoters(end);
                break;
            case PromotionPersisted persisted:
                _role.OnPromotionPersisted(persisted);
                break;
            case IMergeMessage merge:
                _otherClusters!.Handle(merge, Sender);
                break;
            case EndMembership:
                _connection.Leave();
                break;

            case ForgetHostRequest forget when _connection.IsOpen && _status.IsSearching:
                _listeners.Host.Tell(new MemberGone(forget.Host));
                Sender.Tell(DisconnectedReplies.ForgetIncomplete);
                break;
            case RemoveNetworkRequest remove when _otherClusters is { IsWaitingAlone: true }:
                _otherClusters.RemoveNetwork(remove).PipeTo(Sender);
                break;
            case IRegistryRequest request:
                _requests.Send(request, Sender);
                break;
            case RegistryRequestQueue.Entry retry:
                _requests.Enqueue(retry);
                break;
            case RegistrationEnded when Sender.Equals(_connection.Cluster?.Node):
                _requests.OnRegistrationEnded();
                break;
            case RegistryLocated located when Sender.Equals(_connection.Cluster?.Locator):
                _requests.OnRegistryLocated(located.Registry);
                if (located.Registry is not null)
                    _connection.Cluster!.Node.Tell(new ClusterNodeActor.RegistryChanged());
                break;
            case RegistrationEnded or RegistryLocated:
                break; // from an old connection

            case OwnRoutes own:
                _localRoutes = own;
                _connection.Cluster?.Feeds.Tell(own);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void Start(ClusterListeners listeners)
    {
        Context.System.EventStream.Subscribe(Self, typeof(ReconfigureCluster));
        _listeners = listeners;
        _role = new(node, _connection, listeners.Host, Self, _configured.Placement);
        _placement = new(node, _connection, _role, Self);
        _otherClusters = new(node, _connection, listeners, _configured.AutoMerge, Self, _log);
        Connect();
    }

    private void Connect()
    {
        if (_connection.TryStartQueuedTask())
            return;

        // Reuse the ID from the previous query, because a slow database would time out again.
        if (database is null || _lateDatabaseId is not null)
            Open(_lateDatabaseId ?? "");
        else
            QueryDatabaseId(isStart: true);
        _lateDatabaseId = null;
    }

    /// <summary>
    /// Queries the identity of the registry's database, which must match on all members. Routes need no database, so if
    /// it is unavailable the host joins anyway and rejoins once it responds. A host that was never in a cluster uses a
    /// longer timeout: waiting delays no route updates, and avoids joining the wrong cluster.
    /// </summary>
    private void QueryDatabaseId(bool isStart)
    {
        var hasRoutes = isStart && node.ReadModels.Catalogue.Current.Version > 0;
        if (isStart)
        {
            _status.Problem ??=
                "waiting for the registry's database to return its ID. This host will join the cluster when the "
                + $"database responds, or after at most {DatabaseTimeout.TotalSeconds:0} s.";
        }

        database!(hasRoutes ? DatabaseTimeoutWithRoutes : DatabaseTimeout)
            .PipeTo(
                Self,
                success: id => new DatabaseIdentified(isStart, id, ""),
                failure: e => new DatabaseIdentified(isStart, "", e.GetBaseException().Message)
            );
    }

    private void OnDatabaseIdentified(DatabaseIdentified result)
    {
        if (_connection.HasLeft || (_connection.Cluster is null && !result.IsStart))
            return;
        if (result.Database.Length == 0)
        {
            _log.Warning(
                "failed to read the ID of the registry's database, so this host cannot verify that the other hosts use "
                    + "the same database: {Why}",
                result.Error
            );
            Timers.StartSingleTimer(new RetryDatabaseQuery(), new RetryDatabaseQuery(), DatabaseRetryInterval);
        }

        if (result.IsStart)
        {
            Open(result.Database);
        }
        else if (result.Database.Length > 0)
        {
            _lateDatabaseId = result.Database;
            _connection.Close("the registry's database is now reachable. Rejoining to advertise the database ID.");
        }
    }

    /// <param name="databaseId">The ID of the registry's database, or empty if there is none or it is unknown.</param>
    private void Open(string databaseId)
    {
        var current = options();
        var settings = _role.Apply(current.Membership);
        if (databaseId.Length > 0)
            settings = settings.WithRoles(MemberRoles.StorePrefix + databaseId);
        if (_joinTarget is not null)
            settings = settings.WithJoinTarget(_joinTarget);
        _joinTarget = null;
        node.Writers.HasSeeds.Current = !settings.IsSingle;

        var (self, listeners) = (Self, current.ServesClients ? _listeners : _listeners with { ClientApi = null });
        _connection.Open(() =>
            ClusterSystem.Start(current with { Membership = settings }, setup(), node, self, listeners)
        );
    }

    private void OnOpened(ClusterOpened opened)
    {
        _connection.OnOpened(opened);
        _requests.OnOpened();
        _placement!.Review();
        if (_localRoutes is not null)
            opened.Cluster?.Feeds.Tell(_localRoutes);
        Stash.UnstashAll();
    }

    /// <summary>Handles membership notifications from the connection's actors.</summary>
    private void OnMembershipNotification(object notification)
    {
        switch (notification)
        {
            case SearchStatusChanged when ClusterRoster.Get(_connection.Cluster!.System).Current.IsSelfMember:
                break; // The join has overtaken the status of the search's last round.
            case SearchStatusChanged search:
                _status.SetSearchStatus(search.Problem);
                break;
            case OtherCluster other:
                _otherClusters!.OnClusterDetected(other);
                break;
            case JoinInstead other:
                _joinTarget = other;
                _connection.Close(
                    $"the cluster has split, and the partition containing {other.Address.HostPort()} takes precedence. "
                        + "Joining that partition.",
                    resetBackoff: true
                );
                break;
            case RegistryReplaced replaced:
                _role.OnRegistryReplaced(replaced);
                break;
            case RemovedFromCluster:
                _connection.Abort(
                    "this host was removed from the cluster because the other members could not reach it. Rejoining."
                );
                break;
        }
    }

    private void RefreshMembers(ClusterSystem system)
    {
        var cluster = Cluster.Get(system.System);
        var roster = ClusterRoster.Get(system.System).Current;
        if (_status.IsCurrent(roster))
            return;
        var self = roster.Self;
        if (self is not null)
            _role.Update(cluster, roster, self);
        if (!_connection.IsOpen)
            return;
        if (self is not null && MemberCompatibility.FindMismatch(self, roster) is { } reason)
        {
            _connection.Close(reason);
            return;
        }
        if (self is not null)
        {
            _status.EndSearch();
            system.Admit();
            _requests.OnAdmitted();
        }

        if (_status.PublishMembers(cluster, roster))
            _connection.ResetBackoff();
        _listeners.Host.Tell(new MembersUpdated());
        _listeners.Routes.Tell(new MembersUpdated());
    }

    /// <param name="IsStart">This host is waiting for the result before it joins.</param>
    /// <param name="Database">The database's identity, or empty if the query failed.</param>
    private sealed record DatabaseIdentified(bool IsStart, string Database, string Error);

    private sealed record RetryDatabaseQuery;

    private sealed record Tick;
}

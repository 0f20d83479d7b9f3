using Akka.Actor.Setup;
using Akka.Cluster;
using Akka.Configuration;
using IpvlanActors.Runtime.Clustering.Compatibility;
using IpvlanActors.Runtime.Clustering.Membership;
using IpvlanActors.Runtime.Clustering.Merge;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Clustering.Registry;
using IpvlanActors.Runtime.Routes;

namespace IpvlanActors.Runtime.Clustering.Connection;

/// <summary>
/// Keeps this host in its cluster. The connection is a second actor system (<see cref="ClusterSystem"/>) that can
/// terminate at any time, for example after removal by peers, while the host keeps running.
/// This actor opens it, closes it if the host must not be a member, and sends its registry requests.
/// </summary>
/// <param name="setup">Called at each start. An exception aborts that start.</param>
/// <param name="database">
/// Identifies the registry's database. Null if the registry never runs here or uses this host's SQLite file.
/// </param>
public sealed class ClusterSupervisor(
    NodeContext node,
    Config config,
    Func<ActorSystemSetup> setup,
    Func<TimeSpan, Task<string>>? database = null,
    Func<ClusterOptions>? options = null
) : UntypedActor, IWithTimers, IWithUnboundedStash
{
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly ClusterStatus _status = new(node, Context.GetLogger());
    private ClusterConnection _connection = null!;
    private DatabaseIdResolver? _database;
    private ClusterListeners _listeners = null!;
    private ClusterConnectionStarter _starter = null!;
    private RegistryRequestQueue _requests = null!;
    private RegistryPlacement _placement = null!;
    private PromotionCoordinator _promotions = null!;
    private MergeJournal _mergeJournal = null!;
    private ClusterMergeCoordinator? _otherClusters;
    private OwnRoutes? _localRoutes;

    public ITimerScheduler Timers { get; set; } = null!;

    public IStash Stash { get; set; } = null!;

    protected override void PreStart()
    {
        _connection = new(Self, Timers, _status, _log);
        _requests = new(Self, _connection, _status, TimeProvider.System, _log);
        node.ReadModels.HasSeeds = !MembershipSettings.From(config).IsSingle;
        Context.System.EventStream.Subscribe(Self, typeof(CredentialsRenewed));
        // Poll, because Akka's cluster state can lag behind its membership events.
        Timers.StartPeriodicTimer(new Tick(), new Tick(), TimeSpan.FromSeconds(1));
    }

    protected override void PostStop()
    {
        _requests.Stop();
        node.ReadModels.RegistryShutdown.Current = _connection.Shutdown();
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
                _starter.Reconfigure(request);
                break;
            case Reconnect:
                _starter.Start();
                break;
            case CredentialsRenewed:
                _connection.OnCredentialsRenewed();
                break;
            case DatabaseIdResolver.Retry:
                _database!.Query(isStart: false);
                break;
            case DatabaseIdentified found:
                _starter.OnDatabaseIdentified(found);
                break;
            case ClusterTerminated ended when ended.Cluster == _connection.Cluster:
                _connection.OnTerminated();
                break;

            case SearchStatusChanged
            or JoinInstead
            or RegistryReplaced
            or RegistryReclaimed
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
                if (_connection.IsOpen)
                    RefreshMembers(_connection.Cluster!);
                _otherClusters?.Update();
                _otherClusters?.Announce();
                break;

            case FormMembership when _connection.Cluster is { } cluster:
                cluster.Membership.Forward(message);
                break;
            case FormMembership:
                Sender.Tell(false);
                break;
            case StartPromotion promotion:
                _promotions.Start(promotion, Sender);
                break;
            case PromotionPersisted persisted:
                _promotions.OnPersisted(persisted, Sender);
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
                _mergeJournal.Remove(remove).PipeTo(Sender);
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
        _database = database is null ? null : new(database, node, _status, Self, Timers);
        _placement = new(node, _connection, listeners.Host, MembershipSettings.HasSharedRegistry(config));
        _promotions = new(node, _connection, _placement, listeners.Host, Self);
        var current = options ?? (() => new(config, listeners.ClientApi is not null));
        _starter = new(node, current, setup, _database, _connection, _placement, listeners, Self, _log);
        _mergeJournal = new(node, listeners);
        _otherClusters = new(
            node,
            _connection,
            _starter,
            _mergeJournal,
            MembershipSettings.IsAutoMergeEnabled(config),
            Self,
            _log
        );
        _starter.Start();
    }

    private void OnOpened(ClusterOpened opened)
    {
        _connection.OnOpened(opened);
        _requests.OnOpened();
        if (_localRoutes is not null)
            opened.Cluster?.Feeds.Tell(_localRoutes);
        Stash.UnstashAll();
    }

    /// <summary>Handles membership notifications from the connection's actors.</summary>
    private void OnMembershipNotification(object notification)
    {
        switch (notification)
        {
            case SearchStatusChanged search:
                _status.SetSearchStatus(search.Problem);
                break;
            case OtherCluster other:
                _otherClusters!.OnClusterDetected(other);
                break;
            case JoinInstead other:
                _starter.JoinInstead(other);
                break;
            case RegistryReplaced replaced:
                _placement.OnRegistryReplaced(replaced);
                break;
            case RegistryReclaimed:
                _placement.Reclaim();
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
            _placement.Update(cluster, roster, self);
        if (!_connection.IsOpen)
            return;
        if (self is not null && MemberCompatibility.FindMismatch(self, roster.Members) is { } reason)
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

    private sealed record Tick;
}

using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Cluster;
using Akka.Configuration;
using Akka.Event;
using IpvlanActors.Runtime.Routes;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>
/// Keeps this host in its cluster. The connection is a second actor system (<see cref="ClusterSystem"/>) that can
/// terminate at any time, for example after a failed TLS handshake or removal by peers, while the host keeps running.
/// This actor opens it, closes it if the host must not be a member, and forwards registry requests.
/// </summary>
/// <param name="setup">Called at each start. An exception aborts that start.</param>
/// <param name="database">
/// Identifies the registry's database. Null if the registry never runs here or uses this host's SQLite file.
/// </param>
public sealed class ClusterSupervisor(
    NodeContext node,
    Config config,
    Func<ActorSystemSetup> setup,
    Func<TimeSpan, Task<string>>? database = null
) : UntypedActor, IWithTimers, IWithUnboundedStash
{
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly ClusterStatus _status = new(node, Context.GetLogger());
    private readonly SeedKnock _seeds = new(config.GetTimeSpan("ipvland.membership.join-patience"), Context.Self);
    private ClusterConnection _connection = null!;
    private DatabaseIdentity? _database;
    private ClusterListeners _listeners = null!;
    private ClusterStart _start = null!;
    private SilentReconnects _silent = null!;
    private RegistryRequests _requests = null!;
    private RegistryPlacement _placement = null!;
    private PromotionRequests _promotions = null!;
    private MergeJournal _mergeJournal = null!;
    private OtherClusters? _others;
    private OwnRoutes? _own;

    public ITimerScheduler Timers { get; set; } = null!;

    public IStash Stash { get; set; } = null!;

    protected override void PreStart()
    {
        _connection = new(Self, Timers, _status, _log);
        _silent = new(_connection);
        _requests = new(_connection, _status);
        node.ReadModels.HasSeeds = !MembershipSettings.Of(config).IsSingle;
        Context.System.EventStream.Subscribe(Self, typeof(CredentialsRenewed));
        // Poll, because Akka's cluster state can lag behind its membership events.
        Timers.StartPeriodicTimer(Look.Instance, Look.Instance, TimeSpan.FromSeconds(1));
    }

    protected override void PostStop() => _connection.End();

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case ClusterOpened opened:
                Use(opened);
                break;
            case Look when _connection.IsOpening:
                break;
            case not null when _connection.IsOpening:
                Stash.Stash();
                break;

            case ClusterListeners listeners:
                Start(listeners);
                break;
            case Reconnect:
                _start.Begin();
                break;
            case CredentialsRenewed:
                _connection.Renew();
                break;
            case DatabaseIdentity.Again:
                _database!.Ask(isStart: false);
                break;
            case DatabaseIdentified found:
                _start.Use(found);
                break;
            case ClusterEnded ended when ended.Cluster == _connection.Cluster:
                _connection.HasEnded();
                break;

            case Searching
            or JoinInstead
            or RegistryReplaced
            or RegistryReclaimed
            or OtherCluster
            or Removed
            or SilentMember
            or SilentHost:
                if (_connection.IsOpen && Sender.Equals(_connection.Cluster!.Membership)) // ignore old connections
                    Follow(message);
                break;
            case Knocked { Seed: { } seed } knocked when _connection.IsOpen && IsStillOutside(knocked):
                _connection.Abort(
                    $"joining the cluster timed out after {_seeds.Patience.TotalSeconds:0} s, although seed "
                        + $"{seed.HostPort()} accepts TCP connections. Run 'ipvlanctl doctor' to check the "
                        + "certificates and seeds."
                );
                break;
            case CastOut cast when _connection.IsOpen && Sender.Equals(_connection.Cluster!.Node):
                _connection.Close(
                    $"{cast.By.HostPort()} considered this host permanently down and removed it from the cluster. "
                        + "Rejoining."
                );
                break;
            case Knocked or CastOut or ClusterEnded:
                break;
            case ClusterEvent.IClusterDomainEvent or Look:
                _requests.Flush();
                if (_connection.IsOpen)
                    ShowMembers(_connection.Cluster!);
                _others?.Update();
                _others?.Announce();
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
                _promotions.Finish(persisted, Sender);
                break;
            case IMergeMessage merge:
                _others!.Handle(merge, Sender);
                break;
            case EndMembership:
                _connection.Leave();
                break;

            case ForgetHostRequest forget when _connection.IsOpen && _status.IsSearching:
                _listeners.Host.Tell(new MemberGone(forget.Host));
                Sender.Tell(Disconnected.ForgetLater);
                break;
            case RemoveNetworkRequest remove when _others is { IsWaitingAlone: true }:
                _mergeJournal.Remove(remove).PipeTo(Sender);
                break;
            case IRegistryRequest request:
                _requests.Send(request, Sender);
                break;
            case OwnRoutes own:
                _own = own;
                _connection.Cluster?.Feeds.Tell(own);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void Start(ClusterListeners listeners)
    {
        _listeners = listeners;
        _database = database is null ? null : new(database, node, _status, Self, Timers);
        _placement = new(node, _connection, listeners.Host, MembershipSettings.HasSharedRegistry(config));
        _promotions = new(node, _connection, _placement, listeners.Host, Self);
        _start = new(node, config, setup, _database, _connection, _placement, listeners, Self, _log);
        _mergeJournal = new(node, listeners);
        _others = new(node, _connection, _start, _mergeJournal, MembershipSettings.AutoMerges(config), Self, _log);
        _start.Begin();
    }

    private void Use(ClusterOpened opened)
    {
        _connection.Use(opened);
        _seeds.Reset();
        if (_own is not null)
            opened.Cluster?.Feeds.Tell(_own);
        Stash.UnstashAll();
    }

    /// <summary>Handles membership notifications from the connection's actors.</summary>
    private void Follow(object found)
    {
        switch (found)
        {
            case Searching search:
                _status.Searches(search.Trouble);
                if (search.IsWaiting)
                    _seeds.Reset();
                break;
            case OtherCluster other:
                _others!.Meet(other);
                break;
            case JoinInstead other:
                _start.JoinInstead(other);
                break;
            case RegistryReplaced replaced:
                _placement.GiveUp(replaced);
                break;
            case RegistryReclaimed:
                _placement.Reclaim();
                break;
            case SilentMember silent:
                _silent.Handle(silent);
                break;
            case SilentHost silent:
                _silent.Handle(silent, Sender);
                break;
            case Removed:
                _connection.Abort(
                    "this host was removed from the cluster because the other members could not reach it. Rejoining."
                );
                break;
        }
    }

    private void ShowMembers(ClusterSystem system)
    {
        var cluster = Cluster.Get(system.System);
        var members = cluster.State.Members;
        var self = members.FirstOrDefault(m => m.UniqueAddress == cluster.SelfUniqueAddress);
        if (self is not null)
            _placement.Update(cluster, self);
        if (!_connection.IsOpen)
            return;
        if (self is null)
        {
            _seeds.KnockIfLate(system);
        }
        else if (MemberCompatibility.Why(self, members) is { } why)
        {
            _connection.Close(why);
            return;
        }
        else
        {
            _seeds.Reset();
            _silent.EndSearch();
            _status.EndSearch();
            system.Admit();
        }

        if (_status.Show(cluster))
            _connection.IsWell();
        _listeners.Host.Tell(MembersShown.Instance);
        _listeners.Routes.Tell(MembersShown.Instance);
    }

    private bool IsStillOutside(Knocked knocked) =>
        knocked.System == _connection.Cluster
        && Cluster.Get(knocked.System.System) is var cluster
        && cluster.State.Members.All(m => m.UniqueAddress != cluster.SelfUniqueAddress);

    private sealed class Look : INoSerializationVerificationNeeded
    {
        public static readonly Look Instance = new();
    }
}

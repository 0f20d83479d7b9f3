using Akka.Actor;
using Akka.Cluster;
using Akka.Event;
using IpvlanActors.Client.Remoting;
using IpvlanActors.Domain.Clustering;
using IpvlanActors.Runtime.Protocol;

namespace IpvlanActors.Runtime.Membership;

/// <summary>
/// Controls joining, because Akka would create a new cluster whenever a seed times out. A non-member searches
/// indefinitely with <see cref="ClusterSearch"/>. A member asks the known hosts that it cannot reach whether they have
/// formed a separate Akka cluster, because Akka never merges those itself.
/// </summary>
/// <param name="supervisor">Receives the search status and requests to join elsewhere.</param>
/// <param name="host">Persists the cluster's identity.</param>
internal sealed class MembershipActor(NodeContext node, IActorRef supervisor, IActorRef host)
    : UntypedActor,
        IWithTimers
{
    public const string Name = "membership";

    private static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>How long to try joining a host whose version is too old to answer membership queries.</summary>
    private static readonly TimeSpan LegacyJoinTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Akka retries a join only for a limited time.</summary>
    private static readonly TimeSpan JoinRetryInterval = TimeSpan.FromSeconds(5);

    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly MembershipSettings _settings = MembershipSettings.From(Context.System.Settings.Config);
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly long _start = node.Clock.GetTimestamp();

    private readonly PortProbe _ports = new(Context.Self);
    private MembershipReportBuilder _reports = null!;
    private PartitionResolver _partitions = null!;
    private LegacyMemberProbe _legacy = null!;
    private UnreachableMemberEvictor _evictor = null!;
    private PeerQueries _queries = null!;
    private RegistryRolePolicy _registry = null!;
    private ClusterSearch _search = new(TimeSpan.Zero);
    private (string Address, TimeSpan At)? _joining;
    private bool _wasMember;

    public ITimerScheduler Timers { get; set; } = null!;

    private TimeSpan Now => node.Clock.GetElapsedTime(_start);

    private bool IsMember => _reports.IsMember;

    protected override void PreStart()
    {
        _reports = new(node, _cluster, _settings);
        _partitions = new(_cluster, supervisor);
        _legacy = new(_cluster, Context);
        _evictor = new(_cluster, _settings.HasResolver, _log);
        _queries = new(Context, to => new(BuildReport(to), Now));
        _registry = new(node, _settings, supervisor, host);
        Self.Tell(Tick.Instance);
        Timers.StartPeriodicTimer(Tick.Instance, Tick.Instance, TickInterval);
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Tick when _cluster.IsTerminated || (_wasMember && !IsMember):
                supervisor.Tell(RemovedFromCluster.Instance);
                break;
            case Tick when IsMember:
                MonitorMembers();
                break;
            case Tick when _settings.PreferredSeed is { } first && Now < LegacyJoinTimeout:
                Join(first);
                break;
            case Tick:
                Search();
                break;
            case FormMembership when IsMember:
                Sender.Tell(false);
                break;
            case FormMembership:
                FormCluster("requested by an operator");
                Sender.Tell(true);
                break;
            case Announce announce:
                QueryHosts(announce.ToAkkaAddresses(_cluster.SelfAddress));
                break;
            case PortProbed probed: _ports.OnResult(probed, Now); break;
            case ActorIdentity identity when _legacy.OnReply(identity, IsMember, Now) is { IsOurs: true } legacy:
                OnLegacyHost(legacy.Join, legacy.JoinInstead);
                break;
            case ActorIdentity { MessageId: string address, Subject: { } other }:
                _legacy.MarkUpgraded(address);
                other.Tell(new MembershipQuestion(BuildReport(Address.Parse(address)), Now));
                break;
            case ActorIdentity { MessageId: string address }:
                _legacy.Probe(address);
                break;
            case MembershipQuestion query:
                OnReport(query.Report, sentAt: null);
                Sender.Tell(new MembershipAnswer(BuildReport(Sender.Path.Address, query.Report.InstanceId), query.At));
                break;
            case MembershipAnswer reply:
                OnReport(reply.Report, reply.At);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private MembershipReport BuildReport(Address? to, int? instance = null) =>
        _reports.Build(_search.GetVote(Now), to, instance);

    private void OnReport(MembershipReport report, TimeSpan? sentAt)
    {
        var (address, own) = (Sender.Path.Address, BuildReport(null));
        _queries.OnReport(address.ToString(), sentAt, Now);
_ports.Reset(address.ToString());
var canJoin = ClusterSearch.CanJoin(own, report) || (IsMember && ClusterSearch.CanJoin(report, own));
        if (report.IsMember && !canJoin)
            ReportOtherCluster(address.ToString(), report.Cluster, _reports.IsListed(address, report));
        if (IsMember)
        {
            // A reinstalled host may know no peers. If a cluster member contacts it, query that member to rejoin.
            if (
                sentAt is null
                && own.IsPristine
                && report is { IsMember: true, KnownHosts.Length: > 1 }
                && !_settings.IsSingle
            )
            {
                QueryHosts([address.ToString()]);
            }
            _partitions.Compare(address, own, report, isReply: sentAt is not null, Now);
            return;
        }

        _search = _search.RecordReport(address.ToString(), report, sentAt, Now);
        _search = _search.CastVote(GetSearchFacts(), Now);
    }

    private void ReportOtherCluster(string address, Guid cluster, bool isListed) =>
        supervisor.Tell(new OtherCluster(KnownMembers.HostPort(address), cluster, isListed));

    private SearchFacts GetSearchFacts() =>
        _reports.BuildSearchFacts(_search.GetVote(Now)) with
        {
            AcceptingSince = _ports.AcceptingSince,
            RefusingPeers = _ports.Refusing,
        };

    private void Search()
    {
        var (facts, now) = (GetSearchFacts(), Now);
        _search = _search.CastVote(facts, now);
        var step = _search.Next(facts, now);
        if (step.ShouldForm)
        {
            FormCluster(
                facts.Peers.IsEmpty
                    ? "this is the only host"
                    : $"elected by the reachable hosts ({facts.Own.KnownHosts.Length} hosts known)"
            );
        }
        else if (step.Join is { } address)
        {
            Join(address, _search.Reports[address].Report);
        }
         silent)
        {
            supervisor.Tell(new HostUnresponsive(Address.Parse(silent)));
        }

        _ports.Probe(facts.Peers.Where(o => !_search.HasReplied(o, now)), now);
        QueryHosts(facts.Peers);
        var unconfirmed = step.Join is null ? null : _registry.UnconfirmedHost;
        var text = unconfirmed is { } registry
            ? SearchStatusFormatter.FormatRegistryWait(registry, node)
            : SearchStatusFormatter.Format(facts, _search, now, node, GetRejectionReason);
        supervisor.Tell(new SearchStatusChanged(text));
    }

    private static string? GetRejectionReason(string host) =>
        PeerCertificates.Find(Context.System)?.GetRejectionReason(host);

    private void FormCluster(string reason)
    {
        if (IsJoining(_cluster.SelfAddress.ToString()))
            return;
        _log.Info("forming the cluster on this host: {Why}", reason);
        _cluster.JoinSeedNodes([_cluster.SelfAddress]);
    }

    private void Join(string address, MembershipReport member)
    {
        var mayJoin = _registry.MayJoin(member, _search, Now);
        if (mayJoin == false)
            supervisor.Tell(new RegistryReplaced(address, _registry.GetSuccessor(member)));
        else if (mayJoin == true && Join(address) && member.Cluster != default)
            host.Tell(new ClusterDiscovered(member.Cluster, member.Term, member.RegistryMachine));
    }

    /// <returns>False if this join was already in progress.</returns>
    private bool Join(string address)
    {
        if (IsJoining(address))
            return false;
        _cluster.JoinSeedNodes([Address.Parse(address)]);
        return true;
    }

    private bool IsJoining(string address)
    {
        if (_joining is { } attempt && attempt.Address == address && Now - attempt.At < JoinRetryInterval)
            return true;
        _joining = (address, Now);
        return false;
    }

    /// <summary>Handles the discovery of a host that runs an older version.</summary>
    private void OnLegacyHost(string? join, string? joinInstead)
    {
        if ((join ?? joinInstead) is { } legacy && BuildReport(null) is { IsAlone: true, IsPristine: false })
            ReportOtherCluster(legacy, default, isListed: true);
        else if (join is not null)
            Join(join);
        else if (joinInstead is not null && IsMember)
            _partitions.JoinLegacyWhenSettled(joinInstead, Now);
    }

    private void MonitorMembers()
    {
        _wasMember = true;
        var state = _cluster.State;
        var reachable = state.Members.Except(state.Unreachable).Select(m => m.Address.ToString()).ToHashSet();
        _partitions.RemoveRejoined(reachable, Now);
        QueryHosts(_reports.GetPeerAddresses().Where(o => !reachable.Contains(o)));
        _evictor.DownBlockingMembers(Now);
        
    }

    private void QueryHosts(IEnumerable<string> addresses) => _queries.Send(addresses, Now);

    private sealed class Tick : INoSerializationVerificationNeeded
    {
        public static readonly Tick Instance = new();
    }
}

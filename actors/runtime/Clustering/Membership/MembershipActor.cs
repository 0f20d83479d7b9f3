using Akka.Cluster;
using IpvlanActors.Client.Remoting;
using IpvlanActors.Domain.Clustering;
using IpvlanActors.Runtime.Clustering.Compatibility;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Membership;

/// <summary>
/// Controls joining, because Akka would create a new cluster whenever a seed times out. A non-member searches
/// indefinitely with <see cref="ClusterSearch"/>. A member asks the known hosts that it cannot reach whether they have
/// formed a separate Akka cluster, because Akka never merges those itself.
/// </summary>
/// <param name="supervisor">Receives the search status and requests to join elsewhere.</param>
/// <param name="host">Persists the cluster's identity.</param>
internal sealed class MembershipActor(NodeContext node, IActorRef supervisor, IActorRef host, IActorRef uplink)
    : UntypedActor,
        IWithTimers
{
    public const string Name = "membership";

    private static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>How long to try joining a host whose version is too old to answer membership queries.</summary>
    private static readonly TimeSpan LegacyJoinTimeout = TimeSpan.FromSeconds(10);

    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly MembershipSettings _settings = MembershipSettings.From(Context.System.Settings.Config);
    private readonly ClusterRoster _roster = ClusterRoster.Get(Context.System);
    private readonly long _start = node.Clock.GetTimestamp();

    private readonly PortProbe _ports = new(Context.Self, PeerTable.Of(Context.System));
    private MembershipReportBuilder _reports = null!;
    private PartitionResolver _partitions = null!;
    private LegacyMemberProbe _legacy = null!;
    private UnreachableMemberEvictor _evictor = null!;
    private PeerQueries _queries = null!;
    private RegistryRolePolicy _registry = null!;
    private ClusterFinder _finder = null!;
    private ClusterJoiner _joiner = null!;
    private MemberSeats _seats = null!;
    private bool _wasMember;

    public ITimerScheduler Timers { get; set; } = null!;

    private TimeSpan Now => node.Clock.GetElapsedTime(_start);

    private bool IsMember => _cluster.State.Members.Any(m => m.UniqueAddress == _cluster.SelfUniqueAddress);

    protected override void PreStart()
    {
        _reports = new(node, _cluster, _settings);
        _partitions = new(_cluster, supervisor);
        _legacy = new(_cluster, Context);
        _evictor = new(_cluster, _settings.HasResolver, Context.GetLogger());
        _queries = new(Context, to => new(BuildReport(to), Now));
        _registry = new(node, _settings, supervisor, host);
        _finder = new(_settings, _reports, _queries, _ports, _cluster.SelfAddress.ToString());
        _joiner = new(_cluster, _settings, uplink, Context.GetLogger());
        _seats = new(_settings.MaxMembers, _settings.VacancyDelay);
        Self.Tell(new Tick());
        Timers.StartPeriodicTimer(nameof(Tick), new Tick(), TickInterval);
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Tick when _cluster.IsTerminated || (_wasMember && !IsMember):
                supervisor.Tell(new RemovedFromCluster());
                break;
            case Tick when IsMember:
                MonitorMembers();
                break;
            case Tick when _roster.Current is { Self: not null } roster:
                _finder.Reset(Now);
                if (_seats.ShouldTakeSeat(roster, Now) && _roster.Uplinks is [var member, ..])
                    _joiner.Join(member.ToString(), Now);
                break;
            case Tick when _settings.PreferredSeed is { } first && Now < LegacyJoinTimeout:
                _joiner.Join(first, Now);
                break;
            case Tick:
                Search();
                break;
            case FormMembership when _roster.Current.Self is not null:
                Sender.Tell(false);
                break;
            case FormMembership:
                _joiner.Form("requested by an operator", Now);
                Sender.Tell(true);
                break;
            case Announce announce:
                QueryHosts(announce.ToAkkaAddresses(_cluster.SelfAddress));
                break;
            case PortProbed probed:
                _ports.OnResult(probed, Now);
                break;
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
        _finder.BuildReport(to, instance, Now) with
        {
            IsFull = to is not null && IsMember && _seats.IsFull(_roster.Current, to),
        };

    private void OnReport(MembershipReport report, TimeSpan? sentAt)
    {
        var (address, own) = (Sender.Path.Address, BuildReport(null));
        _queries.OnReport(address.ToString(), sentAt, Now);
        if (!report.IsMember)
            _seats.AddApplicant(address, Now);
        var canJoin = ClusterSearch.CanJoin(own, report) || (own.IsMember && ClusterSearch.CanJoin(report, own));
        if (report.IsMember && !canJoin)
        {
            var (contact, isListed) = (KnownMembers.HostPort(address.ToString()), _reports.IsListed(address, report));
            supervisor.Tell(new OtherCluster(contact, report.Cluster, isListed, report.Registry == report.Host));
        }

        if (!own.IsMember)
        {
            _finder.OnReport(address.ToString(), report, sentAt, Now);
        }
        else if (IsMember && report.IsAgent)
        {
            QueryHosts(report.Referrals.Except(GetReachable())); // its members may have formed a separate cluster
        }
        else if (IsMember)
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

            if (_partitions.Compare(address, own, report, sentAt, Now))
                QueryHosts([address.ToString()]);
        }
    }

    private void Search()
    {
        var now = Now;
        var (step, facts) = _finder.RunRound(now);
        if (step.ShouldForm)
            _joiner.Form(facts.Peers.IsEmpty ? "this is the only host" : "elected by the reachable hosts", now);
        else if (step.Join is { } address)
            Join(address, _finder.Search.Reports[address].Report);

        var unconfirmed = step.Join is null ? null : _registry.UnconfirmedHost;
        var text = unconfirmed is { } registry
            ? SearchStatusFormatter.FormatRegistryWait(registry, node)
            : SearchStatusFormatter.Format(facts, _finder.Search, now, node, GetRejectionReason);
        supervisor.Tell(new SearchStatusChanged(text));
    }

    private static string? GetRejectionReason(string host) => PeerTable.Of(Context.System).GetRejectionReason(host);

    private void Join(string address, MembershipReport member)
    {
        var mayJoin = _registry.MayJoin(member, _finder.Search, Now);
        var attached = _joiner.AttachedCluster;
        if (mayJoin == false)
            supervisor.Tell(new RegistryReplaced(address, _registry.GetSuccessor(member)));
        else if (attached != default && member.Cluster != default && member.Cluster != attached)
            supervisor.Tell(new JoinInstead(Address.Parse(address))); // discards the previous cluster's feeds
        else if (mayJoin == true && _joiner.Enter(address, member, Now) && member.Cluster != default)
            host.Tell(new ClusterDiscovered(member.Cluster, member.Term, member.RegistryMachine));
    }

    /// <summary>Handles the discovery of a host that runs an older version.</summary>
    private void OnLegacyHost(string? join, string? joinInstead)
    {
        if ((join ?? joinInstead) is { } legacy && BuildReport(null) is { IsAlone: true, IsPristine: false })
            supervisor.Tell(new OtherCluster(KnownMembers.HostPort(legacy), default, IsListed: true));
        else if (join is not null)
            _joiner.Join(join, Now);
        else if (joinInstead is not null && IsMember)
            _partitions.JoinLegacyWhenSettled(joinInstead, Now);
    }

    private void MonitorMembers()
    {
        _wasMember = true;
        var reachable = GetReachable();
        _partitions.RemoveRejoined(reachable, Now);
        _queries.SendToSome([.. _reports.GetPeerAddresses().Where(o => !reachable.Contains(o))], _settings, Now);
        _evictor.DownBlockingMembers(Now);
    }

    private HashSet<string> GetReachable() =>
        [.. _roster.Current.Peers.Where(p => p.IsReachable).Select(p => p.Address.ToString())];

    private void QueryHosts(IEnumerable<string> addresses) => _queries.Send(addresses, Now);

    private sealed record Tick;
}

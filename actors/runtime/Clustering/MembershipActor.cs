using Akka.Actor;
using Akka.Cluster;
using Akka.Event;
using IpvlanActors.Client.Remoting;
using IpvlanActors.Domain.Clustering;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>
/// Controls joining, because Akka would found a new cluster whenever a seed times out. A non-member searches
/// indefinitely with <see cref="ClusterSearch"/>. A member asks the known hosts that it cannot reach whether they have
/// joined another membership, because Akka never merges memberships.
/// </summary>
/// <param name="supervisor">Receives the search status and requests to join elsewhere.</param>
/// <param name="host">Persists the cluster's identity.</param>
internal sealed class MembershipActor(NodeContext node, IActorRef supervisor, IActorRef host)
    : UntypedActor,
        IWithTimers
{
    public const string Name = "membership";

    private static readonly TimeSpan Every = TimeSpan.FromMilliseconds(500);

    /// <summary>How long to try joining a member of an older version, which cannot be ranked.</summary>
    private static readonly TimeSpan FirstPatience = TimeSpan.FromSeconds(10);

    /// <summary>Akka retries a join only for a limited time.</summary>
    private static readonly TimeSpan JoinAgainAfter = TimeSpan.FromSeconds(5);

    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly MembershipSettings _settings = MembershipSettings.Of(Context.System.Settings.Config);
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly long _start = node.Clock.GetTimestamp();

    private readonly SilentHosts _silentHosts = new(Context.Self);
    private MembershipReports _reports = null!;
    private OtherMemberships _apart = null!;
    private OlderMembers _older = null!;
    private LostMembers _lost = null!;
    private SilentMembers _silent = null!;
    private RegistryClaim _registry = null!;
    private ClusterSearch _search = new(TimeSpan.Zero);
    private (string Address, TimeSpan At)? _joining;
    private bool _wasMember;

    public ITimerScheduler Timers { get; set; } = null!;

    private TimeSpan Now => node.Clock.GetElapsedTime(_start);

    private bool IsMember => _reports.IsMember;

    protected override void PreStart()
    {
        _reports = new(node, _cluster, _settings);
        _apart = new(_cluster, supervisor);
        _older = new(_cluster, Context);
        _lost = new(_cluster, _settings.HasResolver, _log);
        _silent = new(_cluster, Context, supervisor);
        _registry = new(node, _settings, supervisor, host);
        Self.Tell(Look.Instance);
        Timers.StartPeriodicTimer(Look.Instance, Look.Instance, Every);
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Look when _cluster.IsTerminated || (_wasMember && !IsMember):
                supervisor.Tell(Removed.Instance);
                break;
            case Look when IsMember:
                Watch();
                break;
            case Look when _settings.First is { } first && Now < FirstPatience:
                Join(first);
                break;
            case Look:
                Search();
                break;
            case FormMembership when IsMember:
                Sender.Tell(false);
                break;
            case FormMembership:
                Form("requested by an operator");
                Sender.Tell(true);
                break;
            case Announce announce:
                Ask(announce.Addresses.Except([""]).Select(a => MembershipSettings.AddressOf(a, _cluster.SelfAddress)));
                break;
            case HostProbed probed:
                _silentHosts.Hear(probed, Now);
                break;
            case SilentHost silent:
                _silentHosts.GiveUp(silent.Host.ToString());
                break;
            case ActorIdentity identity when _silent.Hear(identity, Now):
                break;
            case ActorIdentity identity when _older.Hear(identity, IsMember, Now) is { IsOurs: true } older:
                Follow(older.Join, older.JoinInstead);
                break;
            case ActorIdentity { MessageId: string address, Subject: { } other }:
                _older.IsNewer(address);
                other.Tell(new MembershipQuestion(Report(Address.Parse(address)), Now));
                break;
            case ActorIdentity { MessageId: string address }:
                _older.Ask(address);
                break;
            case MembershipQuestion question:
                Hear(question.Report, asked: null);
                Sender.Tell(new MembershipAnswer(Report(Sender.Path.Address, question.Report.InstanceId), question.At));
                break;
            case MembershipAnswer answer:
                Hear(answer.Report, answer.At);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private MembershipReport Report(Address? to, int? instance = null) =>
        _reports.Report(_search.PromisedAt(Now), to, instance);

    private void Hear(MembershipReport report, TimeSpan? asked)
    {
        var (address, own) = (Sender.Path.Address, Report(null));
        if (report.IsMember && !ClusterSearch.Fits(own, report) && !(IsMember && ClusterSearch.Fits(report, own)))
            Meet(address.ToString(), report.Cluster, report.ListsYou || _reports.Others().Contains(address.ToString()));
        if (IsMember)
        {
            // A reinstalled founder whose only seed is itself learns of its cluster from incoming queries.
            if (asked is null && own.IsBare && report is { IsMember: true, Known.Length: > 1 } && !_settings.IsSingle)
                Ask([address.ToString()]);
            _apart.Compare(address, own, report, isAnswer: asked is not null, Now);
            return;
        }

        _search = _search.Hear(address.ToString(), report, asked, Now);
        _search = _search.Promise(Facts(), Now);
    }

    private void Meet(string address, Guid cluster, bool isListed) =>
        supervisor.Tell(new OtherCluster(KnownMembers.HostPort(address), cluster, isListed));

    private SearchFacts Facts() =>
        _reports.Facts(_search.PromisedAt(Now)) with
        {
            TakesConnections = _silentHosts.TakesConnections,
            Refusing = _silentHosts.Refusing,
        };

    private void Search()
    {
        var (facts, now) = (Facts(), Now);
        _search = _search.Promise(facts, now);
        var step = _search.Next(facts, now);
        if (step.Forms)
        {
            Form(
                facts.Others.IsEmpty
                    ? "this is the only host"
                    : $"elected by the reachable hosts ({facts.Own.Known.Length} hosts known)"
            );
        }
        else if (step.Join is { } address)
        {
            Join(address, _search.Answers[address].Report);
        }
        else if (step.Silent is { } silent)
        {
            supervisor.Tell(new SilentHost(Address.Parse(silent)));
        }

        foreach (var older in facts.Others.Where(_older.IsOlder))
            _silentHosts.GiveUp(older);
        _silentHosts.Probe(facts.Others.Where(o => !_search.HasAnswered(o, now)), now);
        Ask(facts.Others);
        var doubted = step.Join is null ? null : _registry.Doubted;
        var isFounding = facts is { IsNew: true, MayForm: true }; // reconnecting would restart the founding delay
        var isWaiting = doubted is not null || (step.Join is null && (isFounding || _search.IsAnswered(now)));
        var text = doubted is { } registry
            ? SearchText.OfRegistry(registry, node)
            : SearchText.Of(facts, _search, now, node, WhyRefused);
        supervisor.Tell(new Searching(text, isWaiting));
    }

    private static string? WhyRefused(string host) => PeerCertificates.Of(Context.System)?.WhyRefused(host);

    private void Form(string why)
    {
        if (IsJoining(_cluster.SelfAddress.ToString()))
            return;
        _log.Info("forming the cluster on this host: {Why}", why);
        _cluster.JoinSeedNodes([_cluster.SelfAddress]);
    }

    private void Join(string address, MembershipReport member)
    {
        var mayJoin = _registry.MayJoin(member, _search, Now);
        if (mayJoin == false)
            supervisor.Tell(new RegistryReplaced(address, _registry.Successor(member)));
        else if (mayJoin == true && Join(address) && member.Cluster != default)
            host.Tell(new ClusterMet(member.Cluster, member.Term, member.RegistryMachine));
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
        if (_joining is { } now && now.Address == address && Now - now.At < JoinAgainAfter)
            return true;
        _joining = (address, Now);
        return false;
    }

    /// <summary>Handles the discovery of a host that runs an older version.</summary>
    private void Follow(string? join, string? joinInstead)
    {
        if ((join ?? joinInstead) is { } older && Report(null) is { IsAlone: true, IsBare: false })
            Meet(older, default, isListed: true);
        else if (join is not null)
            Join(join);
        else if (joinInstead is not null && IsMember && _apart.IsSettled(joinInstead, Now, OtherMemberships.Settle * 2))
            supervisor.Tell(new JoinInstead(Address.Parse(joinInstead), IsOlder: true));
    }

    private void Watch()
    {
        _wasMember = true;
        var state = _cluster.State;
        var reached = state.Members.Except(state.Unreachable).Select(m => m.Address.ToString()).ToHashSet();
        _apart.Forget(reached, Now);
        Ask(_reports.Others().Where(o => !reached.Contains(o)));
        _lost.MakeWay(Now);
        _silent.Look(Now);
    }

    private static void Ask(IEnumerable<string> addresses)
    {
        foreach (var address in addresses)
            Context.ActorSelection($"{address}/user/{Name}").Tell(new Identify(address));
    }

    private sealed class Look : INoSerializationVerificationNeeded
    {
        public static readonly Look Instance = new();
    }
}

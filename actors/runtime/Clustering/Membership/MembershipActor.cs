using Akka.Cluster;
using IpvlanActors.Client.Remoting;
using IpvlanActors.Domain.Clustering;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Clustering.Replication;

namespace IpvlanActors.Runtime.Clustering.Membership;

/// <summary>
/// Controls joining, because Akka would create a new cluster whenever a seed times out. A non-member searches
/// indefinitely with <see cref="ClusterSearch"/>. A member asks the known hosts that it cannot reach whether they have
/// formed a separate Akka cluster, because Akka never merges those itself.
/// </summary>
/// <param name="supervisor">Receives the search status and requests to join elsewhere.</param>
/// <param name="host">Persists the cluster's identity.</param>
internal sealed class MembershipActor(
    NodeContext node,
    MembershipSettings settings,
    IActorRef supervisor,
    IActorRef host,
    IActorRef uplink
) : UntypedActor, IWithTimers
{
    public const string Name = "membership";

    private static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>Less than a tick, so that the first retries are not delayed.</summary>
    private static readonly TimeSpan MinQueryDelay = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan MaxQueryDelay = TimeSpan.FromSeconds(3);

    /// <summary>Replaces that limit for a peer that has received the queries, and is only slow to reply.</summary>
    private static readonly TimeSpan MaxSlowQueryDelay = TimeSpan.FromSeconds(12);

    /// <summary>How often a pending join starts over, and its cluster is recorded again.</summary>
    private static readonly TimeSpan JoinRetryInterval = TimeSpan.FromSeconds(5);

    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly ClusterRoster _roster = ClusterRoster.Get(Context.System);
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly long _start = node.Clock.GetTimestamp();
    private readonly Dictionary<string, (int Unanswered, TimeSpan DueAt)> _queries = [];

    /// <summary>The Akka instance that last reported from each address.</summary>
    private readonly Dictionary<string, int> _instances = [];
    private readonly PortProbe _ports = new(Context.Self, PeerTable.Of(Context.System));
    private readonly RevocationProbe _revocation = new(
        Context.Self,
        PeerTable.Of(Context.System),
        TlsSetup.Find(Context.System)
    );
    private readonly MemberSeats _seats = new(settings.MaxMembers, settings.VacancyDelay);
    private readonly AbsentHosts _absent = new();
    private readonly DetourPlanner _detours = new(Context, Context.GetLogger());
    private MembershipReportBuilder _reports = null!;
    private PartitionResolver _partitions = null!;
    private ClusterFinder _finder = null!;
    private (string Address, TimeSpan At)? _joinAttempt;
    private TimeSpan? _downSince;
    private bool _wasMember;
    private VoterIntent _intent;

    /// <summary>Since when this host has waited for the reported registry host to answer, or null.</summary>
    private TimeSpan? _unconfirmedSince;

    /// <summary>The cluster that this host has attached to as an agent, or default if none.</summary>
    private Guid _attachedCluster;

    public ITimerScheduler Timers { get; set; } = null!;

    private TimeSpan Now => node.Clock.GetElapsedTime(_start);

    private bool IsMember => _cluster.State.Members.Any(m => m.UniqueAddress == _cluster.SelfUniqueAddress);

    private bool MayLead => node.View.Current.Host.Voters.Contains(node.Host) || _intent == VoterIntent.Lead;

    /// <summary>The registry runs only on members, and all hosts connect to the seeds anyway.</summary>
    private bool MustBeMember =>
        _cluster.SelfRoles.Contains(MemberRoles.Registry)
        || MayLead
        || settings.Seeds.Take(SearchContacts.MaxSeeds).Contains(_cluster.SelfAddress.ToString());

    protected override void PreStart()
    {
        _reports = new(node, _cluster, settings);
        _partitions = new(id => _cluster.State.Members.FirstOrDefault(m => m.UniqueAddress == id)?.Status, supervisor);
        _finder = new(settings, _reports, _ports, _cluster.SelfAddress.ToString());
        Self.Tell(new Tick());
        Timers.StartPeriodicTimer(nameof(Tick), new Tick(), TickInterval);
    }

    protected override void OnReceive(object message)
    {
        if (message is Tick)
        {
            _roster.Refresh();
            _detours.OnTick(Now);
        }

        switch (message)
        {
            case Tick when node.Ended.Task.IsCompleted:
                break;
            case Tick when _cluster.IsTerminated || (_wasMember && !IsMember):
                supervisor.Tell(new RemovedFromCluster());
                break;
            case Tick when IsMember:
                MonitorMembers();
                break;
            case Tick when _roster.Current is { Self: not null } roster:
                _finder.Reset(Now);
                _revocation.Reset();
                if ((_seats.ShouldTakeSeat(roster, Now) || MayLead) && FindSponsor(roster) is { } member)
                    TryJoin(member.ToString());
                break;
            case Tick:
                Search();
                break;
            case FormMembership when _roster.Current.Self is not null:
                Sender.Tell(false);
                break;
            case FormMembership form:
                Form(form.Reason);
                Sender.Tell(true);
                break;
            case IntentChanged changed:
                _intent = changed.Intent;
                break;
            case Announce announce:
                QueryHosts(announce.ToAkkaAddresses(_cluster.SelfAddress));
                break;
            case PortProbed probed:
                _ports.OnResult(probed, Now);
                break;
            case RevocationProbed probed:
                _revocation.OnResult(probed, Now);
                break;
            case DetourQuestion question:
                if (_detours.Answer(question) is { } answer)
                    Sender.Tell(answer);
                break;
            case DetourAnswer confirmation:
                _detours.OnAnswer(confirmation, Sender.Path.Address, Now);
                break;
            case PathProbed path:
                _detours.OnProbed(path, Now);
                break;
            case ActorIdentity { MessageId: string address, Subject: { Path.Name: Name } other }:
                other.Tell(BuildQuery(address));
                break;
            case ActorIdentity:
                break;
            case MembershipQuestion query:
                OnReport(query.Report, sentAt: null);
                var own = BuildReport(Sender.Path.Address, query.Report.InstanceId);
                Sender.Tell(new MembershipAnswer(own, query.At) { IsRetired = IsRetired(query.Report) });
                break;
            case MembershipAnswer reply:
                if (
                    reply.IsRetired && RetirementRules.Accepts(BuildReport(null), reply.Report, IsRetired(reply.Report))
                )
                {
                    node.Ended.TrySetResult(IdentityEnd.Retired);
                }

                OnReport(reply.Report, reply.At);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    /// <summary>Returns an uplink that is not leaving, or null. A leaving one may be abandoning its side.</summary>
    private Address? FindSponsor(Roster roster) =>
        _roster.Uplinks.FirstOrDefault(uplink => roster.Members.Any(m => m.Address == uplink && m.IsStaying));

    private MembershipReport BuildReport(Address? to, int? instance = null)
    {
        var report = _finder.BuildReport(to, instance, Now);
        return report with
        {
            Referrals = _partitions.Winner is { } winner ? [winner] : report.Referrals,
            IsFull =
                to is not null
                && IsMember
                && _seats.IsFull(_roster.Current, to, node.ReadModels.Catalogue.Current.Hosts.Count),
        };
    }

    private bool IsRetired(MembershipReport peer) => node.ReadModels.Catalogue.Current.HasRetired(peer.Host);

    private void OnReport(MembershipReport report, TimeSpan? sentAt)
    {
        var (address, own) = (Sender.Path.Address, BuildReport(null));

        if (node.Ended.Task.IsCompleted || IsRetired(report))
            return;

        // The peer is up. Delay the next query by the time that its reply took.
        var roundTrip = (Now - sentAt) ?? TimeSpan.Zero;
        _queries[address.ToString()] = (0, Now + (roundTrip < MaxQueryDelay ? roundTrip : MaxQueryDelay));
        _instances[address.ToString()] = report.InstanceId;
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
        else if (IsMember && own.IsOutdatedAloneAgainst(report))
        {
            supervisor.Tell(new JoinInstead(address));
        }
        else if (IsMember)
        {
            // A reinstalled host may know no peers. If a cluster member contacts it, query that member to rejoin.
            if (
                sentAt is null
                && own.IsPristine
                && report is { IsMember: true, KnownHosts.Length: > 1 }
                && !settings.IsSingle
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
        var (step, input) = _finder.RunRound(now);
        QueryHosts(input.Peers);
        _revocation.Probe(input.Peers.Where(peer => input.AcceptingSince.GetValueOrDefault(peer) is not null), now);
        if (step.ShouldForm)
            Form(input.Peers.IsEmpty ? "this is the only host" : "elected by the reachable hosts");
        var member = step.Join is { } address ? _finder.Search.Reports[address].Report : null;
        var text =
            member is not null && Join(step.Join!, member) == JoinDecision.AwaitConfirmation
                ? SearchStatusFormatter.FormatRegistryWait(member.Registry, node)
            : member is null && _revocation.RejectedBy is { } peer ? SearchStatusFormatter.FormatRevoked(peer, node)
            : SearchStatusFormatter.Format(input, _finder.Search, now, node, GetRejectionReason);
        supervisor.Tell(new SearchStatusChanged(text));
    }

    private static string? GetRejectionReason(string host) => PeerTable.Of(Context.System).GetRejectionReason(host);

    private JoinDecision Join(string address, MembershipReport member)
    {
        var state = node.View.Current.Host;
        var isConfirmed =
            Now - _unconfirmedSince >= LocalPlacement.ConfirmationTimeout
            || _finder.Search.HasReportedMembership(member.Registry, Now);
        var decision = settings.OwnsRegistry
            ? LocalPlacement.DecideJoin(state, member, isConfirmed)
            : JoinDecision.Join;
        _unconfirmedSince = decision == JoinDecision.AwaitConfirmation ? _unconfirmedSince ?? Now : null;
        if (decision == JoinDecision.StepDown)
            supervisor.Tell(new RegistryReplaced(address, LocalPlacement.GetSuccessor(state, member)));
        else if (_attachedCluster != default && member.Cluster != default && member.Cluster != _attachedCluster)
            supervisor.Tell(new JoinInstead(Address.Parse(address))); // discards the previous cluster's feeds
        else if (decision == JoinDecision.RecordVoters || (decision == JoinDecision.Join && Enter(address, member)))
            Record(member);
        return decision;
    }

    private void Record(MembershipReport member)
    {
        if (member.Cluster != default)
            host.Tell(new ClusterDiscovered(member.Cluster, member.Term, settings.Placement.GetVotersToRecord(member)));
    }

    private void Form(string reason)
    {
        if (TryJoin(_cluster.SelfAddress.ToString()))
            _log.Info("forming the cluster on this host: {Why}", reason);
    }

    /// <summary>Joins through a member, or attaches to it if its cluster has enough members.</summary>
    /// <returns>False if this join was already in progress.</returns>
    private bool Enter(string address, MembershipReport member)
    {
        if (!member.IsFull || MustBeMember)
            return TryJoin(address);
        _attachedCluster = member.Cluster;
        uplink.Tell(new Attach(new(Address.Parse(address), member.InstanceId)));
        return true;
    }

    /// <returns>False if this join was already in progress.</returns>
    private bool TryJoin(string address)
    {
        if (_joinAttempt is { } attempt && attempt.Address == address && Now - attempt.At < JoinRetryInterval)
            return false;
        _joinAttempt = (address, Now);

        // JoinSeedNodes needs a second round trip, and drops a welcome that takes longer than its retry interval.
        _cluster.Join(Address.Parse(address));
        return true;
    }

    private void MonitorMembers()
    {
        _wasMember = true;
        var reachable = GetReachable();
        _partitions.Expire(reachable, Now);

        QueryHosts(SelectMissing(reachable).Union(_partitions.Rivals));

        // If the member that admitted this host failed before its next gossip, the others ignore this host forever.
        // So they do if another process has taken its address, and this host can then remove no downed member. Their
        // replies reveal that it must join again. A host that is about to leave its partition refers them to the other.
        var roster = _roster.Current;
        var isJoining = roster.Self?.Status is MemberStatus.Joining or MemberStatus.WeaklyUp;
        if (
            _partitions.Winner is not null
            || roster.Members.Any(m => m.Status == MemberStatus.Down || (isJoining && !m.IsReachable))
        )
        {
            QueryHosts(roster.Members.Where(m => m.IsReachable && m != roster.Self).Select(m => m.Address.ToString()));
        }

        foreach (var member in MemberSeats.FindRetired(roster, node.ReadModels.Catalogue.Current))
            _cluster.Down(member.Address);
        DownBlockingMembers();
    }

    /// <summary>
    /// In a large cluster, only the oldest reachable member looks for missing hosts, and a registry that awaits them.
    /// </summary>
    private IEnumerable<string> SelectMissing(HashSet<string> reachable)
    {
        var (known, roster) = (_reports.GetPeerAddresses(), _roster.Current);
        if (known.Length < settings.MaxMembers)
            return known.RemoveAll(reachable.Contains);
        var isRecovering = roster.Registry == roster.Self && !node.ReadModels.RecoveringHosts.Current.IsEmpty;
        var isInCharge = isRecovering || roster.Members.FirstOrDefault(m => m.IsReachable)?.Id == roster.Self?.Id;
        var urgent = settings.Seeds.Take(SearchContacts.MaxSeeds).Concat(_reports.GetVoterAddresses());
        var missing = isInCharge ? known.RemoveAll(reachable.Contains) : [];
        return _absent.Select(missing, urgent, isBlocked: isRecovering || roster.Registry is null, Now);
    }

    /// <summary>
    /// Marks unreachable members as down if they block a rejoin and there is no split brain resolver. Akka removes no
    /// member while another is unreachable, and does not admit a host until its previous instance is removed. Hosts
    /// marked as down rejoin when they return.
    /// </summary>
    private void DownBlockingMembers()
    {
        var roster = _roster.Current;
        var isBlocked = !settings.HasResolver && roster.Members.Any(m => m.Status == MemberStatus.Down);
        _downSince = isBlocked ? _downSince ?? Now : null;
        foreach (var member in MemberSeats.FindBlocking(roster, Now - _downSince))
        {
            _log.Warning(
                "marking unreachable member {Member} as down because it prevents another host from rejoining. It will "
                    + "rejoin when it is reachable again",
                member.Address
            );
            _cluster.Down(member.Address);
        }
    }

    private HashSet<string> GetReachable() =>
        [.. _roster.Current.Peers.Where(p => p.IsReachable).Select(p => p.Address.ToString())];

    /// <summary>Queries the peers that are due. Backs off from slow ones, so as not to add to an overload.</summary>
    private void QueryHosts(IEnumerable<string> addresses)
    {
        foreach (var address in addresses)
        {
            var isKnown = _queries.TryGetValue(address, out var peer);
            if (Now < peer.DueAt)
                continue;
            var connection = PeerTable.Of(Context.System).Find(Address.Parse(address));
            if (peer.Unanswered > 0 && connection is { IsInHandshake: true })
                continue; // Akka still holds the last query.
            var delay =
                peer.Unanswered > 1 && connection is { IsDirect: true, IsStalled: false }
                    ? Backoff.GetDelay(peer.Unanswered - 1, TickInterval, MaxSlowQueryDelay)
                    : Backoff.GetDelay(peer.Unanswered, MinQueryDelay, MaxQueryDelay);
            _queries[address] = (peer.Unanswered + 1, Now + delay);

            // A peer that has not replied may still be starting, so first wait for its membership actor.
            Context
                .ActorSelection($"{address}/user/{Name}")
                .Tell(isKnown && peer.Unanswered == 0 ? BuildQuery(address) : new Identify(address));
        }
    }

    /// <summary>
    /// Names the peer's instance if possible. If another one has taken its seat, heartbeats still get replies, and only
    /// this query shows the peer that it must join again.
    /// </summary>
    private MembershipQuestion BuildQuery(string address) =>
        new(BuildReport(Address.Parse(address), _instances.TryGetValue(address, out var id) ? id : null), Now);

    private sealed record Tick;
}

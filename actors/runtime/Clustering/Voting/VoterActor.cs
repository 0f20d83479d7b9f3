using Akka.Cluster;
using IpvlanActors.Domain.Clustering;
using IpvlanActors.Runtime.Clustering.Membership;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Clustering.Registry;
using IpvlanActors.Runtime.Health;

namespace IpvlanActors.Runtime.Clustering.Voting;

/// <summary>Makes <see cref="VoterActor"/> act on the current state of the replica and the cluster.</summary>
internal sealed record ReviewVoters;

/// <summary>Sent once a second, which paces the retries after a disk failure.</summary>
internal sealed record RefreshReplica;

/// <summary>
/// This host's part in placing a SQLite registry. It answers other hosts, tracks the leader, starts and stops the
/// registry, and carries out the steps that <see cref="VoterPolicy"/> chooses.
/// </summary>
/// <param name="registry">Receives <see cref="RunRegistry"/>.</param>
/// <param name="host">Journals the voters.</param>
/// <param name="promote">Starts a forced recovery on this host.</param>
internal sealed class VoterActor(
    NodeContext node,
    MembershipSettings settings,
    IReplica replica,
    IActorRef registry,
    IActorRef host,
    Action promote
) : UntypedActor, IWithTimers
{
    public const string Name = "voter";

    /// <summary>Akka's cluster state can lag slightly behind its membership events.</summary>
    private static readonly TimeSpan EventLag = TimeSpan.FromMilliseconds(20);

    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly ClusterRoster _roster = ClusterRoster.Get(Context.System);
    private readonly VoterSurvey _survey = new(node, Context.System, settings.VoterTimeout);
    private readonly VoterConditions _conditions = new(node, settings.KeepsOneVoter);

    private VoterState _state = new();
    private VoterIntent _intent;

    /// <summary>The registration that was current when the registry started here.</summary>
    private RegistrationReadModel? _staleRegistration;
    private long? _running;
    private Task _refresh = Task.CompletedTask;
    private bool _isAdmitted;
    private bool _isBusy;

    public ITimerScheduler Timers { get; set; } = null!;

    private HostState Host => node.View.Current.Host;

    protected override void PreStart()
    {
        Context.System.EventStream.Subscribe(Self, typeof(ReviewVoters));
        Context.System.EventStream.Subscribe(Self, typeof(RosterChanged));
        _cluster.Subscribe(Self, ClusterEvent.InitialStateAsEvents, typeof(ClusterEvent.IMemberEvent));
        Self.Tell(new RefreshReplica());
    }

    protected override void PostStop()
    {
        _cluster.Unsubscribe(Self);
        _conditions.Clear();
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case ReplicaPacket packet:
                replica.Receive(packet.Data).PipeTo(Sender, success: reply => new ReplicaPacket(reply));
                break;
            case VoterQuestion question:
                if (question.DismissedSeat != default)
                    _ = replica.GiveUp(question.DismissedSeat);
                var journaled = Host;
                Follow(journaled, _state.OnAnnounced(journaled, question.Leadership));
                Sender.Tell(new VoterAnswer(GetStatus()));
                break;
            case VoterAnswer answer:
                _survey.OnAnnounced(Sender.Path.Address, answer.Status);
                break;
            case IntentChanged changed:
                _intent = changed.Intent;
                break;
            case Admitted when _isAdmitted:
                break;
            case Admitted:
                _isAdmitted = true;
                Review();
                break;
            case RefreshReplica:
                _refresh = _refresh.IsCompleted ? replica.Refresh() : _refresh;
                Review();
                break;
            case ReviewVoters or RosterChanged:
                Review();
                break;
            case ClusterEvent.IClusterDomainEvent:
                Timers.StartSingleTimer(nameof(EventLag), new ReviewVoters(), EventLag);
                break;
            case Surveyed surveyed:
                Decide(surveyed);
                break;
            case StepEnded ended:
                OnStepEnded(ended);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void Review()
    {
        var (tenure, roster) = (replica.Tenure, _roster.Current);
        Announce(tenure);
        var runs =
            _isAdmitted
            && roster.IsSelfMember
            && tenure is not null
            && LocalPlacement.Runs(Host, tenure, isOldest: roster.Oldest == roster.Self);
        if ((runs ? tenure!.Number : default(long?)) is var wanted && wanted != _running)
        {
            (_running, _staleRegistration) = (wanted, node.ReadModels.Registration.Current);
            registry.Tell(new RunRegistry(wanted));
        }

        _conditions.Update(roster, isLeading: tenure is { Election: > 0 });
        if (
            !_isBusy
            && _isAdmitted
            && roster.IsSelfMember
            && _survey.IsDue
            && GetDuty(tenure) is not VoterDuty.None and var duty
        )
        {
            _isBusy = true;
            _survey.Run(duty != VoterDuty.Recover).PipeTo(Self, success: answers => new Surveyed(tenure, answers));
        }
    }

    private void Announce(Tenure? tenure)
    {
        var journaled = Host;
        Follow(journaled, _state.OnTenure(journaled, tenure, replica.State.Group, _cluster.SelfUniqueAddress.Uid));
        if (_state.Announcement is { } own)
            _survey.Announce(own, Self);
    }

    /// <summary>Brings the roster and the journal up to date with the latest announcement.</summary>
    private void Follow(HostState journaled, VoterState next)
    {
        if (next.Latest is { } latest && latest != _state.Latest)
        {
            LogAnnouncement(latest);
            node.Writers.Election.Current = latest.Election;
        }

        _state = next;
        if (next.GetUnjournaled(journaled) is { } unjournaled)
            host.Tell(new VotersAnnounced(unjournaled));
        _roster.SetLeadership(next.Latest ?? VoterState.GetJournaledGroup(journaled));
    }

    private void LogAnnouncement(Leadership leadership)
    {
        if (leadership.Instance != _cluster.SelfUniqueAddress.Uid)
            return;
        var voters = string.Join(", ", leadership.Voters.Select(GetName).Order(StringComparer.Ordinal));
        _log.Info(
            "this host leads the registry's voters ({Voters}) in election {Election}",
            voters,
            leadership.Election
        );
    }

    private VoterStatus GetStatus()
    {
        var (models, state) = (node.ReadModels, replica.State);
        if (state.Failure.Length == 0 && models.Reported.All.Any(c => c.Code == HealthCodes.DiskFull))
            state = state with { Failure = "its disk is full" };
        var catalogue = models.Catalogue.Current;
        var isCurrent = catalogue.Cluster == Host.Cluster?.Id;
        return new(node.Host, state)
        {
            Intent = _intent,
            IsEligible =
                isCurrent && catalogue.Hosts.ContainsKey(node.Host) && !models.IsFenced && state.Failure.Length == 0,
            KeepsOneVoter = settings.KeepsOneVoter,
            IsExcluded = node.IsExcludedFromVoting,
            IsDiskUnmeasured = !models.IsDiskMeasured,
            HasSlowDisk = DiskConditions.GetOwnState(models.Reported) != DiskState.Normal,
            UnixTime = node.Clock.GetUtcNow().ToUnixTimeSeconds(),
            Rack = Rack.Create(node.Rack, _survey.FindSegment()),
            CatalogueVersion = isCurrent ? catalogue.Version : 0,
            Leadership = _state.Latest,
        };
    }

    private VoterDuty GetDuty(Tenure? tenure) =>
        VoterState.GetDuty(Host, tenure, _running is not null, _roster.Current.Registry is not null, MayFound);

    /// <summary>
    /// A registry that has accepted its own host has checked its journal, and has finished any recovery.
    /// </summary>
    private bool MayFound() =>
        !settings.KeepsOneVoter
        && node.ReadModels.Catalogue.Current.Hosts.Count >= VoterPolicy.GroupSize
        && node.ReadModels.Registration.Current is { Refusal: null } registration
        && !ReferenceEquals(registration, _staleRegistration);

    private void Decide(Surveyed surveyed)
    {
        var tenure = replica.Tenure;
        var policy = _survey.CreatePolicy(GetStatus(), surveyed.Answers);
        node.Writers.VoterLag.Current = tenure is null ? [] : policy.GetLag();
        var duty = tenure == surveyed.Tenure ? GetDuty(tenure) : VoterDuty.None;
        (_state, var step) = _state.Decide(Host, duty, policy, _roster.Current.Promotions);
        if (policy.Own.Replica.Voters.Length >= policy.Size && policy.Overdue.All(h => h == node.Host))
            _conditions.AddFailure = null;
        if (step is null)
            _isBusy = false;
        else
            Start(step).PipeTo(Self, success: () => new StepEnded(step, null), failure: e => new StepEnded(step, e));
    }

    private Task Start(VoterStep step)
    {
        switch (step)
        {
            case VoterStep.Found:
                return replica.Found(new(Host.Cluster!.Id, Host.Cluster.Term + 1, Guid.NewGuid()));
            case VoterStep.Add(var candidate, var (outgoing, reason)):
                _log.Info(
                    "replacing voter {Old} with host {Host}, because {Reason}",
                    GetName(outgoing.Host),
                    GetName(candidate.Host),
                    reason
                );
                return replica.Add(candidate.Host, candidate.Replica.Seat, outgoing);
            case VoterStep.Add { Host: var candidate }:
                _log.Info("making host {Host} a voter", GetName(candidate.Host));
                return replica.Add(candidate.Host, candidate.Replica.Seat);
            case VoterStep.Remove remove:
                _log.Info("removing voter {Host}, because {Reason}", GetName(remove.Seat.Host), remove.Reason);
                return replica.Remove(remove.Seat);
            case VoterStep.HandOver { Successor: var successor }:
                _log.Info("handing the registry to host {Host}", GetName(successor.Host));
                return replica.HandOver(successor);
            case VoterStep.Dismiss dismiss:
                return Dismiss(dismiss.Seat);
            case VoterStep.Remind remind:
                return _survey.Notify(remind.Host, new(VoterState.GetJournaledGroup(Host)));
            default:
                _log.Warning("promoting this host, because {Reason}", ((VoterStep.Promote)step).Reason);
                promote();
                return Task.CompletedTask;
        }
    }

    /// <summary>A deposed leader would take a seat that its successor has assigned for an obsolete one.</summary>
    private async Task Dismiss(Seat seat)
    {
        await replica.Confirm();
        await _survey.Notify(seat.Host, new(null, seat.Id));
    }

    private void OnStepEnded(StepEnded ended)
    {
        _isBusy = false;
        if (ended.Failure is { } failure)
        {
            _log.Warning("failed to change the registry's voters: {Reason}", failure.GetBaseException().Message);
            if (ended.Step is VoterStep.Add add)
            {
                _survey.PassOver(add.Host.Host);
                _conditions.AddFailure = (add.Host.Host, failure.GetBaseException().Message);
            }
        }
        else if (ended.Step is VoterStep.Found or VoterStep.Add or VoterStep.Remove)
        {
            _survey.MakeDue();
        }

        Review();
    }

    private string GetName(HostId id) => KnownMembers.GetName(id, node.ReadModels);

    private sealed record Surveyed(Tenure? Tenure, ImmutableArray<VoterStatus?> Answers);

    private sealed record StepEnded(VoterStep Step, Exception? Failure);
}

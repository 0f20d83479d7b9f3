using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Clustering;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Clustering.Voting;

namespace IpvlanActors.Tests.Unit.Placement;

/// <summary>Runs the real <see cref="VoterState"/> and <see cref="VoterPolicy"/>. Stands in for VoterActor.</summary>
internal sealed class SimVoter(SimConnection self)
{
    private const int AnswerTimeout = 2 * Ticks.Second;
    private const int PassOverTime = 5 * Ticks.Second;
    private static readonly TimeSpan VoterTimeout = TimeSpan.FromSeconds(60);

    private readonly Dictionary<HostId, TimeSpan> _silentSince = [];
    private readonly Dictionary<HostId, int> _passedOverUntil = [];
    private VoterState _state = new();
    private (Tenure? Tenure, HostState? Host) _announced;
    private long? _running;
    private int _dueAt;

    /// <summary>The survey or step in progress. It is called in each tick, and returns whether it has ended.</summary>
    private Func<bool>? _work;

    private SimDaemon Daemon => self.Daemon;

    private HostState Host => self.Daemon.Host;

    private PlacementWorld World => self.World;

    private SimReplica Replica => self.Replica;

    private IEnumerable<Peer> Others => self.Roster.Primaries.Values.Where(p => p.Host != Daemon.Id);

    public void Tick()
    {
        var (tenure, roster) = (Replica.Tenure, self.Roster);
        var isNews = !ReferenceEquals(tenure, _announced.Tenure) || !ReferenceEquals(Host, _announced.Host);
        if (isNews)
        {
            _announced = (tenure, Host);
            Follow(_state.OnTenure(Host, tenure, Replica.State.Group, self.Peer.Id.Uid));
        }

        if (_state.Announcement is { } own && (isNews || World.Now % Ticks.Second == 0))
        {
            foreach (var peer in Others.Where(p => own.Supersedes(World.Find(p)?.Voter._state.Latest)))
                Notify(peer.Host!.Value, voter => voter.OnAnnounced(own));
        }

        var isMember = self.IsAdmitted && roster.IsSelfMember;
        var runs =
            isMember
            && tenure is not null
            && LocalPlacement.Runs(Host, tenure, self.Role.HasRole && roster.Oldest == roster.Self);
        if ((runs ? tenure!.Number : default(long?)) is var wanted && wanted != _running)
            (_running, self.Registry) = (wanted, runs ? new(self) : null);
        if (_work is { } work)
            _work = work() && _work == work ? null : _work;
        else if (isMember && World.Now >= _dueAt)
            Survey(tenure);
    }

    private void OnAnnounced(Leadership? announced) => Follow(_state.OnAnnounced(Host, announced));

    private void Follow(VoterState next)
    {
        _state = next;
        if (next.GetUnjournaled(Host) is { } unjournaled)
            Daemon.Remember(unjournaled.Cluster, unjournaled.Term, unjournaled.Voters);
        self.Leadership = next.Latest ?? VoterState.GetJournaledGroup(Host);
    }

    private void Notify(HostId host, Action<SimVoter> receive)
    {
        if (self.Roster.Primaries.ContainsKey(host) && World.Find(host) is { UsesDatabase: false } machine)
            World.Send(self.Machine, machine, other => receive(other.Voter));
    }

    private VoterDuty GetDuty(Tenure? tenure) =>
        VoterState.GetDuty(Host, tenure, _running is not null, self.Roster.Registry is not null, MayFound);

    /// <summary>No simulated host runs an older version.</summary>
    private bool MayFound() =>
        !self.Machine.KeepsOneVoter
        && Daemon.Catalogue.Members.Length >= VoterPolicy.GroupSize
        && Daemon.Registration.AcceptedBy == self.Registry;

    private VoterStatus GetStatus()
    {
        var (catalogue, state) = (Daemon.Catalogue, Replica.State);
        var isCurrent = catalogue.Cluster == Host.Cluster?.Id;
        return new(Daemon.Id, state)
        {
            Intent = Daemon.Commands.Intent,
            IsEligible = isCurrent && catalogue.Has(Daemon.Id) && !Host.MustConfirm && state.Failure.Length == 0,
            KeepsOneVoter = self.Machine.KeepsOneVoter,
            CatalogueVersion = isCurrent ? catalogue.Version : 0,
        };
    }

    /// <summary>Collects the answers now, and decides in a later tick, when they may be outdated.</summary>
    private void Survey(Tenure? tenure)
    {
        _dueAt = World.Now + Ticks.Second;
        if (GetDuty(tenure) == VoterDuty.None)
            return;
        var answers = Others
            .Where(p => p.IsStaying)
            .Select(p =>
                World.Find(p) is { UsesDatabase: false } other && World.Exchange(self.Machine, other.Machine)
                    ? other.Voter.GetStatus()
                    : null
            )
            .ToList();
        var (askedAt, endsAt) = (World.Now, World.Now + (answers.Contains(null) ? AnswerTimeout : 1));
        _work = () =>
        {
            if (World.Now < endsAt)
                return false;
            var duty = Replica.Tenure == tenure ? GetDuty(tenure) : VoterDuty.None;
            (_state, var step) = _state.Decide(Host, duty, CreatePolicy(answers), self.Roster.Promotions);
            if (step is not null)
            {
                World.Log($"{self.Machine} decides to {World.Describe(step)}");
                World.Checker.OnVoterStep(self, step, askedAt);
                Start(step);
            }

            return true;
        };
    }

    private VoterPolicy CreatePolicy(List<VoterStatus?> answers)
    {
        var (own, others) = (GetStatus(), answers.OfType<VoterStatus>().ToImmutableArray());
        foreach (var host in _silentSince.Keys.Where(h => own.Replica.Voters.All(v => v.Host != h)))
            _silentSince.Remove(host);
        foreach (var (host, _) in own.Replica.Voters)
        {
            _ = others.Any(s => s.Host == host && VoterPolicy.IsStoring(own, s))
                ? _silentSince.Remove(host)
                : _silentSince.TryAdd(host, self.Now);
        }

        var expected = VoterPolicy.GetExpectedHosts(Daemon.KnownMembers, Daemon.Catalogue.Retired.Contains, () =>
            Daemon.Catalogue.Members
        );
        return new(
            own,
            ImmutableArray.CreateRange(others, s =>
                World.Now < _passedOverUntil.GetValueOrDefault(s.Host) ? s with { IsEligible = false } : s
            ),
            Daemon.Catalogue.Hosts
        )
        {
            Overdue = [.. _silentSince.Where(s => self.Now - s.Value >= VoterTimeout).Select(s => s.Key)],
            IsComplete =
                others.Length == answers.Count
                && VoterSurvey.AreAllHostsPresent(expected, self.Roster.Primaries.Values),
        };
    }

    private void Start(VoterStep step)
    {
        switch (step)
        {
            case VoterStep.Found:
                var group = new VoterGroup(Host.Cluster!.Id, Host.Cluster.Term + 1, World.NewId());
                Attempt(() => Replica.Found(group));
                break;
            case VoterStep.Add(var candidate, var outgoing):
                var (seat, hasCopy) = (new Seat(candidate.Host, World.NewId()), false);
                Attempt(CopyThenAdd, () => _passedOverUntil[seat.Host] = World.Now + PassOverTime);

                bool CopyThenAdd()
                {
                    if (!hasCopy)
                        hasCopy = Replica.Offer(seat, candidate.Replica.Seat);
                    else if (outgoing is null)
                        return Replica.ChangeVoters(v => v.Add(seat));
                    else if (Replica.ChangeVoters(v => v.Remove(outgoing.Seat)))
                        outgoing = null;
                    return false;
                }

                break;
            case VoterStep.Remove remove:
                Attempt(() => Replica.ChangeVoters(v => v.Remove(remove.Seat)));
                break;
            case VoterStep.HandOver handOver:
                Replica.HandOver(handOver.Successor);
                break;
            case VoterStep.Dismiss { Seat: var dismissed }:
                if (Replica.CanCommit)
                    Notify(dismissed.Host, voter => voter.Replica.GiveUp(dismissed.Id));
                break;
            case VoterStep.Remind remind:
                var journaled = VoterState.GetJournaledGroup(Host);
                Notify(remind.Host, voter => voter.OnAnnounced(journaled));
                break;
            default:
                Daemon.Force(_ => { });
                break;
        }
    }

    /// <summary>Repeats a change in each tick, until it succeeds, times out or the tenure ends.</summary>
    private void Attempt(Func<bool> change, Action? onFailure = null)
    {
        var (tenure, deadline) = (Replica.Tenure!.Number, World.Now + 3 * Ticks.Second);
        _work = () =>
        {
            if (Replica.Tenure?.Number != tenure || World.Now >= deadline)
            {
                onFailure?.Invoke();
                return true;
            }

            _dueAt = World.Now;
            return change();
        };
    }
}

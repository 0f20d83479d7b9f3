using System.Collections.Immutable;
using IpvlanActors.Domain.Clustering;
using IpvlanActors.Domain.Hosts;

namespace IpvlanActors.Tests.Unit.Placement;

/// <param name="File">The journal's file that received the seat.</param>
internal sealed record SeatLog(VoterGroup Group, Seat Self, string File, long Election)
{
    public ImmutableArray<Seat> Voters { get; init; } = [];

    public (long Election, long Index) End { get; init; }
}

/// <summary>
/// Models an ideal Raft. An election or a commit is one atomic step of a majority, and followers copy the leader's
/// whole state. A voter with a hung disk reports that in its answers, and neither votes nor stores anything.
/// </summary>
internal sealed class SimReplica(SimConnection self)
{
    private const int MinElectionTimeout = 6;
    private const int QuorumTimeout = 10;
    private const int HandOverTime = 6 * Ticks.Second;

    private int _heardAt = -MinElectionTimeout;
    private int _standsAt = self.World.Now + MinElectionTimeout + self.World.Random.Next(4);
    private bool _isLoaded;

    public Tenure? Tenure { get; private set; }

    public ReplicaState State =>
        !_isLoaded ? ReplicaState.None with { Failure = "the log is not loaded yet" }
        : !IsWorking ? Loaded with { Failure = "its disk does not complete writes" }
        : Loaded;

    /// <summary>Whether a write would succeed, apart from lost messages and slow disks.</summary>
    public bool CanCommit =>
        Tenure is not null && IsWorking && (Log is null || IsMajority(FindVoters(isIdeal: true, Follows).Count));

    private ReplicaState Loaded =>
        Log is { } log
            ? new()
            {
                Group = log.Group,
                Seat = log.Self.Id,
                Voters = log.Voters,
                End = log.End,
            }
            : ReplicaState.None;

    private SimMachine Machine => self.Machine;

    private PlacementWorld World => self.World;

    private SeatLog? Log => Machine.Disk.Log;

    private bool IsWorking => Machine.DiskSpeed != DiskSpeed.Hung;

    public void Tick()
    {
        if (Machine.IsDiskReady && (!_isLoaded || World.Now % Ticks.Second == 0))
            Refresh();
        if (!_isLoaded || Log is null)
            return;
        if (Tenure is not null)
            SendHeartbeat();
        else if ((World.Now >= _standsAt || Log.Voters is [_]) && Machine.IsDiskReady)
            Stand();
    }

    /// <summary>Stores the registry's journal on a majority, or nowhere.</summary>
    public bool Commit(RegistryData data, ImmutableArray<Seat>? voters = null)
    {
        if (Tenure is null || !Machine.IsDiskReady)
            return false;
        var followers = Log is null ? [] : FindVoters(isIdeal: false, Follows);
        if (Log is not null && !IsMajority(followers.Count))
            return false;
        var log = Log is null
            ? null
            : Log with
            {
                Voters = voters ?? Log.Voters,
                End = (Log.Election, Log.End.Index + 1),
            };
        Machine.Disk = Machine.Disk with { Registry = data, Log = log };
        followers.ForEach(Replicate);
        return true;
    }

    public void GiveUp(Guid seat)
    {
        if (Log?.Self.Id != seat || !IsWorking)
            return;
        World.Log($"{Machine} gives up its seat");
        (Machine.Disk, Tenure) = (Machine.Disk with { Log = null }, new(World.NextNumber(), 0));
    }

    public bool Found(VoterGroup group)
    {
        if (Tenure is not { Election: 0 } tenure || !Machine.IsDiskReady)
            return false;
        var seat = new Seat(Machine.Id, World.NewId());
        Machine.Disk = Machine.Disk with
        {
            Log = new(group, seat, Machine.File, 1) { Voters = [seat], End = (1, 1) },
        };
        Lead(tenure.Number);
        return true;
    }

    /// <summary>Copies the journal to a host. It becomes a voter only with <see cref="ChangeVoters"/>.</summary>
    public bool Offer(Seat seat, Guid replacedSeat)
    {
        if (
            Tenure is not { Election: > 0 }
            || World.Find(seat.Host)?.Connection
                is not { UsesDatabase: false, Machine: var machine, Replica: var other }
            || !World.Exchange(Machine, machine)
            || !machine.IsDiskReady
            || other.State is not { Failure: "" } state
            || state.Seat != replacedSeat
            || !other.IsCurrent(Log!.Group)
            || (state.Group == Log.Group && other.Log!.Election > Log.Election)
        )
        {
            return false;
        }

        machine.Disk = machine.Disk with { Log = Log with { Self = seat, File = machine.File } };
        Replicate(other);
        return true;
    }

    public bool ChangeVoters(Func<ImmutableArray<Seat>, ImmutableArray<Seat>> change)
    {
        if (Tenure is not { Election: > 0 } tenure || !Commit(Machine.Disk.Registry, change(Log!.Voters)))
            return false;
        Lead(tenure.Number);
        return true;
    }

    public void HandOver(Seat successor)
    {
        foreach (var voter in FindVoters(isIdeal: false, Follows).Append(this))
        {
            voter._heardAt = World.Now - MinElectionTimeout;
            voter._standsAt = World.Now + (voter.Log!.Self == successor ? MinElectionTimeout : HandOverTime);
        }

        Tenure = null;
    }

    private bool IsCurrent(VoterGroup group) => LocalPlacement.IsCurrent(self.Daemon.Host, group.Cluster, group.Term);

    private bool IsMajority(int others) => 2 * (others + 1) > Log!.Voters.Length;

    private bool Follows(SeatLog other) => other.Election <= Log!.Election;

    private void Refresh()
    {
        if (Log is { } log && (log.File != Machine.File || !IsCurrent(log.Group)))
            GiveUp(log.Self.Id);
        if (!_isLoaded && Log is null)
            Tenure = new(World.NextNumber(), 0);
        _isLoaded = true;
    }

    /// <summary>Returns the other voters that hold their seats, can store a request, and accept it.</summary>
    private List<SimReplica> FindVoters(bool isIdeal, Func<SeatLog, bool> accepts)
    {
        List<SimReplica> found = [];
        foreach (var seat in Log!.Voters)
        {
            if (
                seat != Log.Self
                && World.Find(seat.Host)?.Connection?.Replica
                    is { _isLoaded: true, Log: { } log, Machine: var machine } other
                && log.Self == seat
                && other.IsCurrent(log.Group)
                && accepts(log)
                && (
                    isIdeal
                        ? other.IsWorking && World.AreConnected(Machine, machine)
                        : machine.IsDiskReady && World.Exchange(Machine, machine)
                )
            )
            {
                found.Add(other);
            }
        }

        return found;
    }

    private void SendHeartbeat()
    {
        var followers = FindVoters(isIdeal: true, Follows)
            .FindAll(f => IsWorking && World.Exchange(Machine, f.Machine));
        followers.ForEach(Replicate);
        if (IsWorking && IsMajority(followers.Count))
            _heardAt = World.Now;
        else if (World.Now - _heardAt >= QuorumTimeout)
            (Tenure, _standsAt) = (null, World.Now + MinElectionTimeout);
    }

    private void Replicate(SimReplica follower)
    {
        var (disk, own) = (follower.Machine.Disk, follower.Log!);
        if (own.End != Log!.End || !ReferenceEquals(disk.Registry, Machine.Disk.Registry))
        {
            follower.Machine.Disk = disk with
            {
                Registry = Machine.Disk.Registry,
                Log = Log with { Self = own.Self, File = own.File },
            };
        }

        (follower.Tenure, follower._heardAt) = (null, World.Now);
        follower._standsAt = World.Now + MinElectionTimeout + World.Random.Next(4);
    }

    private void Stand()
    {
        _standsAt = World.Now + MinElectionTimeout + World.Random.Next(4);
        if (!Log!.Voters.Contains(Log.Self))
            return;
        var voters = FindVoters(isIdeal: true, other => other.End.CompareTo(Log.End) <= 0)
            .FindAll(v => World.Now - v._heardAt >= MinElectionTimeout && World.Exchange(Machine, v.Machine));
        if (!IsMajority(voters.Count))
            return;
        var election = voters.Append(this).Max(v => v.Log!.Election) + 1;
        Machine.Disk = Machine.Disk with
        {
            Log = Log with { Election = election, End = (election, Log.End.Index + 1) },
        };
        voters.ForEach(Replicate);
        Lead(World.NextNumber());
    }

    private void Lead(long tenure)
    {
        _heardAt = World.Now;
        Tenure = new(tenure, Log!.Election)
        {
            Voters = [.. Log.Voters.Select(v => v.Host).Order()],
            Revision = Log.End.Index,
        };
        World.Log($"{Machine} leads {string.Join(' ', Tenure.Voters.Select(World.Find))} in term {Log.Group.Term}");
        World.Checker.OnLeading(Log);
    }
}

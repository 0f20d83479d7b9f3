using System.Collections.Immutable;
using Akka.Cluster;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Clustering;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Runtime.Clustering.Membership;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Tests.Unit.Placement;

/// <summary>
/// Runs the real <see cref="ClusterSearch"/> over delayed messages. Stands in for MembershipActor, its report builder
/// and its PartitionResolver.
/// </summary>
internal sealed class SimMembership(SimConnection self, ImmutableArray<string> seeds)
{
    private static readonly TimeSpan SettleTime = PartitionResolver.SettleTime;

    /// <summary>String hashes differ between runs, and their order would break ties between reports.</summary>
    private static readonly IEqualityComparer<string> StableOrder = EqualityComparer<string>.Create(
        (a, b) => a == b,
        address => address[1]
    );

    private readonly Dictionary<SimMachine, TimeSpan> _splitSince = [];
    private ClusterSearch _search = new(TimeSpan.Zero)
    {
        Reports = ImmutableDictionary.Create<string, ReceivedReport>(StableOrder),
    };
    private ImmutableDictionary<string, TimeSpan?> _acceptingSince = [];
    private ImmutableHashSet<string> _refusing = [];
    private TimeSpan? _unconfirmedSince;
    private TimeSpan? _downSince;

    private SimDaemon Daemon => self.Daemon;

    private HostState Host => self.Daemon.Host;

    private PlacementWorld World => self.World;

    private bool IsMember => self.Roster.Self is not null;

    private bool OwnsRegistry => self.Role.HasRole && !self.UsesDatabase;

    private bool IsNew => !Host.HasHadPeers && Daemon.KnownMembers.All(m => m.Host == Daemon.Id);

    private IEnumerable<string> PeerAddresses =>
        Daemon.KnownMembers.Select(m => m.Address).Union(seeds).Where(a => a != self.Machine.Address);

    public void Tick()
    {
        if (self.Gossip.Status is MemberStatus.Down or MemberStatus.Removed)
            self.Abort();
        else if (!IsMember)
            Search();
        else if ((World.Now + self.Machine.Number) % Ticks.Second == 0)
            Monitor();
    }

    public void Form()
    {
        if (self.Gossip.Founder is not null)
            return;
        World.Log($"{self.Machine} forms the cluster");
        self.Gossip.Form();
    }

    private void Search()
    {
        var (now, input) = (self.Now, CreateInput());
        _search = _search.CastVote(input, now);
        input = input with { Peers = [.. input.Peers.Union(SearchContacts.GetMovedHosts(_search, input, now))] };
        var step = _search.Next(input, now);
        foreach (var peer in input.Peers)
        {
            Query(World.At(peer), input.Own);
            if (!_search.HasReplied(peer, now))
                Probe(World.At(peer));
        }

        if (step.ShouldForm)
        {
            World.Checker.OnForming(self, isAlone: input.Peers.IsEmpty);
            Form();
        }
        else if (step.Join is { } address)
        {
            Join(World.At(address), _search.Reports[address].Report);
        }
    }

    private void Join(SimMachine via, MembershipReport member)
    {
        var isConfirmed =
            self.Now - _unconfirmedSince >= LocalPlacement.ConfirmationTimeout
            || _search.HasReportedMembership(member.Registry, self.Now);
        var decision = OwnsRegistry ? LocalPlacement.DecideJoin(Host, member, isConfirmed) : JoinDecision.Join;
        _unconfirmedSince = decision == JoinDecision.AwaitConfirmation ? _unconfirmedSince ?? self.Now : null;
        if (decision == JoinDecision.StepDown)
            Daemon.StepDown(LocalPlacement.GetSuccessor(Host, member));
        if (decision is JoinDecision.Join or JoinDecision.RecordVoters && member.Cluster != default)
            Daemon.Remember(member.Cluster, member.Term, self.Machine.Placement.GetVotersToRecord(member));
        if (decision == JoinDecision.Join)
        {
            World.Send(self.Machine, via, other =>
            {
                if (other.Gossip.HasRemoved(self))
                    Reply(other, self.Abort);
                else if (other.Gossip.Admit(self))
                    Reply(other, () => self.Gossip.OnWelcome(other.Gossip));
            });
        }
    }

    private void Probe(SimMachine peer)
    {
        var isReachable = peer.IsPowered && World.AreConnected(self.Machine, peer);
        _refusing =
            isReachable && peer.Connection is null ? _refusing.Add(peer.Address) : _refusing.Remove(peer.Address);
        _acceptingSince = _acceptingSince.SetItem(
            peer.Address,
            isReachable && peer.Connection is not null
                ? _acceptingSince.GetValueOrDefault(peer.Address) ?? self.Now
                : null
        );
    }

    private void Monitor()
    {
        var roster = self.Roster;
        var isIncomplete = roster.Self!.Status != MemberStatus.Up && roster.Members.Any(m => !m.IsReachable);
        foreach (var peer in PeerAddresses.Select(World.At))
        {
            if (isIncomplete || !roster.Members.Any(m => m.IsReachable && m.Address == peer.AkkaAddress))
                Query(peer, null);
        }

        _downSince = roster.Members.Any(m => m.Status == MemberStatus.Down) ? _downSince ?? self.Now : null;
        self.Gossip.Down(MemberSeats.FindBlocking(roster, self.Now - _downSince).Contains);
    }

    private void Query(SimMachine peer, MembershipReport? own)
    {
        if (peer.Connection is null)
            return;
        var (question, sentAt) = (own ?? CreateReport(m => m.Address == peer.AkkaAddress), self.Now);
        World.Send(self.Machine, peer, other =>
        {
            other.Membership.OnReport(self.Machine, question, sentAt: null);
            var answer = other.Membership.CreateReport(m => m.Id == self.Peer.Id);
            Reply(other, () => OnReport(peer, answer, sentAt));
        });
    }

    private void Reply(SimConnection from, Action receive) => World.Send(from.Machine, self.Machine, current =>
        {
            if (current == self)
                receive();
        });

    private void OnReport(SimMachine from, MembershipReport report, TimeSpan? sentAt)
    {
        if (self.IsClosing || Daemon.Catalogue.Retired.Contains(report.Host))
            return;
        if (!IsMember)
        {
            (_acceptingSince, _refusing) = (_acceptingSince.Remove(from.Address), _refusing.Remove(from.Address));
            _search = _search.RecordReport(from.Address, report, sentAt, self.Now);
            _search = _search.CastVote(CreateInput(), self.Now);
        }
        else if (report.IsMember && !report.RecipientIsMember)
        {
            OnSplit(from, report, sentAt);
        }
        else if (sentAt is not null || !report.IsMember)
        {
            _splitSince.Remove(from);
        }
    }

    /// <summary>Handles a member that does not list this host. Only a reply proves that.</summary>
    private void OnSplit(SimMachine from, MembershipReport report, TimeSpan? sentAt)
    {
        var listed = self.Roster.Members.FirstOrDefault(m => m.Id.Uid == report.InstanceId);
        if (sentAt is null)
        {
            var isReinstalled = report.KnownHosts.Count > 1 && !seeds.IsEmpty && CreateReport(null).IsPristine;
            if (listed is { Status: not MemberStatus.Down } || isReinstalled)
                Query(from, null);
        }
        else if (!_splitSince.TryAdd(from, self.Now) && sentAt - _splitSince[from] >= SettleTime)
        {
            if (listed is not null)
                self.Abort();
            else if (CreateReport(null).ShouldYieldTo(report))
                Daemon.Close($"it yields to {from}", joinTarget: from.Address);
        }
    }

    private SearchInput CreateInput()
    {
        var own = CreateReport(null);
        var isOnlyVoter = Host.Voters is [var only] && only == Daemon.Id;
        return new(own, seeds.IsEmpty ? [] : [.. PeerAddresses], MayForm: own.KnownHosts.Count > 0)
        {
            IsNew = IsNew,
            IsBooting =
                !self.UsesDatabase
                && self.Machine.BootedAt is { } boot
                && Ticks.ToTime(World.Now - boot) < ClusterSearch.FoundingDelay,
            IgnoresQuorum = self.Role is { HasRole: true, IgnoresQuorum: true },
            TieBreaker =
                OwnsRegistry || isOnlyVoter ? Daemon.Id
                : self.UsesDatabase ? own.KnownHosts.Order().FirstOrDefault()
                : default,
            AcceptingSince = _acceptingSince,
            RefusingPeers = _refusing,
        };
    }

    private MembershipReport CreateReport(Func<Peer, bool>? isRecipient)
    {
        var (roster, memory, catalogue, remembered) = (
            self.Roster,
            Host.Cluster,
            Daemon.Catalogue,
            Daemon.KnownMembers
        );
        var (isNew, isFounder) = (IsNew, seeds.IsEmpty || seeds[0] == self.Machine.Address);
        var mayForm = remembered.IsEmpty ? memory is null && isFounder : !isNew || isFounder;
        var (term, version) =
            isNew && !IsMember
                ? (0, 0)
                : (self.Machine.Placement.GetTermToReport(Host, roster.Promotions), catalogue.Version);
        var known = ImmutableArray.CreateRange(remembered, m => m.Host);
        known = known.Contains(Daemon.Id) ? known : known.Add(Daemon.Id);
        ImmutableArray<HostId> hosts = mayForm ? known : [];
        return new(Daemon.Id, memory?.Id ?? default, term, catalogue.Cluster == memory?.Id ? version : 0)
        {
            KnownHosts = self.Registry is { Data: { IsRecovering: true } data }
                ? [.. hosts.Union(data.Members.Select(m => m.Host))]
                : hosts,
            ReachableCount = roster.Members.Count(m => m.IsReachable),
            Registry = roster.Registry?.Host ?? default,
            OldestMember = roster.Members.FirstOrDefault()?.Address.Host ?? "",
            Voters = memory?.Term == term ? memory.Voters : [],
            Vote = _search.GetVote(self.Now),
            IsAlone = known.Length == 1 && roster.Members.Length <= 1,
            IsPristine = known.Length == 1 && catalogue.Claims == 0,
            InstanceId = self.Peer.Id.Uid,
            RecipientIsMember =
                isRecipient is not null && roster.Members.Any(m => isRecipient(m) && m.Status != MemberStatus.Down),
        };
    }
}

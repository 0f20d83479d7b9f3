using Akka.Cluster;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Clustering;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Tests.Unit.Placement;

/// <summary>Runs an operator's commands on one daemon, one at a time. Stands in for PlacementRequests.</summary>
internal sealed class SimCommands(SimDaemon daemon)
{
    private const int RequestTimeout = 15 * Ticks.Second;
    private const int SeatTimeout = 20 * Ticks.Second;

    /// <summary>The command in progress. It gets its age in ticks, and returns its result or null.</summary>
    private (string Name, int StartedAt, Func<int, string?> Step)? _running;

    public VoterIntent Intent { get; private set; }

    public bool IsBusy => _running is not null;

    private PlacementWorld World => daemon.World;

    public void Tick()
    {
        if (_running is not var (name, startedAt, step) || step(World.Now - startedAt) is not { } result)
            return;
        (_running, Intent) = (null, VoterIntent.None);
        World.Checker.OnCommandEnded(daemon.Machine, name, result);
    }

    public void AwaitJoin() => Start("join", age => daemon.Registration.AcceptedBy is not null
            && daemon.Host.Cluster is not null
                ? "done"
            : age < 2 * RequestTimeout ? null
            : "timed out");

    public void Promote()
    {
        var (progress, refusal) = (new PromotionProgress(), default(string));
        Start("promote", age =>
        {
            var before = progress.Phase;
            progress = progress.Advance(Observe(), Ticks.ToTime(age));
            Intent = progress.IsAskingVoters ? VoterIntent.Lead : VoterIntent.None;
            if (progress.Phase == PromotionPhase.Forcing && before != PromotionPhase.Forcing)
                daemon.Force(r => (progress, refusal) = (progress.OnForced(), r?.Code));
            return progress.Phase == PromotionPhase.Recovered && daemon.Registration.IsRecovering
                    ? $"waits for {string.Join(' ', daemon.GetMissing())}"
                : progress.HasEnded ? $"{progress.Phase}"
                : refusal;
        });
    }

    public void Leave()
    {
        var needsSeat = daemon.Catalogue.Members.Any(m => m.Host != daemon.Id && daemon.Sees(m.Host));
        int? askedAt = null;
        Start("leave", age =>
        {
            if (askedAt is null)
            {
                Intent = needsSeat && !daemon.Host.Voters.IsEmpty ? VoterIntent.Leave : VoterIntent.None;
                if (needsSeat && daemon.Host.Voters.Contains(daemon.Id))
                    return age < SeatTimeout ? null : "refused";
                if (IsOnlyRegistryHost())
                    return "refused";
                askedAt = age;
            }

            if (daemon.FindRegistry()?.Remove(daemon.Id) != true)
                return age - askedAt < RequestTimeout ? null : "timed out";
            daemon.Machine.IsInstalled = false;
            daemon.Stop();
            return "done";
        });
    }

    public void Forget(HostId host) => Start("forget", age =>
        {
            if (daemon.Connection is { Roster.Self: null })
            {
                var remaining = daemon.KnownMembers.RemoveAll(m => m.Host == host);
                daemon.Journal(new Domain.Hosts.RememberCluster(daemon.Stamp, default, 0, remaining));
                return "no quorum";
            }

            if (daemon.Roster is { Registry: null })
                daemon.Connection!.Gossip.Down(m => m.Host == host && !m.IsReachable);
            return daemon.FindRegistry()?.Forget(host) == true ? "done"
                : age < RequestTimeout ? null
                : "timed out";
        });

    private void Start(string name, Func<int, string?> step) => _running ??= (name, World.Now, step);

    private bool CanRunRegistry(Peer member) =>
        daemon.Roster!.Leadership?.Voters.Contains(member.Host!.Value) ?? member.HasRole(MemberRoles.Registry);

    private bool IsOnlyRegistryHost() =>
        daemon.Host.Voters.IsEmpty
            ? daemon.Roster is { } roster && roster.Members.Where(CanRunRegistry).SequenceEqual([roster.Self])
            : daemon.Host.Voters is [var only] && only == daemon.Id;

    private PromotionView Observe()
    {
        var (roster, voters) = (daemon.Roster, daemon.Host.Voters);
        return new()
        {
            HasJoined = roster?.Self is { } self && (!CanRunRegistry(self) || self.Status == MemberStatus.Up),
            HasRegistry = roster?.Registry is not null,
            IsRegistryHere = roster?.Registry is { } registry && registry == roster.Self,
            IsConfirmed = daemon.Connection?.Replica.CanCommit == true,
            IsSuperseded = roster?.Self is not null && !CanRunRegistry(roster.Self),
            HasAnnouncedVoters = roster?.Leadership is not null,
            HasVoters = !voters.IsEmpty,
            ReachesMostVoters = 2 * voters.Count(daemon.Sees) > voters.Length,
            Registration = daemon.Registration.Count,
            IsRegistered = daemon.Registration.AcceptedBy is not null,
            IsRecoveryBlocked = daemon.Registration.IsRecovering && !daemon.GetMissing().IsEmpty,
        };
    }
}

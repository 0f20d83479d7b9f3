using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.ServiceAddresses;

namespace IpvlanActors.Tests.Unit.ServiceAddresses;

/// <summary>A host with one member of the service address.</summary>
internal sealed class SimulatedMember(HostId id, string mac)
{
    public HostId Id => id;

    public string Mac => mac;

    public bool IsPowered { get; set; } = true;

    public bool HasDaemon { get; set; } = true;

    /// <summary>Whether the host is cut off from the LAN, although it has a carrier.</summary>
    public bool IsCut { get; set; }

    /// <summary>Whether only its daemon's traffic is blocked.</summary>
    public bool IsPartitioned { get; set; }

    public bool IsReady { get; set; } = true;

    /// <summary>The journaled claim. The kernel has the address exactly if it is positive.</summary>
    public long Claim { get; set; }

    public bool IsOnLan => IsPowered && !IsCut;

    public bool IsConnected => IsOnLan && HasDaemon && !IsPartitioned;

    public HolderState State { get; set; } = HolderState.Initial;

    public int StartedAt { get; set; }

    /// <summary>The time from which the daemon is in the cluster again, if nothing keeps it out.</summary>
    public int ConnectsAt { get; set; }

    public (int End, ProbeOutcome Outcome)? Round { get; set; }

    public Dictionary<HostId, (long Claim, bool IsReady, int At)> Directory { get; } = [];
}

/// <summary>Runs <see cref="HolderRule"/> on hosts with a delayed directory. Times are in milliseconds.</summary>
internal sealed class HolderSimulation
{
    private const int Tick = 20;
    private const int StaleAfter = 8_000;
    private const int StartPeriod = 10_000;

    private readonly Random _random;
    private readonly bool _isRouted;

    public HolderSimulation(int seed, bool isRouted)
    {
        (_random, _isRouted) = (new(seed), isRouted);
        var macs = Enumerable.Range(10, _random.Next(2, 6)).OrderBy(_ => _random.Next());
        Members = [.. macs.Select((mac, n) => new SimulatedMember(new(new Guid(n + 1, 0, 0, new byte[8])), $"{mac}"))];
    }

    public List<SimulatedMember> Members { get; }

    public int Now { get; private set; }

    /// <summary>The number of times that a host has taken or released the address.</summary>
    public int Moves { get; private set; }

    /// <summary>The members that clients can reach at the address.</summary>
    public List<SimulatedMember> Holders => Members.FindAll(m => m is { IsOnLan: true, Claim: > 0 });

    public T Pick<T>(IReadOnlyList<T> items) => items[_random.Next(items.Count)];

    public int PickTime(int max) => _random.Next(max);

    public void Run(int duration) => RunUntil(() => false, duration);

    /// <returns>Whether the condition came true in time.</returns>
    public bool RunUntil(Func<bool> condition, int limit)
    {
        for (var end = Now + limit; Now < end && !condition(); Now += Tick)
        {
            foreach (var member in Members.Where(m => m is { IsPowered: true, HasDaemon: true }))
                Step(member);
            Replicate();
        }

        return condition();
    }

    public static void PowerOff(SimulatedMember member) =>
        (member.IsPowered, member.HasDaemon, member.Claim) = (false, false, 0);

    /// <summary>Ends every fault of a host. A daemon that was away needs up to five seconds to reconnect.</summary>
    public void Repair(SimulatedMember member)
    {
        if (!member.IsConnected)
            member.ConnectsAt = Now + PickTime(5_000);
        if (!member.HasDaemon)
        {
            (member.State, member.Round, member.StartedAt) = (HolderState.Initial, null, Now);
            foreach (var (id, entry) in member.Directory)
                member.Directory[id] = entry with { At = -StaleAfter };
        }

        (member.IsPowered, member.HasDaemon, member.IsCut) = (true, true, false);
        (member.IsPartitioned, member.IsReady) = (false, true);
    }

    private void Replicate()
    {
        var connected = Members.FindAll(m => m.IsConnected && m.ConnectsAt <= Now);
        foreach (var from in connected)
        {
            // An update takes three ticks on average.
            foreach (var to in connected.Where(m => m != from && _random.Next(3) == 0))
                to.Directory[from.Id] = (from.Claim, from.IsReady, Now);
        }
    }

    private void Step(SimulatedMember member)
    {
        var peers = member
            .Directory.Where(p => p.Value.Claim > 0 || p.Value.IsReady)
            .Select(p => new ServicePeer(p.Key, p.Value.Claim, p.Value.IsReady, Now - p.Value.At < StaleAfter));
        var situation = new ServiceSituation(member.Id, _isRouted, [.. peers])
        {
            Claim = member.Claim,
            IsHolderReady = member is { Claim: > 0, IsReady: true },
            HasStandby = member is { Claim: 0, IsReady: true },
            IsStarting =
                Now - member.StartedAt < StartPeriod
                && Members.Any(m => m != member && member.Directory.GetValueOrDefault(m.Id).At <= member.StartedAt),
        };
        var (before, hasEnded) = (member.State, member.Round?.End <= Now);
        (member.State, var move) = HolderRule.Step(before, situation, hasEnded ? member.Round!.Value.Outcome : null);
        if (move is not (HolderMove.None or HolderMove.Announce))
        {
            member.Claim = move is HolderMove.TakeVacant or HolderMove.TakeOver ? member.State.NextClaim : 0;
            Moves++;
        }

        if (hasEnded || member.Round is null || HolderRule.StartsRound(before, member.State))
            member.Round = (Now + (int)HolderRule.GetRoundDuration(member.State).TotalMilliseconds, Probe(member));
    }

    /// <summary>On a routed network, the holder's host replies whether or not it has the address.</summary>
    private ProbeOutcome Probe(SimulatedMember member)
    {
        var watched = member.State.Watched;
        var responders = Members.FindAll(m =>
            m != member
            && m.IsOnLan
            && member.IsOnLan
            && (_isRouted ? m.Id == watched?.Host && watched.Value.Claim >= member.Claim : m.Claim > 0)
        );
        return new(responders.FirstOrDefault()?.Mac, member.IsOnLan && member.State.NeedsWitness, member.Mac);
    }
}

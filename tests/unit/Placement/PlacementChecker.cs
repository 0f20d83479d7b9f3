using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Clustering;

namespace IpvlanActors.Tests.Unit.Placement;

internal sealed class ViolationException(string message) : Exception(message);

/// <summary>Checks safety in every tick, and liveness on request. It sees the true state of every machine.</summary>
internal sealed class PlacementChecker(PlacementWorld world)
{
    /// <summary>The voter timeout, plus the time to detect a failure and to add a voter.</summary>
    public const int LivenessBound = 100 * Ticks.Second;

    /// <summary>The time after which all members have noticed a fault.</summary>
    private const int DetectionTime = 12 * Ticks.Second;

    private readonly HashSet<SimMachine> _joined = [];
    private readonly HashSet<SimMachine> _promoting = [];
    private readonly Dictionary<HostId, int> _healthyAt = [];
    private readonly Dictionary<HostId, int> _searchedAt = [];
    private (SimMachine Host, long Term)? _selfPromotion;
    private ulong _acknowledged;
    private int _claims;

    /// <summary>The latest leader's log, or null if there are no voters or a promotion has ended them.</summary>
    private SeatLog? _group;

    /// <summary>The results of the operator's commands.</summary>
    public List<string> Replies { get; } = [];

    /// <summary>The cluster that holds the acknowledged state. A wiped first seed can found another.</summary>
    public Guid Cluster { get; private set; }

    public int Recoveries { get; private set; }

    public int Formations { get; private set; }

    /// <summary>No fault other than a slow disk has been injected so far.</summary>
    public bool IsFaultless { get; set; } = true;

    /// <summary>All hosts have kept their data and their clocks, and no quorum has been overridden.</summary>
    public bool IsQuorumExact { get; set; } = true;

    /// <summary>The registry that can commit, or null.</summary>
    public SimRegistry? Registry { get; private set; }

    public void CheckRegistries()
    {
        Registry = null;
        foreach (var machine in world.Machines)
        {
            if (machine is { Connection: not null, DiskSpeed: not DiskSpeed.Hung })
                _healthyAt[machine.Id] = world.Now;
            if (machine.Connection is { Gossip.Founder: null })
                _searchedAt[machine.Id] = world.Now;
            if (machine.Connection?.Registry is not { CanCommit: true } registry)
                continue;
            Cluster = Cluster == default ? registry.Data.Cluster : Cluster;
            if (registry.Data.Cluster != Cluster)
                continue;
            if (Registry is not null)
                Fail($"hosts {Registry.Machine} and {machine} both run a registry that can commit");
            if ((_acknowledged & ~registry.Data.Claims) != 0)
                Fail($"the registry on host {machine} lacks an acknowledged claim, and does not recover");
            Registry = registry;
            if (_group is null && machine is { UsesDatabase: false, Disk.Log: { } log })
                OnLeading(log);
        }
    }

    /// <summary>Requests a claim through a host, and remembers it if it is acknowledged.</summary>
    public void Claim(SimMachine host)
    {
        var claim = 1UL << _claims;
        if (
            _claims < 64
            && host.Daemon?.FindRegistry() is { } registry
            && registry.Data.Cluster == Cluster
            && registry.Claim(claim)
        )
        {
            (_acknowledged, _claims) = (_acknowledged | claim, _claims + 1);
        }
    }

    /// <summary>A recovery gets the remaining claims from their owners, which the recovery simulation checks.</summary>
    public void OnRecovered(SimRegistry registry)
    {
        world.Log($"{registry.Machine} has recovered the registry");
        if (registry.Data.Cluster == Cluster)
            (_acknowledged, Recoveries) = (_acknowledged & registry.Data.Claims, Recoveries + 1);
    }

    /// <summary>Starts over if no disk knows the cluster any more.</summary>
    public void OnDataLost()
    {
        _joined.Clear();
        if (!world.Installed.Any(m => m.Disk.Host.Cluster?.Id == Cluster || m.Disk.Registry.Cluster == Cluster))
            (Cluster, _acknowledged, _group) = (default, 0, null);
    }

    public void OnPromoteCommand(SimMachine host) => _promoting.Add(host);

    public void OnPromoted() => (_group, IsQuorumExact) = (null, false);

    public void OnLeading(SeatLog log) =>
        _group =
            log.Group.Cluster == Cluster && world.Machines.All(m => IsUnaware(m.Disk.Host.Promotion, log))
                ? log
                : _group;

    public void OnCommandEnded(SimMachine host, string command, string result)
    {
        Replies.Add($"{command} {host}: {result}");
        world.Log(Replies[^1]);
        if (command == "join" && result == "done")
            _joined.Add(host);
        if (command == "promote" && result is "Superseded" or "TimedOut" && IsFaultless && _promoting.Count == 1)
            Fail($"the only promotion has failed without a fault: {result}");
    }

    public void OnForming(SimConnection founder, bool isAlone)
    {
        Formations++;
        if (isAlone && _joined.Any(m => m != founder.Machine && m.IsInstalled))
            Fail($"host {founder.Machine} forms a cluster as the only host, although another has joined");
        if (!IsQuorumExact || founder.Daemon.KnownMembers is not { Length: > 1 } known)
            return;

        // A vote is valid for a short time after its host has stopped searching.
        var since = world.Now - 3 * Ticks.Second;
        var voters = founder.Daemon.Host.Voters;
        if (
            voters.Length > 1
            && 2 * voters.Count(v => _searchedAt.GetValueOrDefault(v, int.MinValue) >= since) > voters.Length
        )
        {
            return;
        }

        if (2 * known.Count(m => _searchedAt.GetValueOrDefault(m.Host, int.MinValue) >= since) < known.Length)
            Fail($"host {founder.Machine} forms a cluster, although most hosts are not searching for one");
        var majority = world
            .Machines.GroupBy(m => m.Connection is { IsClosing: false } open ? open.Gossip.Founder : null)
            .FirstOrDefault(g => g.Key is not null && 2 * g.Count() > world.Machines.Length);
        if (majority is not null && known.Length == world.Machines.Length && !world.HasBrokenPath)
            Fail($"host {founder.Machine} forms a cluster, although hosts {string.Join(' ', majority)} have one");
    }

    /// <param name="askedAt">The tick at which the survey began. Later failures cannot be foreseen.</param>
    public void OnVoterStep(SimConnection host, VoterStep step, int askedAt)
    {
        if (((step as VoterStep.Add)?.Outgoing ?? step) is VoterStep.Remove remove)
        {
            var voters = host.Machine.Disk.Log!.Voters;
            var working = voters.Where(v => _healthyAt.GetValueOrDefault(v.Host) >= askedAt - 1).ToList();
            if (2 * working.Count > voters.Length && voters.Remove(remove.Seat).Except(working).Any())
                Fail($"host {host.Machine} removes a voter that the majority needs");
        }
        else if (step is VoterStep.Promote && !world.Machines.Any(m => m.KeepsOneVoter))
        {
            var term = host.Daemon.Host.Cluster!.Term;
            if (
                _group?.Group.Term >= term
                && 2 * _group.Voters.Count(v => FindHolder(v) is not null) > _group.Voters.Length
            )
            {
                Fail($"host {host.Machine} ends a group that still has most of its seats");
            }

            if (
                _selfPromotion is var (first, firstTerm)
                && first != host.Machine
                && firstTerm == term
                && first.Disk.Host.Promotion?.Term > term
                && first.Daemon is not null
            )
            {
                Fail($"hosts {first} and {host.Machine} both promote themselves");
            }

            _selfPromotion = (host.Machine, term);
        }
    }

    /// <summary>
    /// Waits for what the healthy hosts can expect while the current faults last: a registry if most voters are among
    /// them, and three voters if there are three of them.
    /// </summary>
    public void CheckAvailability()
    {
        world.Run(DetectionTime);
        world.Run(LivenessBound - DetectionTime, () => world.Now % Ticks.Second == 0 && FindOutage() is null);
        if (FindOutage() is { } outage)
            Fail(outage);
    }

    /// <summary>Returns what keeps the cluster from being complete and healthy, or null.</summary>
    public string? FindProblem()
    {
        var hosts = world.Installed.ToList();
        if (hosts.Count == 0)
            return null;
        if (FindUnserved(hosts) is { } unserved)
            return unserved;
        if (
            Registry!.Data.Members.Length != hosts.Count
            || hosts.Exists(m => m.Daemon!.KnownMembers.Length != hosts.Count)
        )
        {
            return "the hosts disagree on who is in the cluster";
        }

        var voters = Registry.Machine.Connection!.Replica.Tenure?.Voters ?? [];
        var (min, max) =
            hosts.Exists(m => m.KeepsOneVoter || m.UsesDatabase) ? (0, 0)
            : hosts.Count < VoterPolicy.GroupSize ? (0, 1)
            : (VoterPolicy.GroupSize, VoterPolicy.GroupSize);
        return voters.Length < min || voters.Length > max || (max > 1 && _group?.Voters.Count(IsHealthy) != max)
                ? $"{hosts.Count} hosts have {voters.Length} voters"
            : hosts.Find(m => !m.Disk.Host.Voters.SequenceEqual(voters)) is { } behind
                ? $"host {behind} has other voters on record"
            : null;
    }

    public void Fail(string message)
    {
        foreach (var machine in world.Installed)
        {
            var (host, members) = (machine.Disk.Host, machine.Connection?.Roster.Members ?? []);
            var seen = members.Select(m => $"{m.Address.Host} {m.Status}{(m.IsReachable ? "" : " unreachable")}");
            world.Log(
                $"{machine} is {host.Mode.GetType().Name} in term {host.Cluster?.Term}: {string.Join(", ", seen)}"
            );
        }

        throw new ViolationException($"at {Ticks.ToTime(world.Now).TotalSeconds} s, {message}");
    }

    private static bool IsUnaware(Promotion? promotion, SeatLog log) => !(promotion?.Term >= log.Group.Term);

    private SimMachine? FindHolder(Seat seat) =>
        world.Find(seat.Host) is { IsInstalled: true, Disk.Log: { } log } machine
        && log.Self == seat
        && log.File == machine.File
            ? machine
            : null;

    private bool IsHealthy(Seat seat) => FindHolder(seat) is { IsHealthy: true };

    private string? FindUnserved(List<SimMachine> hosts) =>
        Registry is null ? "no registry can commit"
        : hosts.Find(m =>
            m.Daemon?.Registration.AcceptedBy != Registry || m.Daemon.Roster?.Registry?.Host != Registry.Machine.Id
        )
            is { } host
            ? $"host {host} does not reach the registry"
        : null;

    private string? FindOutage()
    {
        var core = _group is null
            ? Registry is { Machine.IsHealthy: true }
                ? [Registry.Machine]
                : []
            : _group.Voters.Where(IsHealthy).Select(v => FindHolder(v)!).ToList();
        var hosts = world
            .Installed.Where(m =>
                m.IsHealthy && m.Disk.Host.Cluster?.Id == Cluster && core.TrueForAll(c => world.AreConnected(m, c))
            )
            .ToList();
        var hasMajority =
            2 * core.Count > (_group?.Voters.Length ?? 1)
            && core.TrueForAll(hosts.Contains)
            && hosts.TrueForAll(m =>
                m.Daemon!.Host.Voters.Length > 1
                || 2 * m.Daemon.KnownMembers.Count(k => hosts.Exists(h => h.Id == k.Host))
                    > m.Daemon.KnownMembers.Length
            );
        if (!hasMajority)
            return null;
        var needsVoters = hosts.Count >= VoterPolicy.GroupSize && !world.Machines.Any(m => m.KeepsOneVoter);

        // A promotion behind a partition clears the group, although its voters keep serving the other hosts.
        var group = _group ?? Registry?.Machine.Disk.Log;
        return FindUnserved(hosts)
            ?? (
                needsVoters && group?.Voters.Count(IsHealthy) != VoterPolicy.GroupSize
                    ? "three healthy hosts lack three healthy voters"
                    : null
            );
    }
}

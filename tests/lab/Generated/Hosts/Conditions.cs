using IpvlanActors.Tests.Lab.Generated.Model;
using IpvlanActors.Tests.Lab.Generated.Plan;
using IpvlanActors.Tests.Lab.Support;

namespace IpvlanActors.Tests.Lab.Generated.Hosts;

/// <summary>Derives from the faults in force which hosts must work. The product's own opinion plays no part.</summary>
internal sealed class Conditions(LabCluster cluster, IReadOnlyList<FaultyHost> machines) : IConditions
{
    public List<BrokenPath> BrokenPaths { get; } = [];

    /// <inheritdoc cref="IConditions.IsDisturbed"/>
    public HashSet<string> Disturbed { get; } = [];

    /// <summary>Each set of voters that has been in office during this round.</summary>
    public List<IReadOnlyList<string>> VoterSets { get; } = [];

    /// <summary>
    /// Whether the database has failed over since the last successful claim. The registry may then grant nothing until
    /// every host has reported.
    /// </summary>
    public bool MayAwaitReports { get; set; }

    public bool HasOldHosts => machines.Any(m => m.Lab.Daemon.Programs != Machine.BinDirectory);

    private bool CanAllReport =>
        BrokenPaths.Count == 0 && machines.All(m => m.IsMember ? m.IsHealthy : m.Damage.Count == 0);

    /// <summary>Whether the host is healthy and reaches a healthy, connected majority of the voters.</summary>
    public bool MustWork(FaultyHost host) => host.IsHealthy && ReachesRegistry(host);

    /// <summary>Returns the codes in monitoring.md that explain why this host claims no block.</summary>
    public List<string> GetExplanations(FaultyHost host)
    {
        var isOutsider = !host.IsMember || host.Damage.Count > 0;
        var isDisconnected =
            isOutsider
            || !ReachesRegistry(host)
            || host.Faults.Overlaps([Act.StepClock, Act.Unplug, Act.LoseParent, Act.Misfit]);
        (bool Applies, string Codes)[] causes =
        [
            (host.HasHungDisk, "disk-hung"),
            (host.SyncDelay > TimeSpan.Zero, "disk-slow disk-hung"),
            (host.Faults.Contains(Act.Fill), "disk disk-full journal-unwritable"),
            (host.Faults.Contains(Act.StepClock), "clock tls certificate-renewal"),
            (host.Faults.Overlaps([Act.Unplug, Act.LoseParent]), "parent cluster-address-missing"),
            (isOutsider, "registration-refused"),
            (isDisconnected, "registry-missing registry-unavailable cluster fenced"),
            (isDisconnected && cluster.Database is not null, "database database-lost-commits"),
        ];
        return [.. causes.Where(c => c.Applies).SelectMany(c => c.Codes.Split(' ')).Distinct()];
    }

    public bool AreConnected(FaultyHost one, FaultyHost other) => !FindBreaks(one.Name, other.Name).Any();

    /// <summary>Whether no TCP connection between the two daemons works.</summary>
    public bool IsCut(FaultyHost one, FaultyHost other) =>
        FindBreaks(one.Name, other.Name).Any(path => path is { LossPercent: 100, LargerThan: 0 });

    public bool CarryPackets(string one, string other) =>
        !GetHosts(one, other).Any(h => h.Faults.Overlaps([Act.PowerOff, Act.Unplug, Act.LoseParent]))
        && FindBreaks(one, other).All(path => path.Port is not null);

    public bool AreInSync(string one, string other) =>
        GetHosts(one, other).All(MustWork) && !FindBreaks(one, other).Any();

    public bool IsDisturbed(string host) => Disturbed.Contains(host);

    public bool AnswersQueries(string host) =>
        Get(host) is { Responds: true, Damage.Count: 0 } found && !found.Faults.Contains(Act.LoseParent);

    public bool IsOff(string host) => !Get(host).IsOn;

    public int GetRack(string host) => cluster.GetRack(Get(host).Lab);

    private bool ReachesRegistry(FaultyHost host) =>
        (!MayAwaitReports || CanAllReport)
        && VoterSets.TrueForAll(voters =>
        {
            var reached = voters.Select(Get).Where(v => v.IsHealthy && AreConnected(host, v)).ToList();
            return reached.Exists(leader => 2 * reached.Count(v => AreConnected(leader, v)) > voters.Count)
                && (voters.Count > 1 || CanRejoin(reached[0]));
        });

    /// <summary>
    /// After a restart, a single voter needs half of the hosts, because they may have promoted another.
    /// </summary>
    private bool CanRejoin(FaultyHost voter) =>
        !voter.HasRestarted
        || 2 * machines.Count(m => m.IsHealthy && AreConnected(voter, m)) >= machines.Count(m => m.IsMember);

    private FaultyHost Get(string name) => machines.First(m => m.Name == name);

    private IEnumerable<FaultyHost> GetHosts(params string[] names) => names.Where(n => n != Party.Lan).Select(Get);

    private IEnumerable<BrokenPath> FindBreaks(string one, string other) =>
        BrokenPaths.Where(p => (p.From.Name, p.To.Name) == (one, other) || (p.From.Name, p.To.Name) == (other, one));
}

using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Routes;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Routes;

/// <summary>Runs the probe schedules of many hosts on a simulated link. Hosts are numbered in ring order.</summary>
internal sealed class ProbeFleet
{
    private readonly Dictionary<Hop, Host> _byHop;
    private readonly ImmutableDictionary<Ip, HostId> _owners;
    private ImmutableDictionary<HostId, PeerHealth> _peers = [];
    private int _now;

    public ProbeFleet(int count, string prefix = "10.0.0.", bool isTunnelled = false)
    {
        var hops = Enumerable
            .Range(1, count)
            .Select(n => new Hop(I($"{prefix}{n}"), Link("eth0")) { IsTunnelled = isTunnelled })
            .ToList();
        var all = hops.ToImmutableHashSet();
        Hosts = [.. hops.Select((hop, n) => new Host(HostId.Parse($"{n + 1:x32}"), hop, all.Remove(hop)))];
        _byHop = Hosts.ToDictionary(h => h.Hop);
        _owners = Hosts.ToImmutableDictionary(h => h.Hop.Address, h => h.Id);
        SetMembers(Hosts);
    }

    public List<Host> Hosts { get; }

    public IEnumerable<Host> Running => Hosts.Where(h => h.IsPowered && h.HasDaemon);

    public bool HasAgents { get; set; } = true;

    public bool LosesReports { get; set; }

    public int ReportCount { get; private set; }

    public void SetMembers(IEnumerable<Host> hosts) =>
        _peers = hosts.ToImmutableDictionary(h => h.Id, _ => new PeerHealth(PeerState.Live, Noon));

    public void Report(HostId failed)
    {
        ReportCount++;
        foreach (var host in Running)
        {
            if (!LosesReports && host.Schedule.OnReport(failed))
                host.NextTick = _now;
        }
    }

    public void Run(int ticks)
    {
        for (var end = _now + ticks; _now < end; _now++)
        {
            foreach (var host in Running.Where(h => h.NextTick <= _now))
                Step(host);
        }
    }

    private void Step(Host host)
    {
        Update(host);
        var (tracker, toProbe, toQuery) = host.Schedule.Advance(host.Tracker);
        var unresolved = host.Used.Where(hop => !hop.IsTunnelled && !Reaches(hop)).Select(hop => hop.Address);
        if (host.Schedule.IsNeighbourScanDue)
            host.Schedule.OnUnresolved(unresolved);
        foreach (var hop in toQuery)
            tracker = tracker.OnNeighbourState(hop, Reaches(hop) ? NeighbourState.Reachable : NeighbourState.Probing);
        foreach (var hop in toProbe.Where(h => Reaches(h) && _byHop[h].HasDaemon))
            tracker = tracker.OnProbeReply(hop);
        (host.Tracker, host.NextTick) = (tracker, _now + host.Schedule.Delay);
        host.Rounds.Add(toProbe);
        host.Queried.UnionWith(toQuery);
        host.HasWithdrawn |= !tracker.DeadHops.IsEmpty;
        Update(host);
        foreach (var failed in host.Schedule.TakeReports())
            Report(failed);

        bool Reaches(Hop hop) => _byHop[hop].IsPowered && !host.Blocked.Contains(hop);
    }

    private void Update(Host host) =>
        host.Schedule.Update(new(host.Hops, host.Tracker.DeadHops, _owners, _peers, HasAgents));

    internal sealed class Host(HostId id, Hop hop, ImmutableHashSet<Hop> hops)
    {
        public HostId Id { get; } = id;
        public Hop Hop { get; } = hop;
        public ImmutableHashSet<Hop> Hops { get; } = hops;
        public ProbeSchedule Schedule { get; } = new(id);
        public PeerLivenessTracker Tracker { get; set; } = PeerLivenessTracker.Create(3).WithHops(hops);
        public bool IsPowered { get; set; } = true;
        public bool HasDaemon { get; set; } = true;
        public bool HasWithdrawn { get; set; }
        public int NextTick { get; set; }

        /// <summary>The next hops that only this host cannot reach.</summary>
        public HashSet<Hop> Blocked { get; } = [];

        /// <summary>The next hops to which its containers send packets.</summary>
        public HashSet<Hop> Used { get; } = [];

        /// <summary>The probes sent at each wakeup.</summary>
        public List<ImmutableArray<Hop>> Rounds { get; } = [];
        public HashSet<Hop> Queried { get; } = [];
        public IEnumerable<Hop> Probes => Rounds.SelectMany(round => round);
    }
}

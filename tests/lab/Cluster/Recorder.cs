using System.Collections.Immutable;
using System.Diagnostics;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Journal.Inspection;
using IpvlanActors.Tests.Lab.Cluster.Checking;
using IpvlanActors.Tests.Lab.Support;

namespace IpvlanActors.Tests.Lab.Cluster;

/// <summary>Collects kernel snapshots, kernel events and journals from a cluster, without evaluating them.</summary>
internal sealed class Recorder(IReadOnlyList<ClusterMachine> sites) : IAsyncDisposable
{
    private const uint PeerMetric = 4213;

    private readonly List<ClusterObservation> _rounds = [];
    private readonly List<KernelLine> _log = [];
    private readonly List<Process> _monitors = [];
    private readonly Lock _logLock = new();

    public List<Restart> Restarts { get; } = [];

    public List<QuietTime> QuietTimes { get; } = [];

    public List<Acknowledgement> Acknowledged { get; } = [];

    public List<InvalidInputResult> InvalidInputs { get; } = [];

    public List<Mismatch> Mismatches { get; } = [];

    public List<string> Disagreements { get; } = [];

    /// <summary>Starts <c>ip monitor</c> on every host.</summary>
    public void StartMonitors()
    {
        foreach (var site in sites)
        {
            var start = new ProcessStartInfo(
                "ip",
                ["-n", site.Host.Namespace.Name, "-o", "monitor", "link", "address", "route"]
            )
            {
                RedirectStandardOutput = true,
            };
            var monitor = new Process { StartInfo = start };
            monitor.OutputDataReceived += (_, line) => Log(site.Name, line.Data);
            monitor.Start();
            monitor.BeginOutputReadLine();
            _monitors.Add(monitor);
        }
    }

    /// <summary>Takes a snapshot of all hosts and containers.</summary>
    public async Task<ClusterObservation> TakeSnapshot(bool settled = false, bool keep = true)
    {
        var from = DateTimeOffset.UtcNow;
        var spaces = sites
            .SelectMany(s => s.Host.Containers.Select(c => c.Namespace).Prepend(s.Host.Namespace))
            .ToList();
        var views = new Queue<NetnsSnapshot>(await Task.WhenAll(spaces.Select(s => s.Snapshot())));
        var snapshots = ImmutableArray.CreateBuilder<HostKernelSnapshot>();
        foreach (var site in sites)
        {
            var host = views.Dequeue();
            var containers = site.Host.Containers.Select(c => (c.Name, View: views.Dequeue())).ToList();
            site.RecordAddresses(host);
            snapshots.Add(
                new(
                    site.Name,
                    [.. host.OurRoutes.Where(r => r.Metric == PeerMetric).Select(ParseRoute).OfType<SampledRoute>()],
                    [
                        .. containers.SelectMany(c =>
                            c.View.Links.Where(l => l.IsOurs)
                                .SelectMany(l =>
                                    l.GlobalAddresses.Select(a => new SampledAddress(
                                        InterfaceAddress.Parse(a).Address,
                                        c.Name,
                                        l.Alias
                                    ))
                                )
                        ),
                    ],
                    [.. host.ForeignState],
                    [.. site.Host.Baseline.ForeignState]
                )
            );
        }

        var round = new ClusterObservation(from, DateTimeOffset.UtcNow, settled, snapshots.ToImmutable());
        if (keep)
            _rounds.Add(round);
        return round;
    }

    public bool HasSeenDeletion(ClusterMachine site, string address, DateTimeOffset since)
    {
        lock (_logLock)
        {
            return _log.Exists(l =>
                l.Host == site.Name
                && l.At >= since
                && l.Text.Contains("Deleted ", StringComparison.Ordinal)
                && l.Text.Contains(address, StringComparison.Ordinal)
            );
        }
    }

    public ImmutableArray<RecordedHost> GetHistories() => [.. sites.Select(s => s.GetHistory())];

    public Evidence GetEvidence()
    {
        lock (_logLock)
        {
            return new(GetHistories(), [.. _rounds])
            {
                Restarts = [.. Restarts],
                KernelLog = [.. _log],
                QuietTimes = [.. QuietTimes],
                Acknowledged = [.. Acknowledged],
                InvalidInputs = [.. InvalidInputs],
                Mismatches = [.. Mismatches],
                Disagreements = [.. Disagreements],
            };
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var monitor in _monitors)
        {
            monitor.Kill();
            await monitor.WaitForExitAsync();
            monitor.Dispose();
        }
    }

    private void Log(string host, string? line)
    {
        if (line is null)
            return;
        lock (_logLock)
            _log.Add(new(host, DateTimeOffset.UtcNow, line));
    }

    private static SampledRoute? ParseRoute(Route route)
    {
        var words = route.Text.Split(' ');
        var via = words.SkipWhile(w => w != "via").Skip(1).FirstOrDefault(w => w is not "inet6" and not "inet");
        if (via is null || !Ip.TryParse(via, out var nextHop))
            return null;
        var prefix = route.Destination.Contains('/', StringComparison.Ordinal)
            ? Prefix.Parse(route.Destination)
            : Prefix.Single(Ip.Parse(route.Destination));
        return new(prefix, nextHop, route.Device);
    }
}

/// <summary>A machine in the cluster under test. Keeps its journal events even when its disk is replaced.</summary>
internal sealed class ClusterMachine(string name, LabHost host)
{
    private readonly HashSet<Ip> _addresses = [];
    private readonly List<DateTimeOffset> _powerFailures = [];
    private readonly HashSet<(string, long, object)> _inherited = [];
    private readonly DateTimeOffset _startedAt = DateTimeOffset.UtcNow;
    private ImmutableArray<ObservedEvent> _savedEvents = [];

    public string Name => name;

    public LabHost Host => host;

    /// <summary>The faults currently active on this machine.</summary>
    public HashSet<Act> ActiveFaults { get; } = [];

    /// <summary>Which set of host IP addresses the machine uses. Zero until a test changes its addresses.</summary>
    public int AddressSet { get; set; }

    /// <summary>The path of the data directory's backup.</summary>
    public string BackupPath => host.Daemon.Data + ".copy";

    /// <summary>The path where the original data directory is kept while the machine runs as a clone.</summary>
    public string OriginalDiskPath => host.Daemon.Data + ".own";

    public bool IsOff => ActiveFaults.Contains(Act.PowerOff);

    /// <summary>Records all uplink addresses, including link-local ones, as possible next hops.</summary>
    public void RecordAddresses(NetnsSnapshot view)
    {
        foreach (var address in view.Find("eth0")?.Addresses ?? [])
            _addresses.Add(InterfaceAddress.Parse(address.Text).Address);
    }

    public void RecordPowerFailure() => _powerFailures.Add(DateTimeOffset.UtcNow);

    /// <summary>Saves the journal's events before the disk is replaced.</summary>
    public void SaveJournal() => _savedEvents = GetAllEvents();

    /// <summary>Records that the journal's current events were copied from another machine's disk.</summary>
    public void MarkInherited() =>
        _inherited.UnionWith(ReadAll().Select(e => (e.PersistenceId, e.SequenceNr, e.Event)));

    public RecordedHost GetHistory() =>
        new(name, [.. _addresses], GetAllEvents())
        {
            Current = Read(host.Daemon.Journal),
            PowerFailures = [.. _powerFailures],
        };

    private ImmutableArray<ObservedEvent> GetAllEvents()
    {
        var known = _savedEvents.ToHashSet();
        return [.. _savedEvents, .. ReadAll().Where(e => !known.Contains(e))];
    }

    /// <summary>Also reads the journals of the machine's retired identities.</summary>
    private IEnumerable<ObservedEvent> ReadAll() =>
        Directory
            .GetFiles(host.Daemon.Data, "journal.db.before-restore-*")
            .Where(file => char.IsAsciiDigit(file[^1]))
            .Order(StringComparer.Ordinal)
            .Append(host.Daemon.Journal)
            .SelectMany(file => Read(file));

    private ImmutableArray<ObservedEvent> Read(string journal) =>
        !File.Exists(journal)
            ? []
            :
            [
                .. JournalReader
                    .Read(journal)
                    .Where(e => e.Event is not null)
                    .Select(e => new ObservedEvent(
                        e.Row.PersistenceId,
                        e.Row.SequenceNr,
                        e.Event!,
                        _inherited.Contains((e.Row.PersistenceId, e.Row.SequenceNr, e.Event!))
                    ))
                    .Select(e => e with { ClockSkew = InferClockSkew(e.At) }),
            ];

    /// <summary>
    /// Infers the simulated clock skew in a timestamp. Tests skew clocks by whole days and last far less than a day.
    /// </summary>
    private TimeSpan InferClockSkew(DateTimeOffset stamp) =>
        TimeSpan.FromDays(Math.Round((stamp - _startedAt).TotalDays));
}

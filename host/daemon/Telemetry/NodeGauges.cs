using System.Diagnostics.Metrics;
using IpvlanActors.Client.Security;
using IpvlanActors.Daemon.Features;
using IpvlanActors.Daemon.Health;
using IpvlanActors.Daemon.Http;
using IpvlanActors.Daemon.Security;
using IpvlanActors.Domain.Enrolment;
using IpvlanActors.Domain.Routes;
using IpvlanActors.Runtime.Telemetry;
using IpvlanActors.Runtime.Watching;
using IpvlanActors.Sqlite;
using static IpvlanActors.Daemon.Telemetry.Tags;

namespace IpvlanActors.Daemon.Telemetry;

/// <summary>Gauges computed from the read models and the machine each time metrics are collected.</summary>
internal sealed class NodeGauges : IDisposable
{
    private const string PathTag = "ipvland.path";
    private const string ReasonTag = "ipvland.reason";
    private const string ProfileTag = "ipvland.profile";
    private const string CodeTag = "ipvland.code";
    private const string SeverityTag = "ipvland.severity";

    private readonly HashSet<(string Code, string Level)> _seenConditions = [(HealthCodes.Fenced, "error")];
    private readonly Meter _meter = new(Instruments.MeterName);
    private readonly SqliteDatabase _journal;
    private readonly DaemonContext _daemon;

    public NodeGauges(DaemonContext daemon)
    {
        _daemon = daemon;
        _journal = SqliteDatabase.Open(daemon.Settings.JournalPath);
        AddNetworkMetrics();
        AddRouteMetrics();
        AddHealthMetrics();
        new ClusterGauges(ReadModels, daemon.Settings.Journal.IsShared).AddTo(_meter);
        new AddressGauges(ReadModels).AddTo(_meter);
        foreach (var feature in Feature.All)
            feature.AddMetrics(_meter, daemon.Node.Context);
        AddJournalMetrics();
    }

    private ReadModels ReadModels => _daemon.Node.Context.ReadModels;

    public void Dispose()
    {
        _meter.Dispose();
        _journal.Dispose();
    }

    private void AddNetworkMetrics()
    {
        _meter.CreateObservableGauge(
            "ipvland.networks",
            ObserveNetworks,
            "{network}",
            "Cluster networks that are attached to this host or waiting to be attached."
        );
        _meter.CreateObservableGauge("ipvland.endpoints", ObserveEndpoints, "{endpoint}", "Endpoints on this host.");
        _meter.CreateObservableGauge(
            "ipvland.blocks",
            ObserveBlocks,
            "{block}",
            "Address blocks owned by this host, including loans from other hosts."
        );
        _meter.CreateObservableGauge(
            "ipvland.addresses",
            ObserveAddresses,
            "{address}",
            "Addresses in this host's blocks that are in use, in cooldown or lent to another host."
        );
        _meter.CreateObservableGauge(
            "ipvland.addresses.duplicated",
            () => ReadModels.Duplicates.Current.Count,
            "{address}",
            "Addresses that containers use on several reachable hosts."
        );
    }

    private void AddRouteMetrics()
    {
        _meter.CreateObservableGauge(
            "ipvland.routes",
            ObserveRoutes,
            "{route}",
            "Routes advertised by this host or received from other hosts, by state."
        );
        _meter.CreateObservableGauge(
            "ipvland.routes.paths",
            ObservePaths,
            "{route}",
            "Routes to other hosts, by forwarding path: direct, through a tunnel or through a router."
        );
        _meter.CreateObservableCounter(
            "ipvland.routes.rejected",
            ObserveRejectedRoutes,
            "{route}",
            "Routes and route messages rejected since startup."
        );
        _meter.CreateObservableGauge(
            "ipvland.hops.dead",
            () => ReadModels.Peers.Current.Dead.Count,
            "{hop}",
            "Next hops whose daemon and kernel both fail to respond to probes. Their routes are withdrawn."
        );
        _meter.CreateObservableGauge("ipvland.peers", ObservePeers, "{host}", "Other hosts in the cluster, by state.");
        _meter.CreateObservableGauge(
            "ipvland.gossip.age",
            ObserveGossipAges,
            "s",
            "Time since contact with a host was lost, or 0 while it is reachable."
        );
    }

    private void AddHealthMetrics()
    {
        _meter.CreateObservableGauge(
            "ipvland.health.conditions",
            ObserveConditions,
            "{condition}",
            "Current health conditions, by code and severity."
        );
        _meter.CreateObservableGauge(
            "ipvland.problems",
            () => NodeProblems.List(ReadModels).Count(),
            "{problem}",
            "Problems that need operator attention. Run 'ipvlanctl status' for details."
        );
        _meter.CreateObservableGauge(
            "ipvland.fenced",
            () => ReadModels.AllocationRefusal is null ? 0 : 1,
            "1",
            "1 if this host is fenced and cannot allocate new addresses, otherwise 0."
        );
        _meter.CreateObservableGauge(
            "ipvland.registry.known",
            () =>
                ReadModels.Cluster.Current.Registry is null || !ReadModels.Registration.Current.IsRegistryAvailable
                    ? 0
                    : 1,
            "1",
            "1 if the registry is running on a cluster member and can write, otherwise 0."
        );
        _meter.CreateObservableGauge(
            "ipvland.database.away",
            () =>
                (ReadModels.Database.Current.UnavailableSince ?? _daemon.DatabaseUnreachableSince) is { } since
                    ? Math.Max(0.001, (DateTimeOffset.UtcNow - since).TotalSeconds)
                    : 0,
            "s",
            "Time the registry database has been unreachable, or 0. Measured on hosts that may run the registry."
        );
        _meter.CreateObservableGauge(
            "ipvland.kernel.refused",
            () => ReadModels.Kernel.Current.Failed.Length,
            "{operation}",
            "Kernel operations that failed in the last reconciliation, leaving the kernel out of sync with the journal."
        );
        _meter.CreateObservableGauge(
            "ipvland.start.duration",
            () => _daemon.ReadySeconds,
            "s",
            "Time from process start until the APIs were ready, including journal replay."
        );
        _meter.CreateObservableGauge(
            "ipvland.clock.offset",
            ObserveClockOffset,
            "s",
            "Offset of the registry host's clock from this host's. Positive if the registry host is ahead."
        );
        _meter.CreateObservableGauge(
            "ipvland.certificate.left",
            ObserveCertificate,
            "s",
            "Time until this host's certificate expires. Negative if it has expired."
        );
        _meter.CreateObservableGauge(
            "ipvland.profile.left",
            ObserveProfiles,
            "s",
            "Time until the newest certificate of a profile expires. Absent once it has expired or is revoked."
        );
    }

    private void AddJournalMetrics()
    {
        _meter.CreateObservableCounter(
            "ipvland.journal.commits",
            () => _journal.Counters.Commits,
            "{commit}",
            "Journal transactions committed, each with one fsync."
        );
        _meter.CreateObservableCounter(
            "ipvland.journal.rows",
            () => _journal.Counters.Rows,
            "{row}",
            "Rows written to the journal."
        );
        _meter.CreateObservableCounter(
            "ipvland.journal.failures",
            () => _journal.Counters.Failures + ReadModels.Database.Current.Failures,
            "{write}",
            "Failed journal writes, including writes to the registry database. Failed writes are never acknowledged."
        );
        _meter.CreateObservableGauge(
            "ipvland.journal.events",
            new JournalPosition(_daemon.Settings.JournalPath).Get,
            "{event}",
            "Total number of events ever written to this host's journal."
        );
        _meter.CreateObservableGauge(
            "ipvland.journal.size",
            () => GetJournalSize(_daemon.Settings.JournalPath),
            "By",
            "Size of the journal file and its write-ahead log."
        );
        _meter.CreateObservableGauge(
            "ipvland.disk.latency",
            () => Math.Max(_journal.Disk.Latency.TotalSeconds, _journal.Disk.Pending.TotalSeconds),
            "s",
            "Median duration of the journal's last five commits, or the age of the current one if that is longer."
        );
        _meter.CreateObservableGauge(
            "ipvland.disk.free",
            () => new DriveInfo(_daemon.Settings.Data).AvailableFreeSpace,
            "By",
            "Free space on the journal's file system."
        );
    }

    /// <summary>
    /// Counts health problems by code and severity. Resolved ones report 0, so that no series keeps a stale value.
    /// </summary>
    private List<Measurement<long>> ObserveConditions()
    {
        var counts = NodeHealth.Evaluate(ReadModels).CountBy(c => (c.Code, c.Level)).ToDictionary();
        lock (_seenConditions)
        {
            _seenConditions.UnionWith(counts.Keys);
            return
            [
                .. _seenConditions.Select(c =>
                    Measure(counts.GetValueOrDefault(c), CodeTag, c.Code, SeverityTag, c.Level)
                ),
            ];
        }
    }

    private IEnumerable<Measurement<double>> ObserveClockOffset()
    {
        if (ReadModels.Clock.Current.Offset is { } offset)
            yield return new(offset.Ahead.TotalSeconds);
    }

    private IEnumerable<Measurement<long>> ObserveNetworks()
    {
        yield return Measure(ReadModels.View.Current.Networks.Count, StateTag, "attached");
        yield return Measure(ReadModels.AttachFailures.Current.Count, StateTag, "waiting");
    }

    private IEnumerable<Measurement<long>> ObserveEndpoints() =>
        ReadModels
            .View.Current.Endpoints.Values.GroupBy(e => (e.Network, e.IsJoined))
            .Select(g => Measure(g.Count(), g.Key.Network, g.Key.IsJoined ? "joined" : "left"));

    private IEnumerable<Measurement<long>> ObserveBlocks() =>
        ReadModels.View.Current.Networks.Select(n => new Measurement<long>(
            n.Value.Blocks.Count,
            Tags.Network(n.Key, ReadModels)
        ));

    private IEnumerable<Measurement<long>> ObserveAddresses()
    {
        foreach (var (id, network) in ReadModels.View.Current.Networks)
        {
            yield return Measure(network.Blocks.Values.Sum(b => b.Used.Count), id, "used");
            yield return Measure(network.Blocks.Values.Sum(b => b.CoolingDown.Count), id, "resting");
            yield return Measure(network.Blocks.Values.Sum(b => b.Lent.Count), id, "lent");
        }
    }

    private Measurement<long> Measure(long value, Domain.Addressing.NetworkId network, string state) =>
        new(value, Tags.Network(network, ReadModels, Tags.State(state)));

    private IEnumerable<Measurement<long>> ObserveRoutes() =>
        RouteListBuilder
            .Build(_daemon.Node.Context)
            .CountBy(r => r.State)
            .Select(s => Measure(s.Value, StateTag, s.Key));

    private IEnumerable<Measurement<long>> ObservePaths() =>
        RouteListBuilder
            .Build(_daemon.Node.Context)
            .Where(r => r.Path != "-")
            .CountBy(r => r.Path)
            .Select(p => Measure(p.Value, PathTag, p.Key));

    private IEnumerable<Measurement<long>> ObserveRejectedRoutes() =>
        ReadModels.Routes.Current.Rejected.Select(r => Measure(r.Value, ReasonTag, r.Key));

    private IEnumerable<Measurement<long>> ObservePeers() =>
        GetOtherHosts()
            .CountBy(h => ReadModels.Peers.Current.GetState(h))
            .Select(s => Measure(s.Value, StateTag, s.Key.ToString().ToLowerInvariant()));

    private IEnumerable<Measurement<double>> ObserveGossipAges()
    {
        var (peers, catalogue, now) = (
            ReadModels.Peers.Current.Peers,
            ReadModels.Catalogue.Current,
            DateTimeOffset.UtcNow
        );
        foreach (var (host, health) in peers)
        {
            var age = health.State == PeerState.Live ? 0 : Math.Max(0, (now - health.Since).TotalSeconds);
            yield return new(age, new KeyValuePair<string, object?>(HostTag, catalogue.HostName(host)));
        }
    }

    private IEnumerable<Domain.Addressing.HostId> GetOtherHosts() =>
        ReadModels.Catalogue.Current.Hosts.Keys.Where(h => h != _daemon.Node.Context.Host);

    private IEnumerable<Measurement<double>> ObserveCertificate() =>
        _daemon.Settings.Tls is { } files ? [new(GetSecondsUntilExpiry(files))] : [];

    private IEnumerable<Measurement<double>> ObserveProfiles()
    {
        var now = TimeProvider.System.GetUtcNow();
        return CredentialRules
            .GetNewest(ReadModels.Catalogue.Current, now)
            .Select(c => new Measurement<double>(
                (c.Expires - now).TotalSeconds,
                new KeyValuePair<string, object?>(ProfileTag, c.Name)
            ));
    }

    private static double GetSecondsUntilExpiry(TlsFiles files)
    {
        try
        {
            return (HostCredentials.Load(files).Certificate.NotAfter - DateTime.Now).TotalSeconds;
        }
        catch (CredentialsException)
        {
            return -1; // The doctor command reports the cause.
        }
    }

    private static long GetJournalSize(string journal) =>
        new[] { journal, journal + "-wal" }.Select(f => new FileInfo(f)).Where(f => f.Exists).Sum(f => f.Length);

    private static Measurement<long> Measure(long value, string tag, string tagValue) =>
        new(value, new KeyValuePair<string, object?>(tag, tagValue));

    private static Measurement<long> Measure(
        long value,
        string tag,
        string tagValue,
        string secondTag,
        string secondTagValue
    ) =>
        new(
            value,
            new KeyValuePair<string, object?>(tag, tagValue),
            new KeyValuePair<string, object?>(secondTag, secondTagValue)
        );
}

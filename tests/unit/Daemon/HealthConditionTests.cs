using System.Net;
using IpvlanActors.Api;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Daemon.Health;
using IpvlanActors.Daemon.Http;
using IpvlanActors.Daemon.Jobs;
using IpvlanActors.Daemon.Telemetry;
using IpvlanActors.Daemon.Web;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Runtime.State;
using IpvlanActors.Runtime.Watching;
using IpvlanActors.Sqlite;
using IpvlanActors.Tests.Unit.Runtime;
using IpvlanActors.Tests.Unit.Support;
using Microsoft.Data.Sqlite;
using Xunit;

namespace IpvlanActors.Tests.Unit.Daemon;

[Trait("run", "ci")]
public sealed class HealthConditionTests : IAsyncLifetime
{
    private readonly TestHost _host = new();
    private readonly OffsetClock _clock = new();
    private TestNode _node = null!;
    private DaemonContext _daemon = null!;

    private ReadModels Models => _node.Context.ReadModels;

    private IEnumerable<string> Codes => NodeHealth.Evaluate(Models).Select(c => c.Code);

    public async Task InitializeAsync()
    {
        _host.Clock = _clock;
        _node = await _host.Start();
        var config = HoconFiles.Load(null, new Dictionary<string, string>());
        var settings = DaemonSettings.Read(config, Path.GetDirectoryName(_host.Journal), null);
        _daemon = new(
            _node.DaemonNode,
            settings with
            {
                Web = new(IPAddress.Loopback, FreePort.Next()),
            },
            0,
            Domains.Noon
        );
    }

    public Task DisposeAsync() => _host.DisposeAsync().AsTask();

    [Fact]
    public async Task Full_journal_shows_in_status_doctor_metrics_and_readyz_until_it_is_writable()
    {
        const string Code = HealthCodes.JournalUnwritable;
        using var journal = SqliteDatabase.Open(_host.Journal);
        using var telemetry = new NodeTelemetry(_daemon, enableScraping: true);
        await using var web = await WebServer.Start(_daemon, telemetry);
        using var http = new HttpClient { BaseAddress = new($"http://{_daemon.Settings.Web}") };
        await using var jobs = new JobRunner(_daemon.Node);
        new HealthMonitor(_daemon, () => KernelFeatures.Complete).Start(jobs, TimeSpan.FromMilliseconds(20));

        await Execute("PRAGMA max_page_count = 1");
        await Assert.ThrowsAsync<SqliteException>(() => Execute("CREATE TABLE large AS SELECT zeroblob(99999)"));
        await Eventually.True(() => Codes.Contains(Code), "the failure is reported");
        await Execute("DELETE FROM snapshot WHERE 0");

        var status = await http.GetFromJsonAsync($"/v1/status?key={_daemon.PageKey}", ContractJson.Default.NodeStatus);
        var condition = Assert.Single(status!.Conditions, c => c is { Code: Code, Severity: "error" });
        Assert.Contains($"{condition.Text}. {condition.Advice}", status.Problems);
        Assert.Contains(Doctor.CreateReport([.. NodeHealth.Evaluate(Models)]).Findings, f =>
            f is { Code: Code, Level: "error" }
        );
        Assert.Contains(condition, StateItems.GetNode(_node.Context).Conditions);
        Assert.Matches($"ipvland_health_conditions{{.*\"{Code}\".*}} 1", await http.GetStringAsync("/metrics"));
        using var ready = await http.GetAsync("/readyz");
        Assert.Contains(condition.Text, await ready.Content.ReadAsStringAsync(), StringComparison.Ordinal);

        await Execute("PRAGMA max_page_count = 100000");
        await Eventually.True(() => !Codes.Contains(Code), "the condition clears without a command");

        Task Execute(string sql) => journal.File.Write(new(null, 1, 0, c => c.Scalar(sql), CancellationToken.None));
    }

    [Fact]
    public async Task Repeated_times_are_recorded_once_their_file_is_writable()
    {
        var file = $"{_host.Journal}.repeated-times";
        var obstacle = System.IO.Directory.CreateDirectory(file);
        var pauses = new PauseClock();
        await using var jobs = new JobRunner(Models.Reported, _node.System.Log, pauses);
        new HealthMonitor(_daemon, () => KernelFeatures.Complete).Start(jobs, TimeSpan.FromMilliseconds(20));

        _clock.WallOffset = TimeSpan.FromMinutes(-1);
        await Eventually.True(() => pauses.HasRetried, "the write fails");
        obstacle.Delete();

        await Eventually.True(() => File.Exists(file) && File.ReadAllLines(file).Length == 1, "the write is repeated");
    }

    [Fact]
    public async Task Hung_disk_shows_in_status_metrics_readyz_and_the_feed_until_it_completes_the_write()
    {
        const string Code = HealthCodes.DiskHung;
        using var telemetry = new NodeTelemetry(_daemon, enableScraping: true);
        await using var web = await WebServer.Start(_daemon, telemetry);
        using var http = new HttpClient { BaseAddress = new($"http://{_daemon.Settings.Web}") };
        await using var jobs = new JobRunner(_daemon.Node);
        new HealthMonitor(_daemon, () => KernelFeatures.Complete).Start(jobs, TimeSpan.FromMilliseconds(20));

        using (new Voting.DiskStall(_host.Journal))
        {
            await DiskChecks.Test(_daemon);

            await Eventually.True(() => GetPublishedState() == DiskState.Hung, "the feed reports the disk");
            var status = await http.GetFromJsonAsync(
                $"/v1/status?key={_daemon.PageKey}",
                ContractJson.Default.NodeStatus
            );
            Assert.Single(status!.Conditions, c => c is { Code: Code, Severity: "error" });
            Assert.Matches($"ipvland_health_conditions{{.*\"{Code}\".*}} 1", await http.GetStringAsync("/metrics"));
            using var ready = await http.GetAsync("/readyz");
            Assert.Equal(HttpStatusCode.ServiceUnavailable, ready.StatusCode);
        }

        await Eventually.True(() => GetPublishedState() == DiskState.Normal, "the condition clears without a command");

        DiskState? GetPublishedState() =>
            Models.Directory.Current.FindFeed(_node.Context.Host) is { } feed ? DiskItem.Read(feed) : null;
    }

    [Fact]
    public void Readiness_requires_a_reachable_registry_and_ignores_warnings()
    {
        var models = new ReadModels(new HostViewStore(HostView.Empty));
        models.Writers.Cluster.Current = new([], "10.0.0.1:4053");
        models.Reported.Set("test", [HealthCondition.Warning("clock", "the clock is not set")]);
        Assert.Equal("degraded", State());
        models.Writers.Registration.Current = new(null, 0);
        Assert.Equal("ready", State());
        Assert.Empty(NodeProblems.List(models));
        models.Writers.Registration.Current = new(new(RefusalCodes.RegistryUnreachable, "timed out"), 0);
        Assert.Equal("degraded", State());

        string State() => NodeHealth.GetState([.. NodeHealth.Evaluate(models)]);
    }

    [Fact]
    public async Task Unreachable_PostgreSQL_server_is_reported_even_before_the_first_connection()
    {
        var database = new RegistryJournal(
            "postgresql",
            $"Host={_daemon.Settings.Data};Database=ipvland;Username=test"
        );
        _daemon.Settings = _daemon.Settings with { Registry = true, Journal = database };
        await HealthChecks.Refresh(new(_daemon), group => group == HealthCodes.Database);
        Assert.Contains(HealthCodes.Database, Codes);
        Assert.NotNull(_daemon.DatabaseUnreachableSince);
    }

    [Fact]
    public async Task Health_check_that_throws_is_reported_as_an_error()
    {
        _daemon.Settings = _daemon.Settings with { Data = Path.Combine(_daemon.Settings.Data, "missing") };
        await HealthChecks.Refresh(new(_daemon), group => group == HealthCodes.Disk);
        Assert.Contains(NodeHealth.Evaluate(Models), c => c is { Code: HealthCodes.CheckFailed, IsError: true });
    }

    [Fact]
    public async Task Runner_names_findings_keeps_their_order_and_records_only_the_groups()
    {
        var listing = new TaskCompletionSource<IEnumerable<HealthCondition>>();
        HealthCheck[] checks =
        [
            new("late", Runs.InDoctor, _ => [CheckResult.Passed($"{listing.Task.IsCompleted}")]) { After = "slow" },
            new("slow", Runs.InDoctor, _ => listing.Task),
            new("listed", Runs.InDoctor, _ => [CheckResult.Passed("c"), CheckResult.Error("own", "d", "")], "test"),
            new("unlisted", Runs.None, _ => [CheckResult.Warning("e", "")], "test"),
        ];

        var run = CheckRunner.Run(checks, new(_daemon), Runs.InDoctor);
        Assert.Equal(["own", "unlisted"], Models.Reported.Get("test").Select(c => c.Code));
        listing.SetResult([CheckResult.Warning("b", "")]);

        Assert.Equal(["late True", "slow b", "listed c", "own d"], (await run).Select(f => $"{f.Check} {f.Text}"));
        Assert.DoesNotContain("slow", Codes);
    }

    [Fact]
    public async Task Missing_kernel_feature_is_reported_while_a_network_needs_it()
    {
        const string Problem = "no ipvlan: modprobe ipvlan";
        var features = KernelFeatures.Complete with { IpvlanProblem = Problem };
        await using var jobs = new JobRunner(_daemon.Node);
        new HealthMonitor(_daemon, () => Volatile.Read(ref features)).Start(jobs, TimeSpan.FromMilliseconds(10));
        await Eventually.True(() => Models.Features.Current == features, "the kernel is probed");
        Assert.DoesNotContain(HealthCodes.Kernel, Codes);
        var created = await _node.AssertSuccess<NetworkReply>(
            TestNode.BuildCreate("lan", "10.1.0.0/24", ("parent", "eth0"))
        );
        Assert.Equal([$"no container can join the network on host h1. {Problem}"], created.Warnings.ToList());
        Assert.Single(NodeProblems.List(Models), p => p == Problem);
        Assert.Equal(("degraded", Problem), StateItems.GetNetworkState(created.Network, Models));

        Volatile.Write(ref features, KernelFeatures.Complete);

        await Eventually.True(() => !Codes.Contains(HealthCodes.Kernel), "the condition clears");
        Assert.Equal(("ready", ""), StateItems.GetNetworkState(created.Network, Models));
    }

    [Fact]
    public async Task Doctor_reports_an_error_when_packet_sockets_are_not_permitted()
    {
        var features = KernelFeatures.Complete with { PacketSocketFailure = "not permitted" };
        await HealthChecks.Refresh(new(_daemon) { ProbeKernel = () => features }, group => group == HealthCodes.Kernel);
        Assert.Contains(Doctor.CreateReport([.. NodeHealth.Evaluate(Models)]).Findings, f =>
            f is { Code: HealthCodes.AddressProbeFailed, Level: "error" }
        );
    }

    [Fact]
    public async Task Failed_reconcile_is_an_error_until_a_run_succeeds()
    {
        _node.KernelGate.BeforeObserve = () => throw new IOException("dump failed");
        await _node.Reconcile();
        Assert.Contains(HealthCodes.ReconcileFailed, Codes);
        _node.KernelGate.BeforeObserve = static () => { };
        await _node.Reconcile();
        Assert.DoesNotContain(HealthCodes.ReconcileFailed, Codes);
    }

    [Fact]
    public async Task Address_allocation_is_refused_until_the_scan_for_running_containers_succeeds()
    {
        await _node.Create("web", "10.1.0.0/16", ("parent", "eth0"));
        _host.Kernel.ScanFailure = "/proc cannot be read";
        _node = await _host.Start();
        await _node.Reconcile();
        Assert.Contains(HealthCodes.SurveyFailed, Codes);
        var refusal = await _node.AssertRefused(TestNode.BuildJoin("web", _host.Container("c1")));
        Assert.Contains("/proc cannot be read", refusal.Text, StringComparison.Ordinal);

        _host.Kernel.ScanFailure = null;
        await _node.Reconcile();
        await _node.Join("web", "c1");
    }

    [Theory]
    [InlineData("web")]
    [InlineData("missing")]
    public async Task Hold_is_the_reported_cause_of_a_refused_join_and_withdraws_no_routes(string network)
    {
        await _node.Create("web", "10.1.0.0/16", ("parent", "eth0"));
        Models.Writers.Hold.Current = new(RefusalCodes.Fenced, "this node has not joined");
        Assert.Equal(Models.Hold, await _node.AssertRefused(TestNode.BuildJoin(network, _host.Container("c1"))));
        Assert.Contains(HealthCodes.Fenced, Codes);
        Assert.False(Models.IsFenced);

        Models.Writers.Hold.Current = null;
        await _node.Join("web", "c1");
    }

    [Theory]
    [InlineData("ipvland.service", "(?m)^RestrictAddressFamilies=.*AF_PACKET")]
    [InlineData("ipvland.service", "(?m)^CapabilityBoundingSet=.*CAP_NET_RAW")]
    [InlineData("config.json", "\"capabilities\":.*CAP_NET_RAW")]
    [InlineData("ipvland.yaml", "add:.*NET_RAW")]
    public void Shipped_deployment_files_permit_raw_packet_sockets(string name, string pattern) =>
        Assert.Matches(pattern, File.ReadAllText(Repository.Files(name).Single()));

    /// <summary>Notes and shortens the pause after a service has failed.</summary>
    private sealed class PauseClock : TimeProvider
    {
        public bool HasRetried { get; private set; }

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            if (dueTime == TimeSpan.FromSeconds(5))
                (HasRetried, dueTime) = (true, TimeSpan.FromMilliseconds(20));
            return base.CreateTimer(callback, state, dueTime, period);
        }
    }
}

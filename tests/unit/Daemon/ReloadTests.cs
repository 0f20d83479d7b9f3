using System.Diagnostics.Metrics;
using IpvlanActors.Daemon;
using IpvlanActors.Daemon.Cli;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Daemon.Http;
using IpvlanActors.Daemon.Jobs;
using IpvlanActors.Daemon.Logging;
using IpvlanActors.Daemon.Telemetry;
using IpvlanActors.Sqlite;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;
using LogLevel = Akka.Event.LogLevel;

namespace IpvlanActors.Tests.Unit.Daemon;

/// <summary>Tests which settings can be reloaded while the node runs.</summary>
[Trait("run", "ci")]
public sealed class ReloadTests : IAsyncLifetime
{
    private readonly string _folder = Directory.CreateTempSubdirectory("ipvland-reload-").FullName;
    private readonly LogLevel _originalLogLevel = StderrLogger.MinLevel;
    private readonly TestHost _host = new();
    private DaemonContext _daemon = null!;

    private string Conf => GetPath("ipvland.conf");

    private string Tls =>
        $$"""
            ipvland.host.name = h1
            ipvland.security.tls { ca = "{{GetPath("ca.pem")}}", certificate = "{{GetPath(
                "h1.pem"
            )}}", key = "{{GetPath("h1.key")}}" }
            ipvland.api.tcp { bind = "127.0.0.1", port = 0, certificate = "{{GetPath("h1.pem")}}", key = "{{GetPath(
                "h1.key"
            )}}" }
            ipvland.api.tcp.client-ca = "{{GetPath("ca.pem")}}"

            """;

    public async Task InitializeAsync()
    {
        IssueCertificates("h1");
        await File.WriteAllTextAsync(Conf, Tls);
        var config = HoconFiles.Load(Conf, new Dictionary<string, string>());
        var settings = DaemonSettings.Read(config, _folder, null);
        _daemon = new DaemonContext((await _host.Start()).DaemonNode, settings, 0, DateTimeOffset.UtcNow);
        _daemon.Reload = new(_daemon, config, Conf, _folder, null);
    }

    public async Task DisposeAsync()
    {
        StderrLogger.MinLevel = _originalLogLevel;
        await _host.DisposeAsync();
        await SqliteDatabase.WhenClosed(_daemon.Settings.JournalPath); // NodeGauges opens it.
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public void Log_level_applies_immediately_and_other_changes_stay_pending_until_reverted()
    {
        var first = Reload(
            "ipvland.log.level = ERROR, ipvland.cluster.port = 4099, ipvland.cluster.seeds = [\"10.0.0.1:1\"]"
        );
        Assert.Equal(["ipvland.log.level = ERROR"], first.Applied);
        Assert.Equal(["ipvland.cluster.port", "ipvland.cluster.seeds"], first.PendingRestart);
        Assert.Equal(LogLevel.ErrorLevel, StderrLogger.MinLevel);
        Assert.Equal(4053, _daemon.Settings.Port);

        var second = Reload("ipvland.log.level = DEBUG, ipvland.cluster.port = 4099");
        Assert.Empty(second.Applied);
        Assert.Equal(["ipvland.cluster.port", "ipvland.log.level"], second.PendingRestart);

        Assert.Equal(["ipvland.log.level = INFO"], Reload("").Applied);
        Assert.Empty(Reload("").Applied);
        Assert.Empty(Reload("").PendingRestart);
    }

    [Fact]
    public void Misread_value_fails_the_reload()
    {
        var problem = Assert.Single(Reload("ipvland.addresses.block-cooldown = 60").Problems);
        Assert.Contains("block-cooldown = 60 has no unit", problem, StringComparison.Ordinal);
    }

    [Fact]
    public void Disabling_TLS_requires_a_restart()
    {
        var reload = Reload("""ipvland.security.tls { ca = "", certificate = "", key = "" }""");
        Assert.Equal(
            ["ipvland.security.tls.ca", "ipvland.security.tls.certificate", "ipvland.security.tls.key"],
            reload.PendingRestart
        );
        Assert.NotNull(_daemon.Settings.Tls);
    }

    [Fact]
    public void Invalid_configuration_applies_nothing_and_reports_every_error()
    {
        var before = _daemon.Settings;
        var invalid = Reload("ipvland.log.level = WARNING\nipvland.cluster.prt = 1\nipvland.web.port = none");
        Assert.Collection(
            invalid.Problems,
            p => Assert.Contains("unknown setting ipvland.cluster.prt", p, StringComparison.Ordinal),
            p => Assert.Contains("ipvland.web.port = none", p, StringComparison.Ordinal)
        );
        File.WriteAllText(GetPath("h1.pem"), "junk");
        Assert.Contains(
            "api.tcp.certificate",
            Assert.Single(Reload("ipvland.log.level = WARNING").Problems),
            StringComparison.Ordinal
        );
        Assert.Same(before, _daemon.Settings);
        Assert.Equal(_originalLogLevel, StderrLogger.MinLevel);
    }

    [Fact]
    public async Task Renewed_certificate_is_used_for_new_connections()
    {
        await using var jobs = new JobRunner(_daemon.Node);
        var api = await TcpApi.Open(_daemon, jobs);
        var uri = new Uri(api!.App!.Urls.Single());
        var before = await GetServerThumbprint(uri);
        Assert.Equal(before, await GetServerThumbprint(uri));

        IssueCertificates("--renew", "h1");
        var reload = Reload("");

        Assert.Equal(2, reload.Applied.Count);
        Assert.Contains("h1.pem", reload.Applied[0], StringComparison.Ordinal);
        Assert.Contains("ipvland.api.tcp", reload.Applied[1], StringComparison.Ordinal);
        Assert.NotEqual(before, await GetServerThumbprint(uri));
        Assert.Equal(_daemon.Credentials!.Certificate.Thumbprint, await GetServerThumbprint(uri));
        Assert.Empty(Reload("").Applied);
    }

    [Fact]
    public void Certificate_expiry_metric_reads_the_new_file_after_a_reload_changes_its_path()
    {
        var secondsLeft = new List<double>();
        using var listener = new MeterListener();
        listener.SetMeasurementEventCallback<double>((_, value, _, _) => secondsLeft.Add(value));
        listener.Start();
        // Parallel tests publish gauges with the same name from other threads.
        var thread = Environment.CurrentManagedThreadId;
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Name == "ipvland.certificate.left" && Environment.CurrentManagedThreadId == thread)
                listener.EnableMeasurementEvents(instrument);
        };
        using var gauges = new NodeGauges(_daemon);

        var moved = GetPath("moved.pem");
        File.Move(GetPath("h1.pem"), moved);
        var reload = Reload($"ipvland {{ security.tls.certificate = \"{moved}\", api.tcp.certificate = \"{moved}\" }}");
        listener.RecordObservableInstruments();

        Assert.Empty(reload.Problems);
        var expected = _daemon.Credentials!.Certificate.NotAfter - DateTime.Now;
        Assert.Equal(expected.TotalSeconds, Assert.Single(secondsLeft), tolerance: 3600);
    }

    private ConfigReloadResult Reload(string extraConfig)
    {
        File.WriteAllText(Conf, Tls + extraConfig);
        return _daemon.Reload!.Run();
    }

    private static async Task<string> GetServerThumbprint(Uri uri)
    {
        var thumbprint = "";
        using var handler = new SocketsHttpHandler();
#pragma warning disable CA5359 // the test only inspects the server certificate
        handler.SslOptions.RemoteCertificateValidationCallback = (_, certificate, _, _) =>
        {
            thumbprint = certificate!.GetCertHashString();
            return true;
        };
#pragma warning restore CA5359
        using var http = new HttpClient(handler);
        try
        {
            using var response = await http.GetAsync(new Uri(uri, "v1/status"));
        }
        catch (HttpRequestException)
        {
            // The server requires a client certificate, which is irrelevant to this test.
        }

        return thumbprint;
    }

    private void IssueCertificates(params string[] args) =>
        Assert.Equal(0, CertificatesCommand.Run(["--out", _folder, .. args], TextWriter.Null, TextWriter.Null));

    private string GetPath(string name) => Path.Combine(_folder, name);
}

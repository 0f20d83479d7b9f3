using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using IpvlanActors.Daemon.Health;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Runtime.State;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Daemon;

/// <summary>Tests the cluster checks of <c>doctor</c>.</summary>
public sealed class DoctorClusterTests : DoctorTestBase
{
    [Fact]
    public void Duplicate_host_ID_is_an_error()
    {
        var models = Cluster();
        var copy = new ClusterMember(HostB, "10.0.0.9:4053", "Up", true, false, false, OlderDuplicate: "10.0.0.2:4053");
        models.Writers.Cluster.Current = models.Cluster.Current with
        {
            Members = models.Cluster.Current.Members.Add(copy),
        };
        AssertNamedFinding(
            NodeHealth.Evaluate(models).Where(f => f.Text.Contains("copied", StringComparison.Ordinal)),
            "node",
            "error",
            "10.0.0.9:4053",
            "data directory"
        );
    }

    [Fact]
    public async Task Unreachable_seed_is_a_warning_when_another_is_reachable()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var closed = FreePort.Next();
        var findings = await ClusterChecks.CheckSeeds([listener.LocalEndpoint.ToString()!, $"127.0.0.1:{closed}"]);
        AssertFinding(findings, "warning", $"127.0.0.1:{closed}", "firewall");
        Assert.Single(findings, f => f.Level == "ok");
    }

    [Fact]
    public void Remote_seeds_with_a_loopback_bind_address_are_an_error()
    {
        AssertNamedFinding(
            ClusterChecks.CheckListeners(Settings() with { Seeds = ["10.0.0.2:4053"] }, DateTime.Now),
            "bind",
            "error",
            "127.0.0.1",
            "ipvland.cluster.bind"
        );
        Assert.Empty(ClusterChecks.CheckListeners(Settings() with { Seeds = ["127.0.0.1:4053"] }, DateTime.Now));
    }

    [Fact]
    public void Unauthenticated_remoting_is_a_warning() =>
        AssertFinding(
            ClusterChecks.CheckListeners(Settings() with { Bind = IPAddress.Parse("10.0.0.1") }, DateTime.Now),
            "warning",
            "anyone",
            "ipvland certs"
        );

    [Fact]
    public void Expiring_certificate_and_world_readable_or_missing_key_are_reported()
    {
        var settings = Settings() with { Tls = Certificates() };
        var now = DateTime.Now;
        Assert.Equal("ok", Assert.Single(ClusterChecks.CheckListeners(settings, now)).Level);
        AssertFinding(ClusterChecks.CheckListeners(settings, now.AddDays(80)), "warning", "--renew");
        File.SetUnixFileMode(settings.Tls!.Key, UnixFileMode.UserRead | UnixFileMode.OtherRead);
        AssertFinding(ClusterChecks.CheckListeners(settings, now), "warning", "chmod 600");
        File.Delete(settings.Tls.Key);
        AssertFinding(ClusterChecks.CheckListeners(settings, now), "error", "Renew the TLS files");
    }

    [Fact]
    public void Expiring_or_expired_API_certificate_is_reported()
    {
        var files = Certificates();
        var settings = Settings() with
        {
            ApiTcp = new(
                IPAddress.Loopback,
                7441,
                X509Certificate2.CreateFromPemFile(files.Certificate, files.Key),
                null,
                null
            ),
        };
        var now = DateTime.Now;
        AssertNamedFinding(ClusterChecks.CheckListeners(settings, now), "api", "ok", "127.0.0.1:7441", "99 days");
        AssertNamedFinding(
            ClusterChecks.CheckListeners(settings, now.AddDays(80)),
            "api",
            "warning",
            "19 days",
            "ipvland.api.tcp.certificate"
        );
        AssertNamedFinding(ClusterChecks.CheckListeners(settings, now.AddDays(101)), "api", "error", "expired");
    }

    [Fact]
    public void Duplicate_host_names_are_reported()
    {
        var models = new ReadModels(new HostViewStore(Scene.View));
        models.Writers.Catalogue.Current = Scene.Catalogue with
        {
            Hosts = Scene.Catalogue.Hosts.Add(HostA, new("web", 1)).Add(HostB, new("web", 1)),
        };
        AssertFinding(ClusterChecks.CheckHostNames(models), "warning", "2 hosts are named web", "host.name");
    }

    [Theory]
    [InlineData(5, "behind that of h2", "warning")]
    [InlineData(-3600 * 24, "24 hours ahead of", "warning")]
    [InlineData(1, "within 1.5 s", "ok")]
    public void Clock_skew_relative_to_the_registry_host_is_reported(int ahead, string expectedText, string level)
    {
        var models = Cluster();
        models.Writers.Clock.Current = new(new(TimeSpan.FromSeconds(ahead), RoundTrip: TimeSpan.FromSeconds(1)));
        AssertFinding(ClusterChecks.CheckClockSkew(models), level, expectedText, level == "ok" ? "" : "NTP");
        models.Writers.Cluster.Current = models.Cluster.Current with { Registry = "10.0.0.1:4053" };
        Assert.Empty(ClusterChecks.CheckClockSkew(models)); // this host runs the registry
    }

    [Fact]
    public void Slow_response_is_not_mistaken_for_clock_skew()
    {
        var noon = DateTimeOffset.UnixEpoch.AddHours(12);
        var offset = ClockOffset.Estimate(
            remoteTime: noon,
            receivedAt: noon.AddSeconds(8),
            roundTrip: TimeSpan.FromSeconds(8)
        );
        Assert.Equal(TimeSpan.FromSeconds(-4), offset.Ahead);
        Assert.False(offset.Exceeds(TimeSpan.FromMilliseconds(1)));
        Assert.True(
            ClockOffset.Estimate(noon, noon.AddSeconds(8), TimeSpan.FromSeconds(1)).Exceeds(TimeSpan.FromSeconds(6))
        );
    }
}

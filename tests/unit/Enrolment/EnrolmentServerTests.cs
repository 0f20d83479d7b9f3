using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using IpvlanActors.Client.Security;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Daemon.Enrolment;
using IpvlanActors.Daemon.Http;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.State;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace IpvlanActors.Tests.Unit.Enrolment;

/// <summary>Sends requests to the registry host h1 of a cluster of h1, h2, h3 and a revoked host.</summary>
public sealed class EnrolmentServerTests : IDisposable
{
    private readonly string _data = Directory.CreateTempSubdirectory("ipvland-enrolment-").FullName;
    private readonly ActorSystem _system = ActorSystem.Create("test", "akka.loglevel = OFF");
    private readonly FakeTimeProvider _clock = new(DateTimeOffset.UtcNow);
    private readonly ReadModels _models = new(new HostViewStore(HostView.Empty));
    private readonly EnrolmentServer _server;
    private readonly PeerRequest _renewal;

    public EnrolmentServerTests()
    {
        var store = new EnrolmentStore(_data);
        using var authority = HostCertificates.CreateAuthority(_clock.Start);
        using var key = store.LoadOrCreateKey();
        store.Write(store.AuthorityPath, authority.ExportCertificatePem());
        store.Write(store.AuthorityKeyPath, authority.GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem());
        store.Write(store.CertificatePath, HostCertificates.Issue(authority, new(key), "h1", _clock.Start));
        store.Save(new("h1", "127.0.0.1", "lo", IsFounder: true, [], ["h1"]));
        _renewal = new(PeerRequest.Renew, Name: "h1", SigningRequest: HostCertificates.CreateRequest(key));

        var hosts = "h1 h2 h3 revoked"
            .Split(' ')
            .Aggregate(Catalogue.Empty.Hosts, (all, name) => all.SetItem(new HostId(Guid.NewGuid()), new(name, 1)));
        var node = new NodeContext(default, "h1", "", _clock, _models, default, _ => { });
        _models.Writers.Catalogue.Current = Catalogue.Empty with
        {
            Hosts = hosts,
            Revoked = Catalogue.Empty.Revoked.Add("revoked", node.Now()),
        };
        _models.Writers.Cluster.Current = new(
            [.. hosts.Select(h => new ClusterMember(h.Key, h.Value.Name, "Up", true, false, h.Value.Name == "h1"))],
            "h1"
        );
        var settings = DaemonSettings.Read(SettingValues.Defaults, _data, null);
        var daemon = new DaemonContext(new(_system, node, ActorRefs.Nobody, 1), settings, 0, default);
        daemon.Reload = new(daemon, SettingValues.Defaults, null, _data, null);
        _server = daemon.Enrolment.Server;
    }

    public void Dispose()
    {
        _system.Dispose();
        Directory.Delete(_data, recursive: true);
    }

    [Fact]
    public async Task Renewal_keeps_the_authenticated_name_and_is_due_again_after_a_third_of_a_year()
    {
        using var renewed = X509Certificate2.CreateFromPem((await Send(_renewal, Host("h2"))).Pem);
        Assert.Equal(
            ("h2", CertificateRole.Host),
            (PeerCertificate.Of(renewed).Name, PeerCertificate.Of(renewed).Role)
        );
        using var authority = new EnrolmentStore(_data).LoadAuthority();
        Assert.False(HostCertificates.IsRenewalDue(renewed, authority, _clock.Start.AddDays(120)));
        Assert.True(HostCertificates.IsRenewalDue(renewed, authority, _clock.Start.AddDays(123)));
    }

    [Fact]
    public async Task Certificate_renewed_by_a_clock_that_is_ahead_is_valid_now()
    {
        _clock.Advance(TimeSpan.FromDays(200));

        var current = await Send(_renewal, Host("h2"));

        using var authority = new EnrolmentStore(_data).LoadAuthority();
        using var early = X509Certificate2.CreateFromPem(current.Pem);
        Assert.Null(new MeshCredentials(early, [authority]).Judge(early));
        Assert.False(HostCertificates.IsRenewalDue(early, authority, _clock.Start));
        Assert.InRange((early.NotAfter - _clock.Start).TotalDays, 200 + 364, 200 + 367);
    }

    [Fact]
    public async Task Anonymous_revoked_forgotten_and_non_host_callers_get_no_certificate_or_key()
    {
        PeerCertificate?[] peers = [null, Host("revoked"), Host("forgotten"), new("h2", CertificateRole.Admin, [])];
        foreach (var peer in peers)
        {
            Assert.Equal(RefusalCodes.Forbidden, (await Send(_renewal, peer)).Error?.Code);
            Assert.Equal(RefusalCodes.Forbidden, (await Send(new(PeerRequest.CopyKey), peer)).Error?.Code);
        }
    }

    [Fact]
    public async Task CA_key_goes_only_to_one_standby_and_to_a_promoted_host()
    {
        Assert.NotEmpty((await Send(new(PeerRequest.CopyKey), Host("h2"))).Pem);
        Assert.Empty((await Send(new(PeerRequest.CopyKey), Host("h3"))).Pem);
        _models.Writers.Cluster.Current = _models.Cluster.Current with { Registry = "h3" };
        Assert.NotEmpty((await Send(new(PeerRequest.CopyKey), Host("h3"))).Pem);
    }

    [Fact]
    public async Task CA_key_goes_to_every_voter_and_to_no_standby()
    {
        var voters = _models.Catalogue.Current.Hosts.Where(h => h.Value.Name != "h2").Select(h => h.Key);
        var cluster = Domain.Clustering.ClusterMemory.Empty with { Voters = [.. voters] };
        _models.View.Update(view => view with { Host = view.Host with { Cluster = cluster } });
        Assert.Empty((await Send(new(PeerRequest.CopyKey), Host("h2"))).Pem);
        _models.Writers.Cluster.Current = _models.Cluster.Current with { Registry = null };
        Assert.NotEmpty((await Send(new(PeerRequest.CopyKey), Host("h3"))).Pem);
    }

    [Fact]
    public async Task Invalid_joins_are_refused_and_rate_limited_without_blocking_renewals()
    {
        var invalid = new PeerRequest(PeerRequest.Join, "h4", SigningRequest: "not a request");
        for (var n = 0; n < EnrolmentRateLimit.MaxPerSource; n++)
            Assert.Equal(RefusalCodes.RequestInvalid, (await Send(invalid, null)).Error?.Code);
        Assert.Equal(RefusalCodes.Busy, (await Send(invalid, null)).Error?.Code);
        Assert.Null((await Send(_renewal, Host("h2"))).Error);
        _clock.Advance(EnrolmentRateLimit.Window);
        var badName = _renewal with { Operation = PeerRequest.Join, Name = "*.example.com" };
        Assert.Equal(RefusalCodes.RequestInvalid, (await Send(badName, null)).Error?.Code);
    }

    [Fact]
    public async Task Host_with_a_retired_ID_gets_no_certificate()
    {
        var (catalogue, retired) = (_models.Catalogue.Current, new HostId(Guid.NewGuid()));
        _models.Writers.Catalogue.Current = catalogue with
        {
            Tombstones = Tombstones.Empty.With(new RemovedHost(retired, 1) { IsRetired = true }),
        };
        var join = _renewal with { Operation = PeerRequest.Join, Name = "h4" };
        Assert.Equal(new(IsRetired: true), await Send(join with { Host = retired.Value }, null));
    }

    [Fact]
    public void Rate_limit_also_applies_to_all_sources_together()
    {
        var limit = new EnrolmentRateLimit(_clock);
        Assert.Equal(EnrolmentRateLimit.MaxTotal, Enumerable.Range(1, 500).Count(n => limit.TryAcquire(new(n))));
    }

    [Fact]
    public void Manual_settings_override_the_enrolment_and_a_damaged_record_prevents_startup()
    {
        var manual = SettingValues.Defaults.With(ClusterKeys.Seeds, "127.0.0.1:1", "test");
        Assert.NotNull(DaemonSettings.Read(SettingValues.Defaults, _data, null).Tls);
        Assert.Null(DaemonSettings.Read(manual, _data, null).Tls);
        File.WriteAllText(new EnrolmentStore(_data).RecordPath, "{}");
        Assert.Throws<ConfigException>(() => DaemonSettings.Read(SettingValues.Defaults, _data, null));
    }

    private static PeerCertificate Host(string name) => new(name, CertificateRole.Host, []);

    private async Task<PeerResponse> Send(PeerRequest request, PeerCertificate? peer)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var client = new TcpClient { NoDelay = true };
        await client.ConnectAsync((IPEndPoint)listener.LocalEndpoint);
        await EnrolmentProtocol.Write(client.GetStream(), request, EnrolmentJson.Default.PeerRequest, default);
        using (var accepted = await listener.AcceptTcpClientAsync())
            await _server.Serve(accepted.GetStream(), new(IPAddress.Loopback, 1), peer, default);
        await EnrolmentProtocol.Read(client.GetStream(), EnrolmentJson.Default.Greeting, default);
        return await EnrolmentProtocol.Read(client.GetStream(), EnrolmentJson.Default.PeerResponse, default);
    }
}

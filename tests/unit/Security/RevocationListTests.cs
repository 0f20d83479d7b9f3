using System.Net;
using Akka.Actor;
using Akka.Persistence;
using IpvlanActors.Client.Security;
using IpvlanActors.Daemon.Health;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Journal.Inspection;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Security;

/// <summary>Two hosts, with the registry on the first. The certificate of "eve" is revoked.</summary>
[Trait("run", "first")]
[Trait("run", "ci")]
public sealed class RevocationListTests : IAsyncLifetime
{
    private readonly SecuredHost _first = new();
    private readonly SecuredHost _second;
    private string _backup = "";

    public RevocationListTests() => _second = new(2, _first);

    public async Task InitializeAsync()
    {
        await _first.Start();
        await _second.Start();
        await _second.WaitUntilRegistered();
        await WaitForStoredCatalogue(c => c.Hosts.Count == 2);
        _backup = _second.Host.Backup();
        Assert.IsType<AccessReply>(await _second.Host.Ask(new ChangeAccessCommand("eve", IsRevoked: true)));
    }

    public async Task DisposeAsync()
    {
        await _second.DisposeAsync();
        await _first.DisposeAsync();
    }

    [Theory]
    [InlineData("lost")]
    [InlineData("restored")]
    public async Task Host_with_lost_or_restored_data_rejects_remote_callers_until_it_rejoins(string fate)
    {
        await _second.Stop();
        await _first.Stop();
        if (fate == "lost")
            _second.Host.LoseJournal();
        else
            _second.Host.Restore(_backup);
        await _second.Start();
        var watch = new HealthMonitor(_second.Context, KernelChecks.Probe).WatchRevocationList(CancellationToken.None);
        var conditions = _second.Host.ReadModels.Reported;

        await using var eve = _second.Client(
            SecuredHost.Authority.IssueForRole(CertificateRole.Client, "eve").Certificate
        );
        await using var ops = _second.Client(
            SecuredHost.Authority.IssueForRole(CertificateRole.Client, "ops").Certificate
        );
        var (revoked, valid) = (eve.Networks(), ops.Networks());
        var statuses = await Task.WhenAll(GetStatusCode(_second, "eve"), GetStatusCode(_second, "ops"));
        Assert.All(statuses, s => Assert.Equal(HttpStatusCode.ServiceUnavailable, s));
        Assert.False(valid.IsCompleted);

        Assert.Single(conditions.Get(HealthCodes.RevocationListMissing));

        await _first.Start();
        await watch.WaitAsync(TimeSpan.FromSeconds(90));
        Assert.Empty(conditions.Get(HealthCodes.RevocationListMissing));
        await AssertRevocationEnforced(_second);
        Assert.Empty(await ops.Networks());
        Assert.False(revoked.IsCompletedSuccessfully);
    }

    [Fact]
    public async Task Host_enforces_its_saved_revocation_list_while_the_registry_is_down()
    {
        await WaitForStoredCatalogue(c => c.Revoked.ContainsKey("eve"));
        await _second.Stop();
        await _first.Stop();
        await _second.Start();
        await AssertRevocationEnforced(_second);
    }

    [Fact]
    public async Task Revoked_certificate_stays_rejected_after_the_registry_host_loses_its_data()
    {
        await _first.Stop();
        _first.Host.LoseJournal();
        _first.Host.Seeds = [_first.Host.Port, _second.Host.Port];
        await _first.Start();

        var models = _first.Host.ReadModels;
        Assert.True(await models.RevocationList.Wait(TimeSpan.FromSeconds(90), CancellationToken.None));
        Assert.True(models.IsRevoked("eve", ""));
        await AssertRevocationEnforced(_first);
    }

    [Fact]
    public async Task Revocation_survives_a_restore_of_every_host()
    {
        var backup = _first.Host.Backup();
        Assert.IsType<AccessReply>(await _first.Host.Ask(new ChangeAccessCommand("mallory", IsRevoked: true)));
        await _second.Stop();
        await _first.Stop();

        JournalRestore.Run(Path.Combine(_first.Host.Folder, "journal.db"), backup, DateTimeOffset.UtcNow);
        _second.Host.Restore(_backup);
        await _first.Start();
        await _second.Start();

        await Eventually.True(() => _second.Host.ReadModels.IsRevoked("mallory", ""), "h2 has the revocation", 90);
    }

    private Task WaitForStoredCatalogue(Func<Catalogue, bool> condition)
    {
        var store = Persistence.Instance.Apply(_second.Host.Node.System).SnapshotStoreFor("");
        var load = new LoadSnapshot(PersistenceIds.Catalogue, SnapshotSelectionCriteria.Latest, long.MaxValue);
        return Eventually.True(
            async () =>
                await store.Ask<object>(load, TimeSpan.FromSeconds(30))
                    is LoadSnapshotResult { Snapshot.Snapshot: Catalogue stored }
                && condition(stored),
            "the catalogue is stored"
        );
    }

    private static async Task AssertRevocationEnforced(SecuredHost host)
    {
        Assert.Equal(HttpStatusCode.Unauthorized, await GetStatusCode(host, "eve"));
        Assert.Equal(HttpStatusCode.OK, await GetStatusCode(host, "ops"));
    }

    private static async Task<HttpStatusCode> GetStatusCode(SecuredHost host, string holder)
    {
        using var http = host.Http(SecuredHost.Authority.IssueForRole(CertificateRole.Client, holder).Certificate);
        using var response = await http.GetAsync("v1/networks");
        return response.StatusCode;
    }
}

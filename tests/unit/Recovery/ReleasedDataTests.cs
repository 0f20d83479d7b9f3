using System.IO.Compression;
using IpvlanActors.Daemon.Cli;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Reconciling;
using IpvlanActors.Domain.Recovery;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Journal;
using IpvlanActors.Journal.Inspection;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Recovery;

/// <summary>
/// Tests registry recovery from journals that earlier releases wrote on three hosts.
/// </summary>
public sealed class ReleasedDataTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("ipvland-released-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData("463c514", 1)]
    [InlineData("6b6c329", 1)]
    [InlineData("89b80de", 2)]
    [InlineData("83c0ccb", 2)]
    [InlineData("d3dc6df", 2)]
    [InlineData("849d3a2", 2)]
    public void Registry_recovery_rebuilds_every_network_and_block_owner(string release, int registryHost)
    {
        var journals = Enumerable.Range(1, 3).Select(n => Unpack($"{release}-h{n}.db")).ToList();
        Assert.Empty(journals.SelectMany(j => JournalCheck.Run(j).Checks).SelectMany(c => c.Problems));
        var stored = StoredJournal.ReadRegistry(journals[registryHost - 1]);
        var reports = journals.ConvertAll(Report);
        var now = new Stamp(DateTimeOffset.UnixEpoch, reports[registryHost - 1].Host);
        Assert.InRange(Owners(stored).Count, release == "d3dc6df" ? 19 : 21, int.MaxValue);

        // A registry without data starts with the cluster ID that its host has recorded, if any.
        var empty = RegistrySnapshot.Empty.Apply(new ClusterFounded(now, reports[0].Catalogue.Cluster, 0));
        foreach (var registry in new[] { stored, empty })
        {
            var result = RegistryMerge.Run(
                now,
                registry.Apply(new RegistryDoubted(now, "test", 0)),
                reports,
                new([.. reports.Select(r => r.Host)])
            );

            Assert.False(result.After.State.IsInRecovery);
            Assert.Empty(result.Conflicts);
            Assert.Equal(stored.State.Networks.Values, result.After.State.Networks.Values);
            Assert.Equal(Owners(stored), Owners(result.After));
            Assert.All(reports, r => Assert.True(result.After.Version > r.Catalogue.Version));
        }
    }

    /// <summary>The expected values are those that the release itself reported for these journals.</summary>
    [Theory]
    [InlineData("463c514-h1.db", 6436, "@host k1 k10 k12 k12b k8 k9")]
    [InlineData("6b6c329-h1.db", 6437, "@host k1 k10 k12 k12b k8 k9")]
    [InlineData("89b80de-h1.db", 6442, "@host k1 k10 k12 k12b k15 k8 k9")]
    [InlineData("89b80de-h2.db", 114, "k11 k16 k2 k4 k5")]
    [InlineData("83c0ccb-h1.db", 6474, "@host k1 k10 k12 k12b k15 k17 k8 k9")]
    [InlineData("83c0ccb-h2.db", 139, "k11 k16 k18 k2 k4 k5")]
    [InlineData("83c0ccb-h3.db", 130, "k14 k3 k6 k7")]
    [InlineData("d3dc6df-h1.db", 6449, "@host k1 k10 k12 k12b k15 k17 k21 k22 k8 k9")]
    [InlineData("d3dc6df-h2.db", 109, "k11 k16 k18 k2 k4 k5")]
    [InlineData("d3dc6df-h3.db", 174, "k14 k20 k3 k6 k7")]
    [InlineData("849d3a2-h1.db", 6457, "@host k1 k10 k12 k12b k15 k17 k21 k22 k25 k8 k9")]
    [InlineData("849d3a2-h2.db", 121, "k11 k16 k18 k2 k23 k4 k5")]
    [InlineData("849d3a2-h3.db", 188, "k14 k20 k24 k3 k6 k7")]
    public void Every_event_is_readable_and_every_endpoint_is_restored(string name, int events, string endpoints)
    {
        var journal = Unpack(name);

        Assert.Equal(events, JournalReader.Read(journal).Count());
        Assert.Empty(JournalCheck.Run(journal).Checks.SelectMany(c => c.Problems));
        var names = HostJournal.LoadView(journal).Endpoints.Values.Select(e => e.Name);
        Assert.Equal(endpoints, string.Join(' ', names.Order(StringComparer.Ordinal)));
    }

    [Fact]
    public void Backup_of_a_whole_host_restores_its_journal_and_its_enrolment()
    {
        var data = Path.Combine(_folder, "data");
        using var error = new StringWriter();

        var code = JournalCommand.Run(["restore", Unpack("849d3a2-h3.tar"), "--data", data], TextWriter.Null, error);

        Assert.True(code == 0, error.ToString());
        var names = HostJournal.LoadView(Path.Combine(data, "journal.db")).Endpoints.Values.Select(e => e.Name);
        Assert.Equal(["k14", "k20", "k24", "k3", "k6", "k7"], names.Order(StringComparer.Ordinal));
        Assert.Equal(
            ["ca.key", "ca.pem", "enrolment.json", "host.key", "host.pem"],
            Directory.GetFiles(Path.Combine(data, "cluster")).Select(Path.GetFileName).Order(StringComparer.Ordinal)
        );
    }

    [Fact]
    public void Policy_rules_of_version_1_0_are_restored()
    {
        var rules = StoredJournal.ReadRegistry(Unpack("83c0ccb-h2.db")).State.Policy.Rules;

        Assert.Equal(
            [
                "any shop/tier=front 80/tcp",
                "shop/k17 shop/db 53/udp",
                "shop/k17 shop/db 5432/tcp",
                "shop/k17 shop/db 8000-8080/tcp",
            ],
            rules
        );
    }

    /// <summary>Builds the state a host sends for registry recovery, round-tripped through the wire format.</summary>
    private static HostReport Report(string journal)
    {
        var report = HostReport.Create(
            HostJournal.LoadView(journal),
            StoredJournal.ReadCatalogue(journal),
            OrphanedLinks.None.ByNetwork
        );
        var parts = HostReportParts.Split(report);
        var received = HostReportParts.Assemble(
            report.Host,
            new(0, 0, report.Catalogue.Version, [.. parts.SelectMany(p => p.Part.Changes)])
        );
        Assert.Equal(report.Catalogue.Policy.Claims, received.Catalogue.Policy.Claims);
        return received;
    }

    private static List<KeyValuePair<Prefix, BlockOwner>> Owners(RegistrySnapshot registry) =>
        [.. registry.Networks.Values.SelectMany(n => n.State.Owners)];

    private string Unpack(string name)
    {
        var fixture = Path.Combine(Repository.Root, "tests", "unit", "Journal", "Released", name + ".gz");
        using var source = new GZipStream(File.OpenRead(fixture), CompressionMode.Decompress);
        using var target = File.Create(Path.Combine(_folder, name));
        source.CopyTo(target);
        return target.Name;
    }
}

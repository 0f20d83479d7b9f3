using System.IO.Compression;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Reconciling;
using IpvlanActors.Domain.Recovery;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Journal;
using IpvlanActors.Journal.Inspection;
using IpvlanActors.Runtime.Protocol;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Recovery;

/// <summary>
/// Tests registry recovery from journals that earlier releases wrote on three hosts. The registry ran on h1.
/// </summary>
public sealed class ReleasedDataTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("ipvland-released-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData("463c514", true)]
    [InlineData("463c514", false)]
    [InlineData("6b6c329", true)]
    [InlineData("6b6c329", false)]
    public void Registry_recovery_rebuilds_every_network_and_block_owner(string release, bool areHostsUpgraded)
    {
        var journals = Enumerable.Range(1, 3).Select(n => Unpack($"{release}-h{n}.db")).ToList();
        Assert.Empty(journals.SelectMany(j => JournalCheck.Run(j).Checks).SelectMany(c => c.Problems));
        var stored = StoredJournal.ReadRegistry(journals[0]);
        var reports = journals.ConvertAll(j => Report(j, areHostsUpgraded));
        var now = new Stamp(DateTimeOffset.UnixEpoch, reports[0].Host);
        Assert.True(Owners(stored).Count > 20);

        foreach (var registry in new[] { stored, RegistrySnapshot.Empty })
        {
            var result = RegistryMerge.Run(
                now,
                registry.Apply(new RegistryDoubted(now, "test", 0)),
                reports,
                new([.. reports.Select(r => r.Host)])
            );

            Assert.False(result.After.State.IsDoubted);
            Assert.Empty(result.Conflicts);
            Assert.Equal(stored.State.Networks.Values, result.After.State.Networks.Values);
            Assert.Equal(Owners(stored), Owners(result.After));
            Assert.All(reports, r => Assert.True(result.After.Version > r.Catalogue.Version));
        }
    }

    /// <summary>Builds the state a host sends for registry recovery, round-tripped through the wire format.</summary>
    private static HostReport Report(string journal, bool isUpgraded)
    {
        var report = HostReport.Create(
            HostJournal.LoadView(journal),
            StoredJournal.ReadCatalogue(journal),
            OrphanedLinks.None.ByNetwork
        );
        var parts = isUpgraded ? HostReportParts.Split(report) : HostReportParts.Split(report.Host, report.ToLegacy());
        return HostReportParts.Assemble(
            report.Host,
            new(0, 0, report.Catalogue.Version, [.. parts.SelectMany(p => p.Part.Changes)])
        );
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

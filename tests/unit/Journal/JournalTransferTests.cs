using System.Security.Cryptography;
using System.Text;
using IpvlanActors.Daemon.Cli;
using IpvlanActors.Journal;
using IpvlanActors.Journal.Inspection;
using IpvlanActors.Sqlite;
using Xunit;
using static IpvlanActors.Tests.Unit.Journal.SampleJournal;

namespace IpvlanActors.Tests.Unit.Journal;

/// <summary>Tests <c>journal export</c> and <c>import</c> between journal files.</summary>
public sealed class JournalTransferTests : IDisposable
{
    private readonly JournalFile _source = new(CreateEvents(3));
    private readonly string _folder = Directory.CreateTempSubdirectory("ipvland-transfer-").FullName;

    private string ExportPath => Path.Combine(_folder, "export.jsonl");

    private string TargetDirectory => Path.Combine(_folder, "data");

    private string Journal => Path.Combine(TargetDirectory, "journal.db");

    public void Dispose()
    {
        _source.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public void Export_and_import_preserve_the_whole_journal()
    {
        Assert.Equal((0, ""), Run("export", ExportPath, "--data", _source.Directory));
        Assert.Equal((0, ""), Run("import", ExportPath, "--data", TargetDirectory));
        Assert.Equal(Events(_source.Path), Events(Journal));
        Assert.Equal(HostJournal.LoadView(_source.Path).Endpoints.Keys, HostJournal.LoadView(Journal).Endpoints.Keys);
        Assert.True(JournalCheck.Run(Journal).IsSound);
    }

    [Fact]
    public void Registry_export_excludes_host_events()
    {
        Assert.Equal((0, ""), Run("export", "--registry", ExportPath, "--data", _source.Directory));
        Assert.Equal((0, ""), Run("import", ExportPath, "--data", TargetDirectory));
        Assert.Equal([NetworkId, "registry"], SqliteJournalFile.PersistenceIds(Journal).Select(i => i.PersistenceId));
        Assert.Equal(
            Events(_source.Path)
                .Where(e =>
                    e.StartsWith("registry", StringComparison.Ordinal)
                    || e.StartsWith("network-", StringComparison.Ordinal)
                ),
            Events(Journal)
        );
    }

    /// <summary>
    /// Covers moving a registry back from a database to the journal that still holds its earlier events.
    /// </summary>
    [Fact]
    public void Import_is_idempotent_appends_newer_events_and_rejects_an_older_export()
    {
        Run("export", ExportPath, "--data", _source.Directory);
        Run("import", ExportPath, "--data", TargetDirectory);
        var before = Events(Journal);
        Assert.Equal((0, ""), Run("import", ExportPath, "--data", TargetDirectory));
        Assert.Equal(before, Events(Journal));

        using var other = new JournalFile(CreateEvents(4));
        var newerExport = Path.Combine(_folder, "late.jsonl");
        Run("export", newerExport, "--data", other.Directory);
        Assert.Equal((0, ""), Run("import", newerExport, "--data", TargetDirectory));
        Assert.Equal(Events(other.Path), Events(Journal));

        var (code, error) = Run("import", ExportPath, "--data", TargetDirectory);
        Assert.Equal(1, code);
        Assert.Contains("Nothing was changed.", error, StringComparison.Ordinal);
        Assert.Equal(Events(other.Path), Events(Journal));
    }

    [Fact]
    public void Export_ends_with_the_checksum_that_earlier_versions_compute()
    {
        Run("export", ExportPath, "--data", _source.Directory);
        var lines = File.ReadAllLines(ExportPath);
        var hash = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', lines[..^1]))));
        Assert.Equal($$"""{"events":{{lines.Length - 2}},"sha256":"{{hash}}"}""", lines[^1]);

        File.WriteAllText(ExportPath, string.Join("\r\n", lines), Encoding.UTF8);
        Assert.Equal((0, ""), Run("import", ExportPath, "--data", TargetDirectory));
    }

    [Theory]
    [InlineData("cut")]
    [InlineData("edited")]
    [InlineData("foreign")]
    [InlineData("extended")]
    [InlineData("incomplete event")]
    public void Damaged_export_is_rejected_before_anything_is_written(string damage)
    {
        Run("export", ExportPath, "--data", _source.Directory);
        var lines = File.ReadAllLines(ExportPath);
        File.WriteAllLines(
            ExportPath,
            damage switch
            {
                "cut" => lines[..^2],
                "edited" => [.. lines.Select(l => l.Replace("\"nr\":2", "\"nr\":3", StringComparison.Ordinal))],
                "extended" => [.. lines, lines[1]],
                "incomplete event" => [lines[0], """{"id":"host"}""", .. lines[1..]],
                _ => ["hello"],
            }
        );

        var (code, error) = Run("import", ExportPath, "--data", TargetDirectory);

        Assert.Equal(1, code);
        Assert.Contains(ExportPath, error, StringComparison.Ordinal);
        Assert.False(File.Exists(Journal) && SqliteJournalFile.PersistenceIds(Journal).Count > 0);
    }

    [Fact]
    public void Export_refuses_an_existing_target_file_and_unreadable_events()
    {
        File.WriteAllText(ExportPath, "mine");
        Assert.Contains(
            "exists",
            Run("export", ExportPath, "--data", _source.Directory).Error,
            StringComparison.Ordinal
        );
        Assert.Equal("mine", File.ReadAllText(ExportPath));
        File.Delete(ExportPath);

        _source.AddRow("registry", "HostRegistered", [1]);
        Assert.Contains(
            "registry #",
            Run("export", ExportPath, "--data", _source.Directory).Error,
            StringComparison.Ordinal
        );
        Assert.False(File.Exists(ExportPath));
    }

    private static (int Code, string Error) Run(params string[] args)
    {
        var error = new StringWriter();
        return (JournalCommand.Run(args, TextWriter.Null, error), error.ToString());
    }

    private static IEnumerable<string> Events(string path) =>
        JournalReader
            .Read(path)
            .Select(e =>
                $"{e.Row.PersistenceId} {e.Row.SequenceNr:000} {e.Row.Manifest} {Convert.ToHexString(e.Row.Payload)}"
            )
            .Order(StringComparer.Ordinal)
            .ToList();
}

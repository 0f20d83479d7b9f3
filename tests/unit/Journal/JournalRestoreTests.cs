using System.Text.Json;
using IpvlanActors.Daemon.Cli;
using IpvlanActors.Daemon.Machine;
using IpvlanActors.Journal;
using IpvlanActors.Sqlite;
using IpvlanActors.Tests.Unit.Runtime;
using Microsoft.Data.Sqlite;
using Xunit;

namespace IpvlanActors.Tests.Unit.Journal;

public sealed class JournalRestoreTests : IAsyncLifetime
{
    private readonly TestHost _host = new();
    private string _backup = "";

    private string Data => Path.GetDirectoryName(_host.Journal)!;

    /// <summary>Starts a node and adds two endpoints, taking a backup after the first.</summary>
    public async Task InitializeAsync()
    {
        var node = await Start();
        await node.Create("web", "10.1.0.0/16", ("parent", "eth0"));
        await node.Join("web", _host.Container("c1"));
        _backup = _host.Backup();
        await node.Join("web", _host.Container("c2"));
    }

    public Task DisposeAsync() => _host.DisposeAsync().AsTask();

    [Fact]
    public async Task Journal_file_is_complete_after_a_stop_even_if_another_connection_is_open()
    {
        await using var reader = new SqliteConnection($"Data Source={_host.Journal};Mode=ReadOnly;Pooling=false");
        await reader.OpenAsync();
        await using var query = new SqliteCommand("SELECT COUNT(*) FROM event_journal", reader);
        await query.ExecuteScalarAsync();
        await _host.Stop();
        Assert.Equal(2, CountEndpointsWithoutWal(_host.Journal));
    }

    [Fact]
    public async Task Restore_saves_the_replaced_journal_including_events_in_its_write_ahead_log()
    {
        var crashed = Directory.CreateDirectory(Path.Combine(Data, "crashed")).FullName;
        var journal = Path.Combine(crashed, "journal.db");
        File.Copy(_host.Journal, journal);
        File.Copy(_host.Journal + "-wal", journal + "-wal");
        await _host.Stop();
        Assert.Equal(0, CountEndpointsWithoutWal(journal));

        var previous = Restore(_backup, crashed);

        Assert.Single(HostJournal.LoadView(journal).Endpoints);
        Assert.Equal(2, CountEndpointsWithoutWal(previous));
    }

    [Fact]
    public async Task Address_allocation_is_suspended_after_a_restore_even_if_the_backup_is_up_to_date()
    {
        _host.IsRegistryUnreachable = true;
        Assert.False((await Start()).Context.ReadModels.IsFenced);
        await _host.Stop();
        var copy = Path.Combine(Data, "copy.db");
        File.Copy(_host.Journal, copy);

        Restore(copy, Data);

        Assert.NotEqual(SqliteJournalFile.GetBackupId(copy), SqliteJournalFile.GetBackupId(_host.Journal));
        Assert.True((await Start()).Context.ReadModels.IsFenced);
    }

    [Fact]
    public async Task Restore_is_undone_by_restoring_the_previous_journal()
    {
        await _host.Stop();
        var previous = Restore(_backup, Data);
        Assert.NotEqual(previous, Restore(previous, Data));
        Assert.Equal(2, CountEndpointsWithoutWal(_host.Journal));
    }

    [Fact]
    public async Task Restore_replaces_a_damaged_journal_and_saves_the_damaged_file_unchanged()
    {
        await _host.Stop();
        var garbage = new string('x', 10_000);
        await File.WriteAllTextAsync(_host.Journal, garbage);
        Assert.Equal(garbage, await File.ReadAllTextAsync(Restore(_backup, Data)));
        Assert.Equal(1, CountEndpointsWithoutWal(_host.Journal));
    }

    [Fact]
    public void Restore_creates_a_missing_data_directory()
    {
        Assert.Empty(Restore(_backup, Path.Combine(Data, "new")));
        Assert.Equal(1, CountEndpointsWithoutWal(Path.Combine(Data, "new", "journal.db")));
    }

    [Fact]
    public void Restore_is_refused_while_the_node_runs() => AssertRefused(_backup, "systemctl stop ipvland");

    [Fact]
    public async Task Unusable_backup_is_refused_and_changes_nothing()
    {
        await _host.Stop();
        var bytes = await File.ReadAllBytesAsync(_backup);
        foreach (var content in new[] { [], bytes[..(bytes.Length / 2)], bytes[100..] })
        {
            await File.WriteAllBytesAsync(_backup, content);
            AssertRefused(_backup, $"{_backup} is not a usable backup");
        }

        using var empty = new JournalFile([]);
        AssertRefused(empty.Path, "is not a usable backup");
        AssertRefused(_backup + ".missing", $"Journal {_backup}.missing not found");
        AssertRefused(_host.Journal, "is the journal itself");
    }

    private async Task<TestNode> Start()
    {
        await _host.Stop();
        _host.Identity = JournalIdentity.Read(_host.Journal);
        return await _host.Start();
    }

    private void AssertRefused(string backup, string reason)
    {
        using var error = new StringWriter();
        Assert.Equal(1, JournalCommand.Run(["restore", backup, "--data", Data], TextWriter.Null, error));
        Assert.Contains(reason, error.ToString(), StringComparison.Ordinal);
        Assert.Equal(_host.Identity, JournalIdentity.Read(_host.Journal));
        Assert.Equal(2, HostJournal.LoadView(_host.Journal).Endpoints.Count);
        Assert.Empty(Directory.GetFiles(Data, "*restor*"));
    }

    /// <returns>The path where the replaced journal was saved.</returns>
    private static string Restore(string backup, string data)
    {
        using var output = new StringWriter();
        var code = JournalCommand.Run(["restore", backup, "--data", data, "--format", "json"], output, output);
        Assert.True(code == 0, output.ToString());
        using var result = JsonDocument.Parse(output.ToString());
        return result.RootElement.GetProperty("previous").GetString()!;
    }

    private int CountEndpointsWithoutWal(string journal)
    {
        var copy = Path.Combine(Data, $"{Guid.NewGuid():N}.db");
        File.Copy(journal, copy);
        return HostJournal.LoadView(copy).Endpoints.Count;
    }
}

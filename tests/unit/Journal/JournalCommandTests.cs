using System.Text.Json;
using IpvlanActors.Daemon.Cli;
using Xunit;
using static IpvlanActors.Tests.Unit.Journal.SampleJournal;

namespace IpvlanActors.Tests.Unit.Journal;

public sealed class JournalCommandTests : IDisposable
{
    private readonly JournalFile _file = new(CreateEvents(2));

    public void Dispose() => _file.Dispose();

    [Fact]
    public void Ls_lists_every_persistence_ID_with_its_display_name()
    {
        var (code, output, _) = Run("ls");
        Assert.Equal(0, code);
        Assert.Matches($"{EndpointStreamId(1)} +2 +2  2027-01-15 08:00:00.123Z  web-1", output);
        Assert.Equal(7, output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Length);
    }

    [Fact]
    public void Ls_by_container_lists_its_address_and_endpoint_events()
    {
        var (code, output, _) = Run("ls", "--by", "EB-1");
        Assert.Equal(0, code);
        Assert.Matches(
            $"^.* AddressAllocated: .*\n.*{EndpointStreamId(1)} 1 .*\n.*{EndpointStreamId(1)} 2 .*\n$",
            output
        );
    }

    [Fact]
    public void Show_prints_one_line_per_event_from_the_requested_sequence_number()
    {
        var (code, output, _) = Run("show", "endpoint-00000002", "--from", "2");
        Assert.Equal(0, code);
        Assert.Equal(EndpointStreamId(1), output.Split('\n')[0]);
        Assert.EndsWith(
            "     2  EndpointJoined      interface eth0 in /run/netns/web-1 (inode 4026531841, kernel "
                + "boot boot-1) [requested by unknown]",
            output.Split('\n')[1],
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void Replay_prints_the_state_at_a_sequence_number()
    {
        var (code, output, _) = Run("replay", "host", "--to", "1");
        Assert.Equal(0, code);
        Assert.StartsWith("host after event 1 of 2\n{", output, StringComparison.Ordinal);
        Assert.Contains("\"incarnation\": 0", output, StringComparison.Ordinal);
    }

    /// <summary>Programs that parse the replay output may depend on the JSON field name "resting".</summary>
    [Theory]
    [InlineData("network-c0")]
    [InlineData("host-")]
    public void Replay_JSON_keeps_the_field_name_resting_for_backward_compatibility(string id)
    {
        var (code, output, _) = Run("replay", id);
        Assert.Equal(0, code);
        Assert.Contains("\"resting\": ", output, StringComparison.Ordinal);
    }

    [Fact]
    public void Verify_lists_its_checks_and_exits_with_1_on_a_problem()
    {
        var (code, output, _) = Run("verify");
        Assert.Equal(0, code);
        Assert.EndsWith("No problems found.\n", output, StringComparison.Ordinal);
        Assert.StartsWith("ok       SQLite integrity_check: ok\n", output, StringComparison.Ordinal);

        _file.AddRow("host", "HostStarted", [1]);
        (code, output, _) = Run("verify");
        Assert.Equal(1, code);
        Assert.Contains("PROBLEM  every event can be read", output, StringComparison.Ordinal);
        Assert.Contains("host #3: ", output, StringComparison.Ordinal);
    }

    [Fact]
    public void Backup_creates_a_complete_copy_and_never_overwrites()
    {
        var copy = Path.Combine(_file.Directory, "copy.db");
        var (code, output, _) = Run("backup", copy);
        Assert.Equal(0, code);
        Assert.Contains("15 events", output, StringComparison.Ordinal);
        Assert.True(File.Exists(copy));

        (code, _, var error) = Run("backup", copy);
        Assert.Equal(1, code);
        Assert.Contains("exists", error, StringComparison.Ordinal);
        Assert.StartsWith(
            "ipvland journal: backup directory /nonexistent not found. Create it first, or use /",
            Run("backup", "/nonexistent/copy.db").Error,
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData("ls")]
    [InlineData("show", "host")]
    [InlineData("show", "registry")]
    [InlineData("replay", "registry")]
    [InlineData("replay", "network-c0")]
    [InlineData("replay", "host-")]
    [InlineData("replay", "endpoint-00000001")]
    [InlineData("verify")]
    public void Subcommands_support_JSON_output(params string[] args)
    {
        var (code, output, _) = Run([.. args, "--format", "json"]);
        Assert.Equal(0, code);
        using var parsed = JsonDocument.Parse(output);
        Assert.NotEqual(JsonValueKind.Undefined, parsed.RootElement.ValueKind);
    }

    [Theory]
    [InlineData("'endpoint-' is ambiguous: it matches 2 persistence IDs", "show", "endpoint-")]
    [InlineData("no persistence ID, network or endpoint matches 'x'", "replay", "x")]
    [InlineData("journal export --config FILE", "show", "network-5f")]
    public void Invalid_persistence_ID_is_rejected(string expectedError, params string[] args)
    {
        var (code, output, error) = Run(args);
        Assert.Equal(1, code);
        Assert.Empty(output);
        Assert.Contains(expectedError, error, StringComparison.Ordinal);
    }

    [Fact]
    public void Missing_journal_produces_a_one_line_error()
    {
        foreach (var args in new string[][] { ["ls"], ["show", "host"], ["verify"], ["backup", "/tmp/never.db"] })
        {
            var error = new StringWriter();
            Assert.Equal(1, JournalCommand.Run([.. args, "--data", "/nonexistent"], TextWriter.Null, error));
            Assert.Equal("ipvland journal: Journal /nonexistent/journal.db not found.\n", error.ToString());
        }
    }

    [Theory]
    [InlineData]
    [InlineData("show")]
    [InlineData("show", "host", "--from", "x")]
    [InlineData("prune")]
    [InlineData("ls", "--format", "xml")]
    public void Invalid_arguments_are_a_usage_error(params string[] args)
    {
        var (code, output, error) = Run(args);
        Assert.Equal(2, code);
        Assert.Empty(output);
        Assert.Contains("--help", error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("--help")]
    [InlineData("show", "--help")]
    public void Help_has_an_example(params string[] args)
    {
        var (code, output, _) = Run(args);
        Assert.Equal(0, code);
        Assert.Contains("Example: ipvland journal show", output, StringComparison.Ordinal);
    }

    private (int Code, string Output, string Error) Run(params string[] args)
    {
        var (output, error) = (new StringWriter(), new StringWriter());
        var code = JournalCommand.Run([.. args, "--data", _file.Directory], output, error);
        return (code, output.ToString(), error.ToString());
    }
}

using System.Diagnostics;
using Xunit;

namespace IpvlanActors.Tests.Unit.Daemon;

/// <summary>ipvland as a process of its own.</summary>
public class ProgramTests
{
    [Theory]
    [InlineData("--bogus")]
    [InlineData("uninstall --bogus")]
    [InlineData("doctor --format xml")]
    [InlineData("journal --bogus")]
    public async Task Wrong_words_are_usage(string line) => Assert.Equal(2, (await Run(line)).Code);

    [Theory]
    [InlineData("journal ls --data /nowhere/a\u202e\eb")]
    [InlineData("doctor --a\u202e\eb")]
    public async Task Control_characters_in_messages_are_escaped(string line) =>
        Assert.Contains(@"a\u202E\u001Bb", (await Run(line)).Error, StringComparison.Ordinal);

    [Fact]
    public async Task Help_is_no_error() => Assert.Equal(0, (await Run("uninstall --help")).Code);

    [Theory]
    [InlineData("certs --help", "ipvland certs <NAME>")]
    [InlineData("journal replay --help", "--to <N>           The last event")]
    public async Task Help_is_about_what_can_be_typed(string line, string text)
    {
        var help = (await Run(line)).Output;
        Assert.Contains(text, help, StringComparison.Ordinal);
        Assert.DoesNotContain($"{long.MaxValue}", help, StringComparison.Ordinal);
    }

    /// <summary>Where the sources are not under git nobody knows the commit.</summary>
    [Fact]
    public async Task The_version_has_the_commit() =>
        Assert.Matches(@"^0\.\d+\.\d+(\+[0-9a-f]{12})?\n$", (await Run("--version")).Output);

    [Fact]
    public async Task The_journal_is_looked_for_where_the_configuration_has_it()
    {
        Assert.Equal(
            (1, "", "ipvland journal: There is no journal /nowhere/at/all/journal.db.\n"),
            await Run("journal ls", data: "/nowhere/at/all")
        );
        Assert.Equal(
            (1, "", "ipvland journal: There is no journal /nowhere/else/journal.db.\n"),
            await Run("journal ls --data /nowhere/else", data: "/nowhere/at/all")
        );
    }

    private static async Task<(int Code, string Output, string Error)> Run(string line, string? data = null)
    {
        var start = new ProcessStartInfo(Path.Combine(AppContext.BaseDirectory, "ipvland"), line)
        {
            RedirectStandardError = true,
            RedirectStandardOutput = true,
        };
        if (data is not null)
            start.Environment["IPVLAND_DATA"] = data;
        using var run = Process.Start(start)!;
        var output = run.StandardOutput.ReadToEndAsync();
        var error = await run.StandardError.ReadToEndAsync();
        await run.WaitForExitAsync();
        return (run.ExitCode, await output, error);
    }
}

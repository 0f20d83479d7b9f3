using System.Diagnostics;
using Xunit;

namespace IpvlanActors.Tests.Unit.Daemon;

/// <summary>Runs ipvland as a separate process.</summary>
[Trait("run", "ci")]
public class ProgramTests
{
    [Theory]
    [InlineData("--bogus")]
    [InlineData("uninstall --bogus")]
    [InlineData("doctor --format xml")]
    [InlineData("journal --bogus")]
    public async Task Invalid_arguments_are_a_usage_error(string line) => Assert.Equal(2, (await Run(line)).Code);

    [Theory]
    [InlineData("journal ls --data /nowhere/a\u202e\eb")]
    [InlineData("doctor --a\u202e\eb")]
    public async Task Control_characters_in_messages_are_escaped(string line) =>
        Assert.Contains(@"a\u202E\u001Bb", (await Run(line)).Error, StringComparison.Ordinal);

    [Fact]
    public async Task Help_exits_successfully() => Assert.Equal(0, (await Run("uninstall --help")).Code);

    [Theory]
    [InlineData("certs --help", "ipvland certs <NAME>")]
    [InlineData("journal replay --help", "--to <N>           Last event")]
    public async Task Help_describes_the_syntax_without_internal_default_values(string line, string text)
    {
        var help = (await Run(line)).Output;
        Assert.Contains(text, help, StringComparison.Ordinal);
        Assert.DoesNotContain($"{long.MaxValue}", help, StringComparison.Ordinal);
    }

    /// <summary>A build outside a git checkout has no commit hash in its version.</summary>
    [Fact]
    public async Task Version_includes_the_commit_when_available() =>
        Assert.Matches(@"^\d+\.\d+\.\d+(\+[0-9a-f]{12})?\n$", (await Run("--version")).Output);

    [Fact]
    public async Task Journal_command_uses_the_configured_data_directory()
    {
        Assert.Equal(
            (1, "", "ipvland journal: Journal /nowhere/at/all/journal.db not found.\n"),
            await Run("journal ls", data: "/nowhere/at/all")
        );
        Assert.Equal(
            (1, "", "ipvland journal: Journal /nowhere/else/journal.db not found.\n"),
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

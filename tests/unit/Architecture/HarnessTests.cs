using System.Diagnostics;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Architecture;

/// <summary>Tests how <c>tests/run</c> counts results, prints them and resumes, with trivial phases.</summary>
public sealed class HarnessTests : IDisposable
{
    private const string Harness = """
        set -euo pipefail
        . "$0/host/setup.sh"; . "$0/tests/harness/results.sh"; . "$0/tests/harness/progress.sh"
        . "$0/tests/harness/resume.sh"
        MODE=full PHASES=(one:none two:faults three:shipped) RESULTS=out/$(describe_source)
        build_faults() { echo "ran faults"; }
        build_shipped() { echo "ran shipped"; }
        phase_one() { echo "ran one"; run_suite one 1 single_test true; }
        phase_two() { echo "ran two"; run_suite two 1 single_test test -e out/fixed; }
        phase_three() { echo "ran three"; run_suite three 1 single_test true; }
        check_phase_names "$@"
        run_phases "$@"
        print_summary
        """;

    private const string Commit = "git -c user.name=test -c user.email=test@example.org commit -qam change";

    private readonly string _folder = Directory.CreateTempSubdirectory("ipvland-full-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task Run_repeats_only_failed_and_named_phases_until_the_source_changes()
    {
        await Run($"git init -q; echo out > .gitignore; git add .; {Commit}");
        Assert.Equal((1, "one faults two shipped three", "2 passed, 1 failed, 0 skipped"), await Run(Harness));

        await Run("touch out/fixed");
        Assert.Equal((0, "faults two", "3 passed, 0 failed, 0 skipped"), await Run(Harness));
        Assert.Equal((0, "shipped three", "1 passed, 0 failed, 0 skipped"), await Run(Harness, "three"));
        Assert.Equal((1, "", ""), await Run(Harness, "four"));

        foreach (var change in (string[])["echo a > file", "echo b > file", $"git add .; {Commit}"])
        {
            await Run(change);
            Assert.Equal("one faults two shipped three", (await Run(Harness)).Steps);
        }
    }

    [Fact]
    public async Task Run_needs_no_HOME_variable() =>
        Assert.Equal(0, (await Run("env -u HOME -u XDG_CACHE_HOME \"$0/tests/run\" jobs")).Code);

    [Theory]
    [InlineData("exit 0", 0)]
    [InlineData("exit 3", 1)]
    [InlineData("kill -TERM $$", 1)]
    public async Task Background_job_keeps_its_result_after_bash_has_forgotten_it(string ending, int failures)
    {
        // A bare 'wait' discards the saved exit codes, as the reuse of a process ID does.
        const string script = """
            set -euo pipefail
            . "$0/host/setup.sh"; . "$0/tests/harness/results.sh"; . "$0/tests/harness/progress.sh"
            start_job early sh -c "echo 1 passed, 0 failed, 0 skipped; $1"
            wait
            collect_suite early
            print_summary
            """;

        Assert.Equal((failures, "", $"1 passed, {failures} failed, 0 skipped"), await Run(script, ending));
    }

    [Theory]
    [InlineData("", "dnsmasq not found", 0)]
    [InlineData("1", "dnsmasq not found", 1)]
    [InlineData("1", "needs a kernel with NAT", 0)]
    public async Task Skip_fails_a_strict_tier_unless_the_machine_cannot_run_the_test(
        string isStrict,
        string reason,
        int failures
    )
    {
        const string script = """
            set -euo pipefail
            . "$0/host/setup.sh"; . "$0/tests/harness/results.sh"; . "$0/tests/harness/progress.sh"
            SKIPS_FAIL=$1
            run_suite one 1 printf '%s\n' "SKIPPED Example: $2" "1 passed, 0 failed, 1 skipped"
            print_summary
            """;

        Assert.Equal((failures, "", $"1 passed, {failures} failed, 1 skipped"), await Run(script, isStrict, reason));
    }

    [Fact]
    public async Task Tier_names_its_running_phase_and_prints_only_the_log_of_a_failure()
    {
        const string script = """
            set -euo pipefail
            . "$0/host/setup.sh"; . "$0/tests/harness/results.sh"; . "$0/tests/harness/progress.sh"
            exec 3>&1 > printed
            MODE=ci PROGRESS_SECONDS=1
            start_progress
            run_suite good 1 single_test timeout 60 sh -c 'echo ran good; until grep -q "running: good" printed; do
              sleep 0.1; done'
            run_suite bad 1 single_test sh -c 'echo ran bad; false'
            print_summary || true
            cat printed >&3
            """;

        Assert.Equal((0, "bad", "1 passed, 1 failed, 0 skipped"), await Run(script));
        Assert.Contains("ran good", await File.ReadAllLinesAsync(Path.Combine(_folder, "out/logs/good.log")));
    }

    private async Task<(int Code, string Steps, string LastLine)> Run(string script, params string[] arguments)
    {
        var start = new ProcessStartInfo("bash", ["-c", script, Repository.Root, .. arguments])
        {
            WorkingDirectory = _folder,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        using var process = Process.Start(start)!;
        var lines = (await process.StandardOutput.ReadToEndAsync()).TrimEnd().Split('\n');
        await process.WaitForExitAsync();
        var steps = lines.Where(line => line.StartsWith("ran ", StringComparison.Ordinal)).Select(line => line[4..]);
        return (process.ExitCode, string.Join(' ', steps), lines[^1]);
    }
}

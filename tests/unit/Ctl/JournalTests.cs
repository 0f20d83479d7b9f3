extern alias ctl;
using System.Diagnostics;
using System.Runtime.Versioning;
using ctl::IpvlanActors.Ctl.Node;
using IpvlanActors.Api;
using Xunit;

namespace IpvlanActors.Tests.Unit.Ctl;

/// <summary>
/// Tests the commands that ipvlanctl delegates by locating and executing ipvland: <c>journal</c>, <c>uninstall</c> and,
/// when no daemon responds, <c>doctor</c>.
/// </summary>
public sealed class JournalTests : IDisposable
{
    private readonly string _home = Directory.CreateTempSubdirectory("ctl-").FullName;

    public void Dispose() => Directory.Delete(_home, recursive: true);

    [Theory]
    [InlineData("journal ls", "journal ls")]
    [InlineData("--format json --socket /s journal show pool-1 --from=3", "journal show --format json pool-1 --from 3")]
    [InlineData("journal --data /d replay pool-1 --to 9", "journal replay --data /d pool-1 --to 9")]
    [InlineData("journal verify --data=/d --socket=/s", "journal verify --data /d")]
    [InlineData("uninstall --dry-run --data /d --socket /s", "uninstall --dry-run true --data /d")]
    [InlineData("doctor --format json --data /d", "doctor --format json --data /d")]
    [InlineData("journal backup /tmp/copy --some-day x", "journal backup /tmp/copy --some-day x")]
    public async Task Arguments_are_forwarded_without_the_socket_option(string line, string expectedArgs)
    {
        await File.WriteAllTextAsync(Path.Combine(_home, "ipvland"), "");
        (string Program, string Words) executed = default;

        var result = await Tool.Run(Tool.SplitArguments(line), "/nowhere", environment =>
            environment with
            {
                BinaryDirectory = _home,
                Exec = (program, args) =>
                {
                    executed = (program, string.Join(' ', args));
                    return 0;
                },
            }
        );

        Assert.Equal(new CtlRunResult(0, "", ""), result);
        Assert.Equal((Path.Combine(_home, "ipvland"), expectedArgs), executed);
    }

    [Theory]
    [InlineData("journal backup b.db", "journal backup --data /srv/second b.db")]
    [InlineData("journal verify", "journal verify --data /srv/second")]
    [InlineData("journal backup b.db --data=/d", "journal backup b.db --data /d")]
    public async Task Data_directory_defaults_to_that_of_the_running_daemon(string line, string expected)
    {
        await File.WriteAllTextAsync(Path.Combine(_home, "ipvland"), "");
        await using var node = await FakeNode.Start();
        var status = new NodeStatus("h1", "1f", 1, "ready", [], 0, 0, 0, 1, "/srv/second", default, 1);
        node.On("GET /v1/status", status, c => c.NodeStatus);
        var actual = "";

        await Tool.Run(Tool.SplitArguments($"--socket {node.Socket} {line}"), null, a =>
            a with
            {
                BinaryDirectory = _home,
                Exec = Exec,
            }
        );

        Assert.Equal(expected, actual);

        int Exec(string program, IReadOnlyList<string> args)
        {
            actual = string.Join(' ', args);
            return 0;
        }
    }

    [Theory]
    [InlineData("backup")]
    [InlineData("restore")]
    public async Task Backup_and_restore_require_the_data_option_when_the_node_is_unreachable(string command)
    {
        var result = await Tool.Run($"--socket {_home}/missing.sock journal {command} b.db");
        Assert.Equal(3, result.Code);
        Assert.Contains("--data DIR", result.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Missing_daemon_binary_error_lists_the_locations_searched()
    {
        var result = await Tool.Run(["journal", "ls"], null, environment =>
            environment with
            {
                BinaryDirectory = _home,
            }
        );

        Assert.Equal((1, ""), (result.Code, result.Out));
        Assert.StartsWith(
            $"ipvlanctl: this command requires ipvland, which was not found in {_home} or PATH",
            result.Error,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Doctor_exits_as_unreachable_without_a_node_or_daemon_binary() =>
        Assert.Equal(
            3,
            (await Tool.Run(["doctor"], "/nowhere", environment => environment with { BinaryDirectory = _home })).Code
        );

    [Fact]
    public async Task Non_executable_daemon_binary_is_reported()
    {
        await File.WriteAllTextAsync(Path.Combine(_home, "ipvland"), "not executable");

        var result = await Tool.Run(["journal", "ls"], null, environment =>
            environment with
            {
                BinaryDirectory = _home,
                Exec = DaemonProgram.Exec,
            }
        );

        Assert.Equal(new CtlRunResult(1, "", $"ipvlanctl: {_home}/ipvland: Permission denied [no-ipvland]\n"), result);
    }

    [Fact]
    public void Daemon_next_to_ipvlanctl_takes_precedence_over_PATH()
    {
        var other = Directory.CreateDirectory(Path.Combine(_home, "other")).FullName;
        File.WriteAllText(Path.Combine(other, "ipvland"), "");

        Assert.Equal($"{other}/ipvland", DaemonProgram.Find(_home, $"/nowhere::{other}"));
        File.WriteAllText(Path.Combine(_home, "ipvland"), "");
        Assert.Equal($"{_home}/ipvland", DaemonProgram.Find(_home, other));
        Assert.Null(DaemonProgram.Find("/nowhere", null));
    }

    [Fact]
    [SupportedOSPlatform("linux")]
    public async Task Daemon_streams_and_exit_code_are_passed_through()
    {
        foreach (
            var file in (string[])
                [
                    "ipvlanctl",
                    "ipvlanctl.dll",
                    "ipvlanctl.deps.json",
                    "ipvlanctl.runtimeconfig.json",
                    "System.CommandLine.dll",
                    "IpvlanActors.Api.dll",
                    "IpvlanActors.Domain.dll",
                ]
        )
        {
            File.Copy(Path.Combine(AppContext.BaseDirectory, file), Path.Combine(_home, file));
        }

        var daemon = Path.Combine(_home, "ipvland");
        await File.WriteAllTextAsync(daemon, "#!/bin/sh\necho \"$@\"; cat; exit 7\n");
        File.SetUnixFileMode(daemon, UnixFileMode.UserRead | UnixFileMode.UserExecute);

        using var run = Process.Start(
            new ProcessStartInfo(Path.Combine(_home, "ipvlanctl"), "journal show pool-1")
            {
                RedirectStandardInput = true,
                RedirectStandardOutput = true,
            }
        )!;
        await run.StandardInput.WriteAsync("typed");
        run.StandardInput.Close();
        var output = await run.StandardOutput.ReadToEndAsync();
        await run.WaitForExitAsync();

        Assert.Equal((7, "journal show pool-1\ntyped"), (run.ExitCode, output));
    }
}

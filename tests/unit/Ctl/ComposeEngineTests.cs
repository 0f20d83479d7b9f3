using System.Diagnostics;
using Xunit;

namespace IpvlanActors.Tests.Unit.Ctl;

/// <summary>Runs <c>ipvlanctl compose</c> with a script in place of <c>docker</c>.</summary>
public sealed class ComposeEngineTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("ipvland-engine-").FullName;

    [Theory]
    [InlineData(1, 1, "Install Docker's Compose plugin")]
    [InlineData(0, 125, "Docker's own error")]
    public async Task Failure_names_a_missing_plugin_and_otherwise_comes_from_Docker(
        int versionCode,
        int expectedCode,
        string expected
    )
    {
        var docker = Path.Combine(_folder, "docker");
        await File.WriteAllTextAsync(
            docker,
            $"#!/bin/sh\n[ \"$2\" != version ] || exit {versionCode}\necho \"Docker's own error\" >&2\nexit 125\n"
        );
        File.SetUnixFileMode(docker, UnixFileMode.UserRead | UnixFileMode.UserExecute);
        string[] arguments = ["--socket", Path.Combine(_folder, "api.sock"), "compose", "-p", "shop", "up"];
        var start = new ProcessStartInfo(Path.Combine(AppContext.BaseDirectory, "ipvlanctl"), arguments)
        {
            RedirectStandardError = true,
            Environment = { ["PATH"] = _folder },
        };

        using var process = Process.Start(start)!;
        var errors = await process.StandardError.ReadToEndAsync();
        await process.WaitForExitAsync();

        Assert.Contains(expected, errors, StringComparison.Ordinal);
        Assert.Equal(expectedCode, process.ExitCode);
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);
}

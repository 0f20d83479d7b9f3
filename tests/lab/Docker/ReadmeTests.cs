using System.Text.RegularExpressions;
using IpvlanActors.Tests.Lab.Nat;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Docker;

/// <summary>Runs the README's examples verbatim and in order, in one shell on a new host with Docker.</summary>
[Trait("run", "first")]
public sealed partial class ReadmeTests
{
    [DockerFact]
    public async Task Readme_examples_work_from_top_to_bottom_and_leave_nothing_behind()
    {
        var readme = await File.ReadAllTextAsync(Path.Combine(Machine.Repository, "README.md"));
        var lines = CodeBlock().Matches(readme).SelectMany(m => m.Groups[1].Value.Split('\n')).ToList();

        await using var underlay = await Underlay.Create(("host", ["192.168.1.250/24"]));
        await underlay.AddRouter((null, "192.168.1.1/24"));
        await using var docker = new Dockerd(underlay.Hosts[0]);
        await using var host = LabHost.On(
            underlay.Hosts[0],
            new("h1") { Docker = $"enabled = on, api = \"{docker.Socket}\"" }
        );
        await host.CaptureBaseline();
        await host.Daemon.Start();
        await docker.Start();

        // The Compose example keeps running on the same interface, which it finds although there is no default route.
        var hasNat = NatFactAttribute.SkipReason is null;
        if (hasNat)
        {
            await File.WriteAllTextAsync(docker.ComposeFile, GetComposeFile(readme));
            await docker.RunCompose("up -d");
        }

        var script = $"""
            export PATH="{Machine.BinDirectory}:$PATH"
            export IPVLAND_SOCKET="{host.Daemon.Socket}" DOCKER_HOST="unix://{docker.Socket}"
            {string.Join('\n', lines)}
            """;
        var result = await Shell.Run(
            "nsenter",
            [$"--net={underlay.Hosts[0].Path}", "bash", "-exc", script],
            seconds: 60
        );

        Assert.True(result.ExitCode == 0, $"{result}\n{host.Daemon.LogTail()}");
        Assert.Contains("bytes from 192.168.1.1:", result.Out, StringComparison.Ordinal);
        Assert.Matches(@"(?s)192\.168\.1\.200/24 +joined.*192\.168\.1\.200 +h1 .* removed", result.Out);
        if (hasNat)
        {
            await docker.RunChecked("exec web ping -c 1 -W 5 db");
            await docker.RunChecked("exec web ping -c 1 -W 5 192.168.1.1");
            await docker.RunCompose("down --timeout 0");
        }

        Assert.Empty(await host.Ctl.Networks());
        await host.WaitForBaseline();
    }

    /// <summary>Returns the Compose example with idle containers that are named after their services.</summary>
    internal static string GetComposeFile(string readme) =>
        Image()
            .Replace(
                ComposeFile().Match(readme).Groups[1].Value,
                "$1: {container_name: $1, image: alpine, command: sleep 1d, stop_signal: KILL"
            );

    [GeneratedRegex("^```yaml\n(services:\n.*?)^```", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex ComposeFile();

    [GeneratedRegex(@"(\w+): \{image: \w+")]
    private static partial Regex Image();

    [GeneratedRegex("^```sh\n(.*?)\n```", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex CodeBlock();
}

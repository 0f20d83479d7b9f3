using System.Text.RegularExpressions;
using IpvlanActors.Tests.Lab.Nat;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Docker;

/// <summary>
/// Types the README's examples in order on three new hosts with Docker, and cleans up only at the end. Only the images,
/// the join token and the name of the Docker driver differ from the text.
/// </summary>
[Trait("run", "first")]
public sealed partial class ReadmeTests()
    : LabCluster(
        new(3)
        {
            Formation = Formation.None,
            Subnet = "192.168.1",
            Docker = new(),
            SkipReason = Machine.DockerSkipReason,
        }
    )
{
    private static readonly string Readme = File.ReadAllText(Path.Combine(Machine.Repository, "README.md"));

    /// <summary>The Compose example, with idle containers in place of its images.</summary>
    internal static string ComposeFile =>
        Image().Replace(GetBlocks("Three hosts", "yaml")[0], "image: alpine, command: sleep 1d, stop_signal: KILL");

    private static bool HasNat => NatFactAttribute.SkipReason is null;

    [DockerFact]
    public async Task Readme_examples_work_from_top_to_bottom_and_leave_nothing_behind()
    {
        var blocks = GetBlocks("Three hosts", "console");
        await TypeSession(blocks[0]);
        await WaitUntilSettled();
        if (HasNat)
        {
            await Task.WhenAll(Hosts.Select(h => File.WriteAllTextAsync(h.Docker!.ComposeFile, ComposeFile)));
            await TypeSession(blocks[1]);
        }

        var lan = await Type(H1, Assert.Single(GetBlocks("An address on your LAN", "sh")));
        Assert.Contains("bytes from 192.168.1.1:", lan, StringComparison.Ordinal);
        await TypeSession(Assert.Single(GetBlocks("An L3 network", "console")));
        await H1.Docker!.RunChecked("exec nas ping -c 1 -W 5 192.168.1.1");
        Assert.Matches(
            @"(?s)192\.168\.1\.200/24 +joined.*192\.168\.1\.200 +h1 .* removed",
            await Type(H1, Assert.Single(GetBlocks("Replay", "sh")))
        );

        // The project still works, on an interface that it has found although the hosts have no default route.
        if (HasNat)
        {
            foreach (var host in Hosts[1..])
                await Eventually.Holds(() => host.Docker!.RunChecked("exec shop-web-1 ping -c 1 -W 5 db"), 20, Hosts);
            await H1.Docker.RunChecked("exec shop-db-1 ping -c 1 -W 5 192.168.1.1");
        }

        foreach (var host in Hosts)
            await host.Docker!.Clear(GetDriver(host));
        if (HasNat)
            await Eventually.Holds(() => H1.Ctl.RunChecked("network rm shop_default"), 20, Hosts);
        await LabHost.Clear(Hosts);
    }

    /// <summary>Gives the hosts and the router the addresses that the README uses.</summary>
    protected override async Task Prepare()
    {
        foreach (var (index, host) in Hosts.Index())
            await Renumber(host, 11 + index);
        await AddRouter("192.168.1.1/24");
    }

    /// <summary>Returns the code blocks of one language in the section whose title starts with this text.</summary>
    private static List<string> GetBlocks(string title, string language) =>
        [
            .. CodeBlock()
                .Matches(Readme.Split("\n## ").Single(section => section.StartsWith(title, StringComparison.Ordinal)))
                .Where(block => block.Groups["language"].Value == language)
                .Select(block => block.Groups["text"].Value),
        ];

    /// <summary>Runs each command on the hosts in its prompt, and compares the output that the README shows.</summary>
    private async Task TypeSession(string block)
    {
        var token = "";
        foreach (var step in Step().Matches(block).Select(match => match.Groups))
        {
            var command = step["command"].Value.Replace("TOKEN", token, StringComparison.Ordinal);
            var hosts = step["host"].Value == "all" ? Hosts : [Hosts.Single(h => h.Name == step["host"].Value)];
            if (step["output"].Value is { Length: > 0 } expected)
            {
                await Eventually.Holds(
                    async () =>
                    {
                        var output = await Type(hosts.Single(), command);
                        Assert.True(Normalize(output) == Normalize(expected), $"{command} printed:\n{output}");
                    },
                    10,
                    Hosts
                );
                continue;
            }

            foreach (var host in hosts)
            {
                if (command.Contains(" ping ", StringComparison.Ordinal))
                    await Eventually.Holds(() => Type(host, command), 20, Hosts);
                else if (command.Contains(" join ", StringComparison.Ordinal))
                    await Enrol(command["ipvlanctl ".Length..], host);
                else if (Token().Match(await Type(host, command)) is { Success: true } printed)
                    token = printed.Value;
            }
        }
    }

    /// <summary>Runs commands in the directory of a host's Compose file, and returns their output.</summary>
    private async Task<string> Type(LabHost host, string commands)
    {
        var script = $"""
            export PATH="{Machine.BinDirectory}:$PATH" IPVLAND_SOCKET="{host.Daemon.Socket}"
            export {string.Join(' ', host.Docker!.PrepareClient(GetDriver(host)))}
            cd {Path.GetDirectoryName(host.Docker.ComposeFile)}
            {commands.Replace(" ipvland ", $" {GetDriver(host)} ", StringComparison.Ordinal)}
            """;
        var result = await Shell.Run("nsenter", [$"--net={host.Namespace.Path}", "bash", "-exc", script], seconds: 60);
        return result.ExitCode == 0 ? result.Out : throw new LabException($"{result}\n{host.Daemon.LogTail()}");
    }

    /// <summary>Removes the spacing, and the addresses and prefixes, which the hosts choose.</summary>
    private static string Normalize(string output) => Variable().Replace(output, "");

    [GeneratedRegex(@"\s+|10(\.\d+){3}(/\d+)?|fe80:\S+")]
    private static partial Regex Variable();

    [GeneratedRegex(@"^(?<host>\w+)\$ (?<command>(?:\\\n|.)+)\n(?<output>(?:(?!\w+\$ ).+\n)*)", RegexOptions.Multiline)]
    private static partial Regex Step();

    [GeneratedRegex(@"(?<=--token )\S+")]
    private static partial Regex Token();

    [GeneratedRegex(@"image: \w+")]
    private static partial Regex Image();

    [GeneratedRegex("^```(?<language>[a-z]+)\n(?<text>.*?)^```", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex CodeBlock();
}

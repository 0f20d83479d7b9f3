using System.Diagnostics;
using IpvlanActors.Api;
using IpvlanActors.Domain.Listings;
using Xunit;

namespace IpvlanActors.Tests.Unit.Ctl;

/// <summary>Tests completion of names fetched from the node, and the completion scripts in real shells.</summary>
[Trait("run", "ci")]
public sealed class CompletionTests : IAsyncLifetime
{
    private FakeNode _node = null!;

    public async Task InitializeAsync() =>
        _node = (await FakeNode.Start())
            .On(
                "GET /v1/networks",
                [
                    Network("web"),
                    Network("db_net") with
                    {
                        DisplayName = "shop",
                    },
                    Network("$(reboot)"),
                    Network("two words"),
                ],
                c => c.IReadOnlyListNetworkSummary
            )
            .On("GET /v1/endpoints", [Endpoint("c1"), Endpoint("c2") with { DisplayName = "app" }], c =>
                c.IReadOnlyListEndpointSummary
            )
            .On("GET /v1/journal", [new("host", 2, 2), new("network-2f", 1, 1)], c => c.IReadOnlyListJournalSummary)
            .On("GET /v1/cluster", new ClusterStatus("h1", "10.0.0.1:4053", [Member("h1"), Member("h2")]), c =>
                c.ClusterStatus
            );

    public async Task DisposeAsync() => await _node.DisposeAsync();

    [Theory]
    [InlineData("ipvlanctl network rm ", "db_net\nweb\n")]
    [InlineData("ipvlanctl network rm db_net w", "web\n")]
    [InlineData("ipvlanctl network inspect d", "db_net\n")]
    [InlineData("ipvlanctl endpoint leave ", "c1\nc2\n")]
    [InlineData("ipvlanctl endpoint rm ", "c1\nc2\n")]
    [InlineData("ipvlanctl endpoint inspect ", "app\nc1\nc2\n")]
    [InlineData("ipvlanctl endpoint ls --network ", "db_net\nshop\nweb\n")]
    [InlineData("ipvlanctl events --endpoint c", "c1\nc2\n")]
    [InlineData("ipvlanctl journal show n", "network-2f\n")]
    [InlineData("ipvlanctl cluster forget ", "h1\nh2\n")]
    [InlineData("ipvlanctl route ls --host h", "h1\nh2\n")]
    public async Task Completion_offers_names_from_the_node_except_those_unsafe_in_a_shell(string line, string words) =>
        Assert.Equal(
            words,
            string.Concat(
                (await Tool.Run(["complete", $"{line.Length}", line], _node.Socket, environment => environment))
                    .Out.Split('\n', StringSplitOptions.RemoveEmptyEntries)
                    .Where(w => w[0] != '-' && w != "/?")
                    .Select(w => w + "\n")
            )
        );

    [Fact]
    public async Task Completion_prints_nothing_when_the_node_is_down()
    {
        const string Line = "ipvlanctl network rm w";
        Assert.Equal(
            new CtlRunResult(0, "", ""),
            await Tool.Run(["complete", $"{Line.Length}", Line], "/nonexistent.sock", environment => environment)
        );
        const string Other = "ipvlanctl --socket /nonexistent.sock network rm w";
        Assert.Equal(
            new CtlRunResult(0, "", ""),
            await Tool.Run(["complete", $"{Other.Length}", Other], _node.Socket, environment => environment)
        );
    }

    /// <summary>
    /// Runs the generated script in a real shell against the real executable and checks the candidates.
    /// </summary>
    [Theory]
    [InlineData("netw", "network")]
    [InlineData("network rm ", "db_net web")]
    [InlineData("network rm db_net w", "web")]
    [InlineData("network create --gat", "--gateway")]
    [InlineData("network create -o parent_in=h", "host")]
    [InlineData("network create -o parent_in=", "container host")]
    [InlineData("network create --driver=ipvland", "ipvland")]
    [InlineData("policy allow web any@i", "@internet")]
    public Task Completion_script_works_in_bash(string typed, string words) => AssertCompletes("bash", typed, words);

    [ZshTheory]
    [InlineData("network create -o parent_in=h", "parent_in=host")]
    [InlineData("netw", "network")]
    [InlineData("network rm ", "db_net web")]
    public Task Completion_script_works_in_zsh(string typed, string words) => AssertCompletes("zsh", typed, words);

    private async Task AssertCompletes(string shell, string typed, string words)
    {
        var tool = Path.Combine(AppContext.BaseDirectory, "ipvlanctl");
        var line = $"{tool} {typed}";
        var typedWords = shell == "zsh" ? line.Split(' ') : BashWords(line);
        var script = $"""
            source <('{tool}' completions {shell})
            COMP_LINE='{line}' COMP_POINT={line.Length} COMP_CWORD={typedWords.Length - 1}
            {(shell == "zsh" ? "setopt ksharrays" : ":")}
            COMP_WORDS=({string.Join(' ', typedWords.Select(w => $"'{w}'"))})
            _ipvlanctl
            printf '%s\n' "${"{COMPREPLY[@]}"}"
            """;
        var output = await Run(shell, script);
        Assert.Equal(
            words,
            string.Join(
                ' ',
                output
                    .Split('\n', StringSplitOptions.RemoveEmptyEntries)
                    .Where(w => typed.Contains('-', StringComparison.Ordinal) || w[0] is not ('-' or '/'))
            )
        );
    }

    /// <summary>Splits a line as Bash does, with each "=" and "@" as a separate word.</summary>
    private static string[] BashWords(string line)
    {
        var words = line.Replace("=", " = ", StringComparison.Ordinal)
            .Replace("@", " @ ", StringComparison.Ordinal)
            .Split(' ');
        return line.EndsWith('=') ? words[..^1] : words;
    }

    private async Task<string> Run(string shell, string script)
    {
        var start = new ProcessStartInfo(shell)
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            Environment = { ["IPVLAND_SOCKET"] = _node.Socket, ["IPVLAND_COMPLETION_SECONDS"] = "60" },
        };
        foreach (
            var word in shell == "zsh"
                ? ["-f", "-c", "autoload -U +X compinit && compinit -D -u; " + script]
                : new[] { "--norc", "-c", script }
        )
        {
            start.ArgumentList.Add(word);
        }

        using var process = Process.Start(start)!;
        var output = process.StandardOutput.ReadToEndAsync();
        var error = await process.StandardError.ReadToEndAsync();
        await process.WaitForExitAsync();
        Assert.Equal("", error);
        return await output;
    }

    private static NetworkSummary Network(string name) => new("2f", name, "l2", "eth0", ["10.1.0.0/16"], 0, "ready");

    private static EndpointSummary Endpoint(string name) =>
        new("1f", name, "web", ["10.1.0.2/16"], "joined", "/run/netns/c1");

    private static MemberDetail Member(string host) => new(host, "2f", "10.0.0.1:4053", "Up", true, true, 1, 2);

    private sealed class ZshTheoryAttribute : TheoryAttribute
    {
        public ZshTheoryAttribute() => Skip = File.Exists("/bin/zsh") ? null : "requires the Debian package 'zsh'";
    }
}

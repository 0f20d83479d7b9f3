extern alias ctl;
using ctl::IpvlanActors.Ctl;
using ctl::IpvlanActors.Ctl.Line;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Ctl;

public class HelpTests
{
    private static readonly Verb Root = CommandLine.Build(new CliEnvironment(TextWriter.Null, TextWriter.Null));

    public static TheoryData<string> Commands => [.. GetCommandTree(Root).Select(v => Usage.GetCommandPath(v))];

    public static TheoryData<string> Examples =>
        [
            .. GetCommandTree(Root)
                .SelectMany(v => v.Examples)
                .Where(e => !e.Contains('(', StringComparison.Ordinal))
                .Distinct(),
        ];

    [Theory]
    [MemberData(nameof(Commands))]
    public async Task Every_command_has_a_description_and_an_example(string command)
    {
        var result = await Tool.Run($"{command["ipvlanctl".Length..]} --help", "/nowhere");

        Assert.Equal((0, ""), (result.Code, result.Error));
        Assert.StartsWith("Description:\n  ", result.Out, StringComparison.Ordinal);
        Assert.Contains($"\n  {command} ", result.Out, StringComparison.Ordinal);
        Assert.DoesNotContain("additional arguments", result.Out, StringComparison.Ordinal);
        Assert.Matches(@"\nExamples:\n  .*ipvlanctl ", result.Out);
    }

    [Theory]
    [MemberData(nameof(Examples))]
    public void Every_example_parses_without_errors(string example)
    {
        var (words, errors) = ArgumentNormalizer.Normalize([.. Tool.SplitArguments(example).Skip(1)], Root);

        Assert.Empty(errors);
        Assert.Empty(Usage.GetErrors(Root.Parse(words)));
    }

    /// <summary>Reads the valid driver options from the error message for an unknown option.</summary>
    [Fact]
    public async Task The_help_of_network_create_has_every_driver_option()
    {
        var (_, refusals) = NetworkSpecReader.Read(Domains.Request(options: "none=such"));
        var known = refusals.Single().Text.Split("Valid options: ")[1].TrimEnd('.').Split(", ");
        var help = (await Tool.Run("network create --help", "/nowhere")).Out;

        Assert.True(known.Length > 10);
        Assert.All(known, key => Assert.Contains($"\n  {key}=", help, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("ipvlanctl netw", "network\n")]
    [InlineData("ipvlanctl network create --gat", "--gateway\n")]
    [InlineData("ipvlanctl network create -d ", "ipvlan\nipvland\nmacvlan\n")]
    [InlineData("ipvlanctl network ls --format ", "json\ntable\n")]
    [InlineData("ipvlanctl events --fo", "--follow\n--format\n")]
    [InlineData("ipvlanctl ev", "events\n")]
    [InlineData("ipvlanctl network create --driver=ipvl", "--driver=ipvlan\n--driver=ipvland\n")]
    [InlineData("ipvlanctl network create -o parent", "parent=\nparent@\nparent_in=container\nparent_in=host\n")]
    [InlineData("ipvlanctl network create -o parent=eth0 -o ipvlan_mode=l3", "ipvlan_mode=l3\nipvlan_mode=l3s\n")]
    [InlineData("ipvlanctl network create -o parent=eth0 ", "")]
    public async Task Partial_command_line_is_completed(string line, string words) =>
        Assert.Equal(
            new CtlRunResult(0, words, ""),
            await Tool.Run(["complete", $"{line.Length}", line], null, environment => environment)
        );

    [Theory]
    [InlineData("bash")]
    [InlineData("zsh")]
    public async Task Completions_command_prints_the_shell_script(string shell) =>
        Assert.Contains(
            "complete -o default -F _ipvlanctl ipvlanctl\n",
            (await Tool.Run($"completions {shell}")).Out,
            StringComparison.Ordinal
        );

    private static IEnumerable<Verb> GetCommandTree(Verb verb) =>
        verb.Subcommands.Cast<Verb>().Where(v => !v.Hidden).SelectMany(GetCommandTree).Prepend(verb);
}

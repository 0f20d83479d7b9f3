using System.Text.RegularExpressions;
using Xunit;

namespace IpvlanActors.Tests.Lab.Support;

/// <summary>Reads the examples of the manual.</summary>
internal static partial class Manual
{
    /// <summary>Returns the one shell block of a page that contains a text.</summary>
    public static string GetCommands(string page, string text) =>
        Assert.Single(
            CodeBlock()
                .Matches(File.ReadAllText(Path.Combine(Machine.Repository, "host", "manual", page)))
                .Select(match => match.Groups[1].Value),
            block => block.Contains(text, StringComparison.Ordinal)
        );

    /// <summary>Runs that block on a host, and returns its output.</summary>
    /// <param name="setup">Shell commands to run first.</param>
    public static async Task<string> Type(LabHost host, string page, string text, string setup)
    {
        var script = $"""
            export PATH="{Machine.BinDirectory}:$PATH"
            export IPVLAND_SOCKET="{host.Daemon.Socket}"
            {setup}
            {GetCommands(page, text)}
            """;
        var result = await Shell.Run("nsenter", [$"--net={host.Namespace.Path}", "bash", "-exc", script], seconds: 60);
        return result.EnsureSuccess().Out;
    }

    [GeneratedRegex("^```sh\n(.*?)\n```", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex CodeBlock();
}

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

    [GeneratedRegex("^```sh\n(.*?)\n```", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex CodeBlock();
}

using System.Text.RegularExpressions;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Manual;

/// <summary>Checks text that the manual repeats from other pages and from the source.</summary>
public class QuotationTests
{
    private static readonly string[] ProductFolders = ["actors", "host"];

    /// <summary>The lab, package and Kubernetes tests type these blocks from the original pages.</summary>
    [Theory]
    [InlineData("tutorial-lan.md", "host/manual/dhcp.md")]
    [InlineData("tutorial-compose.md", "README.md")]
    [InlineData("tutorial-kubernetes.md", "host/manual/kubernetes.md")]
    public void Code_blocks_of_a_tutorial_match_the_page_that_tests_type(string tutorial, string original)
    {
        var blocks = Regex.Matches(Read($"host/manual/{tutorial}"), @"(?ms)^```\w+(\n.*?\n)```");

        Assert.NotEmpty(blocks);
        Assert.All(blocks, block => Assert.Contains(block.Groups[1].Value, Read(original), StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(@"\$ (helm .*)", "host/manual/kubernetes.md")]
    [InlineData("(?s)```csharp(.*?)```", "actors/client/README.md")]
    public void Example_in_the_README_matches_its_original(string pattern, string original) =>
        Assert.Contains(
            Assert.Single(Regex.Matches(Read("README.md"), pattern)).Groups[1].Value,
            Read(original),
            StringComparison.Ordinal
        );

    [Fact]
    public void Symptoms_on_the_troubleshooting_page_occur_in_the_source()
    {
        var sources = ProductFolders
            .SelectMany(folder => Repository.Files("*.cs", folder))
            .Select(File.ReadAllText)
            .ToList();
        var symptoms = Regex
            .Matches(Read("host/manual/troubleshooting.md"), @"(?m)^\|[^|]+")
            .SelectMany(cell => Regex.Matches(cell.Value, "`([^`]+)`"))
            .Select(quote => quote.Groups[1].Value)
            .ToList();

        Assert.NotEmpty(symptoms);
        Assert.DoesNotContain(symptoms, text => !sources.Exists(s => s.Contains(text, StringComparison.Ordinal)));
    }

    private static string Read(string file) => File.ReadAllText(Path.Combine(Repository.Root, file));
}

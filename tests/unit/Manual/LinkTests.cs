using System.Text.RegularExpressions;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Manual;

public class LinkTests
{
    private const string InstalledDocs = "/usr/share/doc/ipvland/";

    private static readonly string[] ProductFolders = ["actors", "hocon", "host", "persistence"];
    private static readonly string ManualFolder = Path.Combine(Repository.Root, "host", "manual");

    [Fact]
    public void Relative_links_and_anchors_resolve()
    {
        var links = ProductFolders
            .Append("tests")
            .SelectMany(folder => Repository.Files("*.md", folder))
            .Concat(Directory.GetFiles(Repository.Root, "*.md"))
            .SelectMany(ReadLinks)
            .ToList();

        Assert.Contains(links, link => link.Anchor.Length > 0);
        Assert.All(links, AssertResolves);
    }

    [Fact]
    public void Pages_named_in_product_messages_and_comments_exist()
    {
        var pattern = new Regex($@"({InstalledDocs}|\b(actors|host|persistence|tests)/)[\w/-]+\.md(#[\w-]+)?");
        var links = ProductFolders
            .SelectMany(folder => Repository.Files("*", folder))
            .SelectMany(file =>
                pattern
                    .Matches(File.ReadAllText(file))
                    .Select(m => m.Value.Replace(InstalledDocs, "host/", StringComparison.Ordinal))
                    .Select(target => ParseLink(file, Repository.Root, target))
            )
            .ToList();

        Assert.NotEmpty(links);
        Assert.All(links, AssertResolves);
    }

    [Fact]
    public void Manual_index_links_to_every_page()
    {
        var index = Path.Combine(ManualFolder, "README.md");
        var linked = ReadLinks(index).Select(link => link.Target).Append(index);

        Assert.Empty(Directory.GetFiles(ManualFolder, "*.md").Except(linked));
    }

    /// <summary>The manual and the packages' READMEs are packaged without the rest of the repository.</summary>
    [Fact]
    public void Packaged_pages_do_not_link_into_the_source_tree()
    {
        Assert.All(Directory.GetFiles(ManualFolder, "*.md").SelectMany(ReadLinks), link =>
            Assert.Equal(ManualFolder, Path.GetDirectoryName(link.Target))
        );
        string[] packages = ["client", "hosting", "testing"];
        Assert.All(packages.SelectMany(p => ReadLinks(Path.Combine(Repository.Root, "actors", p, "README.md"))), link =>
            Assert.Equal(link.Source, link.Target)
        );
    }

    private static void AssertResolves(Link link)
    {
        Assert.True(Path.Exists(link.Target), $"{link.Source}: {link.Target} not found.");
        Assert.True(
            link.Anchor.Length == 0 || ReadAnchors(link.Target).Contains(link.Anchor),
            $"{link.Source}: {link.Target} has no heading for #{link.Anchor}."
        );
    }

    private static IEnumerable<Link> ReadLinks(string page) =>
        Regex
            .Matches(ReadWithoutCodeBlocks(page), @"\]\((?![a-z]+:)([^)\s]+)")
            .Select(m => ParseLink(page, Path.GetDirectoryName(page)!, m.Groups[1].Value));

    private static Link ParseLink(string source, string baseFolder, string text)
    {
        var parts = text.Split('#');
        var target = parts[0].Length == 0 ? source : Path.GetFullPath(parts[0], baseFolder);
        return new(source, target, parts.ElementAtOrDefault(1) ?? "");
    }

    /// <summary>Derives anchors from headings as GitHub does.</summary>
    private static IEnumerable<string> ReadAnchors(string page) =>
        Regex
            .Matches(ReadWithoutCodeBlocks(page), "(?m)^#+ (.+)$")
            .Select(m => Regex.Replace(m.Groups[1].Value.ToLowerInvariant(), @"[^\w -]", "").Replace(' ', '-'));

    private static string ReadWithoutCodeBlocks(string page) =>
        Regex.Replace(File.ReadAllText(page), "(?ms)^ *```.*?^ *```", "");

    private sealed record Link(string Source, string Target, string Anchor);
}

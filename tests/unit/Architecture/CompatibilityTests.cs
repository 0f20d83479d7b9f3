using System.Text.RegularExpressions;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Architecture;

/// <summary>
/// Keeps the knowledge of older releases in runtime/Clustering/Compatibility and domain/Registry/Capability.cs. If a
/// test fails, add a capability and ask for that. Comments may name the release that a stored format comes from.
/// </summary>
public sealed class CompatibilityTests
{
    [Theory]
    [InlineData(@"(?<![\w.])0\.(9|1\d)(?![\w.])|\b(Is|Has|From|To)Legacy")]
    [InlineData(@"""(relays|hands-over)""|HasRole\(OlderReleases\.")]
    public void Only_the_compatibility_code_names_or_detects_a_release(string pattern) =>
        Assert.Empty(FindFiles(pattern));

    [Fact]
    public void Only_the_catalogue_and_its_mappings_read_the_flag_that_marks_a_current_registry() =>
        Assert.Equal(
            ["Catalogue.cs", "CatalogueItems.cs", "StateMapping.cs"],
            FindFiles(@"RecordsRemovals(?! = true)")
        );

    private static IEnumerable<string> FindFiles(string pattern) =>
        Repository
            .Files("*.cs", "actors/domain")
            .Concat(Repository.Files("*.cs", "actors/runtime"))
            .Where(f => !Regex.IsMatch(f, @"/Clustering/Compatibility/|/Capability\.cs$"))
            .Where(f => Regex.IsMatch(Regex.Replace(File.ReadAllText(f), "//.*", ""), pattern))
            .Select(f => Path.GetFileName(f))
            .Order(StringComparer.Ordinal);
}

using System.Reflection;
using System.Text.RegularExpressions;
using Xunit;

namespace IpvlanActors.Tests.Lab.Support;

/// <summary>Checks tests/features.md, which names a test in the ci tier for every task in the manual.</summary>
public sealed partial class FeatureTests
{
    private static readonly string Table = File.ReadAllText(Path.Combine(Machine.Repository, "tests", "features.md"));

    [Fact]
    public void Every_task_page_of_the_manual_has_a_row()
    {
        var index = File.ReadAllText(Path.Combine(Machine.Repository, "host", "manual", "README.md"));
        var tasks = index.Split("\n## ").Single(section => section.StartsWith("Tasks", StringComparison.Ordinal));

        Assert.Empty(FindPages(tasks).Except(FindPages(Table)));
    }

    [Fact]
    public void Every_named_lab_test_is_in_the_ci_tier()
    {
        var tests = typeof(FeatureTests)
            .Assembly.GetTypes()
            .Where(type => !IsSlow(type))
            .SelectMany(type => type.GetMethods().Where(m => m.IsDefined(typeof(FactAttribute)) && !IsSlow(m)))
            .Select(method => $"{method.ReflectedType!.Name}.{method.Name}")
            .ToList();
        var named = TestName().Matches(Table).Select(match => match.Groups[1].Value).ToList();

        Assert.NotEmpty(named);
        Assert.DoesNotContain(named, name => !tests.Exists(test => test.StartsWith(name, StringComparison.Ordinal)));
    }

    private static bool IsSlow(MemberInfo member) =>
        member.CustomAttributes.Any(attribute =>
            attribute.AttributeType == typeof(TraitAttribute)
            && attribute.ConstructorArguments[1].Value is "full" or "by name"
        );

    private static IEnumerable<string> FindPages(string text) =>
        PageLink().Matches(text).Select(match => match.Groups[1].Value);

    [GeneratedRegex(@"([\w-]+\.md)[#)]")]
    private static partial Regex PageLink();

    [GeneratedRegex(@"`(\w+Tests\.\w+)`")]
    private static partial Regex TestName();
}

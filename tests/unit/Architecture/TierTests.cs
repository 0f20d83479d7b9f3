using System.Reflection;
using System.Text.RegularExpressions;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Architecture;

/// <summary>Keeps real clusters and databases, whose timers take seconds, out of the first tier.</summary>
public sealed partial class TierTests
{
    [Fact]
    public void Class_that_uses_a_cluster_or_PostgreSQL_is_marked_for_a_later_tier()
    {
        var users = Repository
            .Files("*.cs")
            .Where(file => file.Contains("/tests/unit/", StringComparison.Ordinal))
            .Select(File.ReadAllText)
            .SelectMany(
                text => TestClass().Matches(text).Where(type => Rig().IsMatch(type.Value)),
                (text, type) => $"{Namespace().Match(text).Groups[1]}.{type.Groups[1]}"
            )
            .Select(name => typeof(TierTests).Assembly.GetType(name, throwOnError: true)!)
            .Where(type => type != typeof(TierTests))
            .ToList();

        Assert.NotEmpty(users);
        Assert.DoesNotContain(users, type => !type.CustomAttributes.Any(IsLaterTier));
    }

    private static bool IsLaterTier(CustomAttributeData attribute) =>
        attribute.AttributeType == typeof(TraitAttribute) && attribute.ConstructorArguments[1].Value is "ci" or "full";

    [GeneratedRegex(@"^namespace ([\w.]+);", RegexOptions.Multiline)]
    private static partial Regex Namespace();

    [GeneratedRegex(@"^public (?:\w+ )*class (\w+Tests)\b.*?^}", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex TestClass();

    [GeneratedRegex(
        @"\b(ClusterHost|VotingCluster|RaftRig|BareCluster|EnrolledHost|SecuredHost|RemoteSystem|TestPostgres|"
            + @"ClientClusterTestBase|ClusterRecoveryTestBase|MergeScenario|ComposeHost|IpvlanTestCluster\.Start)\b"
    )]
    private static partial Regex Rig();
}

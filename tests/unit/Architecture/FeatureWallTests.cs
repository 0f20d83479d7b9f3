using System.Text.RegularExpressions;
using Akka.Actor;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Daemon.Features;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Tests.Unit.Runtime;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Architecture;

/// <summary>Keeps each feature in its own folders, and limits which features know of each other.</summary>
public sealed class FeatureWallTests
{
    /// <summary>Each feature, and the others whose types it may use.</summary>
    private static readonly Dictionary<string, string[]> MayUse = new()
    {
        ["Dhcp"] = [],
        ["Discovery"] = ["ServiceAddresses"],
        ["Dns"] = ["Nat", "Policy"],
        ["Encryption"] = ["Macvlan", "Nat"],
        ["Flows"] = ["Policy"],
        ["HostGuard"] = [],
        ["Macvlan"] = ["Nat"],
        ["Nat"] = ["Policy", "ServiceAddresses"],
        ["Policy"] = ["Dhcp", "Dns", "Nat"],
        ["ServiceAddresses"] = ["Nat"],
        ["Slaac"] = [],
    };

    /// <summary>The folders that span the layers of a project. The runtimes integrate all features.</summary>
    public static IEnumerable<string> Folders => [.. MayUse.Keys, "Runtimes", "Enrolment"];

    [Fact]
    public void Feature_uses_exactly_the_features_that_it_lists()
    {
        var uses =
            from file in Repository.Files("*.cs", "actors").Concat(Repository.Files("*.cs", "host"))
            let feature = Path.GetFileName(Path.GetDirectoryName(file))
            where MayUse.ContainsKey(feature)
            from other in FindFeatures(file)
            where other != feature
            select $"{feature} uses {other}";

        Assert.Equal(
            MayUse.SelectMany(f => f.Value, (f, other) => $"{f.Key} uses {other}").Order(),
            uses.Distinct().Order()
        );
    }

    [Fact]
    public void Feature_has_at_most_one_folder_in_each_project()
    {
        var projects = Repository.Files("*.csproj").Select(f => Path.GetDirectoryName(f) + "/").ToList();
        var folders = Repository
            .Files("*.cs")
            .Select(f => Path.GetDirectoryName(f)!)
            .Where(folder => MayUse.ContainsKey(Path.GetFileName(folder)))
            .Distinct()
            .ToLookup(f => (projects.Find(p => f.StartsWith(p, StringComparison.Ordinal)), Path.GetFileName(f)));

        Assert.NotEmpty(folders);
        Assert.DoesNotContain(folders, same => same.Count() > 1);
    }

    [Fact]
    public void Reconciler_uses_no_feature() =>
        Assert.Empty(
            from file in Repository.Files("*.cs", "actors")
            where
                file.Contains("/runtime/Kernel/", StringComparison.Ordinal)
                || Path.GetFileName(file) is "IKernel.cs" or "KernelDelta.cs" or "NodeActor.cs"
            from feature in FindFeatures(file)
            select $"{Path.GetFileName(file)} uses {feature}"
        );

    /// <summary>The test kit cannot reference the daemon, so it has a list of its own.</summary>
    [Fact]
    public async Task Test_kit_has_the_steps_of_the_daemon_in_the_same_order()
    {
        await using var host = new TestHost();
        var node = (await host.Start()).Context;
        var settings = DaemonSettings.Read(
            HoconFiles.Load(null, new Dictionary<string, string>()),
            Path.GetDirectoryName(host.Journal),
            null
        );
        var context = new FeatureContext(node, new(ActorRefs.Nobody, []), ObservedKernel.Empty, (_, _) =>
            ActorRefs.Nobody
        );

        Assert.Equal(
            Describe(Feature.All.Select(f => f.Load(node, settings, new()))),
            Describe(SimulatedHost.CreateFeatures(host.Kernel, host.Filters))
        );

        List<(Type?, string?)> Describe(IEnumerable<NodeFeature> features) =>
            [
                .. features
                    .Where(f => f != new NodeFeature())
                    .Select(f => (f.Step?.Invoke(context).GetType(), f.Actor?.Name)),
            ];
    }

    [Fact]
    public void Every_feature_has_an_entry_class() =>
        Assert.Equal(MayUse.Keys.Order(), Feature.All.Select(f => f.GetType().Namespace!.Split('.')[^1]).Order());

    /// <summary>Finds the features in using directives and in qualified names.</summary>
    private static IEnumerable<string> FindFeatures(string file) =>
        Regex
            .Matches(
                Regex.Replace(File.ReadAllText(file), "//.*", ""),
                $@"\b(?:Domain|Runtime|Netlink|Features)\.({string.Join('|', MayUse.Keys)})\b"
            )
            .Select(use => use.Groups[1].Value);
}

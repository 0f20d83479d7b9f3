using System.Text.RegularExpressions;
using IpvlanActors.Daemon.Enrolment;
using IpvlanActors.Tests.Unit.Ctl;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Enrolment;

/// <summary>Previews merges of single-host clusters, which have different CAs.</summary>
[Trait("run", "ci")]
public sealed class MergePreparationTests
{
    [Fact]
    public async Task Dry_run_reserves_the_hosts_name_for_ten_minutes()
    {
        await using var stays = await Start(1);
        await using var first = await Start(2);
        await using var namesake = await Start(2);
        var merge = await CreateMergeCommand(stays);
        AssertSuccess(await first.Run(merge));

        SetClocks(minutes: 9);
        Assert.Contains("already has a host named h2", (await namesake.Run(merge)).Error, StringComparison.Ordinal);

        SetClocks(minutes: 10);
        AssertSuccess(await namesake.Run(merge));

        void SetClocks(int minutes) =>
            stays.Clock.WallOffset = namesake.Clock.WallOffset = TimeSpan.FromMinutes(minutes);
    }

    [Fact]
    public async Task Kubernetes_cluster_can_only_be_the_one_that_stays()
    {
        await using var kubernetes = await Start(1, isPod: true);
        await using var other = await Start(2);

        var refused = await kubernetes.Run(await CreateMergeCommand(other));

        Assert.Contains("Run the merge on a host of the other cluster", refused.Error, StringComparison.Ordinal);
        AssertSuccess(await other.Run(await CreateMergeCommand(kubernetes)));
    }

    private static void AssertSuccess(CtlRunResult result) => Assert.True(result.Code == 0, result.Error);

    private static async Task<string> CreateMergeCommand(EnrolledHost stays)
    {
        var created = await stays.Run("cluster token create");
        AssertSuccess(created);
        return $"cluster merge {stays.Contact} {Regex.Match(created.Out, @"--token \S+").Value} --dry-run";
    }

    private static async Task<EnrolledHost> Start(int number, bool isPod = false)
    {
        using var authority = HostCertificates.CreateAuthority(DateTimeOffset.UtcNow.AddDays(-3));
        var host = new EnrolledHost(authority, number, isPod: isPod);
        await host.Start();
        await Eventually.True(() => host.Host.ReadModels.Catalogue.Current.Hosts.Count == 1, "the host registers");
        return host;
    }
}

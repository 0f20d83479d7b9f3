using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.History;
using IpvlanActors.Domain.Listings;
using IpvlanActors.Runtime.History;
using IpvlanActors.Tests.Unit.Runtime;
using IpvlanActors.Tests.Unit.Voting;
using Xunit;

namespace IpvlanActors.Tests.Unit.Clients;

/// <summary>Checks that queries of the history report what failures of three voters have taken from it.</summary>
[Trait("run", "ci")]
public sealed class ReplayGapTests
{
    [Fact]
    public async Task Restored_host_and_a_voter_without_a_leader_report_the_times_that_they_may_lack()
    {
        await using var cluster = new VotingCluster(3);
        var leader = await cluster.Start();
        var (restored, survivor) = (cluster.Without(leader)[0], cluster.Without(leader)[1]);
        var name = VotingCluster.NameOf(restored);
        var early = await GetTime();
        await cluster.Claim(restored);
        var backup = restored.Backup();
        var lost = await GetTime();
        await restored.Kill();
        restored.Restore(backup);
        await restored.Start();
        await VotingCluster.Settle(cluster.All, voters: 3);
        // A follower can look settled before it has noticed the restart of the other.
        await Eventually.True(
            async () => (await Replay(survivor, lost)).Gaps.All(gap => gap.Reason != "unreachable"),
            "the survivor reaches the new process"
        );
        var late = await GetTime();

        Assert.Equal([$"restored {name}"], Describe((await Replay(survivor, lost)).Gaps));
        Assert.Empty((await Replay(survivor, early)).Gaps.Concat((await Replay(survivor, late)).Gaps));
        Assert.Equal([$"restored {name}"], await ReadGaps(survivor, new(early, late)));
        Assert.Empty(await ReadGaps(survivor, new(late, null)));
        var report = (WhoisReport)await survivor.Ask(new WhoisCommand(new("db")));
        Assert.Equal([$"restored {name}"], Describe(report.Gaps));

        await cluster.Claim(survivor);
        await Task.WhenAll(leader.Kill(), restored.Kill());
        await Eventually.True(
            () => cluster.Without(survivor).All(h => survivor.ReadModels.IsHostStale(h.View.Host.Id!.Value)),
            "the others are unreachable"
        );
        var past = await Replay(survivor, early, includesEndpoints: false);
        Assert.Equal((1, 0), (past.Networks.Count, past.Gaps.Count));
        var present = await Replay(survivor, await GetTime(), includesEndpoints: false);
        Assert.Single(present.Networks);
        Assert.Contains("may lack its latest changes", Assert.Single(present.Gaps).Text, StringComparison.Ordinal);
    }

    private static async Task<PastListing> Replay(ClusterHost host, DateTimeOffset at, bool includesEndpoints = true) =>
        Assert.IsType<PastListing>(await host.Ask(new ReplayCommand(at) { IncludesEndpoints = includesEndpoints }));

    private static async Task<IEnumerable<string>> ReadGaps(ClusterHost host, TimeRange range)
    {
        var events = new ClusterEventReader(host.Node.Context, new EventSearch(range)).ReadToEnd(default);
        return Describe(await events.Select(e => e.Gap).OfType<WhoisReportGap>().ToListAsync());
    }

    private static List<string> Describe(IEnumerable<WhoisReportGap> gaps) =>
        [.. gaps.Select(gap => $"{gap.Reason} {string.Join(',', gap.Hosts)}")];

    /// <summary>Returns a time that differs from those of all events, which are in milliseconds.</summary>
    private static async Task<DateTimeOffset> GetTime()
    {
        var time = DateTimeOffset.FromUnixTimeMilliseconds(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() + 1);
        await Eventually.True(() => DateTimeOffset.UtcNow > time.AddMilliseconds(1), "the time has passed");
        return time;
    }
}

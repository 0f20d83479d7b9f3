using IpvlanActors.Api;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Clustering;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Feeds;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Runtime.State;
using IpvlanActors.Tests.Unit.Ctl;
using Xunit;

namespace IpvlanActors.Tests.Unit.Daemon;

/// <summary>What h1 reports in a cluster of four hosts whose voters are h1, h2 and h3.</summary>
public sealed class VoterSummaryTests
{
    [Fact]
    public void Complete_group_tolerates_one_failure_and_raises_no_condition()
    {
        var models = CreateModels(leader: 2, reachable: [2, 3]);

        Assert.Equal(1, VoterSummary.Of(models, usesDatabase: false)!.FailureTolerance);
        Assert.Empty(NodeHealth.Evaluate(models));
    }

    [Fact]
    public void Stopped_voter_is_named_in_a_warning_although_another_host_is_up()
    {
        var models = CreateModels(leader: 2, reachable: [2, 4]);

        var condition = Assert.Single(NodeHealth.Evaluate(models));

        Assert.Equal((HealthCodes.VoterMissing, HealthSeverity.Warning), (condition.Code, condition.Severity));
        Assert.EndsWith("(h3), so the registry tolerates no further failure", condition.Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(DiskState.Slow, 1, "the disk of host h3 is slow")]
    [InlineData(DiskState.Hung, 0, "the disk of host h3 does not complete writes")]
    [InlineData(DiskState.Unwritable, 0, "the journal of host h3 cannot be written, or its disk is full")]
    public void Disk_of_another_voter_is_reported_and_counts_as_a_failure_unless_it_is_only_slow(
        DiskState state,
        int tolerance,
        string text
    )
    {
        var models = CreateModels(leader: 2, reachable: [2, 3]);
        var feed = Feed.Start(new(1, 1), [DiskItem.ToFeedChange(state)]);
        models.Writers.Directory.Current = EndpointDirectory.Empty.With(Id(3), feed);

        var condition = Assert.Single(NodeHealth.Evaluate(models));

        Assert.Equal((HealthCodes.HostDisk, text), (condition.Code, condition.Text));
        Assert.Equal(tolerance, VoterSummary.Of(models, usesDatabase: false)!.FailureTolerance);
    }

    [Fact]
    public void Own_hung_disk_counts_as_a_failure_and_is_named_if_it_costs_the_majority()
    {
        var models = CreateModels(leader: null, reachable: [2]);
        models.Reported.Set("test", [HealthCondition.Error(HealthCodes.DiskHung, "hung")]);

        Assert.Equal<string>(["h1"], VoterSummary.Of(models, usesDatabase: false)!.Failed);
        var error = Assert.Single(NodeHealth.Evaluate(models), c => c.Code == HealthCodes.RegistryMissing);
        Assert.Equal(
            "Start or reconnect h3. Repair the disk of h1. The registry then continues by itself.",
            error.Advice
        );
    }

    [Theory]
    [InlineData(3, 0)]
    [InlineData(4, 1)]
    public void Detour_between_voters_costs_the_tolerance_if_the_third_voter_carries_it(int via, int tolerance)
    {
        var models = CreateModels(leader: 2, reachable: [2, 3, 4]);
        var cluster = models.Cluster.Current;
        models.Writers.Cluster.Current = cluster with
        {
            Members = [.. cluster.Members.Select(m => m.Host == Id(2) ? m with { Via = $"h{via}:4053" } : m)],
        };

        Assert.Equal(tolerance, VoterSummary.Of(models, usesDatabase: false)!.FailureTolerance);
    }

    [Fact]
    public void Voter_whose_certificate_is_rejected_is_reported_with_the_reason()
    {
        var models = CreateModels(leader: 2, reachable: [2, 3]);
        var cluster = models.Cluster.Current;
        models.Writers.Cluster.Current = cluster with
        {
            Members = [.. cluster.Members.Select(m => m.Host == Id(3) ? m with { Rejection = "It has expired." } : m)],
        };

        var error = Assert.Single(NodeHealth.Evaluate(models), c => c.IsError);

        Assert.Equal(
            (HealthCodes.HostUnreachable, "This host rejected it: It has expired."),
            (error.Code, error.Advice)
        );
        Assert.Equal(0, VoterSummary.Of(models, usesDatabase: false)!.FailureTolerance);
    }

    [Fact]
    public void Voter_that_carries_the_detour_of_the_others_reports_that_it_must_not_fail()
    {
        var models = CreateModels(leader: 2, reachable: [2, 3]);
        var feed = Feed.Start(new(1, 1), [IntermediaryItem.ToFeedChange(Id(1))]);
        models.Writers.Directory.Current = EndpointDirectory.Empty.With(Id(3), feed);

        Assert.Contains("the failure of h1", Assert.Single(NodeHealth.Evaluate(models)).Text, StringComparison.Ordinal);
        Assert.Equal(0, VoterSummary.Of(models, usesDatabase: false)!.FailureTolerance);
    }

    [Fact]
    public void Election_is_reported_without_advice_to_promote()
    {
        var conditions = NodeHealth.Evaluate(CreateModels(leader: null, reachable: [3])).ToList();

        Assert.Equal([HealthCodes.RegistryMissing, HealthCodes.VoterMissing], conditions.Select(c => c.Code));
        Assert.All(conditions, c => Assert.DoesNotContain("promote", c.Message, StringComparison.Ordinal));
        Assert.Contains("If this persists, start or reconnect h2:", conditions[0].Advice, StringComparison.Ordinal);
    }

    [Fact]
    public void Election_that_lacks_a_revoked_voter_is_reported_with_advice_to_promote()
    {
        var models = CreateModels(leader: null, reachable: [3]);
        var catalogue = models.Catalogue.Current;
        models.Writers.Catalogue.Current = catalogue with { Revoked = catalogue.Revoked.Add("h2", default!) };

        Assert.Matches("cluster promote.* h2 is revoked", NodeHealth.Evaluate(models).First().Advice);
    }

    [Theory]
    [InlineData(null)]
    [InlineData(1)]
    public void Minority_names_the_missing_voters_and_limits_promotion_to_their_permanent_loss(int? lastLeader)
    {
        var models = CreateModels(lastLeader, reachable: [4]);

        var error = Assert.Single(NodeHealth.Evaluate(models), c => c.IsError);

        Assert.Equal(-1, VoterSummary.Of(models, usesDatabase: false)!.FailureTolerance);
        Assert.StartsWith("Start or reconnect h2 or h3.", error.Advice, StringComparison.Ordinal);
        Assert.EndsWith("only if most voters are permanently lost.", error.Advice, StringComparison.Ordinal);
    }

    [Fact]
    public void Registry_host_is_the_only_voter_unless_the_journal_is_in_a_database()
    {
        var models = CreateModels(leader: 2, reachable: [2], isReplicated: false);

        Assert.Equal<string>(["h2"], VoterSummary.Of(models, usesDatabase: false)!.Names);
        Assert.Null(VoterSummary.Of(models, usesDatabase: true));
    }

    [Fact]
    public async Task Cluster_status_shows_the_voters_and_the_tolerated_failures()
    {
        await using var node = await FakeNode.Start();
        var status = new ClusterStatus("h1", "h2:4053", [])
        {
            Voters = ["h1", "h2", "h3"],
            MissingVoters = ["h3"],
            FailedVoters = ["h2"],
            FailureTolerance = 0,
        };
        node.On("GET /v1/cluster", status, c => c.ClusterStatus);

        Assert.StartsWith(
            """
            Self:        h1
            Registry:    h2:4053
            Voters:      h1, h2 (disk failed), h3 (unreachable)
            Tolerates:   no failure of a voter

            """,
            (await Tool.Run(node, "cluster status")).Out,
            StringComparison.Ordinal
        );
    }

    private static HostId Id(int number) => HostId.Parse(new string((char)('0' + number), 32));

    private static ReadModels CreateModels(int? leader, int[] reachable, bool isReplicated = true)
    {
        var hosts = Enumerable.Range(1, 4).Select(n => new KnownMember(Id(n), $"h{n}", $"h{n}:4053"));
        var memory = new ClusterMemory(Guid.NewGuid(), 2, [.. hosts])
        {
            Voters = isReplicated ? [Id(1), Id(2), Id(3)] : [],
        };
        var view = HostView.Empty with { Host = new(Id(1), 1, "boot") { Cluster = memory } };
        var models = new ReadModels(new HostViewStore(view));
        models.Writers.Registration.Current = new(null, 0);
        models.Writers.Cluster.Current = new(
            [.. reachable.Prepend(1).Select(n => new ClusterMember(Id(n), $"h{n}:4053", "Up", true, n < 4, n == 1))],
            leader is null ? null : $"h{leader}:4053"
        );
        return models;
    }
}

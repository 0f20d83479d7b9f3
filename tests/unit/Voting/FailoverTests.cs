using IpvlanActors.Domain.Deciding;
using IpvlanActors.Raft;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Clustering.Membership;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Sqlite;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;
using static IpvlanActors.Tests.Unit.Voting.VotingCluster;

namespace IpvlanActors.Tests.Unit.Voting;

/// <summary>
/// Tests the actors of a cluster with voters while hosts fail, with no command from an operator. Add variants to
/// PlacementSimulationTests instead.
/// </summary>
[Trait("run", "first")]
[Trait("run", "ci")]
public sealed class FailoverTests
{
    [Fact]
    public async Task Registry_fails_over_without_a_recovery_and_its_old_host_keeps_its_block()
    {
        await using var cluster = new VotingCluster(3);
        var old = await cluster.Start();
        var (term, block, others) = (old.View.Host.Cluster!.Term, await cluster.Claim(old), cluster.Without(old));

        await old.Kill();
        await Task.WhenAll(others.Select(cluster.Claim));

        await Eventually.True(
            () => others.All(h => h.ReadModels.Catalogue.Current.Networks.Values.Single().Blocks.Count == 3),
            "the new leader has published the blocks"
        );
        var blocks = others[0].ReadModels.Catalogue.Current.Networks.Values.Single().Blocks;
        Assert.Equal(old.View.Host.Id, blocks[block].Host);
        await old.Start();
        await Settle(cluster.All, voters: 3);
        await cluster.Claim(old);
        Assert.All(cluster.All, h => Assert.Equal(term, h.View.Host.Cluster!.Term));
    }

    [Fact]
    public async Task Leader_that_is_stopped_takes_part_in_the_election_of_its_successor()
    {
        await using var cluster = new VotingCluster(3);
        var old = await cluster.Start();
        var election = await ReadElection();

        await old.Stop();

        Assert.True(await ReadElection() > election);
        await Task.WhenAll(cluster.Without(old).Select(cluster.Claim));

        async Task<long> ReadElection()
        {
            using var database = SqliteDatabase.Open(old.Backup());
            return (await new LogStore(database).Load())!.Value.State.Term;
        }
    }

    [Fact]
    public async Task Voter_that_stays_off_is_replaced_and_agents_follow_the_new_leader()
    {
        await using var cluster = new VotingCluster(5, maxMembers: 3, voterTimeout: 1);
        var old = await cluster.Start();
        var others = cluster.Without(old);

        await old.Kill();
        await Task.WhenAll(others.Select(cluster.Claim));

        await Eventually.True(
            () => others.All(h => h.View.Host.Voters is { Length: 3 } v && !v.Contains(old.View.Host.Id!.Value)),
            "another host has become a voter"
        );
    }

    [Fact]
    public async Task Agent_becomes_a_voter_if_a_member_is_excluded()
    {
        await using var cluster = new VotingCluster(4, maxMembers: 3, voterTimeout: 1);
        cluster.All[1].IsExcludedFromVoting = true;
        await Task.WhenAll(cluster.All[..3].Select(h => h.Start()));
        await Eventually.True(
            () => cluster.All[..3].All(h => h.ReadModels.Reported.All.Any(c => c.Code == HealthCodes.TooFewVoters)),
            "every host explains why there is one voter"
        );

        await cluster.All[3].Start();

        var leader = await Settle(cluster.All, voters: 3);
        Assert.DoesNotContain(cluster.All[1].View.Host.Id!.Value, leader.View.Host.Voters);
    }

    [Fact]
    public async Task Cluster_recovers_by_itself_after_most_voters_are_restored_from_backups()
    {
        await using var cluster = new VotingCluster(3);
        var leader = await cluster.Start();
        var restored = cluster.Without(leader).Prepend(leader).Take(2).ToDictionary(h => h, h => h.Backup());
        var term = leader.View.Host.Cluster!.Term;
        var blocks = await Task.WhenAll(cluster.Without([.. restored.Keys]).Select(cluster.Claim));

        await Task.WhenAll(restored.Keys.Select(h => h.Kill()));
        foreach (var (host, backup) in restored)
            host.Restore(backup);
        await Task.WhenAll(restored.Keys.Select(h => h.Start()));

        leader = await Settle(cluster.All, voters: 3);
        await cluster.Claim(leader);
        Assert.Subset(
            leader.ReadModels.Catalogue.Current.Networks.Values.Single().Blocks.Keys.ToHashSet(),
            blocks.ToHashSet()
        );
        Assert.True(leader.View.Host.Cluster!.Term > term);
    }

    [Fact]
    [Trait("run", "full")]
    public async Task Only_voter_recovers_by_itself_from_a_backup_that_lists_a_host_that_has_left()
    {
        await using var cluster = new VotingCluster(3);
        await cluster.Start();
        var voter = cluster.All.MinBy(h => h.View.Host.Id)!; // a tie promotes the lowest ID
        await PromotionTests.Promote(voter);
        var (backup, leaver) = (voter.Backup(), cluster.Without(voter)[0]);
        Assert.IsType<HostReply>(await Run(leaver, new LeaveClusterCommand()));
        await Settle(cluster.Without(leaver), voters: 1);

        await voter.Kill();
        voter.Restore(backup);
        await voter.Start();

        await Settle(cluster.Without(leaver), voters: 0);
        await cluster.Claim(voter);
    }

    /// <summary>This state remains when the other hosts are restored to a time before that group existed.</summary>
    [Fact]
    [Trait("run", "full")]
    public async Task Cluster_recovers_if_only_a_host_without_a_seat_remembers_the_latest_voters()
    {
        await using var cluster = new VotingCluster(3);
        var leader = await cluster.Start();
        var block = await cluster.Claim(leader);
        var witness = cluster.Without(leader).MaxBy(h => h.View.Host.Id)!; // a tie promotes the lowest ID
        var known = witness.View.Host.Cluster!;
        var lostTerm = known.Term + 5;

        witness
            .Node.System.ActorSelection("/user/node/host")
            .Tell(new VotersAnnounced(new(known.Id, lostTerm, 1, 0, 0, known.Voters)));

        await Eventually.True(() => cluster.All.All(h => h.View.Host.Cluster!.Term > lostTerm), "a new term begins");
        leader = await Settle(cluster.All, voters: 3);
        await cluster.Claim(witness);
        Assert.Contains(block, leader.ReadModels.Catalogue.Current.Networks.Values.Single().Blocks.Keys);
    }

    [Fact]
    [Trait("run", "full")]
    public async Task Configured_registry_host_that_lost_its_data_runs_no_second_registry()
    {
        await using var cluster = new VotingCluster(3);
        await cluster.Start();
        var (first, term) = (cluster.All[0], cluster.All[0].View.Host.Cluster!.Term);
        await cluster.Claim(cluster.All[1]);

        await first.Kill();
        first.LoseJournal();
        await first.Start();

        await Settle(cluster.All, voters: 3);
        await cluster.Claim(first);
        Assert.All(cluster.All, h => Assert.Equal(term, h.View.Host.Cluster!.Term));
    }
}

/// <summary>Tests the commands that change the voters.</summary>
[Trait("run", "first")]
[Trait("run", "ci")]
public sealed class VoterChangeTests
{
    [Fact]
    public async Task Promote_hands_the_registry_to_a_voter_or_an_agent_without_a_recovery()
    {
        await using var cluster = new VotingCluster(4, maxMembers: 3);
        var leader = await cluster.Start();
        var (term, voters) = (leader.View.Host.Cluster!.Term, leader.View.Host.Voters);

        foreach (var isVoter in (bool[])[true, false])
        {
            var next = cluster.Without(leader).First(h => voters.Contains(h.View.Host.Id!.Value) == isVoter);
            Assert.Empty((await PromotionTests.Promote(next)).WaitingFor);
            Assert.Same(next, await Settle(cluster.All, voters: 3));
            await cluster.Claim(leader);
        }

        Assert.All(cluster.All, h => Assert.Equal(term, h.View.Host.Cluster!.Term));
    }

    [Fact]
    public async Task Promote_recovers_the_registry_after_most_voters_are_lost()
    {
        await using var cluster = new VotingCluster(3);
        var leader = await cluster.Start();
        var survivor = cluster.Without(leader)[0];
        var (block, lost) = (await cluster.Claim(survivor), cluster.Without(survivor));
        await Task.WhenAll(lost.Select(h => h.Kill()));

        Assert.Equal(lost.Select(NameOf), (await PromotionTests.Promote(survivor)).WaitingFor);
        await Task.WhenAll(lost.Select(h => h.Start()));

        await Settle(cluster.All, voters: 3);
        await cluster.Claim(leader);
        Assert.Equal(block, await survivor.Join("web", "later"));
    }

    [Fact]
    public async Task Leaders_leave_one_after_another_until_the_last_host_keeps_the_registry()
    {
        await using var cluster = new VotingCluster(3);
        var (leader, remaining) = (await cluster.Start(), cluster.All);
        while (remaining.Length > 1)
        {
            Assert.IsType<HostReply>(await Run(leader, new LeaveClusterCommand()));
            remaining = [.. remaining.Except([leader])];
            leader = await Settle(remaining, voters: 1);
        }

        var refused = Assert.IsType<Refused>(await Run(leader, new LeaveClusterCommand()));
        Assert.Equal(RefusalCodes.RegistryHere, refused.Reasons[0].Code);
        await leader.Kill();
        await leader.Start();
        await cluster.Claim(leader);
    }

    [Fact]
    public async Task Voter_can_be_revoked_only_if_the_others_keep_a_majority()
    {
        await using var cluster = new VotingCluster(3);
        var leader = await cluster.Start();
        var (stopped, running) = (cluster.Without(leader)[0], cluster.Without(leader)[1]);
        await stopped.Stop();
        await Eventually.True(() => leader.ReadModels.IsHostStale(stopped.View.Host.Id!.Value), "the voter is missed");

        var refused = Assert.IsType<Refused>(await Run(leader, new ChangeAccessCommand(NameOf(running), true)));
        Assert.Contains("would lose its majority", refused.Reasons[0].Text, StringComparison.Ordinal);

        Assert.IsType<AccessReply>(await Run(leader, new ChangeAccessCommand(NameOf(stopped), true)));
        await Eventually.True(() => running.View.Host.Voters.Length == 1, "the revoked host no longer counts");
    }
}

using IpvlanActors.Journal.Retention;
using IpvlanActors.Sqlite;
using IpvlanActors.Tests.Lab.Kernel;
using IpvlanActors.Tests.Lab.Support;
using Microsoft.Data.Sqlite;
using Xunit;

namespace IpvlanActors.Tests.Lab.Generated.HalfFailures;

// The choice of voters, and their copies of a long history.
[Trait("run", "by name")]
public sealed class VoterFailureTests : HalfFailureTestBase
{
    private const string Pods = "--subnet=10.9.0.0/16 -o parent=eth0 -o ipvlan_mode=l3 pods";

    [KernelFact]
    public Task New_voter_catches_up_with_a_long_history_which_every_voter_then_compacts() =>
        WithStandaloneHosts(new(4), async cluster =>
        {
            const int Events = 50_000;
            var (voters, newcomer) = (cluster.Hosts[..3], cluster.Hosts[3]);
            var join = await cluster.H1.GetJoinCommand("init");
            await LabCluster.Enrol(join, voters[1..]);
            await cluster.WaitUntilSettled(voters);
            await cluster.H1.Ctl.RunChecked("access revoke --exact nobody");
            await cluster.H1.Ctl.RunChecked("access allow nobody");
            await Eventually.IsTrue(
                () => voters.Select(h => ReadStreams(h, view => view.Scan(0).Count())).Distinct().Count() == 1,
                "a follower has not applied the last events",
                30,
                voters
            );
            await Task.WhenAll(voters.Select(h => h.Daemon.Stop()));
            Array.ForEach(voters, host => LengthenHistory(host, Events));
            await Task.WhenAll(voters.Select(h => h.Daemon.Start()));
            await cluster.WaitUntilSettled(voters);
            await LabCluster.Enrol(join, newcomer);

            await newcomer.Ctl.RunChecked("cluster promote");

            await cluster.WaitUntilSettled();
            var names = (await newcomer.Ctl.Cluster()).Voters;
            foreach (var voter in cluster.Hosts.Where(h => names.Contains(h.Name)))
            {
                Assert.InRange(
                    ReadStreams(voter, view => view.LoadSnapshot("registry")!.SequenceNr),
                    Events - 20_000,
                    2 * Events
                );
                await voter.Ctl.RunChecked("journal compact --keep 1h");
                Assert.InRange(
                    ReadStreams(voter, view => view.Scan(0).Count()),
                    1,
                    voter == newcomer ? 2 * Events : 100
                );
            }

            await newcomer.Daemon.Kill();
            await cluster.Hosts.First(h => names.Contains(h.Name)).Ctl.RunChecked($"network create {Pods}");
        });

    [KernelFact]
    public Task Three_hosts_get_voters_while_a_fourth_is_away() => WithStandaloneHosts(new(4), async cluster =>
        {
            var join = await cluster.H1.GetJoinCommand("init");
            await LabCluster.Enrol(join, cluster.H2);
            await cluster.WaitUntilSettled(cluster.H1, cluster.H2);
            await cluster.H2.Daemon.Stop();
            await cluster.H1.Daemon.Restart();
            await Eventually.Holds(() => cluster.H1.Ctl.RunChecked($"network create {Pods}"), 60, cluster.H1);

            await LabCluster.Enrol(join, cluster.Hosts[2..]);

            await WaitForVoters(cluster.H1, "h1 h3 h4");
            await cluster.Recover();
        });

    [KernelFact]
    public Task Leader_that_is_promoted_right_after_losing_its_followers_recovers_the_registry() =>
        WithStandaloneHosts(new(3), async cluster =>
        {
            await LabCluster.Enrol(await cluster.H1.GetJoinCommand("init"), cluster.H2, cluster.H3);
            await cluster.WaitUntilSettled();
            await cluster.H1.Ctl.RunChecked("cluster promote");
            await Task.WhenAll(cluster.H2.Daemon.Kill(), cluster.H3.Daemon.Kill());

            await cluster.H1.Ctl.RunChecked("cluster promote");

            await cluster.H1.Ctl.RunChecked("cluster forget h2");
            await cluster.H1.Ctl.RunChecked("cluster forget h3");
            await Eventually.Holds(() => cluster.H1.Ctl.RunChecked($"network create {Pods}"), 20, cluster.H1);
        });

    /// <summary>Host h3 is in the second rack.</summary>
    [KernelFact]
    public Task Voters_are_spread_over_racks_and_an_excluded_host_gets_no_seat_and_no_key() =>
        WithStandaloneHosts(new(5) { HasTwoRacks = true }, async cluster =>
        {
            var excluded = cluster.H2;
            await excluded.Daemon.Restart(() =>
                excluded.Daemon.Config = excluded.Daemon.Config with { ExtraSettings = "registry.may-vote = false" }
            );
            Assert.Contains(
                "may-vote is false",
                (await excluded.Ctl.Run("cluster init")).Err,
                StringComparison.Ordinal
            );
            var join = await cluster.H1.GetJoinCommand($"init --advertise {cluster.H1.Address}");
            await LabCluster.Enrol(join, excluded, cluster.Hosts[3]);
            await Eventually.Holds(
                async () =>
                {
                    Assert.Contains(
                        "may-vote is false on h2",
                        await GetWarning(cluster.Hosts[3]),
                        StringComparison.Ordinal
                    );
                    Assert.True(HasKey(cluster.Hosts[3]), "h4 is not the standby");
                },
                60,
                cluster.H1
            );
            Assert.Contains(
                "may-vote is false",
                (await excluded.Ctl.Run("cluster promote")).Err,
                StringComparison.Ordinal
            );

            await LabCluster.Enrol(join, cluster.Hosts[4]);
            await WaitForVoters(cluster.H1, "h1 h4 h5");
            await LabCluster.Enrol(join, cluster.H3);
            await WaitForVoters(cluster.H1, "h1 h3 h4", "h1 h3 h5");

            var voters = (await cluster.H1.Ctl.Cluster()).Voters;
            var spare = cluster.Hosts[3..].Single(h => !voters.Contains(h.Name));
            await spare.Daemon.Restart(() =>
                spare.Daemon.Config = spare.Daemon.Config with { ExtraSettings = "registry.rack = annex" }
            );
            await WaitForVoters(cluster.H1, $"h1 h3 {spare.Name}");

            await cluster.WaitUntilSettled();
            Assert.Null(await GetWarning(cluster.H1));
            Assert.False(HasKey(excluded));

            var key = Path.Combine(excluded.Daemon.Data, "cluster", "ca.key");
            File.Copy(Path.Combine(cluster.H1.Daemon.Data, "cluster", "ca.key"), key);
            await Eventually.Holds(async () => Assert.True(await ReportsKey()), 60, excluded);
            File.Delete(key);
            await Eventually.Holds(async () => Assert.False(await ReportsKey()), 60, excluded);

            async Task<bool> ReportsKey() =>
                (await excluded.Ctl.Status()).Conditions.Any(c =>
                    c.Text.Contains("still has the CA key", StringComparison.Ordinal)
                );

            static bool HasKey(LabHost host) => File.Exists(Path.Combine(host.Daemon.Data, "cluster", "ca.key"));

            static async Task<string?> GetWarning(LabHost host) =>
                (await host.Ctl.Status()).Conditions.FirstOrDefault(c => c.Code == "too-few-voters")?.Text;
        });

    private static async Task WithStandaloneHosts(ClusterOptions options, Func<LabCluster, Task> test)
    {
        var cluster = await LabCluster.Start(options with { Formation = Formation.None, SkipReason = null });
        try
        {
            await test(cluster);
        }
        finally
        {
            await cluster.DisposeAsync();
        }
    }

    private static Task WaitForVoters(LabHost host, params string[] expected) =>
        Eventually.Holds(
            async () => Assert.Contains(string.Join(' ', (await host.Ctl.Cluster()).Voters), expected),
            60,
            host
        );

    private static T ReadStreams<T>(LabHost host, Func<StreamView, T> read)
    {
        using var journal = SqliteJournalView.Open(host.Daemon.Journal);
        return read(journal.GetStreams(RegistryStreams.All));
    }

    /// <summary>Repeats the last revocation and its end in a stopped voter's journal, and ages all events.</summary>
    private static void LengthenHistory(LabHost host, int events)
    {
        using var connection = new SqliteConnection($"Data Source={host.Daemon.Journal};Pooling=False");
        connection.Open();
        using var command = new SqliteCommand(
            """
            WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < $events),
                last(nr) AS MATERIALIZED (SELECT MAX(sequence_nr) FROM event_journal WHERE persistence_id = 'registry'),
                pair AS MATERIALIZED (SELECT * FROM event_journal WHERE manifest IN ('AccessRevoked', 'AccessAllowed'))
            INSERT INTO event_journal
                (persistence_id, sequence_nr, is_deleted, manifest, timestamp, payload, serializer_id)
            SELECT 'registry', nr + i, 0, manifest, 1, payload, serializer_id FROM n CROSS JOIN last CROSS JOIN pair
            WHERE (manifest = 'AccessRevoked') = i % 2;
            UPDATE event_journal SET timestamp = 1;
            """,
            connection
        );
        command.Parameters.AddWithValue("$events", events);
        command.ExecuteNonQuery();
    }
}

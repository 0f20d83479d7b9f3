using CsCheck;
using IpvlanActors.Domain.Clustering;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Journal;
using IpvlanActors.Journal.Inspection;
using IpvlanActors.Journal.Retention;
using IpvlanActors.Sqlite;
using IpvlanActors.Tests.Unit.Deciding;
using IpvlanActors.Tests.Unit.Support;
using Xunit;
using static IpvlanActors.Tests.Unit.Journal.SampleJournal;

namespace IpvlanActors.Tests.Unit.Journal.Retention;

public class CompactorTests
{
    private static readonly DateTimeOffset Now = new(1_000_000, TimeSpan.Zero);

    [Fact]
    public Task State_and_recent_history_are_unchanged_by_any_sequence_of_compactions() =>
        Gen.Select(
                Gen.Select(Any.HostNetworkCommand, Any.EndpointCommand, Gen.Int[0, 15]).Array[50, 300],
                Gen.Int[0, 100].Array[1, 3],
                Gen.Int[1, 40]
            )
            .Seeded()
            .SampleAsync(
                async (commands, percentages, rowsPerStep) =>
                {
                    var events = Decide(commands).ToList();
                    using var file = new JournalFile(events);
                    file.Execute("UPDATE event_journal SET timestamp = ordering");
                    var (view, rows) = (
                        Compaction.DescribeState(file.Path),
                        SqliteJournalFile.Read(file.Path).ToList()
                    );
                    var states = rows.DistinctBy(r => r.PersistenceId)
                        .Select(r => JournalReplay.Run(file.Path, r.PersistenceId))
                        .ToList();

                    foreach (var ticks in percentages.Select(p => Now.Ticks - (rows.Count * p / 100)))
                        await Compaction.Run(file.Path, new(ticks), Now, rowsPerStep);

                    var expired = rows.Count * percentages.Max() / 100;
                    var ended = events.Take(expired).Where(e => e.Event is EndpointRemoved).Select(e => e.Id).ToList();
                    var remaining = SqliteJournalFile
                        .Read(file.Path)
                        .Where(r => r.PersistenceId != PersistenceIds.Compactions)
                        .ToLookup(r => r.Ordering > expired);
                    Assert.Equal(view, Compaction.DescribeState(file.Path));
                    Assert.Equal(rows.Skip(expired).Select(Describe), remaining[true].Select(Describe));
                    Assert.DoesNotContain(remaining[false], r => ended.Contains(r.PersistenceId));
                    Assert.InRange(remaining[false].Count(r => r.PersistenceId == HostNetworkId), 0, 1);
                    foreach (var expected in states.Where(s => !ended.Contains(s.PersistenceId)))
                    {
                        var actual = JournalReplay.Run(file.Path, expected.PersistenceId);
                        Assert.Equal((expected.Last, expected.ToJson()), (actual.Last, actual.ToJson()));
                    }
                },
                iter: 30
            );

    [Fact]
    public async Task Superseded_lists_of_hosts_are_deleted_but_a_change_of_term_is_kept()
    {
        var cluster = Guid.NewGuid();
        var lists = Enumerable
            .Range(0, 1000)
            .Select(n => new ClusterMemory(
                cluster,
                1 + (n / 600),
                [new(Domains.HostA, "a", ""), new(Domains.HostB, $"b{n}", "")]
            ))
            .Select(list => (PersistenceIds.Host, (object)new ClusterRemembered(Domains.At(), list)));
        using var file = new JournalFile([.. CreateEvents(1), .. lists]);
        var state = Compaction.DescribeState(file.Path);

        await Compaction.Run(file.Path, rowsPerStep: 70);

        var kept = SqliteJournalFile.ReadStream(file.Path, PersistenceIds.Host, 201).Select(JournalReader.Decode);
        Assert.Equal(["b599", "b999"], kept.Cast<ClusterRemembered>().Select(e => e.Cluster.Members[1].Name));
        Assert.Equal(state, Compaction.DescribeState(file.Path));
        Compaction.AssertSound(file.Path);
    }

    [Fact]
    public async Task Positions_are_not_reused_and_a_repeated_compaction_adds_no_event()
    {
        using var file = new JournalFile([.. CreateEvents(1), .. Remove(0)[..2]]);
        var last = SqliteJournalFile.MaxOrdering(file.Path);

        Assert.Equal(last, (await Compaction.Run(file.Path)).Cut);
        Assert.Equal(0, (await Compaction.Run(file.Path)).DeletedEvents);

        Assert.Equal(last + 1, SqliteJournalFile.MaxOrdering(file.Path));
    }

    [Fact]
    public async Task Removed_endpoint_is_not_mistaken_for_an_orphan_until_a_reboot()
    {
        using var file = new JournalFile([.. CreateEvents(3), .. Remove(0)]);
        await Compaction.Run(file.Path);
        file.Add([(PersistenceIds.Host, new HostStarted(At, 2, "boot-1")), .. Remove(1)]);
        await Compaction.Run(file.Path);
        Assert.Empty(JournalReader.Read(file.Path, EndpointStreamId(0)));
        Assert.Equal([0, 1, 2], FindJournaled());

        file.Add([(PersistenceIds.Host, new HostStarted(At, 3, "boot-2")), .. Remove(2)]);
        await Compaction.Run(file.Path);
        Assert.Equal([2], FindJournaled());

        IEnumerable<int> FindJournaled() =>
            Enumerable.Range(0, 4).Where(n => !HostJournal.FindJournaledEndpoints(file.Path, [Endpoint(n)]).IsEmpty);
    }

    [Theory]
    [InlineData("DELETE FROM event_journal")]
    [InlineData("UPDATE event_journal SET payload = x'00'")]
    public async Task Damaged_stream_is_not_compacted(string damage)
    {
        using var file = new JournalFile(CreateEvents(3));
        file.Execute($"{damage} WHERE persistence_id = '{HostNetworkId}' AND sequence_nr = 4");
        var rows = SqliteJournalFile.Read(file.Path).Select(Describe).ToList();

        var error = await Assert.ThrowsAsync<InvalidDataException>(() => Compaction.Run(file.Path));

        Assert.Contains("event 4 is missing or unreadable", error.Message, StringComparison.Ordinal);
        Assert.Equal(rows, SqliteJournalFile.Read(file.Path).Select(Describe));
    }

    [Fact]
    public async Task Verify_reports_a_lost_baseline()
    {
        using var file = new JournalFile(CreateEvents(2));
        await Compaction.Run(file.Path);
        file.Add(Remove(0));
        Compaction.AssertSound(file.Path);

        file.Execute("DELETE FROM event_journal WHERE manifest = 'NetworkBaseline'");

        Assert.False(JournalCheck.Run(file.Path).IsSound);
    }

    [Fact]
    public async Task Events_dated_in_the_future_expire_only_with_later_events()
    {
        using var file = new JournalFile(CreateEvents(1));
        Assert.Equal(0, (await Compaction.Run(file.Path, now: Now)).Cut);

        file.Add(Remove(0));
        file.Execute("UPDATE event_journal SET timestamp = 1 WHERE manifest = 'AddressReleased'");

        Assert.Equal(8, (await Compaction.Run(file.Path, now: Now)).DeletedEvents);
    }

    [Fact]
    public async Task Reader_sees_one_consistent_journal_during_a_compaction()
    {
        var events = CreateEvents(300).Concat(Enumerable.Range(0, 300).SelectMany(Remove)).ToList();
        using var file = new JournalFile(events);
        using var database = SqliteDatabase.Open(file.Path);
        await database.WhenReady();

        var count = 0;
        foreach (var _ in JournalReader.Read(file.Path))
        {
            if (count++ == 0)
                await new JournalCompactor(database).Run(TimeSpan.Zero, At.At, "test", CancellationToken.None);
        }

        Assert.Equal(events.Count, count);
        Assert.InRange(JournalReader.Read(file.Path).Count(), 1, 20);
    }

    private static (string Id, object Event)[] Remove(int n) =>
        [
            (EndpointStreamId(n), new EndpointLeft(At, LeaveReason.Asked)),
            (EndpointStreamId(n), new EndpointRemoved(At)),
            (HostNetworkId, new AddressReleased(At, Address(n), Endpoint(n))),
        ];

    private static string Describe(JournalRow row) => $"{row} {Convert.ToHexString(row.Payload)}";

    private static IEnumerable<(string Id, object Event)> Decide((HostNetworkCommand, EndpointCommand, int)[] commands)
    {
        var (network, endpoints) = (HostNetworkDecider.Initial, new Dictionary<int, EndpointState>());
        yield return (PersistenceIds.Host, new HostBorn(At, Host));
        yield return (PersistenceIds.Host, new HostStarted(At, 1, "boot-1"));
        foreach (var (networkCommand, endpointCommand, n) in commands)
        {
            foreach (var @event in GetEvents(HostNetworkDecider.Decide(networkCommand, network)))
            {
                network = HostNetworkDecider.Evolve(network, @event);
                yield return (HostNetworkId, @event);
            }

            endpoints.TryAdd(n, EndpointDecider.Initial);
            foreach (var @event in GetEvents(EndpointDecider.Decide(endpointCommand, endpoints[n])))
            {
                endpoints[n] = EndpointDecider.Evolve(endpoints[n], @event);
                yield return (EndpointStreamId(n), @event);
            }
        }
    }

    private static T[] GetEvents<T>(Decision<T> decision)
        where T : notnull => decision is Decision<T>.Accepted accepted ? [.. accepted.Events] : [];
}

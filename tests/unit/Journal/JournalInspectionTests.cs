using Akka.Actor;
using Akka.Persistence;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Journal;
using IpvlanActors.Journal.Inspection;
using IpvlanActors.Sqlite;
using IpvlanActors.Tests.Unit.Support;
using Xunit;
using static IpvlanActors.Tests.Unit.Journal.SampleJournal;

namespace IpvlanActors.Tests.Unit.Journal;

public class JournalInspectionTests
{
    [Fact]
    public void Valid_journal_has_no_problems()
    {
        using var file = new JournalFile(CreateEvents(70));
        var report = JournalCheck.Run(file.Path);
        Assert.Empty(report.Checks.SelectMany(c => c.Problems));
        Assert.Empty(report.Notes);
        Assert.Contains(report.Checks, c =>
            c.Found == "70 addresses, 70 endpoints, 2 blocks held here, 2 in this copy of the registry"
        );
    }

    [Fact]
    public void Loading_host_state_ignores_registry_events_and_unknown_persistence_IDs()
    {
        using var file = new JournalFile(CreateEvents(70));
        file.AddRow("somebody-else", "Whatever", [1, 2, 3], serializer: 1);
        file.AddRow(PersistenceIds.Registry, "FromTheFuture", [1, 2, 3]);

        var view = HostJournal.LoadView(file.Path);

        var expected = CreateEvents(70).Aggregate(HostView.Empty, (v, e) => v.Apply(e.Id, e.Event));
        Assert.Equal(expected.Events, view.Events);
        Assert.Equal(expected.Host, view.Host);
        Assert.Equal(70, view.Endpoints.Count);
        Assert.Equal(JournalJson.Write(expected.Networks[Network]), JournalJson.Write(view.Networks[Network]));
    }

    [Fact]
    public void Missing_journal_file_loads_as_empty_host_state() =>
        Assert.Equal(HostView.Empty, HostJournal.LoadView("/nonexistent/journal.db"));

    [Theory]
    [InlineData(3_300)]
    public void Host_state_loads_quickly_from_thousands_of_events(int endpoints)
    {
        using var file = new JournalFile(CreateEvents(endpoints));
        var started = ThreadCpuTime.GetSeconds();
        var view = HostJournal.LoadView(file.Path);
        Assert.Equal(endpoints, view.Endpoints.Count);
        Assert.InRange(ThreadCpuTime.GetSeconds() - started, 0, 10);
    }

    [Fact]
    public void Truncated_event_is_reported_and_never_applied()
    {
        using var file = new JournalFile(CreateEvents(2));
        file.Execute(
            $"UPDATE event_journal SET payload = substr(payload, 1, 40) WHERE persistence_id = '{EndpointStreamId(1)}' "
                + "AND sequence_nr = 1"
        );

        Assert.Contains(
            $"{EndpointStreamId(1)} #1: Failed to read event 'EndpointCreated'",
            Assert.Single(Problems(file)),
            StringComparison.Ordinal
        );
        var e = Assert.Throws<UnreadableEventException>(() => HostJournal.LoadView(file.Path));
        Assert.StartsWith($"{EndpointStreamId(1)} #1: ", e.Message, StringComparison.Ordinal);
        Assert.Throws<UnreadableEventException>(() => JournalReplay.Run(file.Path, EndpointStreamId(1)));
        Assert.Equal(2, JournalReplay.Run(file.Path, EndpointStreamId(0)).SequenceNr);
    }

    [Theory]
    [InlineData(1, "event 1 is missing")]
    [InlineData(3, "event 3 is missing")]
    public void Missing_event_is_reported_as_a_gap(int sequence, string problem)
    {
        using var file = new JournalFile(CreateEvents(3));
        file.Execute(
            $"DELETE FROM event_journal WHERE persistence_id = '{HostNetworkId}' AND sequence_nr = {sequence}"
        );
        Assert.Equal($"{HostNetworkId}: {problem}", Assert.Single(Problems(file)));
    }

    [Fact]
    public void Intentionally_deleted_events_are_not_a_gap()
    {
        using var file = new JournalFile(CreateEvents(3));
        file.Execute($"DELETE FROM event_journal WHERE persistence_id = '{EndpointStreamId(1)}' AND sequence_nr = 1");
        file.Execute($"INSERT INTO journal_metadata VALUES ('{EndpointStreamId(1)}', 1)");
        Assert.Empty(Problems(file));
    }

    [Fact]
    public void Address_allocated_to_two_endpoints_is_reported()
    {
        using var file = new JournalFile(CreateEvents(2));
        file.Add((HostNetworkId, new AddressAllocated(At, Address(0), Endpoint(7), "twin", AddressKind.Explicit)));
        Assert.Contains(Problems(file), p =>
            p.Contains(
                $"{Address(0)} is allocated twice, to endpoints {Endpoint(0)} and {Endpoint(7)}",
                StringComparison.Ordinal
            )
        );
    }

    public static TheoryData<string> Violations => [.. InvalidEventsByProblem.Keys];

    private static readonly Dictionary<string, (string Id, object Event)> InvalidEventsByProblem = new()
    {
        ["is outside this host's blocks"] = (
            HostNetworkId,
            new AddressAllocated(At, Ip.Parse("10.1.9.9"), Endpoint(1), "x", AddressKind.Explicit)
        ),
        ["10.1.0.1 cannot be allocated to an endpoint: it is the gateway of 10.1.0.0/16"] = (
            HostNetworkId,
            new AddressAllocated(At, Ip.Parse("10.1.0.1"), Endpoint(1), "x", AddressKind.Explicit)
        ),
        ["was not allocated to endpoint"] = (HostNetworkId, new AddressReleased(At, Address(0), Endpoint(5))),
        ["but the registry assigns it to host a0a1a2a3a4a5a6a7a8a9aaabacadaeaf (epoch 1)"] = (
            HostNetworkId,
            new BlockReceived(At, Prefix.Parse("10.1.0.0/26"), 9)
        ),
        ["did not own block 10.1.0.0/26 with epoch 2"] = (
            HostNetworkId,
            new BlockLost(At, Prefix.Parse("10.1.0.0/26"), 2)
        ),
        ["was lent to another host while allocated to endpoint"] = (
            HostNetworkId,
            new AddressLentOut(At, Address(0), EventSamples.OtherHost, 9)
        ),
        ["10.1.0.9 was not lent out with epoch 9"] = (HostNetworkId, new AddressCameBack(At, Ip.Parse("10.1.0.9"), 9)),
        ["10.1.0.0/26 was not owned by host b0b1"] = (
            SampleJournal.NetworkId,
            new BlockFenced(At, Prefix.Parse("10.1.0.0/26"), EventSamples.OtherHost, 9)
        ),
        ["10.1.9.9 was outside the blocks of host a0a1"] = (
            SampleJournal.NetworkId,
            new LoanOffered(At, Ip.Parse("10.1.9.9"), EventSamples.Host, EventSamples.OtherHost, 9)
        ),
        ["10.1.0.9 was not offered by host a0a1"] = (
            SampleJournal.NetworkId,
            new AddressLent(At, Ip.Parse("10.1.0.9"), EventSamples.Host, EventSamples.OtherHost, 9)
        ),
        ["10.1.0.9 was not lent with epoch 9"] = (
            SampleJournal.NetworkId,
            new AddressReturned(At, Ip.Parse("10.1.0.9"), 9)
        ),
        ["(epoch 7), but the registry records no owner"] = (
            HostNetworkId,
            new BlockReceived(At, Prefix.Parse("10.1.4.0/26"), 7)
        ),
        ["address(es) in 10.1.0.0/26 were still allocated"] = (
            HostNetworkId,
            new BlockSurrendered(At, Prefix.Parse("10.1.0.0/26"), 1)
        ),
        ["1 endpoint(s) still held addresses"] = (HostNetworkId, new NetworkDetached(At)),
        ["is not allocated to it"] = (
            EndpointStreamId(3),
            new EndpointCreated(At, Endpoint(3), Network, "y", [InterfaceAddress.Parse("10.1.0.40/16")])
        ),
        ["the endpoint was not created yet"] = (EndpointStreamId(3), new EndpointLeft(At, LeaveReason.Asked)),
        ["the endpoint was still joined"] = (EndpointStreamId(0), new EndpointRemoved(At)),
        ["is assigned to host b0b1b2b3b4b5b6b7b8b9babbbcbdbebf, but overlaps 10.1.0.0/26, owned by host a0a1"] = (
            SampleJournal.NetworkId,
            new BlockClaimed(At, Prefix.Parse("10.1.0.0/26"), EventSamples.OtherHost, 2)
        ),
        ["epoch 1 was already used"] = (
            SampleJournal.NetworkId,
            new BlockClaimed(At, Prefix.Parse("10.1.1.0/26"), EventSamples.OtherHost, 1)
        ),
        ["were still assigned to hosts"] = (SampleJournal.NetworkId, new NetworkRemoved(At)),
        ["start count jumps from 1 to 9"] = (PersistenceIds.Host, new HostStarted(At, 9, "boot-2")),
        ["the host already has an ID"] = (PersistenceIds.Host, new HostBorn(At, EventSamples.OtherHost)),
        ["the name web was already used by network"] = (
            PersistenceIds.Registry,
            new NetworkNameReserved(At, IpvlanActors.Domain.Addressing.NetworkId.From(Guid.NewGuid()), Spec)
        ),
        ["written by host b0b1"] = (
            EndpointStreamId(0),
            new EndpointLeft(new(At.At, EventSamples.OtherHost), LeaveReason.Asked)
        ),
        ["this event type is not valid for this persistence ID"] = (PersistenceIds.Host, new NetworkRemoved(At)),
        ["unrecognized persistence ID"] = ("pool-7", new NetworkRemoved(At)),
    };

    [Theory]
    [MemberData(nameof(Violations))]
    public void Event_that_violates_an_invariant_is_reported(string problem)
    {
        using var file = new JournalFile(CreateEvents(1));
        file.Add(InvalidEventsByProblem[problem]);
        Assert.Contains(Problems(file), p => p.Contains(problem, StringComparison.Ordinal));
    }

    [Fact]
    public void Address_allocated_to_a_missing_endpoint_passes_verification_with_a_note()
    {
        using var file = new JournalFile(CreateEvents(1));
        file.Add((HostNetworkId, new AddressAllocated(At, Address(1), Endpoint(1), "late", AddressKind.Dynamic)));
        var report = JournalCheck.Run(file.Path);
        Assert.True(report.IsSound);
        Assert.Contains(
            $"10.1.0.3 in network {Network.Short} is allocated to endpoint {Endpoint(1)} (late)",
            Assert.Single(report.Notes),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void Corrupt_file_is_reported_without_throwing()
    {
        using var file = new JournalFile(CreateEvents(300));
        file.Execute("PRAGMA wal_checkpoint(TRUNCATE)");
        var copy = Path.Combine(file.Directory, "copy.db");
        var bytes = File.ReadAllBytes(file.Path);
        for (var page = 8; page < bytes.Length / 4096; page += 3)
            bytes.AsSpan(page * 4096, 512).Fill(0x5A);
        File.WriteAllBytes(copy, bytes);
        Assert.False(JournalCheck.Run(copy).IsSound);

        File.WriteAllText(copy, new string('x', 10_000));
        Assert.False(JournalCheck.Run(copy).IsSound);
    }

    [Theory]
    [InlineData("host", 1, "\"bootId\": \"\"")]
    [InlineData("registry", 1, "\"networks\": {}")]
    [InlineData("network-c0", 2, "\"10.1.0.0/26\": {")]
    [InlineData("host-a0a1", 2, "\"ownsParent\": true")]
    [InlineData("endpoint-00000001", 1, "\"stage\": \"created\"")]
    public void Replay_returns_the_state_at_the_requested_sequence_number(string idPrefix, long to, string expectedJson)
    {
        using var file = new JournalFile(CreateEvents(1));
        var (id, error) = JournalReader.Find(file.Path, idPrefix);
        Assert.Null(error);
        var replay = JournalReplay.Run(file.Path, id!, to);
        Assert.Equal(to, replay.SequenceNr);
        Assert.Contains(expectedJson, replay.ToJson(), StringComparison.Ordinal);
    }

    [Fact]
    public void Network_or_endpoint_name_resolves_to_its_persistence_ID()
    {
        using var file = new JournalFile(CreateEvents(1));
        Assert.Equal((SampleJournal.NetworkId, null), JournalReader.Find(file.Path, "web"));
        Assert.Equal((EndpointStreamId(0), null), JournalReader.Find(file.Path, "web-0"));
        Assert.Contains(
            "no persistence ID, network or endpoint matches 'web-1'",
            JournalReader.Find(file.Path, "web-1").Why,
            StringComparison.Ordinal
        );

        // Omit the network's cluster-wide events, as on a host that does not run the registry.
        using var elsewhere = new JournalFile(CreateEvents(1).Where(e => e.Id != SampleJournal.NetworkId));
        Assert.Equal((HostNetworkId, null), JournalReader.Find(elsewhere.Path, "web"));

        file.Add((EndpointStreamId(7), new EndpointCreated(At, Endpoint(7), Network, "web-0", [])));
        Assert.Contains(
            "the name 'web-0' is ambiguous: it matches 2 persistence IDs (endpoint-",
            JournalReader.Find(file.Path, "web-0").Why,
            StringComparison.Ordinal
        );

        file.Add((EndpointStreamId(7), new EndpointRemoved(At)));
        Assert.Equal((EndpointStreamId(0), null), JournalReader.Find(file.Path, "web-0"));
    }

    [Fact]
    public void Every_event_has_a_text_description_and_a_JSON_form()
    {
        foreach (var @event in EventSamples.All)
        {
            var description = JournalText.Describe(@event);
            Assert.NotEmpty(description);
            Assert.DoesNotContain(" { ", description, StringComparison.Ordinal);
            Assert.Contains("\"stamp\"", JournalJson.Write(@event), StringComparison.Ordinal);
        }
    }

    [Fact]
    public void Event_line_shows_time_sequence_number_name_and_details()
    {
        using var file = new JournalFile(CreateEvents(1));
        Assert.Equal(
            "2027-01-15 08:00:00.123Z      4  AddressAllocated    10.1.0.2 to web-0 (000000010000), lowest free "
                + "address [requested by unknown]",
            JournalText.FormatLine(JournalReader.Read(file.Path, HostNetworkId).ElementAt(3))
        );
    }

    private static string[] Problems(JournalFile file) =>
        [.. JournalCheck.Run(file.Path).Checks.SelectMany(c => c.Problems)];
}

/// <summary>Tests inspection of a journal that the persistence plugin wrote and still has open.</summary>
public sealed class JournalThroughAkkaTests : ActorTestBase
{
    private static readonly string Folder = Directory.CreateTempSubdirectory("ipvland-journal-").FullName;
    private static readonly string JournalPath = Path.Combine(Folder, $"{Guid.NewGuid():N}.db");

    public JournalThroughAkkaTests()
        : base(SqlitePersistence.ConfigFor(JournalPath).WithFallback(JournalSerializer.Config)) { }

    [Fact]
    public void Events_persisted_by_actors_can_be_read_directly_from_the_file()
    {
        foreach (var (id, events) in CreateEvents(5).GroupBy(e => e.Id, e => e.Event).Select(g => (g.Key, g.ToArray())))
        {
            Sys.ActorOf(Props.Create(() => new Writer(id))).Tell(events, TestActor);
            ExpectMsg(events.Length);
        }

        Assert.Equal(5, HostJournal.LoadView(JournalPath).Endpoints.Count);
        Assert.True(JournalCheck.Run(JournalPath).IsSound);
        Assert.All(JournalReader.Read(JournalPath), e => Assert.Equal(JournalSerializer.Id, e.Row.SerializerId));
        var copy = JournalBackup.Create(JournalPath, Path.Combine(Folder, "copy.db"));
        Assert.Equal(CreateEvents(5).Count(), copy.Events);
    }

    protected override void AfterAll()
    {
        base.AfterAll();
        Directory.Delete(Folder, recursive: true);
    }

    private sealed class Writer(string id) : UntypedPersistentActor
    {
        public override string PersistenceId => id;

        protected override void OnCommand(object message)
        {
            if (message is not object[] events)
                return;
            var replyTo = Sender;
            var remaining = events.Length;
            PersistAll(events, _ =>
            {
                if (--remaining == 0)
                    replyTo.Tell(events.Length);
            });
        }

        protected override void OnRecover(object message) { }
    }
}

using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Journal.Inspection;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Journal;

public sealed class ClockStepReplayTests
{
    private const int Year = 365 * 24 * 60;

    [Theory]
    [InlineData(9, false)]
    [InlineData(15, true)]
    [InlineData(21, false)]
    public void Replay_and_whois_report_a_time_that_the_clock_has_shown_twice(int minute, bool expected)
    {
        using var journal = new JournalFile(SampleJournal.CreateEvents(endpoints: 1));
        var start = SampleJournal.At.At;
        RepeatedTimes.Add(journal.Path, new(start.AddMinutes(10), start.AddMinutes(20)));

        var at = start.AddMinutes(minute);
        Assert.Equal(expected, PastStateReader.ReadEndpoints(journal.Path, at, default).HasClockStep);
        Assert.Equal(expected, EndpointFinder.Find(journal.Path, new("web-0", at), default).HasClockStep);
        Assert.False(EndpointFinder.Find(journal.Path, new("web-0"), default).HasClockStep);
    }

    [Theory]
    [InlineData(10, false)]
    [InlineData(11, true)]
    [InlineData(-11, true)]
    public async Task Replay_reports_a_clock_that_is_over_ten_seconds_off_the_registrys(int seconds, bool expected)
    {
        await using var host = new TestHost();
        var node = await host.Start();
        node.ServeHistory();
        node.Context.Writers.Clock.Current = new(new(TimeSpan.FromSeconds(seconds), RoundTrip: TimeSpan.Zero));

        var query = new PastEndpointsQuery(DateTimeOffset.UtcNow);
        var reply = await node.Context.Queries.Ask(node.Context.Host, query, TimeSpan.FromSeconds(20));

        Assert.Equal(expected, Assert.IsType<PastEndpointsReply>(reply.Message).State.HasClockStep);
    }

    /// <summary>The registry writes the event at minute 0, whatever the clock of the requesting host shows.</summary>
    [Theory]
    [InlineData(Year, 15, true)]
    [InlineData(Year, -15, false)]
    [InlineData(10, 15, false)]
    [InlineData(-Year, -15, true)]
    [InlineData(-Year, 15, false)]
    [InlineData(-2, -1, false)]
    public void Replay_reports_a_change_that_a_wrong_clock_has_misplaced(int stamped, int minute, bool expected)
    {
        var written = DateTimeOffset.UtcNow.AddDays(-1);
        var stamp = new Stamp(written.AddMinutes(stamped), SampleJournal.Host);
        using var journal = new JournalFile();
        journal.Add((PersistenceIds.Registry, new HostRegistered(stamp, SampleJournal.Host, "h1")));
        journal.Execute($"UPDATE event_journal SET timestamp = {written.UtcTicks}");

        var replay = PastStateReader.ReadRegistry(journal.Path, written.AddMinutes(minute), CancellationToken.None);

        Assert.Equal(expected, replay.HasClockStep);
    }

    /// <param name="written">The minute that the clock showed at each write.</param>
    [Theory]
    [InlineData(new[] { 0, 10, 20 }, 15, false)]
    [InlineData(new[] { 0, 20, 10, 30 }, 15, true)]
    [InlineData(new[] { 0, 20, 10, 30 }, 35, false)]
    [InlineData(new[] { 0, 5, 20, 10, 30 }, 2, false)]
    [InlineData(new[] { 0, -Year, 30 }, 15, true)]
    [InlineData(new[] { 0, -Year, 30 }, 35, false)]
    [InlineData(new[] { 0, Year, 30 }, 15, true)]
    [InlineData(new[] { 0, Year, 30 }, 35, true)]
    [InlineData(new[] { 0, 100 * Year }, 15, true)]
    public void Replay_reports_a_step_of_the_clock_only_if_it_can_change_the_result(
        int[] written,
        int minute,
        bool expected
    )
    {
        using var journal = new JournalFile();
        var start = DateTimeOffset.UtcNow.AddYears(-2);
        foreach (var (n, time) in written.Select(m => start.AddMinutes(m)).Index())
        {
            var stamp = new Stamp(time, SampleJournal.Host);
            var address = new InterfaceAddress(SampleJournal.Address(n), 16);
            journal.Add(
                (
                    SampleJournal.EndpointStreamId(n),
                    new EndpointCreated(stamp, SampleJournal.Endpoint(n), SampleJournal.Network, $"web-{n}", [address])
                ),
                (PersistenceIds.Registry, new HostRegistered(stamp, SampleJournal.Host, $"h{n}"))
            );
            journal.Execute($"UPDATE event_journal SET timestamp = {time.UtcTicks} WHERE ordering > {2 * n}");
        }

        var at = start.AddMinutes(minute);
        var endpoints = PastStateReader.ReadEndpoints(journal.Path, at, CancellationToken.None);
        Assert.Equal((written.Count(m => m <= minute), expected), (endpoints.Endpoints.Length, endpoints.HasClockStep));
        Assert.Equal(expected, PastStateReader.ReadRegistry(journal.Path, at, CancellationToken.None).HasClockStep);
        Assert.Equal(expected, EndpointFinder.Find(journal.Path, new("web-0", at), default).HasClockStep);
    }
}

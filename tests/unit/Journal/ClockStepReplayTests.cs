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
        node.Context.Writers.Clock.Current = new(new(TimeSpan.FromSeconds(seconds), RoundTrip: TimeSpan.Zero));

        var query = new PastEndpointsQuery(DateTimeOffset.UtcNow);
        var reply = await node.Context.Queries.Ask(node.Context.Host, query, TimeSpan.FromSeconds(20));

        Assert.Equal(expected, Assert.IsType<PastEndpointsReply>(reply.Message).State.HasClockStep);
    }

    /// <param name="skew">The seconds by which the clock of the requesting host is ahead of the registry's.</param>
    /// <param name="expected">The second, relative to the write, at which the change belongs.</param>
    [Theory]
    [InlineData(Year * 60, 0)]
    [InlineData(11, 0)]
    [InlineData(10, 10)]
    [InlineData(-600, -600)]
    [InlineData(-601, 0)]
    [InlineData(-Year * 60, 0)]
    public void Change_from_a_host_with_a_wrong_clock_is_placed_at_the_time_of_its_write(int skew, int expected)
    {
        var written = new Stamp(DateTimeOffset.UtcNow.AddDays(-1), SampleJournal.Host).At;
        var stamp = new Stamp(written.AddSeconds(skew), SampleJournal.Host);
        using var journal = new JournalFile();
        journal.Add((PersistenceIds.Registry, new HostRegistered(stamp, SampleJournal.Host, "h1")));
        journal.Execute($"UPDATE event_journal SET timestamp = {written.UtcTicks}");
        var time = written.AddSeconds(expected);

        var before = PastStateReader.ReadRegistry(journal.Path, time.AddSeconds(-1), CancellationToken.None);
        var after = PastStateReader.ReadRegistry(journal.Path, time, CancellationToken.None);
        var found = EventFinder.Find(journal.Path, new(new(time, time)) { IsRegistry = true }, CancellationToken.None);

        Assert.Equal((0, true, false), (before.Hosts.Count, before.HasLaterEvents, before.HasClockStep));
        Assert.Equal((1, false, false), (after.Hosts.Count, after.HasLaterEvents, after.HasClockStep));
        Assert.Single(found.Events);
    }

    [Theory]
    [InlineData(0, 0, 15, false)]
    [InlineData(0, -Year, -15, true)]
    [InlineData(-Year, 0, -15, true)]
    public void Baseline_applies_only_if_both_of_its_times_have_passed(
        int stamped,
        int written,
        int minute,
        bool isCompacted
    )
    {
        var start = DateTimeOffset.UtcNow.AddDays(-1);
        var stamp = new Stamp(start.AddMinutes(stamped), SampleJournal.Host);
        using var journal = new JournalFile();
        journal.Add((PersistenceIds.Registry, new RegistryBaseline(stamp, RegistryDecider.Initial)));
        journal.Execute($"UPDATE event_journal SET timestamp = {start.AddMinutes(written).UtcTicks}");

        var replay = PastStateReader.ReadRegistry(journal.Path, start.AddMinutes(minute), CancellationToken.None);

        Assert.Equal(isCompacted, replay.CompactedUntil is not null);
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
        Assert.Equal((written.Count(m => m <= minute), expected), (endpoints.Endpoints.Count, endpoints.HasClockStep));
        Assert.Equal(expected, PastStateReader.ReadRegistry(journal.Path, at, CancellationToken.None).HasClockStep);
        Assert.Equal(expected, EndpointFinder.Find(journal.Path, new("web-0", at), default).HasClockStep);
    }
}

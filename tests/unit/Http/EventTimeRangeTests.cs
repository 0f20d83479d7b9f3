using System.Net;
using IpvlanActors.Daemon.Journal;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Runtime.Watching;
using IpvlanActors.Sqlite;
using IpvlanActors.Tests.Unit.Ctl;
using IpvlanActors.Tests.Unit.Journal;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Http;

/// <summary>Tests <c>events --since</c> and <c>--until</c>, and how filters skip events.</summary>
public sealed class EventTimeRangeTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    [Fact]
    public async Task Events_are_limited_to_the_range_and_following_ends_with_it()
    {
        await using var node = await HttpNode.Start();
        await node.Node.Create("web", "10.1.0.0/24", ("parent", "eth0"));
        var times = new List<string>();
        foreach (var name in (string[])["a", "b", "c"])
        {
            var created = (await node.Node.Join("web", node.Host.Container(name))).Created;
            times.Add(TimeArgument.Format(created));
            await Eventually.True(() => DateTimeOffset.UtcNow > created.AddMilliseconds(1), "the clock advances");
        }

        Assert.Equal(times, await GetCreationTimes("--since 1h"));
        Assert.Equal(times[1..], await GetCreationTimes($"--since {times[1]}"));
        Assert.Equal(times[..2], await GetCreationTimes($"--until {times[1]}"));
        Assert.Empty(await GetCreationTimes("--until 2020-01-01"));
        Assert.Equal(times[1..], await GetCreationTimes($"--follow --since {times[1]} --until=-200ms"));
        var stream = await node.Http.GetStringAsync($"v1/events?since={times[2]}&until={times[2]}").WaitAsync(Timeout);
        Assert.Equal(2, stream.Split("\"name\":\"EndpointCreated\"").Length);
        Assert.Contains("event: end\n", stream, StringComparison.Ordinal);

        foreach (var query in (string[])["since=noon", "since=1m&until=2m", "since=1m&only=state"])
            Assert.Equal(HttpStatusCode.BadRequest, (await node.Http.GetAsync($"v1/events?{query}")).StatusCode);

        async Task<List<string>> GetCreationTimes(string options)
        {
            var line = $"events {options} --filter name=EndpointCreated --format {{{{.at}}}}";
            var result = await Tool.Run(line, node.Socket).WaitAsync(Timeout);
            Assert.Equal(0, result.Code);
            Assert.Matches(@"^ipvlanctl: note: searching [^\n]*\n$", result.Error);
            return
            [
                .. result
                    .Out.Split('\n', StringSplitOptions.RemoveEmptyEntries)
                    .Select(t => TimeArgument.Format(TimeArgument.Parse(t, default, TimeZoneInfo.Utc)!.Value)),
            ];
        }
    }

    [Theory]
    [InlineData("events --since noon", "--since: invalid time 'noon'")]
    [InlineData("events --since 2026-03-02 --until 2026-03-01", "is later than until")]
    [InlineData("whois web --at 2026-02-30", "--at: invalid time '2026-02-30'")]
    [InlineData("whois web --limit 0", "--limit: '0' must be")]
    public async Task Invalid_option_is_a_usage_error(string line, string expected)
    {
        var result = await Tool.Run(line, Path.Combine(Path.GetTempPath(), $"absent-{Guid.NewGuid():N}.sock"));
        Assert.Equal(2, result.Code);
        Assert.Contains(expected, result.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Pager_skips_the_events_before_and_after_the_range()
    {
        var start = SampleJournal.At.At;
        using var journal = new JournalFile(
            Enumerable
                .Range(1, 100)
                .Select(n =>
                    (
                        PersistenceIds.Host,
                        (object)new HostStarted(new(start.AddHours(n), SampleJournal.Host), n, "boot")
                    )
                )
        );
        journal.Execute($"UPDATE event_journal SET timestamp = timestamp + ordering * {TimeSpan.TicksPerHour}");
        var range = new WatchCommand { Range = new(start.AddHours(50), start.AddHours(52)) };
        using (var history = new HostHistory(journal.Path))
        {
            var first = await JournalPager.ReadPage(history, Cursor.Beginning, fromNow: false, max: 3, range, []);
            Assert.Equal([50, 51, 52], first.Events.Select(e => e.SequenceNr));
            var next = await JournalPager.ReadPage(history, first.Events[^1].Cursor, fromNow: false, max: 3, range, []);
            Assert.Equal((100, false), (Assert.Single(next.Events).SequenceNr, next.HasMore));
        }

        await SqliteDatabase.WhenClosed(journal.Path);
    }

    [Fact]
    public async Task Pager_decodes_only_the_surroundings_of_an_endpoints_events()
    {
        var (endpoint, stream) = (SampleJournal.Endpoint(300), SampleJournal.EndpointStreamId(300));
        var events = SampleJournal.CreateEvents(1000).ToList();
        events.Insert(2000, (stream, new EndpointRemoved(SampleJournal.At)));
        using var journal = new JournalFile(events);
        var read = new List<RecordedEvent>();
        using (var history = new HostHistory(journal.Path))
        {
            for (var hasMore = true; hasMore; )
            {
                var from = read.LastOrDefault()?.Cursor ?? Cursor.Beginning;
                var page = await JournalPager.ReadPage(history, from, fromNow: false, max: 500, new(), [endpoint]);
                read.AddRange(page.Events);
                hasMore = page.HasMore;
            }
        }

        Assert.Equal(
            ["AddressAllocated", "EndpointCreated", "EndpointJoined", "EndpointRemoved"],
            read.Where(e => e.Endpoint == endpoint).Select(e => e.Name)
        );
        Assert.Equal((101, events.Count), (read.Count, read[^1].Cursor.Ordering));
        await SqliteDatabase.WhenClosed(journal.Path);
    }
}

using IpvlanActors.Domain.History;

namespace IpvlanActors.Runtime.Watching;

/// <summary>A page of journal events.</summary>
/// <param name="From">The cursor after which the page starts.</param>
/// <param name="Reset">Whether the requested cursor was not found in this journal.</param>
internal sealed record Page(Cursor From, ImmutableArray<RecordedEvent> Events, bool Reset, bool HasMore)
{
    /// <summary>The journal's cut after the read. The page is incomplete for a reader that is behind it.</summary>
    public long Cut { get; init; }
}

internal static class JournalPager
{
    /// <summary>An endpoint's events are few and far apart, so a full page would decode mostly other events.</summary>
    private const int EndpointPageSize = 50;

    /// <summary>
    /// Reads the events after a cursor. An unknown cursor yields an empty page at the end of the journal.
    /// <see cref="Cursor.Beginning"/> starts at the cut, unless the command includes the retained events. Events
    /// outside its time range, or of other endpoints, may be omitted.
    /// </summary>
    /// <param name="fromNow">Whether to start after the latest event instead.</param>
    /// <param name="endpoints">The endpoints that the reader selects, or empty for all events.</param>
    public static async Task<Page> ReadPage(
        IHistory history,
        Cursor from,
        bool fromNow,
        int max,
        WatchCommand command,
        ImmutableHashSet<EndpointId> endpoints
    )
    {
        if (fromNow)
            return new(await history.GetLastCursor(), [], Reset: false, HasMore: false);
        var (cut, range) = (await history.GetCut(), command.Range);
        if (endpoints.Count > EventSearch.MaxScannedEndpoints)
            endpoints = [];
        else if (!endpoints.IsEmpty)
            max = Math.Min(max, EndpointPageSize);
        while (true)
        {
            var start = from == Cursor.Beginning && !command.IncludesRetained ? cut : from;
            if (start.Ordering < cut.Ordering && start != Cursor.Beginning && start.Cut != cut.Ordering)
                return new(start, [], Reset: false, HasMore: false) { Cut = cut.Ordering };
            var page =
                start.Fingerprint is null || start == cut
                    ? await ReadUnverified(history, start, max)
                    : await ReadVerified(history, start, max);
            if (page.HasMore && !page.Events.Any(Matches))
                page = await SkipToMatch(page);
            var latest = await history.GetCut();
            if (latest == cut || latest.Ordering < start.Ordering)
                return start.Ordering < cut.Ordering ? MarkRetained(page, cut.Ordering) : page;
            cut = latest; // compaction reached the cursor during the read
        }

        bool Matches(RecordedEvent e) =>
            range.Contains(e.At) && (endpoints.IsEmpty || (e.Endpoint is { } id && endpoints.Contains(id)));

        // SQLite finds the next match, so the events before it are not decoded.
        async Task<Page> SkipToMatch(Page page)
        {
            var next = await history.FindPosition(page.Events[^1].Cursor.Ordering, range, endpoints);
            var events = await history.ReadAfter(next - 1, max);
            return page with { Events = events, HasMore = events.Length == max };
        }
    }

    /// <summary>Reads the events after a position that was already validated.</summary>
    public static async Task<Page> ReadTail(IHistory history, long from, int max)
    {
        var events = await history.ReadAfter(from, max);
        var cut = events.IsEmpty ? Cursor.Beginning : await history.GetCut();
        return new(new(from, null), events, Reset: false, HasMore: events.Length == max) { Cut = cut.Ordering };
    }

    private static Page MarkRetained(Page page, long cut) =>
        page with
        {
            Events =
            [
                .. page.Events.Select(e =>
                    e.Cursor.Ordering < cut ? e with { Cursor = e.Cursor with { Cut = cut } } : e
                ),
            ],
        };

    private static async Task<Page> ReadVerified(IHistory history, Cursor from, int max)
    {
        // Also read the event at the cursor, to verify that the cursor came from this journal.
        var events = await history.ReadAfter(from.Ordering - 1, max + 1);
        return !events.IsEmpty && events[0].Cursor == new Cursor(from.Ordering, from.Fingerprint)
            ? new(from, events.RemoveAt(0), Reset: false, HasMore: events.Length > max)
            : new(await history.GetLastCursor(), [], Reset: true, HasMore: false);
    }

    private static async Task<Page> ReadUnverified(IHistory history, Cursor from, int max)
    {
        var events = await history.ReadAfter(from.Ordering, max);
        return events.IsEmpty && await history.GetLastCursor() is var last && last.Ordering < from.Ordering
            ? new(last, [], Reset: true, HasMore: false)
            : new(from, events, Reset: false, HasMore: events.Length == max);
    }
}

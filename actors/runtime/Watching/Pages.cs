using System.Collections.Immutable;

namespace IpvlanActors.Runtime.Watching;

/// <summary>A page of journal events.</summary>
/// <param name="From">The cursor after which the page starts.</param>
/// <param name="Reset">Whether the requested cursor was not found in this journal.</param>
internal sealed record Page(Cursor From, ImmutableArray<Recorded> Events, bool Reset, bool More);

internal static class Pages
{
    /// <summary>
    /// Reads the events after a cursor. An unknown cursor yields an empty page at the end of the journal.
    /// </summary>
    /// <param name="now">Whether to start after the latest event instead.</param>
    public static async Task<Page> First(IHistory history, Cursor from, bool now, int max)
    {
        if (now)
            return new(await history.Last(), [], Reset: false, More: false);
        if (from.Proof is null)
            return await Typed(history, from, max);

        // Include the cursor's own event to verify its fingerprint.
        var events = await history.After(from.Ordering - 1, max + 1);
        return !events.IsEmpty && events[0].Cursor == from
            ? new(from, events.RemoveAt(0), Reset: false, More: events.Length > max)
            : new(await history.Last(), [], Reset: true, More: false);
    }

    private static async Task<Page> Typed(IHistory history, Cursor from, int max)
    {
        var events = await history.After(from.Ordering, max);
        return events.IsEmpty && await history.Last() is var last && last.Ordering < from.Ordering
            ? new(last, [], Reset: true, More: false)
            : new(from, events, Reset: false, More: events.Length == max);
    }
}

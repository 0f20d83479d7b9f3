using System.Runtime.CompilerServices;
using IpvlanActors.Client.Actors;
using IpvlanActors.Client.Events;

namespace IpvlanActors.Client;

/// <summary>Reads typed events.</summary>
public sealed partial class IpvlanClient
{
    /// <summary>
    /// Returns the present position. To miss no change, get a cursor, read the state, and then read the events after
    /// the cursor.
    /// </summary>
    public Task<EventCursor> GetEventCursor(CancellationToken cancel = default) => Ask(new GetEventCursor(), cancel);

    /// <summary>
    /// Streams events of one type and its subtypes until cancelled: those of all hosts and the registry, or those of
    /// the host selected with <see cref="On"/>. The stream pauses during an outage and then catches up.
    /// </summary>
    /// <param name="from">The position to continue after, or null for the time at which enumeration starts.</param>
    /// <param name="onMissed">Is called at a gap in the events. If it is null, a gap ends the stream.</param>
    /// <exception cref="EventsMissedException">There is a gap, and <paramref name="onMissed"/> is null.</exception>
    /// <exception cref="IpvlanRefusedException">The host does not exist, or the cursor is invalid.</exception>
    public async IAsyncEnumerable<TEvent> ReadEvents<TEvent>(
        EventCursor? from = null,
        Action<EventsMissed>? onMissed = null,
        [EnumeratorCancellation] CancellationToken cancel = default
    )
        where TEvent : IpvlanEvent
    {
        var feed = EventFeed.Read(
            _session.Requester with
            {
                Host = _host,
            },
            typeof(TEvent),
            from,
            _session.Warn,
            cancel
        );
        await using var items = feed.GetAsyncEnumerator(cancel);
        while (await MoveNext())
        {
            if (items.Current is TEvent next)
                yield return next;
            else if (items.Current is EventsMissed missed)
                (onMissed ?? throw new EventsMissedException(missed))(missed);
        }

        async Task<bool> MoveNext()
        {
            try
            {
                return await items.MoveNextAsync();
            }
            catch (OperationCanceledException)
            {
                cancel.ThrowIfCancellationRequested();
                throw Session.CreateClosedError();
            }
        }
    }
}

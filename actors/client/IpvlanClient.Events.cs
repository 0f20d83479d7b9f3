using System.Runtime.CompilerServices;
using IpvlanActors.Client.Actors;
using IpvlanActors.Client.Events;

namespace IpvlanActors.Client;

/// <summary>Reads typed events, and the changes of the cluster's state.</summary>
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
        await foreach (var message in ReadSubscription<TEvent>(from, cancel))
        {
            if (message is TEvent next)
                yield return next;
            else if (message is EventsMissed missed)
                (onMissed ?? throw new EventsMissedException(missed))(missed);
        }
    }

    /// <summary>
    /// Like <see cref="ReadEvents"/>, but streams everything that a subscriber receives: also <see cref="Subscribed"/>,
    /// <see cref="CursorAdvanced"/>, <see cref="EventsMissed"/> and <see cref="SubscriptionPaused"/>.
    /// </summary>
    /// <exception cref="IpvlanRefusedException">The host does not exist, or the cursor is invalid.</exception>
    public IAsyncEnumerable<object> ReadSubscription<TEvent>(
        EventCursor? from = null,
        CancellationToken cancel = default
    )
        where TEvent : IpvlanEvent =>
        ReadUntilClosed(
            EventFeed.Read(_session.Requester with { Host = _host }, typeof(TEvent), from, _session.Warn, cancel),
            cancel
        );

    /// <summary>Streams the state of the whole cluster and then its changes, until cancelled.</summary>
    /// <exception cref="IpvlanRefusedException">The host rejects the client.</exception>
    public IAsyncEnumerable<ClusterChange> WatchCluster(CancellationToken cancel = default) =>
        ReadUntilClosed(_session.Requester.Informer.Watch(cancel), cancel);

    private static async IAsyncEnumerable<T> ReadUntilClosed<T>(
        IAsyncEnumerable<T> feed,
        [EnumeratorCancellation] CancellationToken cancel
    )
    {
        await using var items = feed.GetAsyncEnumerator(cancel);
        while (await MoveNext())
            yield return items.Current;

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

using Akka;
using Akka.Streams.Dsl;
using IpvlanActors.Client;
using IpvlanActors.Client.Events;

namespace IpvlanActors.Hosting;

/// <summary>Offers the client's events to Akka.Streams.</summary>
public static class IpvlanStreamExtensions
{
    /// <summary>
    /// Returns a source of the events that <see cref="IpvlanClient.ReadEvents"/> reads. Each materialization has its
    /// own subscription, which follows the stream's demand and ends with the stream.
    /// </summary>
    /// <param name="from">The position to continue after, or null for the time of the first demand.</param>
    /// <param name="onMissed">
    /// Is called at a gap in the events. If it is null, a gap fails the stream with
    /// <see cref="EventsMissedException"/>.
    /// </param>
    public static Source<TEvent, NotUsed> EventSource<TEvent>(
        this IpvlanClient client,
        EventCursor? from = null,
        Action<EventsMissed>? onMissed = null
    )
        where TEvent : IpvlanEvent => Source.From(() => client.ReadEvents<TEvent>(from, onMissed));
}

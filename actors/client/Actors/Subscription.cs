using Akka.Actor;
using IpvlanActors.Client.Events;

namespace IpvlanActors.Client.Actors;

/// <summary>The untyped form of <see cref="Subscribe{TEvent}"/>.</summary>
internal interface ISubscribe
{
    IActorRef Subscriber { get; }

    Type EventType { get; }

    string Host { get; }

    EventCursor? From { get; }

    bool RequiresAck { get; }
}

/// <summary>
/// Passes an <see cref="EventFeed"/> to one subscriber at that subscriber's pace. Only <see cref="ClientActor"/> calls
/// it.
/// </summary>
/// <remarks>
/// Without acknowledgements, each batch of events is followed by Akka's <see cref="Identify"/>. Every actor answers
/// that automatically when it reaches the front of its mailbox, so the reply shows that the batch was processed.
/// </remarks>
internal sealed class Subscription : IDisposable
{
    internal const int BatchSize = 100;

    private readonly CancellationTokenSource _stop = new();
    private readonly IActorRef _self;
    private readonly IAsyncEnumerator<object> _feed;

    /// <summary>The senders of subscription requests that are not confirmed yet.</summary>
    private readonly HashSet<IActorRef> _callers = [];

    /// <summary>The position after the last delivered event, or null until the feed has started.</summary>
    private EventCursor? _cursor;

    /// <summary>The event or <see cref="Identify"/> ID for whose confirmation delivery has paused, or null.</summary>
    private object? _awaited;
    private int _unconfirmed;

    public Subscription(ISubscribe request, IActorRef caller, IActorRef self, Requester requester, Action<string> warn)
    {
        (Request, _self) = (request, self);
        _callers.Add(caller);
        _feed = EventFeed
            .Read(requester with { Host = request.Host }, request.EventType, request.From, warn, _stop.Token)
            .GetAsyncEnumerator(_stop.Token);
        _ = Pull();
    }

    public ISubscribe Request { get; private set; }

    /// <summary>Confirms a repeated request. A subscriber that has restarted owes no acknowledgement.</summary>
    public void Renew(ISubscribe request, IActorRef caller)
    {
        Request = request;
        _callers.Add(caller);
        if (_cursor is { } cursor)
            Reply(_ => new Subscribed(cursor));
        if (_awaited is IpvlanEvent unacknowledged)
            Resume(unacknowledged);
    }

    /// <summary>Sends an item of the feed, or the exception that ended it.</summary>
    /// <returns>False if the subscription has ended.</returns>
    public bool Deliver(object item)
    {
        switch (item)
        {
            case Exception error:
                Reply(to => Failures.ToReply<Subscribed>(Request, error, to));
                return false;
            case EventCursor start:
                _cursor = start;
                Reply(_ => new Subscribed(start));
                break;
            case EventsMissed missed:
                _cursor = missed.Cursor;
                Request.Subscriber.Tell(missed, _self);
                break;
            case IpvlanEvent next:
                _cursor = next.Cursor;
                Request.Subscriber.Tell(next, _self);
                _awaited = Request.RequiresAck ? next : ProbeAfterBatch();
                break;
        }

        if (_awaited is null)
            _ = Pull();
        return true;
    }

    /// <summary>Continues the delivery if it has paused for this confirmation.</summary>
    public void Resume(object? confirmed)
    {
        if (_awaited is null || !ReferenceEquals(_awaited, confirmed))
            return;
        (_awaited, _unconfirmed) = (null, 0);
        _ = Pull();
    }

    public void Dispose()
    {
        _stop.Cancel();
        _stop.Dispose();
    }

    /// <returns>The ID of the probe, or null if the batch is not full yet.</returns>
    private string? ProbeAfterBatch()
    {
        if (++_unconfirmed < BatchSize)
            return null;
        var id = Guid.NewGuid().ToString("N");
        Request.Subscriber.Tell(new Identify(id), _self);
        return id;
    }

    private void Reply(Func<IActorRef, object> createReply)
    {
        _callers.Add(Request.Subscriber);
        _callers.RemoveWhere(caller => caller is DeadLetterActorRef);
        foreach (var caller in _callers)
            caller.Tell(createReply(caller), _self);
        _callers.Clear();
    }

    private async Task Pull()
    {
        try
        {
            await _feed.MoveNextAsync();
            _self.Tell(new Pulled(this, _feed.Current), ActorRefs.NoSender);
        }
        catch (Exception e)
        {
            _self.Tell(new Pulled(this, e), ActorRefs.NoSender);
        }
    }

    internal sealed record Pulled(Subscription Subscription, object Item)
        : INoSerializationVerificationNeeded,
            Akka.Event.IDeadLetterSuppression;
}

using System.Diagnostics.CodeAnalysis;

namespace IpvlanActors.Runtime.Watching;

/// <summary>
/// Handles <see cref="WatchCommand"/> as a long poll. Nothing is kept for a client between its requests, which have a
/// timeout. A slow client catches up from the journal and the current state.
/// </summary>
[SuppressMessage(
    "Design",
    "CA1001:Types that own disposable fields should be disposable",
    Justification = "PostStop disposes of them"
)]
internal sealed class WatchActor(NodeContext node, Func<IHistory> openHistory) : ReplyOnFailureActor, IWithTimers
{
    private const int MaxWaiting = 2000;

    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly HashSet<PendingWatch> _waiting = [];
    private readonly StateProjection _state = new(node);
    private IHistory _history = null!;
    private long _writes;
    private bool _reading;

    /// <summary>Whether a new request has refreshed the state, which waiting ones have not seen yet.</summary>
    private bool _hasUnsentState;

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart()
    {
        var self = Self;
        _history = openHistory();
        _history.Subscribe(() => self.Tell(new Written()));
    }

    protected override void PostStop()
    {
        _history.Dispose();
        foreach (var watch in _waiting)
        {
            Refuse(
                watch.ReplyTo,
                RefusalCodes.NotReady,
                "the watch was interrupted on the node. Retry from the same cursor."
            );
        }
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case WatchCommand command:
                OnWatch(command);
                break;
            case PageRead read:
                OnPageRead(read.Watch, read.Page, read.Writes);
                break;
            case TailRead tail:
                _reading = false;
                OnTailRead(tail);
                break;
            case Failed failed:
                _reading = false;
                Refuse(failed);
                break;
            case Written:
                _writes++;
                ReadTail();
                break;
            case RefreshTick:
                OnRefreshTick();
                break;
            case WatchExpired expired:
                expired.Watch.IsExpired = true;
                if (_waiting.Contains(expired.Watch))
                    Reply(expired.Watch);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void OnWatch(WatchCommand command)
    {
        var (watch, refusal) = PendingWatch.Parse(command, Sender, node);
        if (watch is null)
        {
            Sender.Tell(new Refused(refusal!));
            return;
        }

        if (_waiting.Count >= MaxWaiting)
        {
            var text = $"this node has reached its limit of {MaxWaiting} watchers. Retry later.";
            Refuse(Sender, RefusalCodes.NotReady, text);
            return;
        }

        if (command.State is not null)
            Refresh(force: command.Kinds.Any(StateItem.IsOnRequest) && _state.IncludeCluster());
        if (watch.Wait > TimeSpan.Zero)
            Timers.StartSingleTimer(watch, new WatchExpired(watch), watch.Wait);
        else
            watch.IsExpired = true;

        if (watch.Position is null)
            ReplyOrWait(watch);
        else
            ReadPage(watch);
    }

    /// <summary>Validates the cursor against this journal and reads the events after it.</summary>
    private void ReadPage(PendingWatch watch)
    {
        var writes = _writes;
        JournalPager
            .ReadPage(_history, watch.Position!.Value, watch.FromNow, watch.Limit, watch.Command, watch.Endpoints)
            .PipeTo(Self, success: page => new PageRead(watch, page, writes), failure: e => new Failed([watch], e));
    }

    private void OnPageRead(PendingWatch watch, Page page, long writes)
    {
        (watch.Position, watch.EventsReset) = (page.From, watch.EventsReset || page.Reset);
        watch.Collect(page, _history);
        if (!watch.HasChanges && page.HasMore)
            ReadPage(watch); // no event on this page matched the filter
        else if (!watch.HasChanges && writes != _writes)
            ReadPage(watch); // events were written during the read
        else
            ReplyOrWait(watch);
    }

    /// <summary>Replies if there are changes or the wait has elapsed. Otherwise keeps the request pending.</summary>
    private void ReplyOrWait(PendingWatch watch)
    {
        if (watch.Command.State is not null)
            watch.Collect(_state.GetChangesSince(watch.StateMark, watch.Limit, watch.Matches));
        if (watch.HasChanges || watch.IsExpired)
            Reply(watch);
        else
            _waiting.Add(watch);
    }

    private void Reply(PendingWatch watch)
    {
        _waiting.Remove(watch);
        Timers.Cancel(watch);
        watch.ReplyTo.Tell(watch.ToReply());
    }

    /// <summary>Reads new events once for all pending requests, which are all at the end of the journal.</summary>
    private void ReadTail()
    {
        var watches = _waiting.Where(q => q.Position is not null).ToImmutableArray();
        if (_reading || watches.IsEmpty)
            return;
        _reading = true;
        var writes = _writes;
        var from = watches.Min(q => q.Position!.Value.Ordering);
        JournalPager
            .ReadTail(_history, from, WatchCommand.MaxLimit)
            .PipeTo(Self, success: page => new TailRead(watches, page, writes), failure: e => new Failed(watches, e));
    }

    private void OnTailRead(TailRead tail)
    {
        foreach (var watch in tail.Watches.Where(_waiting.Contains))
        {
            watch.Collect(tail.Page, _history);
            if (watch.HasChanges)
                Reply(watch);
        }

        if (tail.Writes != _writes || tail.Page.HasMore)
            ReadTail();
    }

    private void OnRefreshTick()
    {
        var watches = _waiting.Where(q => q.Command.State is not null).ToList();
        if (watches.Count == 0)
            return;
        var started = node.Clock.GetTimestamp();
        (var hasChanged, _hasUnsentState) = (_state.Refresh() || _hasUnsentState, false);
        foreach (var watch in hasChanged ? watches : [])
        {
            watch.Collect(_state.GetChangesSince(watch.StateMark, watch.Limit, watch.Matches));
            if (watch.HasChanges)
                Reply(watch);
        }

        ScheduleRefresh(started);
    }

    /// <summary>Refreshes the state, unless the timer is already doing so for active watchers.</summary>
    private void Refresh(bool force)
    {
        if (!force && Timers.IsTimerActive(new RefreshTick()))
            return;
        var started = node.Clock.GetTimestamp();
        _hasUnsentState |= _state.Refresh();
        ScheduleRefresh(started);
    }

    private void ScheduleRefresh(long started) =>
        Timers.StartSingleTimer(
            new RefreshTick(),
            new RefreshTick(),
            StateProjection.GetRefreshDelay(node.Clock.GetElapsedTime(started))
        );

    private void Refuse(Failed failed)
    {
        _log.Warning(failed.Cause, "failed to read the journal for watchers");
        foreach (var watch in failed.Watches)
        {
            _waiting.Remove(watch);
            Timers.Cancel(watch);
            var text = $"failed to read the journal ({failed.Cause.Message}). It is safe to retry.";
            Refuse(watch.ReplyTo, RefusalCodes.JournalFailed, text);
        }
    }

    private static void Refuse(IActorRef replyTo, string code, string text) =>
        replyTo.Tell(new Refused(new Refusal(code, text)));

    private sealed record PageRead(PendingWatch Watch, Page Page, long Writes);

    private sealed record TailRead(ImmutableArray<PendingWatch> Watches, Page Page, long Writes);

    private sealed record Failed(ImmutableArray<PendingWatch> Watches, Exception Cause);

    private sealed record WatchExpired(PendingWatch Watch);

    private sealed record Written;

    private sealed record RefreshTick;
}

using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using Akka.Actor;
using Akka.Event;
using IpvlanActors.Domain.Deciding;

namespace IpvlanActors.Runtime.Watching;

/// <summary>
/// Handles <see cref="WatchCommand"/> as a long poll. It holds only pending requests, each with a timeout, and no
/// subscriptions. A slow watcher polls later and is served from the journal and the state table.
/// </summary>
[SuppressMessage(
    "Design",
    "CA1001:Types that own disposable fields should be disposable",
    Justification = "PostStop disposes of them"
)]
internal sealed class WatchActor(NodeContext node, Func<IHistory> open) : AskedActor, IWithTimers
{
    private const int MaxWaiting = 2000;

    /// <summary>
    /// The minimum refresh interval. Changes are coalesced, so a burst of 10,000 routes takes only a few replies.
    /// </summary>
    private static readonly TimeSpan Every = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// The delay between refreshes, as a multiple of the last one's duration. Refresh cost grows with table size, and
    /// this caps it at a tenth of one CPU.
    /// </summary>
    private const int RestPerLook = 10;

    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly HashSet<Question> _waiting = [];
    private readonly StateProjection _state = new(node);
    private IHistory _history = null!;
    private long _writes;
    private bool _reading;

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart()
    {
        var self = Self;
        _history = open();
        _history.Follow(() => self.Tell(Written.Instance));
    }

    protected override void PostStop()
    {
        _history.Dispose();
        foreach (var question in _waiting)
        {
            Refuse(
                question.Asker,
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
                Ask(command);
                break;
            case Read read:
                Looked(read.Question, read.Page, read.Writes);
                break;
            case Tail tail:
                _reading = false;
                Continue(tail);
                break;
            case Failed failed:
                _reading = false;
                Refuse(failed);
                break;
            case Written:
                _writes++;
                ReadTail();
                break;
            case Look:
                LookAtState();
                break;
            case Late late:
                late.Question.IsLate = true;
                if (_waiting.Contains(late.Question))
                    Answer(late.Question);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void Ask(WatchCommand command)
    {
        var (question, refusal) = Question.Read(command, Sender, node.ReadModels);
        if (question is null)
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
            Refresh();
        var wait = command.Wait < WatchCommand.MaxWait ? command.Wait : WatchCommand.MaxWait;
        if (wait > TimeSpan.Zero)
            Timers.StartSingleTimer(question, new Late(question), wait);
        else
            question.IsLate = true;

        if (question.At is null)
            TakeState(question);
        else
            Begin(question);
    }

    /// <summary>Validates the cursor against this journal and reads the events after it.</summary>
    private void Begin(Question question)
    {
        var writes = _writes;
        Pages
            .First(_history, question.At!.Value, question.FromNow, question.Limit)
            .PipeTo(Self, success: page => new Read(question, page, writes), failure: e => new Failed([question], e));
    }

    private void Looked(Question question, Page page, long writes)
    {
        (question.At, question.EventsReset) = (page.From, question.EventsReset || page.Reset);
        question.Take(page.Events, page.More, _history);
        if (!question.HasNews && page.More)
            Begin(question); // no event on this page matched the filter
        else if (!question.HasNews && writes != _writes)
            Begin(question); // events were written during the read
        else
            TakeState(question);
    }

    /// <summary>Replies if there are changes or the wait has elapsed. Otherwise keeps the request pending.</summary>
    private void TakeState(Question question)
    {
        if (question.Command.State is not null)
            question.Take(_state.Since(question.StateMark, question.Limit, question.Wants));
        if (question.HasNews || question.IsLate)
            Answer(question);
        else
            _waiting.Add(question);
    }

    private void Answer(Question question)
    {
        _waiting.Remove(question);
        Timers.Cancel(question);
        question.Asker.Tell(question.Reply());
    }

    /// <summary>Reads new events once for all pending requests, which are all at the end of the journal.</summary>
    private void ReadTail()
    {
        var following = _waiting.Where(q => q.At is not null).ToImmutableArray();
        if (_reading || following.IsEmpty)
            return;
        _reading = true;
        var writes = _writes;
        var from = following.Min(q => q.At!.Value.Ordering);
        _history
            .After(from, WatchCommand.MaxLimit)
            .PipeTo(
                Self,
                success: events => new Tail(following, events, writes),
                failure: e => new Failed(following, e)
            );
    }

    private void Continue(Tail tail)
    {
        foreach (var question in tail.Questions.Where(_waiting.Contains))
        {
            question.Take(tail.Events, more: false, _history);
            if (question.HasNews)
                Answer(question);
        }

        if (tail.Writes != _writes || tail.Events.Length == WatchCommand.MaxLimit)
            ReadTail();
    }

    private void LookAtState()
    {
        var following = _waiting.Where(q => q.Command.State is not null).ToList();
        if (following.Count == 0)
            return;
        var started = node.Clock.GetTimestamp();
        foreach (var question in _state.Look() ? following : [])
        {
            question.Take(_state.Since(question.StateMark, question.Limit, question.Wants));
            if (question.HasNews)
                Answer(question);
        }

        LookAgain(started);
    }

    /// <summary>Refreshes the state, unless the timer is already doing so for active watchers.</summary>
    private void Refresh()
    {
        if (Timers.IsTimerActive(Look.Instance))
            return;
        var started = node.Clock.GetTimestamp();
        _state.Look();
        LookAgain(started);
    }

    private void LookAgain(long started)
    {
        var rest = node.Clock.GetElapsedTime(started) * RestPerLook;
        Timers.StartSingleTimer(Look.Instance, Look.Instance, rest > Every ? rest : Every);
    }

    private void Refuse(Failed failed)
    {
        _log.Warning(failed.Cause, "failed to read the journal for watchers");
        foreach (var question in failed.Questions)
        {
            _waiting.Remove(question);
            Timers.Cancel(question);
            var text = $"failed to read the journal ({failed.Cause.Message}). It is safe to retry.";
            Refuse(question.Asker, RefusalCodes.JournalFailed, text);
        }
    }

    private static void Refuse(IActorRef asker, string code, string text) =>
        asker.Tell(new Refused(new Refusal(code, text)));

    private sealed record Read(Question Question, Page Page, long Writes) : INoSerializationVerificationNeeded;

    private sealed record Tail(ImmutableArray<Question> Questions, ImmutableArray<Recorded> Events, long Writes)
        : INoSerializationVerificationNeeded;

    private sealed record Failed(ImmutableArray<Question> Questions, Exception Cause)
        : INoSerializationVerificationNeeded;

    private sealed record Late(Question Question) : INoSerializationVerificationNeeded;

    private sealed class Written : INoSerializationVerificationNeeded
    {
        public static readonly Written Instance = new();
    }

    private sealed class Look : INoSerializationVerificationNeeded
    {
        public static readonly Look Instance = new();
    }
}

using System.Collections.Immutable;
using System.Diagnostics;
using Akka.Actor;
using Akka.Event;
using IpvlanActors.Domain.Deciding;

namespace IpvlanActors.Runtime;

/// <summary>Supervision settings for an actor that must always be available.</summary>
/// <param name="Actor">The props used to create each instance.</param>
internal sealed record Supervised(Props Actor)
{
    /// <summary>Message types whose latest message is replayed to each new instance, as it is not resent.</summary>
    public ImmutableArray<Type> Remembered { get; init; } = [];

    /// <summary>
    /// Matches external messages. Those that an instance leaves unprocessed are passed to the next instance.
    /// </summary>
    public Func<object, bool> IsForAnyInstance { get; init; } = static _ => false;

    /// <summary>Matches shutdown messages. Once one has been forwarded, the child is not restarted.</summary>
    public Func<object, bool> IsLast { get; init; } = static _ => false;

    /// <summary>The refusal for requests that arrive while the actor is waiting to restart.</summary>
    public Refusal WhileDown { get; init; } =
        new(
            RefusalCodes.NotReady,
            "an ipvland component failed and is restarting (see the ipvland log). Nothing was changed. Retry in a "
                + "few seconds."
        );

    public Func<Refusal, object> Refuse { get; init; } = Unanswered.InHost;

    public Props Props => Props.Create<SupervisingActor>(this);
}

/// <summary>
/// A stable proxy for an actor. If the actor throws or its journal fails, it is stopped and re-created, first
/// immediately and then with backoff. Unlike with an Akka restart, each instance has its own reference, so late replies
/// and messages from the children of a previous instance cannot reach the new one.
/// </summary>
internal sealed class SupervisingActor(Supervised supervised) : UntypedActor, IWithTimers
{
    public const string InstanceName = "live";

    private static readonly TimeSpan FirstBackOff = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan LastBackOff = TimeSpan.FromSeconds(10);

    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly Dictionary<Type, object> _told = [];
    private IActorRef? _live;
    private TimeSpan _backOff = TimeSpan.Zero;
    private long _since;
    private bool _isOver;

    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>Stops a failed child. A child that was killed deliberately is not re-created.</summary>
    protected override SupervisorStrategy SupervisorStrategy() =>
        new OneForOneStrategy(e =>
        {
            _isOver |= e is ActorKilledException;
            return Directive.Stop;
        });

    protected override void PreStart()
    {
        Context.System.EventStream.Subscribe(Self, typeof(DeadLetter));
        Start();
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Terminated ended when ended.ActorRef.Equals(_live):
                Ended();
                break;
            case DeadLetter letter when letter.Recipient.Path.Parent == Self.Path:
                Undelivered(letter);
                break;
            case DeadLetter or Terminated:
                break;
            case Again:
                Start();
                break;
            default:
                Pass(message, Sender);
                break;
        }
    }

    private void Start()
    {
        _since = Stopwatch.GetTimestamp();
        _live = Context.Watch(Context.ActorOf(supervised.Actor, InstanceName));
        foreach (var told in _told.Values)
            _live.Tell(told, ActorRefs.NoSender);
    }

    private void Ended()
    {
        _live = null;
        if (_isOver)
        {
            Context.Stop(Self);
            return;
        }

        if (Stopwatch.GetElapsedTime(_since) > LastBackOff)
            _backOff = TimeSpan.Zero;
        _log.Warning(
            "{Actor} failed; restarting it after {BackOff}",
            Self.Path.Name,
            _backOff
        );
        if (_backOff == TimeSpan.Zero)
            Start();
        else
            Timers.StartSingleTimer(Again.Instance, Again.Instance, _backOff);
        _backOff =
            _backOff == TimeSpan.Zero ? FirstBackOff
            : _backOff * 2 < LastBackOff ? _backOff * 2
            : LastBackOff;
    }

    private void Undelivered(DeadLetter letter)
    {
        if (supervised.IsForAnyInstance(letter.Message))
            Pass(letter.Message, letter.Sender);
        else
            Unanswered.Tell(letter.Sender, supervised.Refuse(Unanswered.Interrupted));
    }

    private void Pass(object message, IActorRef sender)
    {
        if (supervised.Remembered.Contains(message.GetType()))
            _told[message.GetType()] = message;
        _isOver |= supervised.IsLast(message);
        if (_live is not null)
            _live.Tell(message, sender);
        else if (_isOver)
            Context.Stop(Self);
        else
            Unanswered.Tell(sender, supervised.Refuse(supervised.WhileDown));
    }

    private sealed class Again : INoSerializationVerificationNeeded
    {
        public static readonly Again Instance = new();
    }
}

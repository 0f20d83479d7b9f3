using System.Diagnostics;
using Akka.Dispatch.MessageQueues;
using Akka.Dispatch.SysMsg;

namespace IpvlanActors.Runtime;

/// <summary>Supervision settings for an actor that must always be available.</summary>
/// <param name="Actor">The factory (Akka Props) that creates the actor at each start.</param>
internal sealed record Supervised(Props Actor)
{
    /// <summary>Message types to replay after a restart. The new actor gets the last message of each type.</summary>
    public ImmutableArray<Type> ReplayedTypes { get; init; } = [];

    /// <summary>Selects the messages to redeliver after a restart if the failed actor had not processed them.</summary>
    public Func<object, bool> ShouldRedeliver { get; init; } = static _ => false;

    /// <summary>Matches shutdown messages. Once one has been forwarded, the child is not restarted.</summary>
    public Func<object, bool> IsShutdownMessage { get; init; } = static _ => false;

    /// <summary>The refusal for requests that arrive while the actor is waiting to restart.</summary>
    public Refusal RestartingRefusal { get; init; } =
        new(
            RefusalCodes.NotReady,
            "an ipvland component failed and is restarting (see the ipvland log). Nothing was changed. Retry in a "
                + "few seconds."
        );

    public Func<Refusal, object> ToReply { get; init; } = FailureReplies.ToLocalReply;

    /// <summary>Starts the actor under a supervisor, and returns a reference that survives its restarts.</summary>
    public IActorRef Start(IActorRefFactory parent, string? name = null) => new SupervisedRef(this, parent, name);
}

/// <summary>
/// The stable reference of a supervised actor. It delivers straight to the running instance, which saves a mailbox. A
/// message goes through the supervisor if that must record it, or if no instance is running. Later messages then take
/// the same way until it has been passed on, so they cannot overtake it.
/// </summary>
internal sealed class SupervisedRef : MinimalActorRef
{
    private readonly Supervised _supervised;
    private readonly IInternalActorRef _supervisor;
    private volatile ActorRefWithCell? _instance;

    /// <summary>The number of messages that the supervisor has yet to pass on.</summary>
    private int _queued;

    /// <summary>The number of threads that may be delivering a message straight to the instance.</summary>
    private int _delivering;

    public SupervisedRef(Supervised supervised, IActorRefFactory parent, string? name)
    {
        _supervised = supervised;
        _supervisor = (IInternalActorRef)parent.ActorOf(Props.Create<SupervisingActor>(supervised, this), name);
    }

    public override ActorPath Path => _supervisor.Path;

    public override IActorRefProvider Provider => _supervisor.Provider;

    /// <summary>Lets other actors watch this reference. It terminates with the supervisor.</summary>
    public override void SendSystemMessage(ISystemMessage message) => _supervisor.SendSystemMessage(message);

    public override void Stop() => _supervisor.Stop();

    public void OnStarted(IActorRef instance) => _instance = (ActorRefWithCell)instance;

    public void OnPassedOn() => Interlocked.Decrement(ref _queued);

    /// <summary>Returns once no thread can still add a message to the stopped instance's mailbox.</summary>
    public void OnStopped() => SpinWait.SpinUntil(() => Volatile.Read(ref _delivering) == 0);

    protected override void TellInternal(object message, IActorRef sender)
    {
        if (
            Volatile.Read(ref _queued) == 0
            && _instance is { Underlying.IsTerminated: false } instance
            && !_supervised.ReplayedTypes.Contains(message.GetType())
            && !_supervised.IsShutdownMessage(message)
        )
        {
            Deliver(instance, message, sender);
            return;
        }

        Interlocked.Increment(ref _queued);
        _supervisor.Tell(message, sender);
    }

    private void Deliver(ActorRefWithCell instance, object message, IActorRef sender)
    {
        Interlocked.Increment(ref _delivering);
        try
        {
            instance.Tell(message, sender);
        }
        finally
        {
            Interlocked.Decrement(ref _delivering);
        }
    }
}

/// <summary>
/// Keeps an actor running. If the actor throws or its journal fails, it is stopped and re-created, first immediately
/// and then with backoff. Unlike with an Akka restart, each instance has its own reference, so late replies and
/// messages from the children of a previous instance cannot reach the new one.
/// </summary>
/// <param name="reference">Counts the messages for the actor, so all of them must be sent through it.</param>
internal sealed class SupervisingActor(Supervised supervised, SupervisedRef reference) : UntypedActor, IWithTimers
{
    public const string InstanceName = "live";

    private static readonly TimeSpan MinBackOff = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan MaxBackOff = TimeSpan.FromSeconds(10);

    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly Dictionary<Type, object> _replayMessages = [];
    private IActorRef? _child;
    private IMessageQueue? _mailbox;
    private TimeSpan _backOff = TimeSpan.Zero;
    private long _startedAt;
    private bool _isStopping;

    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>Stops a failed child. A child that was killed deliberately is not re-created.</summary>
    protected override SupervisorStrategy SupervisorStrategy() =>
        new OneForOneStrategy(e =>
        {
            _isStopping |= e is ActorKilledException;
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
            case Terminated terminated when terminated.ActorRef.Equals(_child):
                OnChildTerminated();
                break;
            case DeadLetter letter when letter.Recipient.Path.Parent == Self.Path:
                OnDeadLetter(letter);
                break;
            case DeadLetter or Terminated:
                break;
            case RestartChild:
                Start();
                break;
            default:
                ForwardToChild(message, Sender);
                reference.OnPassedOn();
                break;
        }
    }

    private void Start()
    {
        _startedAt = Stopwatch.GetTimestamp();
        _child = Context.Watch(Context.ActorOf(supervised.Actor, InstanceName));
        _mailbox = ((LocalActorRef)_child).Cell.Mailbox!.MessageQueue;
        foreach (var message in _replayMessages.Values)
            _child.Tell(message, ActorRefs.NoSender);
        reference.OnStarted(_child);
    }

    private void OnChildTerminated()
    {
        // Akka empties a mailbox once. A message whose delivery overlapped with that would get no reply.
        reference.OnStopped();
        _mailbox!.CleanUp(_child, Context.System.Mailboxes.DeadLetterMailbox.MessageQueue);
        _child = null;
        if (_isStopping)
        {
            Context.Stop(Self);
            return;
        }

        if (Stopwatch.GetElapsedTime(_startedAt) > MaxBackOff)
            _backOff = TimeSpan.Zero;
        _log.Warning("{Actor} failed; restarting it after {BackOff}", Self.Path.Name, _backOff);
        if (_backOff == TimeSpan.Zero)
            Start();
        else
            Timers.StartSingleTimer(new RestartChild(), new RestartChild(), _backOff);
        _backOff =
            _backOff == TimeSpan.Zero ? MinBackOff
            : _backOff * 2 < MaxBackOff ? _backOff * 2
            : MaxBackOff;
    }

    private void OnDeadLetter(DeadLetter letter)
    {
        if (supervised.ShouldRedeliver(letter.Message))
            ForwardToChild(letter.Message, letter.Sender);
        else
            FailureReplies.Tell(letter.Sender, supervised.ToReply(FailureReplies.Interrupted));
    }

    private void ForwardToChild(object message, IActorRef sender)
    {
        if (supervised.ReplayedTypes.Contains(message.GetType()))
            _replayMessages[message.GetType()] = message;
        _isStopping |= supervised.IsShutdownMessage(message);
        if (_child is not null)
            _child.Tell(message, sender);
        else if (_isStopping)
            Context.Stop(Self);
        else
            FailureReplies.Tell(sender, supervised.ToReply(supervised.RestartingRefusal));
    }

    private sealed record RestartChild;
}

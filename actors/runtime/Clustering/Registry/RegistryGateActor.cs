using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Registry;

/// <summary>
/// Fails registry requests fast during a database outage, naming the database and when the outage began. Members
/// register periodically and agents follow them, so all hosts learn of the outage.
/// </summary>
internal sealed class RegistryGateActor(NodeContext node, Supervised registry) : UntypedActor, IWithTimers
{
    /// <summary>
    /// How long a request waits during a database outage before it fails. The database may already be back, because
    /// detecting that takes a moment.
    /// </summary>
    private static readonly TimeSpan OutageGracePeriod = TimeSpan.FromSeconds(1.5);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private readonly Queue<PendingRequest> _pending = [];
    private IActorRef _registry = ActorRefs.Nobody;

    public ITimerScheduler Timers { get; set; } = null!;

    private string DatabaseError => node.ReadModels.Database.Current.Problem;

    protected override void PreStart() => _registry = Context.Watch(registry.Start(Context, "lasting"));

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Terminated:
                Context.Stop(Self);
                break;
            case Tick:
                ProcessQueue();
                break;
            case IRegistryRequest request when DatabaseError.Length > 0:
                _pending.Enqueue(new(request, Sender, node.Clock.GetTimestamp()));
                Timers.StartSingleTimer(new Tick(), new Tick(), PollInterval);
                break;
            default:
                _registry.Forward(message);
                break;
        }
    }

    private void ProcessQueue()
    {
        var error = DatabaseError;
        while (
            _pending.TryPeek(out var first)
            && (error.Length == 0 || node.Clock.GetElapsedTime(first.QueuedAt) >= OutageGracePeriod)
        )
        {
            _pending.Dequeue();
            if (error.Length == 0)
                _registry.Tell(first.Request, first.ReplyTo);
            else
                first.ReplyTo.Tell(new RegistryRefused(Refuse(error)));
        }

        if (_pending.Count > 0)
            Timers.StartSingleTimer(new Tick(), new Tick(), PollInterval);
    }

    private static Refusal Refuse(string error) =>
        new(
            RefusalCodes.JournalFailed,
            $"the registry's {error}. No changes were made. Containers keep running, and hosts still allocate "
                + "addresses from their own blocks. Bring the database online, then retry."
        );

    private sealed record PendingRequest(IRegistryRequest Request, IActorRef ReplyTo, long QueuedAt);

    private sealed record Tick;
}

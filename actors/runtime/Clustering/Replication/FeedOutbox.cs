namespace IpvlanActors.Runtime.Clustering.Replication;

/// <summary>
/// An actor's ordered send queue for messages to the same-named actor on other hosts. Bursts are limited so that they
/// do not delay heartbeats on the same connection.
/// </summary>
internal sealed class FeedOutbox(IActorContext context, string name)
{
    public static readonly TimeSpan BurstInterval = TimeSpan.FromMilliseconds(20);

    /// <summary>Messages per burst, each at most 32 KB.</summary>
    private const int MaxBurst = 32;

    private readonly Dictionary<Address, PeerQueue> _queues = [];

    /// <summary>The outbox needs another timer tick.</summary>
    public bool NeedsTick => _queues.Count > 0;

    public void Send(Address to, object message)
    {
        if (!_queues.TryGetValue(to, out var queue))
            _queues[to] = queue = new(context.ActorSelection(to + "/user/" + name));
        queue.Pending.Enqueue(message);
        queue.Send(context.Self);
    }

    public void SendNextBurst()
    {
        foreach (var (to, queue) in _queues.ToList())
        {
            if (queue.Pending.Count == 0)
                _queues.Remove(to);
            queue.Budget = MaxBurst;
            queue.Send(context.Self);
        }
    }

    private sealed class PeerQueue(ActorSelection to)
    {
        public Queue<object> Pending { get; } = [];

        public int Budget { get; set; } = MaxBurst;

        public void Send(IActorRef self)
        {
            for (; Budget > 0 && Pending.TryDequeue(out var message); Budget--)
                to.Tell(message, self);
        }
    }
}

using Akka.Actor;
using Akka.Cluster;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>The registry stopped after a request was sent to it. The request may have taken effect.</summary>
internal sealed class RegistryStopped : INoSerializationVerificationNeeded
{
    public static readonly RegistryStopped Instance = new();
}

/// <summary>
/// Routes requests to the registry, and buffers them while it starts or moves. Akka's singleton proxy buffers
/// indefinitely, so a request that had timed out could be executed hours later.
/// </summary>
/// <param name="patience">The caller's timeout, after which a buffered request is dropped.</param>
internal sealed class RegistryProxyActor(TimeProvider clock, TimeSpan patience) : UntypedActor, IWithTimers
{
    private static readonly TimeSpan LookEvery = TimeSpan.FromMilliseconds(250);

    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly Queue<Waiting> _waiting = [];

    /// <summary>Recent repeatable requests. Replies bypass the proxy, so most of these are already complete.</summary>
    private readonly Queue<Waiting> _sent = [];
    private IActorRef? _registry;

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart() => Lose();

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case IRegistryRequest request when _registry is null:
                _waiting.Enqueue(new(request, Sender, clock.GetTimestamp()));
                break;
            case IRegistryRequest request:
                Send(new(request, Sender, clock.GetTimestamp()));
                break;
            case Look:
                DropOld(_waiting);
                if (MemberRoles.RegistryOf(_cluster.State) is { } member)
                {
                    Context
                        .ActorSelection(member.Address + ClusterSystem.RegistryPath)
                        .Tell(new Identify(member.Address.ToString()));
                }

                break;
            case ActorIdentity { Subject: { } registry } when _registry is null:
                Find(registry);
                break;
            case ActorIdentity:
                break;
            case Terminated gone when gone.ActorRef.Equals(_registry):
                Lose();
                break;
            case Terminated:
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    /// <summary>Starts looking for the registry after it has moved or its host has gone.</summary>
    private void Lose()
    {
        _registry = null;
        while (_sent.TryDequeue(out var sent))
            sent.Asker.Tell(RegistryStopped.Instance);
        Timers.StartPeriodicTimer(Look.Instance, Look.Instance, TimeSpan.Zero, LookEvery);
    }

    private void Find(IActorRef registry)
    {
        Timers.Cancel(Look.Instance);
        _registry = Context.Watch(registry);
        DropOld(_waiting);
        while (_waiting.TryDequeue(out var waiting))
            Send(waiting);
    }

    private void Send(Waiting waiting)
    {
        _registry!.Tell(waiting.Request, waiting.Asker);
        DropOld(_sent);
        if (RegistryQuestions.IsRepeatable(waiting.Request))
            _sent.Enqueue(waiting);
    }

    private void DropOld(Queue<Waiting> queue)
    {
        while (queue.TryPeek(out var oldest) && clock.GetElapsedTime(oldest.Since) >= patience)
            queue.Dequeue();
    }

    private sealed record Waiting(IRegistryRequest Request, IActorRef Asker, long Since);

    private sealed class Look : INoSerializationVerificationNeeded
    {
        public static readonly Look Instance = new();
    }
}

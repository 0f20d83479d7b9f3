using Akka.Actor;
using IpvlanActors.Domain.Deciding;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>
/// Fails registry requests fast during a database outage, naming the database and when the outage began. Hosts register
/// periodically, so all of them learn of the outage.
/// </summary>
internal sealed class RegistryGateActor(NodeContext node, Props registry) : UntypedActor, IWithTimers
{
    /// <summary>Requests wait this long, because a database's recovery is detected with a short delay.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1.5);

    private static readonly TimeSpan LookEvery = TimeSpan.FromMilliseconds(100);

    private readonly Queue<Waiting> _waiting = [];
    private IActorRef _registry = ActorRefs.Nobody;

    public ITimerScheduler Timers { get; set; } = null!;

    private string Trouble => node.ReadModels.Database.Current.Trouble;

    protected override void PreStart() => _registry = Context.Watch(Context.ActorOf(registry, "lasting"));

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Terminated:
                Context.Stop(Self);
                break;
            case Look:
                Serve();
                break;
            case IRegistryRequest request when Trouble.Length > 0:
                _waiting.Enqueue(new(request, Sender, node.Clock.GetTimestamp()));
                Timers.StartSingleTimer(Look.Instance, Look.Instance, LookEvery);
                break;
            default:
                _registry.Forward(message);
                break;
        }
    }

    private void Serve()
    {
        var trouble = Trouble;
        while (
            _waiting.TryPeek(out var first)
            && (trouble.Length == 0 || node.Clock.GetElapsedTime(first.Since) >= Patience)
        )
        {
            _waiting.Dequeue();
            if (trouble.Length == 0)
                _registry.Tell(first.Request, first.Asker);
            else
                first.Asker.Tell(new RegistryRefused(Refuse(trouble)));
        }

        if (_waiting.Count > 0)
            Timers.StartSingleTimer(Look.Instance, Look.Instance, LookEvery);
    }

    private static Refusal Refuse(string trouble) =>
        new(
            RefusalCodes.JournalFailed,
            $"the registry's {trouble}. No changes were made. Containers keep running, and hosts still allocate "
                + "addresses from their own blocks. Bring the database online, then retry."
        );

    private sealed record Waiting(IRegistryRequest Request, IActorRef Asker, long Since);

    private sealed class Look : INoSerializationVerificationNeeded
    {
        public static readonly Look Instance = new();
    }
}

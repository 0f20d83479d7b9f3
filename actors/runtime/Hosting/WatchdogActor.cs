using Akka.Persistence;

namespace IpvlanActors.Runtime.Hosting;

/// <summary>
/// Sends a watchdog heartbeat after each reconciliation (at least once a minute) and a subsequent journal write. The
/// heartbeat is not timer-driven, so it stops if the reconciler or the journal hangs.
/// </summary>
public sealed class WatchdogActor(Action sendHeartbeat) : UntypedActor
{
    /// <summary>An empty event stream. Deleting its events is a write that changes nothing.</summary>
    private const string EmptyPersistenceId = "pulse";

    protected override void PreStart() => Context.System.EventStream.Subscribe(Self, typeof(KernelReport));

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case KernelReport:
                Persistence
                    .Instance.Apply(Context.System)
                    .JournalFor("")
                    .Tell(new DeleteMessagesTo(EmptyPersistenceId, 0, Self));
                break;
            // A failure such as a full disk shows that the journal responds, and a restart would not fix it.
            case DeleteMessagesSuccess or DeleteMessagesFailure { Cause: not TimeoutException }:
                sendHeartbeat();
                break;
            case DeleteMessagesFailure:
                break;
            default:
                Unhandled(message);
                break;
        }
    }
}

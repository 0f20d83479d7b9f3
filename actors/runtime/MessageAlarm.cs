namespace IpvlanActors.Runtime;

/// <summary>
/// Sends a message from the <see cref="AlarmThread"/> itself. Other timers need the thread pool, whose only thread may
/// be busy, and would delay an actor that has a thread of its own.
/// </summary>
internal sealed class MessageAlarm(ICanTell recipient, object message) : Alarm
{
    public override bool OnDue()
    {
        recipient.Tell(message, ActorRefs.NoSender);
        return false;
    }

    public override void Run() { }
}

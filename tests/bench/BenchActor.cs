using Akka.Persistence;

namespace IpvlanActors.Tests.Bench;

/// <summary>
/// Persists a 79-byte event per request and replies with its sequence number. Replies to "ready?" after recovery.
/// </summary>
internal sealed class BenchActor(string id) : UntypedPersistentActor
{
    private static readonly byte[] Event = new byte[79];

    public override string PersistenceId => id;

    protected override void OnCommand(object message)
    {
        var replyTo = Sender;
        if (message is "persist")
            Persist(Event, _ => replyTo.Tell(LastSequenceNr, Self));
        else
            replyTo.Tell(LastSequenceNr, Self);
    }

    protected override void OnRecover(object message) { }
}

using Akka.Persistence;

namespace IpvlanActors.Tests.Unit.Journal.Conformance;

/// <summary>
/// Persists each message and replies with the outcome. A string is instead a query for all persisted events.
/// </summary>
public sealed class PersistingTestActor(string id) : UntypedPersistentActor
{
    private readonly List<string> _texts = [];

    public override string PersistenceId => id;

    protected override void OnCommand(object message)
    {
        if (message is string)
            Sender.Tell(string.Join(", ", _texts), Self);
        else
            Persist(message, OnPersisted);
    }

    protected override void OnRecover(object message)
    {
        if (message is Noted noted)
            _texts.Add(noted.Text);
    }

    protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr) =>
        Sender.Tell($"rejected {sequenceNr}", Self);

    private void OnPersisted(object @event)
    {
        _texts.Add(((Noted)@event).Text);
        Sender.Tell($"stored {LastSequenceNr}", Self);
    }
}

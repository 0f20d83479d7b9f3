using Akka.Actor;
using Akka.Persistence;

namespace IpvlanActors.Journal.Transfer;

/// <summary>
/// Reads and appends the events of one persistence ID through any journal plugin. Handles <see cref="Read"/> and
/// <see cref="Append"/>.
/// </summary>
/// <param name="onFailure">Called when the journal fails, after which the actor stops.</param>
internal sealed class JournalCopyActor(string id, Action<Exception> onFailure) : UntypedPersistentActor
{
    private readonly List<ExportedEvent> _events = [];

    public override string PersistenceId => id;

    protected override void OnRecover(object message)
    {
        if (message is not (RecoveryCompleted or SnapshotOffer))
            _events.Add(ExportedEvent.Create(id, LastSequenceNr, message));
    }

    protected override void OnCommand(object message)
    {
        switch (message)
        {
            case Read:
                Sender.Tell(_events.ToArray(), Self);
                break;
            case Append append:
                var replyTo = Sender;
                var remaining = append.Events.Count;
                PersistAll(append.Events.Select(e => e.Read()), _ =>
                {
                    if (--remaining == 0)
                        replyTo.Tell(new Appended());
                });
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    protected override void OnRecoveryFailure(Exception reason, object? message = null) => onFailure(reason);

    protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr) => onFailure(cause);

    protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr) => onFailure(cause);

    public sealed record Read;

    public sealed record Append(IReadOnlyCollection<ExportedEvent> Events);

    public sealed record Appended;
}

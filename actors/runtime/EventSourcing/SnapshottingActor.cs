using Akka.Persistence;

namespace IpvlanActors.Runtime.EventSourcing;

/// <summary>
/// A persistent actor that takes periodic snapshots to shorten recovery. Snapshot failures do not affect callers,
/// because the journal alone can restore the state.
/// </summary>
public abstract class SnapshottingActor<TState>(string persistenceId) : UntypedPersistentActor
{
    private long _snapshotSequenceNr;

    public override string PersistenceId { get; } = persistenceId;

    protected internal new ILoggingAdapter Log { get; } = Context.GetLogger();

    /// <summary>The number of events between snapshots, or 0 to disable snapshots.</summary>
    protected virtual int SnapshotInterval => 0;

    protected void OnSnapshotRecovered(SnapshotOffer offer) => _snapshotSequenceNr = offer.Metadata.SequenceNr;

    protected void SaveSnapshotIfDue(TState state)
    {
        if (SnapshotInterval == 0 || LastSequenceNr - _snapshotSequenceNr < SnapshotInterval)
            return;
        _snapshotSequenceNr = LastSequenceNr;
        SaveSnapshot(state);
    }

    protected override void Unhandled(object message)
    {
        switch (message)
        {
            case SaveSnapshotSuccess saved:
                DeleteSnapshots(new SnapshotSelectionCriteria(saved.Metadata.SequenceNr - 1));
                break;
            case SaveSnapshotFailure failure:
                Log.Warning(
                    "{PersistenceId} failed to save a snapshot, so its next recovery will take longer: {Cause}",
                    PersistenceId,
                    failure.Cause.Message
                );
                break;
            case DeleteSnapshotsSuccess or DeleteSnapshotsFailure:
                break;
            default:
                base.Unhandled(message);
                break;
        }
    }
}

using IpvlanActors.Rows;

namespace IpvlanActors.Postgres.Storage;

/// <summary>
/// One actor's batch of events to write, and the outcome. Read the outcome only under the writer lock.
/// </summary>
/// <param name="Predecessor">The sequence number that must already be stored, or 0 for an actor's first write.</param>
internal sealed record PendingAppend(IReadOnlyList<EventRow> Rows, long Predecessor)
{
    public bool IsDone { get; private set; }

    public Exception? Failure { get; private set; }

    public void Finish(Exception? failure = null) => (IsDone, Failure) = (true, failure);
}

using IpvlanActors.Journal.Retention;
using IpvlanActors.Sqlite;
using IpvlanActors.Sqlite.Storage;

namespace IpvlanActors.Raft;

/// <summary>
/// Sends the registry's streams to a new voter, or to one that is behind the log, and receives them. Each part is one
/// short transaction on both hosts, so memory is bounded and other writes continue.
/// </summary>
/// <remarks>
/// The parts follow the leader's write order until they reach its newest event, so new writes and compactions are
/// included. The recipient always has a prefix of the history, and an interrupted transfer resumes from there.
/// </remarks>
internal sealed class StreamTransfer(RaftLog log, SqliteStreams streams)
{
    internal const int MaxPartEvents = 1_000;

    /// <summary>Lets a part fit in one packet, unless it is a single large event.</summary>
    private const int MaxPartBytes = 240 * 1024;

    private const int MaxClearedEvents = 5_000;

    private static readonly TimeSpan SnapshotPollInterval = TimeSpan.FromMilliseconds(100);

    /// <param name="offer">The offer of a seat to a new voter, or null for a voter that has one.</param>
    /// <param name="send">Sends a request, and fails if there is no reply.</param>
    /// <returns>The last reply, which is a rejection unless the voter has the journal.</returns>
    public async Task<Wire.Reply> Send(long term, Wire.Offer? offer, Func<Wire.Request, Task<Wire.Reply>> send)
    {
        await log.ApplyCopied();
        Wire.Transfer first = offer is null ? new() { Query = true } : new() { Offer = offer };
        var reply = await send(new() { Term = term, Transfer = first });
        if (reply.Progress is null)
            return reply;

        // Only a new voter can have another history. Any other skips the events that it has.
        var shared = await streams.Read(view => FindShared(view, reply.Progress));
        var before = shared is null && offer is not null ? long.MaxValue : 0;
        for (; before > 0 && IsAccepted(); before = reply.Progress?.ClearBefore ?? 0)
            reply = await Next(new() { Transfer = new() { ClearBefore = before } });

        for (var position = shared ?? 0; IsAccepted(); )
        {
            (var part, position, var isLast) = await streams.Read(view => ReadPart(view, position));

            // A new voter may be elected next, so it takes its snapshot first.
            if (isLast && !(offer is not null && reply.Progress!.NeedsSnapshot))
            {
                var end = log.Describe(part.Applied);
                return await Next(
                    new()
                    {
                        Copy = new()
                        {
                            Position = end,
                            Events = { part.Events },
                            EndsTransfer = true,
                        },
                    }
                );
            }

            reply = await Next(new() { Transfer = new() { Part = part } });
            if (isLast)
                await Task.Delay(SnapshotPollInterval);
        }

        return reply;

        bool IsAccepted() => reply is { Outcome: Wire.Outcome.Accepted, Progress: not null };

        // The mark makes a recipient whose disk has been reverted notice that it has lost a part.
        Task<Wire.Reply> Next(Wire.Request request)
        {
            request.Term = term;
            request.Marks.Add(reply.Sender);
            return send(request);
        }
    }

    public async Task<Wire.Reply> Receive(long term, Wire.Transfer step)
    {
        var (progress, isAccepted) = (new Wire.Progress(), term >= log.Term);
        if (isAccepted && step.Part is { } part)
        {
            await log.Extend(part);
        }
        else if (isAccepted && step.HasClearBefore)
        {
            isAccepted = await log.EditIfEmpty(writer =>
                progress.ClearBefore = StreamTables.DeleteNewest(
                    writer.Sqlite,
                    RegistryStreams.All,
                    step.ClearBefore,
                    MaxClearedEvents
                )
            );
        }
        else if (isAccepted)
        {
            await log.Apply();
            (progress.Last, progress.Checksum) = await streams.Read(view =>
                (view.ReadLast()?.ToProto(), view.GetChecksum(view.End))
            );
        }

        return new()
        {
            Term = log.Term,
            Outcome = isAccepted ? Wire.Outcome.Accepted : Wire.Outcome.Rejected,
            Progress = progress,
        };
    }

    /// <summary>Returns the position up to which the recipient has this journal, or null if that is unproven.</summary>
    private static long? FindShared(StreamView view, Wire.Progress recipient) =>
        recipient.Last is not { } last ? 0
        : view.Find(last.PersistenceId, last.SequenceNr) is { } row
        && row.ToProto().Equals(last)
        && view.GetChecksum(row.Ordering) == recipient.Checksum
            ? row.Ordering
        : null;

    private static (Wire.Part Part, long Position, bool IsLast) ReadPart(StreamView view, long position)
    {
        var (part, bytes) = (new Wire.Part { Applied = LogStore.ReadState(view).Applied }, 0);
        var rows = view.ReadAfter(position, MaxPartEvents);
        foreach (var row in rows)
        {
            var @event = row.ToProto();
            if ((bytes += CodedOutputStream.ComputeMessageSize(@event) + 1) > MaxPartBytes && part.Events.Count > 0)
                return (part, position, false);
            part.Events.Add(@event);
            position = row.Ordering;
        }

        return (part, position, rows.Count < MaxPartEvents);
    }
}

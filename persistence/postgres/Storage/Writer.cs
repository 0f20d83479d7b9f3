using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Runtime.ExceptionServices;
using IpvlanActors.Rows;
using Npgsql;

namespace IpvlanActors.Postgres.Storage;

/// <summary>
/// Appends events with group commit: writes that arrive during a transaction share the next one. Transactions in a
/// leadership term are numbered (<see cref="TermTable"/>), so one whose reply was lost can be retried and is stored
/// exactly once.
/// </summary>
/// <param name="host">This host's name, which is reported to the writer that it supersedes.</param>
internal sealed class Writer(Database database, string host, PostgresMonitor monitor) : IDisposable
{
    private const int MaxBatchSize = 500;

    private readonly string _id = Guid.NewGuid().ToString("N");
    private readonly ConcurrentQueue<PendingAppend> _pending = [];
    private readonly SemaphoreSlim _writeLock = new(1);

    /// <summary>The leadership term that locks out other writers, or null when writing without that lock.</summary>
    private Term? _term;

    private bool _termStarted;

    /// <summary>Whether the term began after a failover that may have lost commits.</summary>
    private bool _followsFailover;

    /// <summary>False if the server does not reveal its timeline.</summary>
    private bool _hasTimeline = true;

    /// <summary>Why writes are blocked until the next leadership term, or null if they are allowed.</summary>
    private string? _termEndReason;

    /// <returns>How many rows are stored.</returns>
    public async Task<int> Write(PendingAppend append)
    {
        _pending.Enqueue(append);
        await _writeLock.WaitAsync();
        try
        {
            while (!append.IsDone) // the previous lock holder may have committed it already
                await StoreBatch(DequeueBatch());
        }
        finally
        {
            _writeLock.Release();
        }

        if (append.Failure is { } failure)
            ExceptionDispatchInfo.Throw(failure);
        return append.Rows.Count;
    }

    /// <summary>
    /// Becomes the only writer by starting a leadership term, retrying briefly during an outage. Later reads see all
    /// writes of earlier writers.
    /// </summary>
    /// <exception cref="TermEndedException">
    /// Another host has taken over from this writer. Its view of the cluster is then outdated, for example because it
    /// is cut off, and taking the term back would stop the registry that the other hosts use.
    /// </exception>
    public async Task BeginTerm(CancellationToken cancellationToken)
    {
        await _writeLock.WaitAsync(cancellationToken);
        try
        {
            (_termStarted, _termEndReason) = (true, $"failed to start a new registry term in {database.Name}");
            _term = await DatabaseRetry.Run(() => AcquireNextTerm(cancellationToken), cancellationToken);
            _termEndReason = null;
        }
        finally
        {
            _writeLock.Release();
        }
    }

    /// <summary>
    /// Checks that the database is available and this writer still holds the leadership term. Called periodically,
    /// because writes may be rare.
    /// </summary>
    public async Task CheckHealth()
    {
        if (
            !_termStarted
            || (_termEndReason is not null && !database.Health.IsUnavailable)
            || !await _writeLock.WaitAsync(TimeSpan.Zero)
        )
        {
            return;
        }
        try
        {
            if (_term is null || _termEndReason is not null)
                await database.Read(Statements.HighestSequenceNr(""), row => row.GetInt64(0)).FirstAsync();
            else
                await ConfirmCommits();
        }
        catch (Exception e) when (e is TermEndedException || PostgresErrors.IsTransient(e))
        {
            // The error is already recorded, and the next write reports it.
        }
        finally
        {
            _writeLock.Release();
        }
    }

    public void Dispose() => _writeLock.Dispose();

    /// <summary>Checks that no commit is missing, and records the timeline on which that holds.</summary>
    private async Task ConfirmCommits()
    {
        var server = await ReadServer(CancellationToken.None);
        await IsStored(outcomeUnknown: false);
        // The evidence of a failover stays until the term's first commit has recorded that a recovery is needed.
        if (server.TimelineAtRisk == _term!.Timeline || (_followsFailover && _term.Writes == 0))
            return;
        var next = _term with { Timeline = server.TimelineAtRisk };
        await using var connection = await database.Open(CancellationToken.None);
        if (await database.Execute(connection, [Statements.Relabel(next)]) == 1)
            monitor.Term = _term = next;
    }

    private async Task<Server> ReadServer(CancellationToken cancellationToken)
    {
        try
        {
            return !_hasTimeline
                ? default
                : await database
                    .Read(
                        new(TermTable.SelectServer),
                        row => new Server(row.GetInt64(0), row.GetBoolean(1)),
                        cancellationToken
                    )
                    .FirstAsync(cancellationToken);
        }
        catch (PostgresException e) when (!PostgresErrors.IsTransient(e))
        {
            // A replica refuses the query too, until it is promoted.
            _hasTimeline = e.SqlState == PostgresErrorCodes.ObjectNotInPrerequisiteState;
            return default;
        }
    }

    private List<PendingAppend> DequeueBatch()
    {
        var batch = new List<PendingAppend>();
        while (batch.Count < MaxBatchSize && _pending.TryDequeue(out var append))
            batch.Add(append);
        return batch;
    }

    /// <summary>
    /// Stores the appends in one transaction. If one is rejected, all roll back and are retried individually.
    /// </summary>
    private async Task StoreBatch(List<PendingAppend> appends)
    {
        try
        {
            await Store(appends);
            appends.ForEach(a => a.Finish());
        }
        catch (PostgresException e) when (appends.Count > 1 && !PostgresErrors.IsTransient(e))
        {
            foreach (var append in appends)
                await StoreBatch([append]);
        }
        catch (Exception e)
        {
            database.Health.ReportWriteFailure();
            PostgresErrors.MarkNotStored(e);
            appends.ForEach(a => a.Finish(e));
        }
    }

    private async Task Store(List<PendingAppend> appends)
    {
        var (started, outcomeUnknown, termCheckFailed) = (Stopwatch.GetTimestamp(), false, false);
        while (true)
        {
            if (_termEndReason is not null)
                throw new TermEndedException(_termEndReason);
            var isSent = false;
            try
            {
                if (termCheckFailed && await IsStored(outcomeUnknown))
                    return;
                await using var connection = await database.Open(CancellationToken.None);
                isSent = true;
                await database.Execute(connection, Statements.Append(_term, _id, appends));
                RecordCommit();
                return;
            }
            catch (PostgresException e)
                when (_term is not null && !termCheckFailed && PostgresErrors.IsTermViolation(e))
            {
                termCheckFailed = true;
            }
            catch (PostgresException e) when (appends.Count == 1 && PostgresErrors.IsMissingPredecessor(e))
            {
                throw OnCommitsLost($"event {appends[0].Predecessor} of {appends[0].Rows[0].PersistenceId} is missing");
            }
            catch (Exception e) when (PostgresErrors.IsTransient(e))
            {
                outcomeUnknown |= isSent && PostgresErrors.IsOutcomeUnknown(e);
                if (Stopwatch.GetElapsedTime(started) > DatabaseRetry.MaxDuration || (outcomeUnknown && _term is null))
                    throw CreateFinalError(outcomeUnknown, e);
                await Task.Delay(DatabaseRetry.Delay);
            }
        }
    }

    private void RecordCommit()
    {
        if (_term is not null)
            monitor.Term = _term = _term with { Writes = _term.Writes + 1 };
    }

    /// <summary>
    /// Returns the error for a write that will not be retried. If its outcome is unknown, writes stop until a new
    /// leadership term begins, which prevents the transaction from committing late.
    /// </summary>
    /// <param name="outcomeUnknown">Whether the transaction's outcome is unknown.</param>
    private Exception CreateFinalError(bool outcomeUnknown, Exception cause)
    {
        if (!outcomeUnknown)
            return new IOException(database.Health.Description, cause);
        if (_term is not null)
            _termEndReason = $"{database.Health.Description}; the outcome of the last write is unknown";
        return new TimeoutException(database.Health.Description, cause);
    }

    /// <param name="outcomeUnknown">Whether the transaction was sent without a reply.</param>
    /// <returns>True if the transaction committed and only its reply was lost.</returns>
    /// <exception cref="TermEndedException">Another writer took over, or commits were lost.</exception>
    private async Task<bool> IsStored(bool outcomeUnknown)
    {
        var (expected, current) = (_term!, await ReadCurrentTerm(CancellationToken.None));
        if (current?.Writer == expected.Writer && current.Writes == expected.Writes)
            return false;
        if (outcomeUnknown && current?.Writer == expected.Writer && current.Writes == expected.Writes + 1)
        {
            RecordCommit();
            return true;
        }

        throw current?.Number > expected.Number
            ? OnSuperseded(expected, current)
            : OnCommitsLost(DescribeLoss(expected, current));
    }

    private TermEndedException OnSuperseded(Term own, Term current)
    {
        _termEndReason = string.Create(
            CultureInfo.InvariantCulture,
            $"host {current.Host} took over the registry in {database.Name} at {current.Since:yyyy-MM-dd HH:mm:ss} "
                + $"UTC (term {current.Number}), so {host} (term {own.Number}) has stopped writing"
        );
        monitor.OnSuperseded(_termEndReason);
        return new(_termEndReason);
    }

    private static string DescribeLoss(Term expected, Term? current) =>
        current?.Writer == expected.Writer
            ? $"found {current.Writes} of the {expected.Writes} transactions committed in term {expected.Number}"
            : $"registry term {expected.Number}, written by host {expected.Host}, is missing";

    private static string DescribeFailover(Term last) =>
        $"it failed over to an asynchronous replica, and host {last.Host} has not confirmed its last commits there";

    private TermEndedException OnCommitsLost(string details)
    {
        var reason =
            $"{database.Name} has lost commits ({details}): it was restored from a backup or failed over to a lagging "
            + "replica";
        if (_termStarted)
        {
            database.Health.ReportLostCommits(details);
            monitor.Term = null; // do not report the lost commits again in the next leadership term
            _termEndReason = reason;
        }

        return new(reason);
    }

    /// <returns>The new leadership term, or null if the database user may not use the journal_term table.</returns>
    private async Task<Term?> AcquireNextTerm(CancellationToken cancellationToken)
    {
        try
        {
            await using var connection = await database.Open(cancellationToken);
            await Database.EnsureTermTable(connection, cancellationToken);
            var current = await ReadCurrentTerm(cancellationToken);
            if (
                monitor.Term is { } expected
                && !(current?.Number > expected.Number)
                && !(current?.Writer == expected.Writer && current.Writes >= expected.Writes)
            )
            {
                database.Health.ReportLostCommits(DescribeLoss(expected, current));
            }

            var server = await ReadServer(cancellationToken);
            var isOwn = current is not null && current.Writer == monitor.Term?.Writer;
            _followsFailover =
                current?.Timeline is { } confirmed
                && confirmed != (server.Timeline ?? confirmed)
                && (!isOwn || (_followsFailover && current.Writes == 0));
            if (_followsFailover)
                database.Health.ReportLostCommits(DescribeFailover(current!));

            var term = new Term(0, $"{_id}-{Guid.NewGuid():N}", host, TimeProvider.System.GetUtcNow().UtcDateTime, 0)
            {
                Timeline = _followsFailover ? current!.Timeline : server.TimelineAtRisk,
            };
            var begin = Statements.BeginTerm(term.Writer, term.Label, _term?.Number ?? long.MaxValue, _id);
            var number = await database
                .Read(begin, row => row.GetInt64(0), cancellationToken)
                .FirstOrDefaultAsync(cancellationToken);
            if (number == 0)
                throw OnSuperseded(_term!, await ReadCurrentTerm(cancellationToken) ?? _term!);
            return monitor.Term = term with { Number = number };
        }
        catch (PostgresException e) when (PostgresErrors.IsPermissionDenied(e))
        {
            database.Health.ReportTermTableDenied(database.User, e.MessageText);
            return null;
        }
    }

    private async Task<Term?> ReadCurrentTerm(CancellationToken cancellationToken)
    {
        try
        {
            return await database
                .Read(Statements.SelectTerm(), Statements.ReadTerm, cancellationToken)
                .FirstOrDefaultAsync(cancellationToken);
        }
        catch (PostgresException e) when (e.SqlState == PostgresErrorCodes.UndefinedTable)
        {
            return null; // the database was restored from a backup that predates the journal_term table
        }
    }

    /// <param name="Timeline">The server's timeline, or null if it is unknown.</param>
    /// <param name="IsSynchronous">Whether commits wait for a replica.</param>
    private readonly record struct Server(long? Timeline, bool IsSynchronous)
    {
        /// <summary>The value for <see cref="Term.Timeline"/>.</summary>
        public long? TimelineAtRisk => IsSynchronous ? null : Timeline;
    }
}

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

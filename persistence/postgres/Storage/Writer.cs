using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Runtime.ExceptionServices;
using Npgsql;

namespace IpvlanActors.Postgres.Storage;

/// <summary>
/// Appends events with group commit: writes that arrive during a transaction share the next one. Transactions in a term
/// are numbered (<see cref="TermTable"/>), so one whose reply was lost can be retried and is stored exactly once.
/// </summary>
/// <param name="host">This host's name, which is reported to the writer that it supersedes.</param>
internal sealed class Writer(Database database, string host, PostgresMonitor monitor) : IDisposable
{
    private const int MostTogether = 500;

    private readonly string _id = Guid.NewGuid().ToString("N");
    private readonly ConcurrentQueue<Append> _waiting = [];
    private readonly SemaphoreSlim _turn = new(1);

    /// <summary>The current term, or null when writing without one, as earlier versions do.</summary>
    private Term? _term;

    private bool _hasBegun;

    /// <summary>Why writes are blocked for the rest of this term, or null.</summary>
    private string? _ended;

    /// <returns>How many rows are stored.</returns>
    public async Task<int> Write(Append append)
    {
        _waiting.Enqueue(append);
        await _turn.WaitAsync();
        try
        {
            while (!append.IsDone) // the previous lock holder may have committed it already
                await StoreTogether(Next());
        }
        finally
        {
            _turn.Release();
        }

        if (append.Failure is { } failure)
            ExceptionDispatchInfo.Throw(failure);
        return append.Rows.Count;
    }

    /// <summary>
    /// Starts a term, retrying briefly during an outage. Later reads see all writes of earlier terms.
    /// </summary>
    public async Task Begin(CancellationToken cancellationToken)
    {
        await _turn.WaitAsync(cancellationToken);
        try
        {
            (_hasBegun, _ended) = (true, $"failed to start a new registry term in {database.Name}");
            _term = await Patience.Ask(() => TakeNextTerm(cancellationToken), cancellationToken);
            _ended = null;
        }
        finally
        {
            _turn.Release();
        }
    }

    /// <summary>
    /// Checks that the database is available and the term is current. Called periodically, because writes may be rare.
    /// </summary>
    public async Task Look()
    {
        if (!_hasBegun || (_ended is not null && !database.Health.IsAway) || !await _turn.WaitAsync(TimeSpan.Zero))
            return;
        try
        {
            if (_term is null || _ended is not null)
                await database.Read(Statements.Highest(""), row => row.GetInt64(0)).FirstAsync();
            else
                await IsStored(isOpen: false);
        }
        catch (Exception e) when (e is TermEndedException || Faults.IsAway(e))
        {
            // The error is already recorded, and the next write reports it.
        }
        finally
        {
            _turn.Release();
        }
    }

    public void Dispose() => _turn.Dispose();

    private List<Append> Next()
    {
        var next = new List<Append>();
        while (next.Count < MostTogether && _waiting.TryDequeue(out var append))
            next.Add(append);
        return next;
    }

    /// <summary>
    /// Stores the appends in one transaction. If one is rejected, all roll back and are retried individually.
    /// </summary>
    private async Task StoreTogether(List<Append> appends)
    {
        try
        {
            await Store(appends);
            appends.ForEach(a => a.Finish());
        }
        catch (PostgresException e) when (appends.Count > 1 && !Faults.IsAway(e))
        {
            foreach (var append in appends)
                await StoreTogether([append]);
        }
        catch (Exception e)
        {
            database.Health.Refuses();
            Faults.Mark(e);
            appends.ForEach(a => a.Finish(e));
        }
    }

    private async Task Store(List<Append> appends)
    {
        var (asked, isOpen, isDisputed) = (Stopwatch.GetTimestamp(), false, false);
        while (true)
        {
            if (_ended is not null)
                throw new TermEndedException(_ended);
            var isSent = false;
            try
            {
                if (isDisputed && await IsStored(isOpen))
                    return;
                await using var connection = await database.Open(CancellationToken.None);
                isSent = true;
                await database.Execute(connection, Statements.Append(_term, _id, appends));
                Count();
                return;
            }
            catch (PostgresException e) when (_term is not null && !isDisputed && Faults.IsOfTerm(e))
            {
                isDisputed = true;
            }
            catch (PostgresException e) when (appends.Count == 1 && Faults.IsOfPredecessor(e))
            {
                throw Lost($"event {appends[0].After} of {appends[0].Rows[0].PersistenceId} is missing");
            }
            catch (Exception e) when (Faults.IsAway(e))
            {
                isOpen |= isSent && Faults.LeavesOpen(e);
                if (Stopwatch.GetElapsedTime(asked) > Patience.Limit || (isOpen && _term is null))
                    throw GiveUp(isOpen, e);
                await Task.Delay(Patience.Pause);
            }
        }
    }

    private void Count()
    {
        if (_term is not null)
            monitor.Term = _term = _term with { Writes = _term.Writes + 1 };
    }

    /// <summary>
    /// Returns the final error. An unknown outcome ends the term, so the transaction cannot commit once the next
    /// begins.
    /// </summary>
    /// <param name="isOpen">Whether the transaction's outcome is unknown.</param>
    private Exception GiveUp(bool isOpen, Exception cause)
    {
        if (!isOpen)
            return new IOException(database.Health.Words, cause);
        if (_term is not null)
            _ended = $"{database.Health.Words}; the outcome of the last write is unknown";
        return new TimeoutException(database.Health.Words, cause);
    }

    /// <param name="isOpen">Whether the transaction was sent without a reply.</param>
    /// <returns>True if the transaction committed and only its reply was lost.</returns>
    /// <exception cref="TermEndedException">Another writer took over, or commits were lost.</exception>
    private async Task<bool> IsStored(bool isOpen)
    {
        var (own, now) = (_term!, await Holder(CancellationToken.None));
        if (now?.Writer == own.Writer && now.Writes == own.Writes)
            return false;
        if (isOpen && now?.Writer == own.Writer && now.Writes == own.Writes + 1)
        {
            Count();
            return true;
        }

        if (now?.Number > own.Number)
        {
            _ended = string.Create(
                CultureInfo.InvariantCulture,
                $"host {now.Host} took over the registry in {database.Name} at {now.Since:yyyy-MM-dd HH:mm:ss} UTC "
                    + $"(term {now.Number}), so {host} (term {own.Number}) has stopped writing"
            );
            throw new TermEndedException(_ended);
        }

        throw Lost(Missing(own, now));
    }

    private static string Missing(Term own, Term? now) =>
        now?.Writer == own.Writer
            ? $"found {now.Writes} of the {own.Writes} transactions committed in term {own.Number}"
            : $"registry term {own.Number}, written by host {own.Host}, is missing";

    private TermEndedException Lost(string what)
    {
        var why =
            $"{database.Name} has lost commits ({what}): it was restored from a backup or failed over to a lagging "
            + "replica";
        if (_hasBegun)
        {
            database.Health.LostCommits(what);
            monitor.Term = null; // do not report the loss again in the next term
            _ended = why;
        }

        return new(why);
    }

    /// <returns>The new term, or null if the user lacks privileges for the term table.</returns>
    private async Task<Term?> TakeNextTerm(CancellationToken cancellationToken)
    {
        try
        {
            await using var connection = await database.Open(cancellationToken);
            await Database.MakeTermTable(connection, cancellationToken);
            var now = await Holder(cancellationToken);
            if (
                monitor.Term is { } own
                && !(now?.Number > own.Number)
                && !(now?.Writer == own.Writer && now.Writes >= own.Writes)
            )
            {
                database.Health.LostCommits(Missing(own, now));
            }

            var writer = Guid.NewGuid().ToString("N");
            var number = await database
                .Read(Statements.Begin(writer, host), row => row.GetInt64(0), cancellationToken)
                .FirstAsync(cancellationToken);
            return monitor.Term = new(number, writer, host, TimeProvider.System.GetUtcNow().UtcDateTime, Writes: 0);
        }
        catch (PostgresException e) when (Faults.IsOfRights(e))
        {
            database.Health.LacksTerms(database.User, e.MessageText);
            return null;
        }
    }

    private async Task<Term?> Holder(CancellationToken cancellationToken)
    {
        try
        {
            return await database
                .Read(Statements.Holder(), Statements.Term, cancellationToken)
                .FirstOrDefaultAsync(cancellationToken);
        }
        catch (PostgresException e) when (e.SqlState == PostgresErrorCodes.UndefinedTable)
        {
            return null; // restored from before the term table existed
        }
    }
}

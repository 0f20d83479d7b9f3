using Akka.Event;

namespace IpvlanActors.Postgres.Storage;

/// <summary>Tracks database availability, notifies the monitor, and logs each outage and recovery once.</summary>
internal sealed class Health(string database, PostgresMonitor monitor, ILoggingAdapter log)
{
    private readonly Lock _lock = new();
    private DatabaseStatus _status = new(database, null, "");

    public bool IsAway => Volatile.Read(ref _status).AwaySince is not null;

    /// <summary>The database name and any current outage, for use in messages.</summary>
    public string Words => Volatile.Read(ref _status).ToString();

    public void Answers()
    {
        if (!IsAway)
            return;
        var since = Become(null, "");
        if (since is not null)
            log.Warning("{Database} is available again (outage began at {Since})", database, since.Value.UtcDateTime);
    }

    public void Fails(Exception fault)
    {
        var why = Faults.Reason(fault);
        if (Become(TimeProvider.System.GetUtcNow(), why) is null)
            log.Error("{Database} is unavailable: {Why}", database, why);
    }

    /// <summary>Clears the outage when monitoring stops, so that a stale status is not reported.</summary>
    public void Close()
    {
        lock (_lock)
            Become(_status with { AwaySince = null, Why = "" });
    }

    public void Refuses()
    {
        lock (_lock)
            Become(_status with { Failures = _status.Failures + 1 });
    }

    /// <summary>Warns that the user cannot create or use the term table. Writes continue without terms.</summary>
    public void LacksTerms(string user, string why)
    {
        var advice =
            $"user {user} cannot create or use the journal_term table in {database} ({why}). Without it, only the "
            + "unique key prevents a replaced registry from writing. Run the following as a database administrator, "
            + $"then restart ipvland: {TermTable.Create}; GRANT SELECT, INSERT, UPDATE ON journal_term TO \"{user}\";";
        log.Warning("{Advice}", advice);
        lock (_lock)
            Become(_status with { Advice = advice });
    }

    public void LostCommits(string what)
    {
        log.Error("{Database} has lost commits: {What}", database, what);
        monitor.Lost(what);
    }

    /// <returns>The start of the outage before this update, or null if there was none.</returns>
    private DateTimeOffset? Become(DateTimeOffset? since, string why)
    {
        lock (_lock)
        {
            var before = _status.AwaySince;
            if (before is null && since is null)
                return null;
            Become(_status with { AwaySince = since is null ? null : before ?? since, Why = why });
            return before;
        }
    }

    private void Become(DatabaseStatus status)
    {
        Volatile.Write(ref _status, status);
        monitor.Changed(status);
    }
}

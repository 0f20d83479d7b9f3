namespace IpvlanActors.Sqlite;

/// <summary>Write counters since the file was opened. Rows per commit measures the effect of group commit.</summary>
public readonly record struct SqliteCounters(long Commits, long Rows, long Failures);

using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace IpvlanActors.Sqlite.Storage;

/// <summary>Classifies errors by scope: statement, transaction or file.</summary>
internal static class SqliteErrors
{
    /// <summary>
    /// Returns whether only the statement was rolled back, as after a constraint or size violation. Other errors, such
    /// as a full disk or an I/O error, may roll back the whole transaction.
    /// </summary>
    public static bool IsStatementError(Exception e) =>
        e switch
        {
            SqliteException s => s.SqliteErrorCode
                is raw.SQLITE_CONSTRAINT
                    or raw.SQLITE_TOOBIG
                    or raw.SQLITE_MISMATCH
                    or raw.SQLITE_RANGE,
            IOException => false,
            _ => true,
        };

    /// <summary>The Exception.Data key that signals that no part of the write was stored.</summary>
    private const string NotStoredKey = "IpvlanActors.Undone";

    /// <summary>
    /// Marks the write as not stored, except after a file error: a commit whose fsync failed may be visible after
    /// reopening.
    /// </summary>
    public static void MarkNotStored(Exception e)
    {
        if (!IsFileError(e))
            e.Data[NotStoredKey] = true;
    }

    /// <summary>Returns whether the connection is unusable and must be reopened before a retry.</summary>
    public static bool IsFileError(Exception e) =>
        e is IOException
        || (
            e is SqliteException s
            && s.SqliteErrorCode
                is raw.SQLITE_IOERR
                    or raw.SQLITE_CORRUPT
                    or raw.SQLITE_CANTOPEN
                    or raw.SQLITE_NOTADB
                    or raw.SQLITE_READONLY
                    or raw.SQLITE_PROTOCOL
        );
}

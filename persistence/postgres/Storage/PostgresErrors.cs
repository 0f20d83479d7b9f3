using System.Net.Sockets;
using Npgsql;

namespace IpvlanActors.Postgres.Storage;

/// <summary>Classifies PostgreSQL errors.</summary>
internal static class PostgresErrors
{
    /// <summary>
    /// Returns whether a retry may succeed: the database is unreachable, denies login, is starting or stopping, is a
    /// replica, or rolled back the transaction.
    /// </summary>
    public static bool IsTransient(Exception error) =>
        error switch
        {
            PostgresException e => e.SqlState[..2] is "08" or "28" or "3D" or "40" or "53" or "57"
                || e.SqlState == PostgresErrorCodes.ReadOnlySqlTransaction,
            NpgsqlException or TimeoutException or SocketException or IOException => true,
            _ => false,
        };

    /// <summary>
    /// Returns whether the transaction may have committed, because no reply arrived or the server stopped.
    /// </summary>
    public static bool IsOutcomeUnknown(Exception error) =>
        error is not PostgresException e || e.SqlState[..2] is "08" or "57";

    /// <summary>The Exception.Data key that signals that no part of the write was stored.</summary>
    private const string NotStoredKey = "IpvlanActors.Undone";

    /// <summary>
    /// Marks the write as not stored, except after a timeout, which means that it was sent but never acknowledged.
    /// </summary>
    public static void MarkNotStored(Exception error)
    {
        if (error is not TimeoutException)
            error.Data[NotStoredKey] = true;
    }

    /// <summary>
    /// Returns whether the error means that this process is no longer the journal's recorded writer: another writer
    /// took over, the database lost commits, or a restored backup lacks the journal_term table.
    /// </summary>
    public static bool IsTermViolation(PostgresException error) =>
        error.ConstraintName == TermTable.OwnerConstraint || error.SqlState == PostgresErrorCodes.UndefinedTable;

    public static bool IsMissingPredecessor(PostgresException error) =>
        error is { SqlState: PostgresErrorCodes.NotNullViolation, ColumnName: "sequence_number" };

    public static bool IsPermissionDenied(PostgresException error) =>
        error.SqlState == PostgresErrorCodes.InsufficientPrivilege;

    /// <summary>Returns the innermost exception's message, which is the most specific.</summary>
    public static string GetReason(Exception error) =>
        error is PostgresException e ? e.MessageText
        : error.InnerException is { } inner ? GetReason(inner)
        : error.Message;
}

/// <summary>
/// Thrown when this process may not append until it becomes the journal's writer again. The message gives the reason.
/// </summary>
internal sealed class TermEndedException(string message) : Exception(message);

namespace IpvlanActors.Runtime.EventSourcing;

/// <summary>The errors returned to pending callers after a failed write.</summary>
/// <param name="MaybeWritten">The error for callers whose events may have been persisted.</param>
/// <param name="NotWritten">The error for callers whose write never started.</param>
internal sealed record JournalFault(Refusal MaybeWritten, Refusal NotWritten)
{
    /// <summary>The Exception.Data key that journal plugins set when a write was rolled back.</summary>
    private const string RolledBackKey = "IpvlanActors.Undone";

    public static JournalFault Interrupted { get; } = new(FailureReplies.Interrupted, FailureReplies.NotStarted);

    public static JournalFault FromException(Exception cause)
    {
        var failure = $"failed to write to the journal ({cause.Message})";
        if (IsRolledBack(cause))
        {
            var notWritten = CreateRefusal(RefusalCodes.JournalFailed, $"{failure}. Nothing was changed");
            return new(notWritten, notWritten);
        }

        // A lost majority or connection says nothing about the writes that were queued, so their callers may retry.
        return new(
            CreateRefusal(RefusalCodes.OutcomeUnknown, $"{failure}. The change may have been saved anyway"),
            CreateRefusal(
                RefusalCodes.JournalFailed,
                $"{FailureReplies.NotStartedPrefix} before it started the request, because it {failure}. Nothing was "
                    + "changed"
            )
        );

        static Refusal CreateRefusal(string code, string text) =>
            new(code, $"{text}. Fix the journal's disk or database, check the current state, then retry.");
    }

    /// <summary>
    /// Checks for a confirmed rollback. Without one the write may have committed, for example if only its
    /// acknowledgement was lost.
    /// </summary>
    private static bool IsRolledBack(Exception? cause)
    {
        for (; cause is not null; cause = cause.InnerException)
        {
            if (cause.Data.Contains(RolledBackKey))
                return true;
        }

        return false;
    }
}

namespace IpvlanActors.Runtime;

/// <summary>
/// Converts exceptions that reach an API into refusals. Anything other than a timeout is an internal error and most
/// likely a bug.
/// </summary>
public static class Faults
{
    /// <param name="operation">The name of the operation.</param>
    /// <param name="isMutating">
    /// Whether the operation changes state. If so, its outcome is unknown after a timeout. Otherwise it is safe to
    /// retry.
    /// </param>
    public static Refusal ToRefusal(ILoggingAdapter log, Exception e, string operation, bool isMutating)
    {
        var cause = e is AggregateException { InnerException: { } inner } ? inner : e;
        if (cause is RequestAbortedException unanswered)
            return unanswered.Reason;
        if (cause is AskTimeoutException or OperationCanceledException)
        {
            return isMutating
                ? new(
                    RefusalCodes.OutcomeUnknown,
                    $"{operation} timed out ({cause.Message}) and may have taken effect. Check the current state "
                        + "before retrying. A request with an idempotency key is always safe to retry."
                )
                : new(RefusalCodes.NotReady, $"{operation} timed out ({cause.Message}). It is safe to retry.");
        }

        log.Error(cause, "{Asked} failed with an internal error", operation);
        return new(
            RefusalCodes.InternalError,
            $"{operation} failed with an internal error ({cause.Message}). Check whether it took effect before "
                + "retrying. Include the ipvland log if you report this bug."
        );
    }
}

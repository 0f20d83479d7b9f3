using Akka.Actor;
using Akka.Event;
using IpvlanActors.Domain.Deciding;

namespace IpvlanActors.Runtime;

/// <summary>
/// Converts exceptions that reach an API into refusals. Anything other than a timeout is an internal error and most
/// likely a bug.
/// </summary>
public static class Faults
{
    /// <param name="asked">The name of the operation.</param>
    /// <param name="changes">
    /// Whether the operation changes state. If so, its outcome is unknown after a timeout. Otherwise it is safe to
    /// retry.
    /// </param>
    public static Refusal Refuse(ILoggingAdapter log, Exception e, string asked, bool changes)
    {
        var cause = e is AggregateException { InnerException: { } inner } ? inner : e;
        if (cause is UnansweredException unanswered)
            return unanswered.Why;
        if (cause is AskTimeoutException or OperationCanceledException)
        {
            return changes
                ? new(
                    RefusalCodes.OutcomeUnknown,
                    $"{asked} was not finished in time ({cause.Message}), and may "
                        + "have taken effect: look, and ask again. With an idempotency key it comes about "
                        + "once, however "
                        + "often it is asked for."
                )
                : new(RefusalCodes.NotReady, $"{asked} was not answered in time ({cause.Message}): ask again.");
        }

        log.Error(cause, "{Asked} failed by an internal error", asked);
        return new(
            RefusalCodes.InternalError,
            $"{asked} failed by an internal error of ipvland ({cause.GetType().Name}: {cause.Message}): its log "
                + "has more, to report it; see what was carried out before you ask again."
        );
    }
}

namespace IpvlanActors.Runtime;

/// <summary>Indicates that a request will never receive a reply, and carries the reason.</summary>
public sealed class RequestAbortedException(Refusal reason) : AskTimeoutException(reason.Text)
{
    public Refusal Reason { get; } = reason;
}

/// <summary>
/// Fails requests to a failed actor immediately, so that callers do not wait for a timeout. The refusal states whether
/// the request may have taken effect.
/// </summary>
public static class FailureReplies
{
    internal const string NotStartedPrefix = "the node stopped";

    private const string AskPathRoot = "temp";

    /// <summary>
    /// The refusal for a request that was in progress when its actor stopped. Its outcome is unknown.
    /// </summary>
    public static Refusal Interrupted { get; } =
        new(
            RefusalCodes.OutcomeUnknown,
            "the node stopped or failed while handling the request (see the ipvland log), and the request may have "
                + "taken effect. Check the current state before retrying."
        );

    /// <summary>The refusal for a request that was queued behind an operation that failed.</summary>
    public static Refusal NotStarted { get; } =
        new(
            RefusalCodes.JournalFailed,
            "the node stopped or failed before it started the request (see the ipvland log). Nothing was changed. It "
                + "is safe to retry."
        );

    /// <summary>
    /// Returns whether an error is <see cref="NotStarted"/>. Disk failures share its code, so the text is checked too,
    /// but only the prefix that all releases have in common.
    /// </summary>
    public static bool IsNotStarted(Refusal reason) =>
        reason.Code == NotStarted.Code && reason.Text.StartsWith(NotStartedPrefix, StringComparison.Ordinal);

    /// <summary>
    /// Wraps an error so that a local caller's Ask throws it, whatever reply type the caller expects.
    /// </summary>
    public static object ToLocalReply(Refusal reason) => new Status.Failure(new RequestAbortedException(reason));

    /// <summary>Replies only if the sender used Ask. A sender that used Tell expects no reply.</summary>
    public static void Tell(IActorRef? replyTo, object reply)
    {
        if (replyTo is not null && ExpectsReply(replyTo))
            replyTo.Tell(reply, ActorRefs.NoSender);
    }

    public static bool ExpectsReply(IActorRef replyTo) => replyTo.Path is { Elements: [AskPathRoot, ..] };
}

/// <summary>An actor that reports an unknown outcome to the caller if it throws while handling a request.</summary>
public abstract class ReplyOnFailureActor : UntypedActor
{
    protected override bool AroundReceive(Receive receive, object message)
    {
        try
        {
            return base.AroundReceive(receive, message);
        }
        catch
        {
            FailureReplies.Tell(Sender, FailureReplies.ToLocalReply(FailureReplies.Interrupted));
            throw;
        }
    }
}

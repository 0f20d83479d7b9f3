using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Connection;

/// <summary>Applies each registry request's <see cref="ResendRule"/>, and decides what its caller is told.</summary>
internal static class ResendRules
{
    /// <summary>A failover interrupts one attempt. A journal that interrupts this many is faulty.</summary>
    public const int MaxInterruptedAttempts = 3;

    /// <summary>Sets <see cref="Stamp.RequestId"/> on a request that must take effect only once.</summary>
    public static IRegistryRequest WithRequestId(IRegistryRequest request) =>
        request.Resend.WithStamp is { } withStamp
            ? withStamp(request.Stamp with { RequestId = (ulong)Random.Shared.NextInt64(1, long.MaxValue) })
            : request;

    /// <summary>Returns whether to retry after a refusal.</summary>
    /// <param name="mayRepeat">Whether the request may be sent again if its outcome is unknown.</param>
    public static bool IsTransient(IRegistryRequest request, Refusal refusal, bool mayRepeat) =>
        refusal.Code switch
        {
            RefusalCodes.RegistryUnreachable => true,
            RefusalCodes.NotReady => request.Resend.IsUrgent,
            RefusalCodes.OutcomeUnknown => request.Resend.IsUrgent || (mayRepeat && !request.Resend.IsPeriodic),
            _ => FailureReplies.IsNotStarted(refusal),
        };

    /// <summary>
    /// Returns the final refusal of a request whose earlier attempt may have taken effect. A registry that is
    /// unavailable has not checked this, so its claim that nothing changed covers only the last attempt.
    /// </summary>
    public static Refusal AfterInterruption(IRegistryRequest request, Refusal refusal) =>
        request.Stamp.RequestId != 0
        && refusal.Code is RefusalCodes.RegistryUnreachable or RefusalCodes.JournalFailed or RefusalCodes.NotReady
            ? new(
                RefusalCodes.OutcomeUnknown,
                "the registry stopped while handling the request, which may have taken effect. A second attempt was "
                    + $"refused: {refusal.Text}"
            )
            : refusal;
}

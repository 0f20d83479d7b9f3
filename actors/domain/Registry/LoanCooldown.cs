namespace IpvlanActors.Domain.Registry;

/// <summary>Delays the reuse of an address whose borrower was forgotten and may still be using it.</summary>
internal static class LoanCooldown
{
    /// <param name="wanted">The address or block that the claim would be granted.</param>
    /// <returns>A refusal if a revoked loan in that prefix is in cooldown, or null.</returns>
    public static Decision<NetworkEvent>? Check(Prefix wanted, ClaimBlock claim, NetworkState state)
    {
        if (state.FindLoanCooldown(wanted, claim) is not { } cooldown)
            return null;
        var until = cooldown.GetExpiry(claim).UtcDateTime;
        var subject = wanted.IsSingle ? "it" : $"an address in its block {wanted}";
        return Outcome.Refuse<NetworkEvent>(
            RefusalCodes.NotReady,
            $"cannot allocate address {claim.RequestedAddress}: {subject} was revoked from host {cooldown.Last} and is "
                + $"in cooldown until {until:yyyy-MM-dd HH:mm:ss}Z. Retry then, or use a different address."
        );
    }
}

namespace IpvlanActors.Domain.Ipam;

/// <summary>
/// The retry state of an allocation after the registry rejected a block request. It tries the remaining subnets first
/// and then borrows single addresses from other hosts.
/// </summary>
/// <param name="Exhausted">Subnets without a free block.</param>
/// <param name="Lendable">Other hosts' addresses in exhausted subnets that are still worth trying to borrow.</param>
public sealed record AllocationRetryState(ImmutableArray<Prefix> Exhausted, ImmutableArray<Ip> Lendable)
{
    public static AllocationRetryState None { get; } = new([], []);

    /// <param name="getLoanCandidates">Returns the candidates for borrowing in a subnet.</param>
    /// <returns>The state for the next attempt, or null if nothing is left to try.</returns>
    public AllocationRetryState? NextAttempt(
        BlockNeed claim,
        Refusal refusal,
        Func<Prefix, ImmutableArray<Ip>> getLoanCandidates
    )
    {
        if (claim.RequestedAddress is { } borrowed)
        {
            return Lendable.Contains(borrowed) && !IsFatal(refusal)
                ? this with
                {
                    Lendable = Lendable.Remove(borrowed),
                }
                : null;
        }

        return refusal.Code == RefusalCodes.AddressesExhausted && !Exhausted.Contains(claim.Subnet)
            ? new(Exhausted.Add(claim.Subnet), Lendable.AddRange(getLoanCandidates(claim.Subnet)))
            : null;
    }

    /// <summary>Whether the error is unrelated to the address, so that trying another would fail too.</summary>
    private static bool IsFatal(Refusal refusal) =>
        refusal.Code is RefusalCodes.RegistryUnreachable or RefusalCodes.JournalFailed or RefusalCodes.OutcomeUnknown;
}

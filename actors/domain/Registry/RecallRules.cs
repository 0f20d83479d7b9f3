namespace IpvlanActors.Domain.Registry;

/// <summary>Moves a single address from a host that no longer uses it to a host that requests it.</summary>
public static class RecallRules
{
    /// <summary>
    /// Returns the other host that holds the requested address as a loan or as a block of one address, or null.
    /// </summary>
    public static BlockOwner? FindHolder(ClaimBlock claim, NetworkState state) =>
        claim.RequestedAddress is { } requested
        && state.Owners.TryGetValue(Prefix.Single(requested), out var holder)
        && !holder.IsOffered
        && holder.Host != claim.Stamp.Host
        && claim.FindConflict(Prefix.Single(requested)) is null
            ? holder
            : null;

    /// <summary>
    /// Passes a loan on in one event. The address never leaves the catalogue, so its lender keeps it reserved and need
    /// not be asked. The loan ends instead if the caller is the lender.
    /// </summary>
    internal static Decision<NetworkEvent> Transfer(TransferAddress c, NetworkState state)
    {
        var (single, caller) = (Prefix.Single(c.Address), c.Stamp.Host);
        if (!state.Owners.TryGetValue(single, out var holder) || holder != c.From || holder.IsOffered)
            return Outcome.Accept<NetworkEvent>([]);
        if (!state.Loans.TryGetValue(c.Address, out var loan))
            return Outcome.Accept<NetworkEvent>([new BlockReleased(c.Stamp, single, holder.Epoch)]);
        var isLender =
            state.Spec!.FindSubnet(c.Address) is { } subnet
            && state.Blocks.GetValueOrDefault(BlockPlan.GetBlock(c.Address, subnet, state.Spec.Settings)).Host
                == caller;
        return Outcome.Accept<NetworkEvent>([
            isLender
                ? new AddressReturned(c.Stamp, c.Address, loan.Epoch)
                : new AddressLent(c.Stamp, c.Address, loan.From, caller, state.LastEpoch + 1),
        ]);
    }
}

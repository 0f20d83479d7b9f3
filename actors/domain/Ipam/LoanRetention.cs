using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Domain.Ipam;

/// <summary>
/// Decides which borrowed addresses a host keeps after their endpoints are removed. A container can then restart with
/// its fixed address while the lender or the registry is down. The registry recalls an address that another host needs.
/// </summary>
public static class LoanRetention
{
    /// <summary>The maximum number of unused loans per network. Each is a catalogue entry.</summary>
    public const int MaxKept = 256;

    public static TimeSpan Lifetime { get; } = TimeSpan.FromDays(7);

    /// <summary>Returns the unused loans to keep, most recently used first.</summary>
    /// <param name="exhaustedSubnets">
    /// Subnets without a free block. Other hosts need their addresses for automatic allocation.
    /// </param>
    /// <param name="entry">The network's block owners, or null if they are unknown.</param>
    /// <param name="isHostDown">Whether a host could not lend an address again now.</param>
    public static IEnumerable<Prefix> FindKept(
        HostNetworkState state,
        DateTimeOffset now,
        ImmutableArray<Prefix> exhaustedSubnets,
        CatalogueEntry? entry,
        Func<HostId, bool> isHostDown
    )
    {
        return state
            .Blocks.Where(b => BlockPlan.IsLoan(b.Key, state.Spec!) && b.Value.CoolingDown.ContainsKey(b.Key.First))
            .Select(b => (Address: b.Key.First, Released: b.Value.CoolingDown[b.Key.First]))
            .Where(l => ((now - l.Released).Duration() < Lifetime && !IsScarce(l.Address)) || IsLenderDown(l.Address))
            .OrderByDescending(l => l.Released)
            .Take(MaxKept)
            .Select(l => Prefix.Single(l.Address));

        // A loan in a block without an owner keeps every host from claiming that block.
        bool IsScarce(Ip address) =>
            state.Spec!.FindSubnet(address) is { } subnet
            && BlockPlan.GetBlock(address, subnet, state.Spec.Settings) is var block
            && BlockPlan.OverlapsDynamicRange(block, subnet)
            && (exhaustedSubnets.Contains(subnet.Prefix) || entry?.Blocks.ContainsKey(block) == false);

        bool IsLenderDown(Ip address) =>
            entry?.Spec.FindSubnet(address) is { } subnet
            && entry.Blocks.TryGetValue(BlockPlan.GetBlock(address, subnet, entry.Spec.Settings), out var lender)
            && isHostDown(lender.Host);
    }

    /// <summary>
    /// Returns the command that gives up a borrowed address, or a block of one address, for another host. It has no
    /// effect if the address is in use.
    /// </summary>
    public static SurrenderIdle CreateSurrender(Stamp now, Ip address, NetworkSpec spec) =>
        new(now, [Prefix.Single(address)], TimeSpan.Zero, [.. spec.Subnets.Select(s => s.Prefix)]);
}

using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Domain.Ipam;

/// <summary>An address block that this host must obtain from the registry before it can allocate.</summary>
/// <param name="RequestedAddress">An address that the block must contain, or null for any block in the subnet.</param>
public readonly record struct BlockNeed(Prefix Subnet, Ip? RequestedAddress);

/// <summary>
/// Selects an endpoint's address: the requested one, the container's previous one, or else the lowest free one. Subnets
/// are tried in order, moving on only when a subnet has no free blocks either. Borrowing is the last resort.
/// </summary>
public static class AddressSelector
{
    /// <summary>
    /// Returns the address block to request from the registry before <paramref name="c"/> can be handled, or null if
    /// none is needed.
    /// </summary>
    public static BlockNeed? FindBlockToClaim(AllocateAddresses c, HostNetworkState state)
    {
        if (
            state.Spec is null
            || state.Holders.ContainsKey(c.Endpoint)
            || state.FindHolderByName(c.EndpointName) is not null
        )
        {
            return null;
        }

        foreach (var requested in c.RequestedAddresses)
        {
            if (FindBlockToClaim(requested, c, state) is { } need)
                return need;
            if (c.HasMultiplePerFamily)
                c = ExcludeChosen(Choose(requested, c, state).Address, c);
        }

        return null;
    }

    /// <summary>Excludes a chosen address from the command's remaining requests.</summary>
    public static AllocateAddresses ExcludeChosen(Ip? chosen, AllocateAddresses c) =>
        chosen is { } ip && c.HasMultiplePerFamily ? c with { ExcludedAddresses = c.ExcludedAddresses.Add(ip) } : c;

    /// <returns>
    /// An address or a refusal. Both are null if the request names only an address family and the network has no subnet
    /// of that family.
    /// </returns>
    public static (Ip? Address, Refusal? Refusal) Choose(Prefix requested, AllocateAddresses c, HostNetworkState state)
    {
        if (requested.IsSingle)
        {
            var address = requested.First;
            var reserved = c.ConsumesReservation && state.FindReservation(address) is not null;
            if (!reserved && c.FindConflict(requested) is { } conflict)
                return (null, conflict.ToRefusal());
            return
                !reserved
                && CheckAvailable(address, new(c.ExcludedAddresses, c.OtherHosts, c.Held), state) is { } refusal
                ? (null, refusal)
                : (address, null);
        }

        var spec = state.Spec!;
        var subnets = GetMatchingSubnets(requested, spec).ToList();
        if (subnets.Count == 0)
        {
            return (
                null,
                requested.IsDefault
                    ? null
                    : new Refusal(
                        RefusalCodes.AddressInvalid,
                        $"{requested} is not a subnet of network {spec.Name} "
                            + $"({string.Join(", ", spec.Subnets.Select(s => s.Prefix))}). Request one of its subnets, "
                            + "or an address in one."
                    )
            );
        }

        if (AddressPreferences.FindPreferred(subnets, c, state) is { } preferred)
            return (preferred, null);
        foreach (var subnet in subnets)
        {
            if (FindLowestFree(subnet, c, state) is { } free)
                return (free, null);
        }

        // Reuse an address that is still in cooldown rather than fail.
        return (FindOldestReleased(subnets, c, state) ?? FindUnusedLoan(subnets, c, state)) is { } last
            ? (last, null)
            : (
                null,
                c.Conflicts.FirstOrDefault(x => subnets.Exists(s => x.Prefixes.Any(s.Prefix.Overlaps)))?.ToRefusal()
                    ?? new(
                        RefusalCodes.AddressesExhausted,
                        $"no available {requested.Family.Name()} addresses in network {spec.Name} "
                            + $"({string.Join(", ", subnets.Select(s => s.Prefix))}), and none could be borrowed from "
                            + $"another host. {GetExhaustionAdvice(state)}, or add a subnet with "
                            + "'ipvlanctl network update --subnet-add'."
                    )
            );
    }

    /// <summary>
    /// Returns advice for an exhausted network. A released address is immediately available only on the host that
    /// released it.
    /// </summary>
    private static string GetExhaustionAdvice(HostNetworkState state) =>
        state.Holders.IsEmpty
            ? "Remove one of its endpoints on another host and run the container there"
            : "Remove some of its endpoints on this host";

    private static BlockNeed? FindBlockToClaim(Prefix requested, AllocateAddresses c, HostNetworkState state)
    {
        if (requested.IsSingle)
        {
            var address = requested.First;
            return
                state.FindBlock(address) is null
                && c.FindConflict(requested) is null
                && CheckAssignable(address, new(c.ExcludedAddresses, c.OtherHosts, c.Held), state) is null
                ? new(state.Spec!.FindSubnet(address)!.Prefix, address)
                : null;
        }

        var subnets = GetMatchingSubnets(requested, state.Spec!).ToList();
        if (AddressPreferences.FindPreferred(subnets, c, state) is not null)
            return null;
        foreach (var subnet in subnets)
        {
            if (FindLowestFree(subnet, c, state) is not null)
                return null;
            if (!c.ExhaustedSubnets.Contains(subnet.Prefix) && MayClaim(subnet.Prefix, c))
                return new(subnet.Prefix, null);
        }

        return (FindOldestReleased(subnets, c, state) ?? FindUnusedLoan(subnets, c, state)) is null
            ? FindAddressToBorrow(subnets, c, state)
            : null;
    }

    /// <summary>
    /// Returns whether this host may request an address block in the subnet despite unresolved address conflicts. The
    /// registry avoids the conflicting ranges it knows, but it does not know about overlaps with another cluster.
    /// </summary>
    private static bool MayClaim(Prefix subnet, AllocateAddresses c) =>
        !c.Conflicts.Any(x => x.Kind == ConflictKind.Cluster ? x.Prefixes.Any(subnet.Overlaps) : x.Covers(subnet));

    private static BlockNeed? FindAddressToBorrow(List<SubnetSpec> subnets, AllocateAddresses c, HostNetworkState state)
    {
        foreach (var ip in c.Lendable)
        {
            if (
                subnets.Find(s => s.Prefix.Contains(ip)) is { } subnet
                && state.FindBlock(ip) is null
                && c.FindConflict(Prefix.Single(ip)) is null
                && CheckAssignable(ip, new(c.ExcludedAddresses, c.OtherHosts, c.Held), state) is null
            )
            {
                return new(subnet.Prefix, ip);
            }
        }

        return null;
    }

    private static IEnumerable<SubnetSpec> GetMatchingSubnets(Prefix requested, NetworkSpec spec) =>
        spec.Subnets.Where(s => requested.Contains(s.Prefix));

    /// <summary>Returns the reason a local address cannot be lent to another host, or null if it can.</summary>
    public static Refusal? CheckLendable(LendOutAddress c, HostNetworkState state) =>
        CheckAvailable(c.Address, new(c.ExcludedAddresses, c.OtherHosts, c.Held), state) is { } refusal
            ? refusal with
            {
                Text = $"{refusal.Text} (Reported by host {c.Stamp.Host}, which owns the address block.)",
            }
            : null;

    private static Refusal? CheckAvailable(Ip address, ExternalAddresses external, HostNetworkState state)
    {
        if (CheckAssignable(address, external, state) is { } refusal)
            return refusal;
        if (state.FindBlock(address) is not { } block)
        {
            return new(
                RefusalCodes.AddressElsewhere,
                $"address {address} is not in a block owned by this host. Use a different address, or retry in a few "
                    + "seconds."
            );
        }

        if (block.Value.Lent.TryGetValue(address, out var lent))
        {
            return lent.IsInUse
                ? new(
                    RefusalCodes.AddressInUse,
                    $"Address already in use: {address} responds to probes, and its block previously belonged to host "
                        + $"{lent.To}. Use a different address, or run 'ipvlanctl status' to identify the device."
                )
                : new(
                    RefusalCodes.AddressElsewhere,
                    $"address {address} is lent to host {lent.To}. Use a different address, or remove the endpoint "
                        + "that uses it on that host."
                );
        }

        return block.Value.Used.TryGetValue(address, out var holder)
            ? new(
                RefusalCodes.AddressInUse,
                $"Address already in use: {address} is assigned to endpoint {state.Holders[holder].Name} (id "
                    + $"{holder.Short}). Use a different address, or remove that endpoint."
            )
            : null;
    }

    /// <summary>Returns the reason an address is unavailable regardless of who owns its block, or null.</summary>
    private static Refusal? CheckAssignable(Ip address, ExternalAddresses external, HostNetworkState state)
    {
        var spec = state.Spec!;
        if (spec.FindSubnet(address) is not { } subnet)
        {
            return new(
                RefusalCodes.AddressInvalid,
                $"no configured subnet contains IP address {address}: network {spec.Name} has "
                    + $"{string.Join(", ", spec.Subnets.Select(s => s.Prefix))}."
            );
        }

        if (!subnet.IsUsable(address))
        {
            var kind =
                address != subnet.Prefix.First ? "broadcast"
                : address.IsV4 ? "network"
                : "subnet-router anycast";
            return new(
                RefusalCodes.AddressReserved,
                $"address {address} is the {kind} address of {subnet.Prefix}. Use an address from {subnet.FirstUsable} "
                    + $"to {subnet.LastUsable}."
            );
        }

        if (subnet.DescribeReservation(address) is { } purpose)
        {
            return new(
                RefusalCodes.AddressReserved,
                $"address {address} is reserved as {purpose} of network {spec.Name}. Use a different address."
            );
        }

        if (external.OtherHosts.TryGetValue(address, out var host))
        {
            return new(
                RefusalCodes.AddressInUse,
                $"Address already in use: {address} belongs to host {host}, which would become unreachable. Use a "
                    + "different address."
            );
        }

        if (external.Held.TryGetValue(address, out var holder))
        {
            return new(
                RefusalCodes.AddressInUse,
                $"Address already in use: {address} is held by {holder}. Use a different address."
            );
        }

        return external.ThisHost.Contains(address)
            ? new(
                RefusalCodes.AddressInUse,
                $"Address already in use: {address} is assigned to an interface of this host. Use a different address."
            )
            : null;
    }

    /// <summary>Returns whether an address may be allocated automatically, even if it is in cooldown.</summary>
    internal static bool IsCandidate(Ip address, SubnetSpec subnet, AllocateAddresses c, HostNetworkState state) =>
        state.FindBlock(address) is { } block
        && GetCandidates(block.Key, block.Value, subnet, c, state, Prefix.Single(address)).Any();

    private static Ip? FindLowestFree(SubnetSpec subnet, AllocateAddresses c, HostNetworkState state) =>
        AddressPreferences.ChooseLeastWanted(GetFree(subnet, c, state), state.Remembered);

    private static IEnumerable<Ip> GetFree(SubnetSpec subnet, AllocateAddresses c, HostNetworkState state)
    {
        var cooldownCutoff = c.Stamp.At.UtcTicks - c.Cooldown.Ticks;
        foreach (var (prefix, block) in state.GetAvailableBlocks(subnet))
        {
            if (block.FreeSince > cooldownCutoff)
                continue;
            foreach (var ip in GetCandidates(prefix, block, subnet, c, state))
            {
                if (!block.CoolingDown.TryGetValue(ip, out var released) || released.UtcTicks <= cooldownCutoff)
                    yield return ip;
            }
        }
    }

    private static Ip? FindOldestReleased(List<SubnetSpec> subnets, AllocateAddresses c, HostNetworkState state)
    {
        (Ip Address, long Since)? oldest = null;
        foreach (
            var (subnet, (prefix, block)) in subnets
                .SelectMany(s => state.GetAvailableBlocks(s).Select(b => (s, b)))
                .OrderBy(b => b.b.Value.FreeSince)
        )
        {
            if (oldest?.Since <= block.FreeSince)
                break;
            foreach (var ip in GetCandidates(prefix, block, subnet, c, state))
            {
                var since = block.CoolingDown.GetValueOrDefault(ip).UtcTicks;
                if (oldest is null || since < oldest.Value.Since)
                    oldest = (ip, since);
            }
        }

        return oldest?.Address;
    }

    /// <summary>
    /// Finds an unused borrowed address. These are allocated only as a last resort and are otherwise returned to the
    /// lender.
    /// </summary>
    private static Ip? FindUnusedLoan(List<SubnetSpec> subnets, AllocateAddresses c, HostNetworkState state)
    {
        foreach (var subnet in subnets.Where(s => c.ExhaustedSubnets.Contains(s.Prefix)))
        {
            foreach (
                var (prefix, loan) in state
                    .Blocks.GetContained(subnet.Prefix)
                    .Where(b => BlockPlan.IsLoan(b.Key, state.Spec!))
            )
            {
                if (GetCandidates(prefix, loan, subnet, c, state).Any())
                    return prefix.First;
            }
        }

        return null;
    }

    /// <summary>Lists a local block's free addresses in ascending order, including those in cooldown.</summary>
    private static IEnumerable<Ip> GetCandidates(
        Prefix prefix,
        OwnBlock block,
        SubnetSpec subnet,
        AllocateAddresses c,
        HostNetworkState state,
        Prefix? within = null
    )
    {
        var ((from, to), scope) = (BlockPlan.GetDynamicRange(subnet), within ?? prefix);
        var (first, last) = (scope.First > from ? scope.First : from, scope.Last < to ? scope.Last : to);
        for (var ip = first; ip <= last; ip = ip.Offset(1))
        {
            if (c.FindConflict(Prefix.Single(ip)) is { } conflict)
            {
                ip = conflict.Prefixes.First(p => p.Contains(ip)).Last;
            }
            else if (
                !block.Used.ContainsKey(ip)
                && !block.Lent.ContainsKey(ip)
                && subnet.DescribeReservation(ip) is null
                && !c.ExcludedAddresses.Contains(ip)
                && !c.OtherHosts.ContainsKey(ip)
                && !c.Held.ContainsKey(ip)
                && !c.RequestedAddresses.Contains(Prefix.Single(ip))
                && state.FindBlock(ip)?.Key == prefix
            ) // Excludes addresses borrowed before the block was granted.
            {
                yield return ip;
            }

            if (ip >= last)
                break; // Avoids overflow at the highest address.
        }
    }

    /// <summary>Addresses used by something other than this host's endpoints.</summary>
    private readonly record struct ExternalAddresses(
        ImmutableArray<Ip> ThisHost,
        ImmutableDictionary<Ip, HostId> OtherHosts,
        ImmutableDictionary<Ip, string> Held
    );
}

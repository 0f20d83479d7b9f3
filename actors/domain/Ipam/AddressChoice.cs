using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Domain.Ipam;

/// <summary>A block that must be claimed before an allocation can proceed.</summary>
/// <param name="Wanted">An address that the block must contain, or null for any block in the subnet.</param>
public readonly record struct BlockNeed(Prefix Subnet, Ip? Wanted);

/// <summary>
/// Selects an endpoint's address: the requested one, or else the lowest free one. Subnets are tried in order, moving on
/// only when a subnet has no free blocks either. Borrowing from another host is the last resort.
/// </summary>
public static class AddressChoice
{
    /// <summary>The block to claim before <paramref name="c"/> can be decided; null if it can be decided now.</summary>
    public static BlockNeed? Need(AllocateAddresses c, HostNetworkState state)
    {
        if (
            state.Spec is null
            || state.Holders.ContainsKey(c.Endpoint)
            || state.HolderNamed(c.EndpointName) is not null
        )
        {
            return null;
        }

        foreach (var wish in c.Wishes)
        {
            if (Need(wish, c, state) is { } need)
                return need;
            if (c.HasSeveralOfAFamily)
                c = After(Choose(wish, c, state).Address, c);
        }

        return null;
    }

    /// <summary>Excludes a chosen address from the command's remaining requests.</summary>
    public static AllocateAddresses After(Ip? chosen, AllocateAddresses c) =>
        chosen is { } ip && c.HasSeveralOfAFamily ? c with { Avoid = c.Avoid.Add(ip) } : c;

    /// <returns>
    /// An address or a refusal. Both are null if the request was for any address of a family that the network lacks.
    /// </returns>
    public static (Ip? Address, Refusal? Refusal) Choose(Prefix wish, AllocateAddresses c, HostNetworkState state)
    {
        if (wish.IsSingle)
        {
            var wanted = wish.First;
            var reserved = c.TakesOver && state.ReservationOf(wanted) is not null;
            if (!reserved && c.ConflictAt(wish) is { } conflict)
                return (null, conflict.ToRefusal());
            return !reserved && WhyNot(wanted, new(c.Avoid, c.OtherHosts, c.Held), state) is { } refusal
                ? (null, refusal)
                : (wanted, null);
        }

        var spec = state.Spec!;
        var subnets = SubnetsIn(wish, spec).ToList();
        if (subnets.Count == 0)
        {
            return (
                null,
                wish.IsDefault
                    ? null
                    : new Refusal(
                        RefusalCodes.AddressInvalid,
                        $"{wish} is not a subnet of network {spec.Name} "
                            + $"({string.Join(", ", spec.Subnets.Select(s => s.Prefix))}). Request one of its subnets, "
                            + "or an address in one."
                    )
            );
        }

        foreach (var subnet in subnets)
        {
            if (LowestFree(subnet, c, state) is { } free)
                return (free, null);
        }

        // Reuse an address that is still in cooldown rather than fail.
        return (LongestReleased(subnets, c, state) ?? Borrowed(subnets, c, state)) is { } last
            ? (last, null)
            : (
                null,
                c.Conflicts.FirstOrDefault(x => subnets.Exists(s => x.Prefixes.Any(s.Prefix.Overlaps)))?.ToRefusal()
                    ?? new(
                        RefusalCodes.AddressesExhausted,
                        $"no available {wish.Family.Name()} addresses in network {spec.Name} "
                            + $"({string.Join(", ", subnets.Select(s => s.Prefix))}), and none could be borrowed from "
                            + $"another host. {WayOut(state)}, or create a network with a larger subnet."
                    )
            );
    }

    /// <summary>
    /// Returns advice for an exhausted network. A released address is immediately available only on the host that
    /// released it.
    /// </summary>
    private static string WayOut(HostNetworkState state) =>
        state.Holders.IsEmpty
            ? "Remove one of its endpoints on another host and run the container there"
            : "Remove some of its endpoints on this host";

    private static BlockNeed? Need(Prefix wish, AllocateAddresses c, HostNetworkState state)
    {
        if (wish.IsSingle)
        {
            var wanted = wish.First;
            return
                state.BlockOf(wanted) is null
                && c.ConflictAt(wish) is null
                && WhyNever(wanted, new(c.Avoid, c.OtherHosts, c.Held), state) is null
                ? new(state.Spec!.SubnetOf(wanted)!.Prefix, wanted)
                : null;
        }

        var subnets = SubnetsIn(wish, state.Spec!).ToList();
        foreach (var subnet in subnets)
        {
            if (LowestFree(subnet, c, state) is not null)
                return null;
            if (!c.Exhausted.Contains(subnet.Prefix) && MayClaim(subnet.Prefix, c))
                return new(subnet.Prefix, null);
        }

        return (LongestReleased(subnets, c, state) ?? Borrowed(subnets, c, state)) is null
            ? NeedOfOthers(subnets, c, state)
            : null;
    }

    /// <summary>The registry avoids the conflicts that it knows, but not those with another cluster.</summary>
    private static bool MayClaim(Prefix subnet, AllocateAddresses c) =>
        !c.Conflicts.Any(x => x.Kind == ConflictKind.Cluster ? x.Prefixes.Any(subnet.Overlaps) : x.Covers(subnet));

    private static BlockNeed? NeedOfOthers(List<SubnetSpec> subnets, AllocateAddresses c, HostNetworkState state)
    {
        foreach (var ip in c.Lendable)
        {
            if (
                subnets.Find(s => s.Prefix.Contains(ip)) is { } subnet
                && state.BlockOf(ip) is null
                && c.ConflictAt(Prefix.Single(ip)) is null
                && WhyNever(ip, new(c.Avoid, c.OtherHosts, c.Held), state) is null
            )
            {
                return new(subnet.Prefix, ip);
            }
        }

        return null;
    }

    private static IEnumerable<SubnetSpec> SubnetsIn(Prefix wish, NetworkSpec spec) =>
        spec.Subnets.Where(s => wish.Contains(s.Prefix));

    /// <summary>Returns the reason a local address cannot be lent to another host, or null if it can.</summary>
    public static Refusal? WhyNotLent(LendOutAddress c, HostNetworkState state) =>
        WhyNot(c.Address, new(c.Avoid, c.OtherHosts, c.Held), state) is { } refusal
            ? refusal with
            {
                Text = $"{refusal.Text} (Reported by host {c.Stamp.Host}, which owns the address block.)",
            }
            : null;

    private static Refusal? WhyNot(Ip wanted, OutsideHolders outside, HostNetworkState state)
    {
        if (WhyNever(wanted, outside, state) is { } never)
            return never;
        if (state.BlockOf(wanted) is not { } block)
            return new(RefusalCodes.AddressElsewhere, $"address {wanted} is not in a block owned by this host.");
        if (block.Value.Lent.TryGetValue(wanted, out var lent))
        {
            return lent.IsInUse
                ? new(
                    RefusalCodes.AddressInUse,
                    $"Address already in use: {wanted} responds to probes, and its block previously belonged to host "
                        + $"{lent.To}. Use a different address, or run 'ipvlanctl status' to identify the device."
                )
                : new(
                    RefusalCodes.AddressElsewhere,
                    $"address {wanted} is lent to host {lent.To}. Use a different address, or remove the endpoint that "
                        + "uses it on that host."
                );
        }

        return block.Value.Used.TryGetValue(wanted, out var holder)
            ? new(
                RefusalCodes.AddressInUse,
                $"Address already in use: {wanted} is assigned to endpoint {state.Holders[holder].Name} (id "
                    + $"{holder.Short}). Use a different address, or remove that endpoint."
            )
            : null;
    }

    /// <summary>Returns the reason an address is unavailable regardless of who owns its block, or null.</summary>
    private static Refusal? WhyNever(Ip wanted, OutsideHolders outside, HostNetworkState state)
    {
        var spec = state.Spec!;
        if (spec.SubnetOf(wanted) is not { } subnet)
        {
            return new(
                RefusalCodes.AddressInvalid,
                $"no configured subnet contains IP address {wanted}: network {spec.Name} has "
                    + $"{string.Join(", ", spec.Subnets.Select(s => s.Prefix))}."
            );
        }

        if (!subnet.IsUsable(wanted))
        {
            var what =
                wanted != subnet.Prefix.First ? "broadcast"
                : wanted.IsV4 ? "network"
                : "subnet-router anycast";
            return new(
                RefusalCodes.AddressReserved,
                $"address {wanted} is the {what} address of {subnet.Prefix}. Use an address from {subnet.FirstUsable} "
                    + $"to {subnet.LastUsable}."
            );
        }

        if (subnet.ReservedFor(wanted) is { } purpose)
        {
            return new(
                RefusalCodes.AddressReserved,
                $"address {wanted} is reserved as {purpose} of network {spec.Name}. Use a different address."
            );
        }

        if (outside.OtherHosts.TryGetValue(wanted, out var host))
        {
            return new(
                RefusalCodes.AddressInUse,
                $"Address already in use: {wanted} belongs to host {host}, which would become unreachable. Use a "
                    + "different address."
            );
        }

        if (outside.Held.TryGetValue(wanted, out var who))
        {
            return new(
                RefusalCodes.AddressInUse,
                $"Address already in use: {wanted} is held by {who}. Use a different address."
            );
        }

        return outside.ThisHost.Contains(wanted)
            ? new(
                RefusalCodes.AddressInUse,
                $"Address already in use: {wanted} is assigned to an interface of this host. Use a different address."
            )
            : null;
    }

    private static Ip? LowestFree(SubnetSpec subnet, AllocateAddresses c, HostNetworkState state)
    {
        var cooledDown = c.Stamp.At.UtcTicks - c.Cooldown.Ticks;
        foreach (var (prefix, block) in state.OpenIn(subnet))
        {
            if (block.FreeSince > cooledDown)
                continue;
            foreach (var ip in Candidates(prefix, block, subnet, c, state))
            {
                if (!block.CoolingDown.TryGetValue(ip, out var released) || released.UtcTicks <= cooledDown)
                    return ip;
            }
        }

        return null;
    }

    private static Ip? LongestReleased(List<SubnetSpec> subnets, AllocateAddresses c, HostNetworkState state)
    {
        (Ip Address, long Since)? longest = null;
        foreach (
            var (subnet, (prefix, block)) in subnets
                .SelectMany(s => state.OpenIn(s).Select(b => (s, b)))
                .OrderBy(b => b.b.Value.FreeSince)
        )
        {
            if (longest?.Since <= block.FreeSince)
                break;
            foreach (var ip in Candidates(prefix, block, subnet, c, state))
            {
                var since = block.CoolingDown.GetValueOrDefault(ip).UtcTicks;
                if (longest is null || since < longest.Value.Since)
                    longest = (ip, since);
            }
        }

        return longest?.Address;
    }

    /// <summary>
    /// Finds an unused borrowed address. These are allocated only as a last resort and are otherwise returned to the
    /// lender.
    /// </summary>
    private static Ip? Borrowed(List<SubnetSpec> subnets, AllocateAddresses c, HostNetworkState state)
    {
        foreach (var subnet in subnets.Where(s => c.Exhausted.Contains(s.Prefix)))
        {
            foreach (
                var (prefix, loan) in state
                    .Blocks.Inside(subnet.Prefix)
                    .Where(b => BlockPlan.IsLoan(b.Key, state.Spec!))
            )
            {
                if (Candidates(prefix, loan, subnet, c, state).Any())
                    return prefix.First;
            }
        }

        return null;
    }

    /// <summary>Lists a local block's free addresses in ascending order, including those in cooldown.</summary>
    private static IEnumerable<Ip> Candidates(
        Prefix prefix,
        OwnBlock block,
        SubnetSpec subnet,
        AllocateAddresses c,
        HostNetworkState state
    )
    {
        var (from, to) = BlockPlan.DynamicRange(subnet);
        var (first, last) = (prefix.First > from ? prefix.First : from, prefix.Last < to ? prefix.Last : to);
        for (var ip = first; ip <= last; ip = ip.Offset(1))
        {
            if (c.ConflictAt(Prefix.Single(ip)) is { } conflict)
            {
                ip = conflict.Prefixes.First(p => p.Contains(ip)).Last;
            }
            else if (
                !block.Used.ContainsKey(ip)
                && !block.Lent.ContainsKey(ip)
                && subnet.ReservedFor(ip) is null
                && !c.Avoid.Contains(ip)
                && !c.OtherHosts.ContainsKey(ip)
                && !c.Held.ContainsKey(ip)
                && !c.Wishes.Contains(Prefix.Single(ip))
                && state.BlockOf(ip)?.Key == prefix
            ) // Excludes addresses borrowed before the block was granted.
            {
                yield return ip;
            }

            if (ip >= last)
                break; // Avoids overflow at the highest address.
        }
    }

    /// <summary>Addresses used by something other than this host's endpoints.</summary>
    private readonly record struct OutsideHolders(
        ImmutableArray<Ip> ThisHost,
        ImmutableDictionary<Ip, HostId> OtherHosts,
        ImmutableDictionary<Ip, string> Held
    );
}

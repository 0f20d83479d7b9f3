namespace IpvlanActors.Domain.Ipam;

/// <summary>Chooses among a host's free addresses so that containers and the host's endpoint keep theirs.</summary>
internal static class AddressPreferences
{
    /// <summary>The maximum number of addresses to compare, so that a join on a busy host stays fast.</summary>
    public const int MaxCompared = 64;

    /// <summary>
    /// Returns the container's previous address if it is free, even during its cooldown. The host's own endpoint
    /// otherwise gets the highest free address, because fixed addresses are usually low. Returns null if neither
    /// applies.
    /// </summary>
    public static Ip? FindPreferred(List<SubnetSpec> subnets, AllocateAddresses c, HostNetworkState state)
    {
        foreach (var address in state.Remembered.GetAddresses(c.Identity))
        {
            if (
                subnets.Find(s => s.Prefix.Contains(address)) is { } subnet
                && AddressSelector.IsCandidate(address, subnet, c, state)
            )
            {
                return address;
            }
        }

        return c.EndpointName == AddressHolder.HostName ? FindHighest(subnets, c, state) : null;
    }

    /// <summary>
    /// Returns the first address that no stopped container had, or else the one that has been unused the longest.
    /// </summary>
    public static Ip? ChooseLeastWanted(IEnumerable<Ip> free, RememberedAddresses remembered)
    {
        RememberedAddress? oldest = null;
        foreach (var address in free.Take(MaxCompared))
        {
            if (remembered.Find(address) is not { } entry)
                return address;
            if (oldest is null || entry.Since < oldest.Since)
                oldest = entry;
        }

        return oldest?.Address;
    }

    private static Ip? FindHighest(List<SubnetSpec> subnets, AllocateAddresses c, HostNetworkState state)
    {
        foreach (var subnet in subnets)
        {
            var (_, to) = BlockPlan.GetDynamicRange(subnet);
            foreach (var (block, _) in state.GetAvailableBlocks(subnet).Reverse())
            {
                var address = block.Last < to ? block.Last : to;
                for (var n = 0; n < MaxCompared && address > block.First; n++, address = address.Previous())
                {
                    if (
                        state.Remembered.Find(address) is null
                        && AddressSelector.IsCandidate(address, subnet, c, state)
                    )
                    {
                        return address;
                    }
                }
            }
        }

        return null;
    }
}

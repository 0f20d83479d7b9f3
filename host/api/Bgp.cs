namespace IpvlanActors.Api;

/// <summary>The address blocks and next hops for this host's BGP daemon to announce.</summary>
/// <param name="Table">The kernel routing table that holds the blocks, or 0 if only the main table does.</param>
/// <param name="Withheld">The reason announcements are suspended, or empty if they are not.</param>
public sealed record BgpDetail(string Host, uint Table, IReadOnlyList<BgpNetwork> Networks, string Withheld);

/// <summary>An L3 network on this host.</summary>
/// <param name="Parent">The interface on which traffic for the network's containers must arrive.</param>
/// <param name="NextHop4">This host's IPv4 address on the parent interface, or empty if it has none.</param>
public sealed record BgpNetwork(
    string Name,
    string Parent,
    IReadOnlyList<string> Subnets,
    IReadOnlyList<string> Blocks,
    string NextHop4,
    string NextHop6
)
{
    /// <summary>Docker's name for a network that was created through Docker, otherwise the network's name.</summary>
    public string DisplayName { get; init; } = "";
}

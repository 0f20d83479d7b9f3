namespace IpvlanActors.Domain.Kernel;

/// <summary>Settings for carrying L3 traffic to hosts on other segments.</summary>
/// <param name="DefaultMode">The default for networks that do not set <c>between_racks</c>.</param>
/// <param name="LocalVtep">The local tunnel endpoint, or null if other hosts cannot reach this one.</param>
public sealed record Fabric(BetweenRacks DefaultMode, TunnelEndpoint? LocalVtep)
{
    /// <summary>
    /// Whether the kernel supports IPv6. If so, the host gets an address inside the tunnels for peers to probe.
    /// </summary>
    public bool HasIPv6 { get; init; }

    /// <summary>The UDP port of WireGuard, on the address of <see cref="LocalVtep"/>.</summary>
    public ushort EncryptionPort { get; init; } = 4056;

    /// <summary>The settings of a standalone host.</summary>
    public static Fabric None { get; } = new(BetweenRacks.Off, null);

    public BetweenRacks GetMode(NetworkSpec network) =>
        network.AlwaysTunnels ? BetweenRacks.Tunnel : network.BetweenRacks ?? DefaultMode;

    /// <returns>The local tunnel endpoint, or null if the network does not use tunnels.</returns>
    public TunnelEndpoint? GetVtep(NetworkSpec network) => GetMode(network) == BetweenRacks.Tunnel ? LocalVtep : null;
}

namespace IpvlanActors.Daemon.Features.Dns;

/// <summary>Identifies the clients of a listener, which determines the names that they can resolve.</summary>
/// <param name="Address">The listener's address.</param>
/// <param name="Networks">
/// The container's networks with <c>dns=on</c> in the order of their precedence, or empty for a listener on the host.
/// </param>
internal sealed record DnsScope(Ip Address, ImmutableArray<NetworkId> Networks, bool IsContainer)
{
    /// <summary>The container's endpoints in those networks.</summary>
    public ImmutableArray<EndpointId> Endpoints { get; init; } = [];

    /// <summary>Whether only this host's containers in the same networks are visible, as in Docker's server.</summary>
    public bool IsLocalOnly { get; init; }

    public static DnsScope ForHost(Ip address) => new(address, [], IsContainer: false);

    public static DnsScope ForContainer(IEnumerable<NetworkId> networks) =>
        new(ContainerResolver.Address, [.. networks], IsContainer: true);
}

namespace IpvlanActors.Domain.ServiceAddresses;

/// <summary>
/// Observes one service address from a parent link, without waiting for the network. A missing link is no error: its
/// probes get no reply. Not thread-safe.
/// </summary>
public interface IServiceProbe : IDisposable
{
    /// <summary>Returns the gateways of the default routes through the binding's link, if that exists.</summary>
    ImmutableArray<Ip> FindGateways(ServiceBinding binding);

    /// <summary>Sends one probe. The target's kernel replies, so the result does not depend on a daemon.</summary>
    void Send(ProbeTarget target);

    /// <summary>Asks one machine for a reply that is <see cref="ProbeReply.IsConfirmed"/>.</summary>
    /// <param name="isMember">Whether it is known to be a holder. Other IPv6 devices need a noisier probe.</param>
    void Confirm(Ip address, string mac, bool isMember);

    /// <summary>Returns the replies that other machines have sent since the last call. A ping's has no MAC.</summary>
    ImmutableArray<ProbeReply> Collect();

    /// <summary>Updates the neighbour caches on the LAN, and those of the other containers on the parent.</summary>
    /// <param name="mac">The MAC address to announce, or null for the link's own.</param>
    void Announce(ServiceBinding binding, string? mac);

    /// <summary>Reads a container's link, or returns null if its namespace no longer exists.</summary>
    /// <param name="sandbox">The namespace. An inode of 0 matches any namespace at the path.</param>
    /// <param name="port">A TCP or UDP port to look for, or null.</param>
    /// <remarks>Throws if the namespace cannot be read.</remarks>
    MemberLink? Inspect(Sandbox sandbox, string alias, ushort? port);
}

/// <param name="IsOnLink">Whether to use ARP or NDP. Otherwise the probe is a ping.</param>
public readonly record struct ProbeTarget(Ip Address, bool IsOnLink = true)
{
    /// <summary>The MAC address to send to instead of broadcasting, or null.</summary>
    public string? Mac { get; init; }

    /// <summary>A container's link that sends the ARP request if the parent has no address for it, or null.</summary>
    public ServiceBinding? Sender { get; init; }
}

/// <summary>A socket that waits for clients. Its address is unspecified if it accepts all.</summary>
public readonly record struct Listener(PortProtocol Protocol, Ip Address);

/// <param name="IsUsable">Whether the link exists, is up and has a carrier.</param>
/// <param name="Listeners">The sockets on the given port that other machines can reach in the address's family.</param>
/// <param name="Addresses">The service addresses that the link has.</param>
public sealed record MemberLink(
    Sandbox Sandbox,
    bool IsUsable,
    ImmutableArray<Listener> Listeners,
    ImmutableArray<Ip> Addresses
)
{
    /// <summary>Those of <see cref="Addresses"/> that have a UDP redirect.</summary>
    public ImmutableArray<Ip> Redirected { get; init; } = [];

    /// <summary>Whether the link has another address of the family. Its routes and the UDP redirect need one.</summary>
    public bool HasOwnAddress { get; init; } = true;
}

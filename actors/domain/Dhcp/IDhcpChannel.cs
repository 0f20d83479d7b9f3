namespace IpvlanActors.Domain.Dhcp;

/// <summary>DHCP's part of <see cref="IKernel"/>.</summary>
public interface IDhcpKernel
{
    /// <summary>Opens a channel on a host link, or throws. The channel may be used from any thread.</summary>
    IDhcpChannel OpenDhcp(LinkName link);
}

/// <summary>
/// Sends frames on a parent link and receives those for the DHCP client port. It binds no UDP port and consumes no
/// packets, so the host's own DHCP client is unaffected. Failures are reported as <c>IOException</c>.
/// </summary>
public interface IDhcpChannel : IDisposable
{
    /// <summary>The parent link when the channel was opened.</summary>
    ObservedLink Link { get; }

    /// <summary>The addresses of all host links when the channel was opened.</summary>
    ImmutableArray<Ip> HostAddresses { get; }

    /// <summary>Sends a frame without blocking. It is dropped if the link's queue is full.</summary>
    void Send(byte[] frame);

    /// <summary>
    /// Delivers a UDP payload to the DHCP servers on this host and in containers on the parent, which
    /// <see cref="Send"/> does not reach. It searches every network namespace.
    /// </summary>
    /// <returns>Whether there is such a server.</returns>
    bool SendToLocalServers(byte[] message);

    /// <summary>Waits for the next frame. Returns null if the token is cancelled first.</summary>
    Task<byte[]?> Receive(CancellationToken timeout);
}

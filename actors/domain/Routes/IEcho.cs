using IpvlanActors.Domain.Addressing;

namespace IpvlanActors.Domain.Routes;

/// <summary>
/// Sends and responds to echo probes between daemons. The callback supplied on creation receives each reply's nonce on
/// a dedicated thread.
/// </summary>
public interface IEcho : IDisposable
{
    /// <summary>Sends one probe without waiting.</summary>
    /// <param name="link">The index of the link that the address is on.</param>
    /// <param name="nonce">An unpredictable nonce that the reply echoes.</param>
    /// <returns>False if this host failed to send the probe.</returns>
    bool SendProbe(Ip address, int link, ulong nonce);
}

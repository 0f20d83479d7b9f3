using IpvlanActors.Domain.Addressing;

namespace IpvlanActors.Domain.Routes;

/// <summary>
/// Sends and responds to echo probes between daemons. The callback supplied on creation receives each reply's nonce on
/// a dedicated thread.
/// </summary>
public interface IEcho : IDisposable
{
    /// <summary>Sends one probe without waiting. A send failure is treated as a lost probe.</summary>
    /// <param name="link">The index of the link that the address is on.</param>
    /// <param name="nonce">An unpredictable nonce that the reply echoes.</param>
    void SendProbe(Ip address, int link, ulong nonce);
}

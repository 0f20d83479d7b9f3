using Akka.Actor.Setup;
using IpvlanActors.Client.Security;

namespace IpvlanActors.Client.Remoting;

/// <summary>Gives <see cref="SocketTransport"/> the revocation list, and the clock for certificate expiry.</summary>
internal sealed class AccessSetup : Setup
{
    public Func<PeerCertificate, bool> IsRevoked { get; init; } = static _ => false;

    /// <summary>Whether the list of revoked certificates is available. Until it is, API clients are ignored.</summary>
    public Func<bool> HasRevocationList { get; init; } = static () => true;

    public TimeProvider Clock { get; init; } = TimeProvider.System;
}

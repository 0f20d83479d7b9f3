using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Akka.Event;
using Akka.Remote.Transport.DotNetty;

namespace IpvlanActors.Client.Security;

// The only file of this folder that may use Akka, because ipvlanctl compiles the others.
public sealed partial class MeshCredentials
{
    /// <summary>
    /// Creates the TLS setup for Akka.Remote. It accepts connections from hosts and API clients, but connects only to
    /// peers with a host certificate.
    /// </summary>
    public DotNettySslSetup ForRemoting() =>
        new(Certificate, suppressValidation: false, requireMutualAuthentication: true, customValidator: ValidatePeer);

    /// <param name="peer">A URI if the connection is outbound, or a socket address if it is inbound.</param>
    private bool ValidatePeer(
        X509Certificate2? certificate,
        X509Chain? chain,
        string peer,
        SslPolicyErrors errors,
        ILoggingAdapter log
    )
    {
        if (Validate(certificate, chain, mustBeHost: peer.Contains("://", StringComparison.Ordinal)) is not { } reason)
            return true;
        log.Warning("rejected the certificate of {0}: {1}", peer, reason);
        return false;
    }
}

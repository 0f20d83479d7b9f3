using System.Net;
using System.Net.Security;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Remote.Transport.DotNetty;
using IpvlanActors.Client.Security;

namespace IpvlanActors.Client.Remoting;

/// <summary>Serves an enrolment connection. The transport closes the stream afterwards.</summary>
/// <param name="peer">The caller's certificate, or null if it is missing, invalid or revoked.</param>
/// <param name="cancel">Cancelled on timeout or shutdown.</param>
internal delegate Task EnrolmentHandler(
    Stream stream,
    IPEndPoint remote,
    PeerCertificate? peer,
    CancellationToken cancel
);

/// <summary>Serves the HTTP API to an admitted caller. The transport then closes the stream.</summary>
/// <param name="cancel">Cancelled on shutdown.</param>
internal delegate Task HttpHandler(SslStream stream, IPEndPoint remote, CancellationToken cancel);

/// <summary>Supplies the TLS credentials of <see cref="SocketTransport"/>.</summary>
/// <param name="getCredentials">Called for every handshake, so that a renewal requires no reconnect.</param>
internal sealed class TlsSetup(Func<MeshCredentials> getCredentials) : Setup
{
    public MeshCredentials Credentials => getCredentials();

    /// <summary>Serves connections with the protocol <see cref="ContactDialer.Enrolment"/>.</summary>
    public EnrolmentHandler? Enrolment { get; init; }

    /// <summary>Serves connections with the protocol <see cref="ContactDialer.Api"/>.</summary>
    public HttpHandler? Http { get; init; }

    /// <summary>Returns the system's setup, or one for the credentials from <c>ForRemoting</c>, or null.</summary>
    public static TlsSetup? Find(ActorSystem system) =>
        system.Settings.Setup.Get<TlsSetup>() is { HasValue: true } own ? own.Value
        : system.Settings.Setup.Get<DotNettySslSetup>()
            is { HasValue: true, Value.CustomValidator.Target: MeshCredentials credentials }
            ? new(() => credentials)
        : null;
}

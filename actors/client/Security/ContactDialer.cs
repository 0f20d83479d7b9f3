using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;

namespace IpvlanActors.Client.Security;

/// <summary>The first byte from a host on a connection with the protocol <see cref="ContactDialer.Api"/>.</summary>
internal enum Admission : byte
{
    /// <summary>The host accepts the caller, and serves the HTTP API on this connection.</summary>
    ServesHttp = 1,

    /// <summary>The host accepts the caller only through the client package.</summary>
    Accepted,

    Untrusted,
    Expired,
    Revoked,
    ApiDisabled,
    NoRevocationList,
}

/// <summary>A contact is unreachable, is not trusted or rejects the caller. The message names the cause.</summary>
internal sealed class ContactException(string message) : IOException(message)
{
    /// <summary>Whether every host will reject the caller, because its certificate is revoked or expired.</summary>
    public bool IsFinal { get; init; }

    public bool IsRevoked { get; init; }
}

/// <summary>
/// Connects to a host's cluster port and finds out whether the two sides accept each other. ipvlanctl sends its
/// requests on the connection. The client package uses it to explain why Akka.Remote gets no replies.
/// </summary>
/// <remarks>ipvlanctl compiles this file, so its errors must not quote .NET exception messages.</remarks>
internal static class ContactDialer
{
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan HandshakeTimeout = TimeSpan.FromSeconds(15);

    public static SslApplicationProtocol Api { get; } = new("ipvland-api/1");

    public static SslApplicationProtocol Enrolment { get; } = new("ipvland-enrol/1");

    /// <param name="contact">The host as ADDRESS:PORT.</param>
    /// <exception cref="ContactException">The host is unreachable.</exception>
    public static async Task<NetworkStream> Connect(string contact, CancellationToken cancel)
    {
        var address = new Uri($"tcp://{contact}");
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        timeout.CancelAfter(ConnectTimeout);
        try
        {
            await socket.ConnectAsync(address.DnsSafeHost, address.Port, timeout.Token).ConfigureAwait(false);
            return new(socket, ownsSocket: true);
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            socket.Dispose();
            cancel.ThrowIfCancellationRequested();
            throw new ContactException(
                e is SocketException { SocketErrorCode: SocketError.ConnectionRefused }
                    ? "unreachable (connection refused). Check that ipvland runs there and belongs to a cluster."
                    : $"unreachable ({(e as SocketException)?.SocketErrorCode ?? SocketError.TimedOut}). Check the "
                        + "address, and that no firewall blocks this TCP port."
            );
        }
    }

    /// <returns>The authenticated connection, and the host's answer unless that is a rejection.</returns>
    /// <exception cref="ContactException">The attempt failed.</exception>
    public static async Task<(SslStream Stream, Admission Admission)> Dial(
        string contact,
        MeshCredentials credentials,
        CancellationToken cancel
    )
    {
        var stream = new SslStream(await Connect(contact, cancel).ConfigureAwait(false));
        try
        {
            var admission = await Handshake(stream, credentials, cancel).ConfigureAwait(false);
            var hasExpired = TimeProvider.System.GetUtcNow() > credentials.Certificate.NotAfter;
            return DescribeRejection(admission, credentials.Certificate) is { } rejection
                ? throw new ContactException(rejection)
                {
                    IsFinal = admission == Admission.Revoked || hasExpired,
                    IsRevoked = admission == Admission.Revoked,
                }
                : (stream, admission);
        }
        catch
        {
            await stream.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Lists each distinct problem once, after the contacts that have it.</summary>
    public static string Summarize(IEnumerable<(string Contact, string Problem)> problems) =>
        string.Join(
            ' ',
            problems.GroupBy(p => p.Problem, p => p.Contact).Select(g => $"{string.Join(", ", g)}: {g.Key}")
        );

    private static async Task<Admission> Handshake(
        SslStream stream,
        MeshCredentials credentials,
        CancellationToken cancel
    )
    {
        string? distrust = null;
        var options = new SslClientAuthenticationOptions
        {
            TargetHost = "",
            ApplicationProtocols = [Api],
            AllowTlsResume = false,
            ClientCertificateContext = credentials.CreateContext(),
            CertificateChainPolicy = credentials.CreateChainPolicy(),
            RemoteCertificateValidationCallback = (_, certificate, chain, _) =>
                certificate is X509Certificate2 host
                && chain is not null
                && (distrust = CheckHost(host, chain, credentials)) is null,
        };
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        timeout.CancelAfter(HandshakeTimeout);
        try
        {
            await stream.AuthenticateAsClientAsync(options, timeout.Token).ConfigureAwait(false);
            var answer = new byte[1];
            await stream.ReadExactlyAsync(answer, timeout.Token).ConfigureAwait(false);
            return (Admission)answer[0];
        }
        catch (Exception e) when (e is IOException or AuthenticationException or OperationCanceledException)
        {
            cancel.ThrowIfCancellationRequested();
            throw new ContactException(
                distrust
                    ?? $"the TLS handshake {(e is OperationCanceledException ? "timed out" : "failed")}. Check that "
                        + "this is the cluster port of an ipvland host that uses TLS, and see its log."
            );
        }
    }

    /// <returns>The reason to distrust the host, or null.</returns>
    private static string? CheckHost(X509Certificate2 host, X509Chain chain, MeshCredentials credentials)
    {
        const X509ChainStatusFlags OtherAuthority =
            X509ChainStatusFlags.PartialChain
            | X509ChainStatusFlags.UntrustedRoot
            | X509ChainStatusFlags.NotSignatureValid;
        if (CertificateChains.GetErrors(chain, credentials.Authorities).Any(e => (e & OtherAuthority) != 0))
        {
            var trusted = credentials.Authorities.Select(a => GetName(a, ofIssuer: false));
            return $"wrong CA. The host's certificate is signed by '{GetName(host, ofIssuer: true)}', but this client "
                + $"trusts '{string.Join("', '", trusted)}'. Get credentials for that cluster with "
                + "'ipvlanctl access issue NAME' on one of its hosts.";
        }

        return credentials.ValidateChain(host, chain, mustBeHost: true) is { } reason
            ? $"the host's certificate is invalid: {reason}"
            : null;
    }

    private static string? DescribeRejection(Admission admission, X509Certificate2 own)
    {
        var name = GetName(own, ofIssuer: false);
        return admission switch
        {
            Admission.Expired when TimeProvider.System.GetUtcNow() > own.NotAfter => ClientProfile.DescribeExpiry(own),
            Admission.ServesHttp or Admission.Accepted => null,
            Admission.Expired =>
                $"certificate {name} has expired or is not yet valid by the host's clock. Check both clocks, or renew "
                    + $"it with 'ipvlanctl access renew {name}' on a cluster host.",
            Admission.Revoked =>
                $"certificate {name} was revoked. Run 'ipvlanctl access ls' on a cluster host to see who revoked it.",
            Admission.Untrusted =>
                $"the host does not trust certificate {name}, which is signed by '{GetName(own, ofIssuer: true)}': "
                    + "wrong CA or role. Get credentials with 'ipvlanctl access issue NAME' on a cluster host.",
            Admission.ApiDisabled => "the host serves no clients, because ipvland.client.enabled is false there.",
            Admission.NoRevocationList =>
                "the host has not received its cluster's revocation list, so it accepts no clients yet. Run "
                    + "'ipvlanctl cluster status' there.",
            _ => $"the host rejected certificate {name} for a reason that this version does not know. See its log.",
        };
    }

    private static string GetName(X509Certificate2 certificate, bool ofIssuer) =>
        certificate.GetNameInfo(X509NameType.SimpleName, ofIssuer);
}

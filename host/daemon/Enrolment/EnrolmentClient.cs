using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using IpvlanActors.Client.Security;

namespace IpvlanActors.Daemon.Enrolment;

/// <summary>Sends requests to a host's cluster port, after verifying that host against the pinned CA.</summary>
/// <param name="certificate">This host's certificate, or null if it has no valid one.</param>
internal sealed class EnrolmentClient(NodeContext node, string pin, X509Certificate2? certificate = null)
{
    private const string Unsupported = "the host does not support enrolment";

    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan ExchangeTimeout = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan MaxClockSkew = TimeSpan.FromMinutes(5);

    /// <summary>Further CAs to accept. During a rotation, hosts change over one after another.</summary>
    public X509Certificate2Collection Trusted { get; init; } = [];

    /// <summary>Returns a host's verified greeting, and the local address that was used to reach it.</summary>
    public Task<Result<(Greeting Greeting, IPAddress Local)>> Greet(EndPoint host, CancellationToken cancel) =>
        Exchange(
            host,
            (_, greeting, local, _) => Task.FromResult<Result<(Greeting, IPAddress)>>((greeting, local)),
            cancel
        );

    public Task<Result<PeerResponse>> Send(string host, PeerRequest request, CancellationToken cancel) =>
        Exchange<PeerResponse>(
            IPEndPoint.Parse(host),
            async (stream, _, _, timeout) =>
            {
                await EnrolmentProtocol.Write(stream, request, EnrolmentJson.Default.PeerRequest, timeout);
                var response = await EnrolmentProtocol.Read(stream, EnrolmentJson.Default.PeerResponse, timeout);
                return response.Error is { } error ? error : response;
            },
            cancel
        );

    /// <param name="source">The name of this host, for the error message.</param>
    public static async Task<Result<Socket>> Connect(string source, EndPoint host, CancellationToken cancel)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        timeout.CancelAfter(ConnectTimeout);
        try
        {
            await socket.ConnectAsync(host, timeout.Token);
            return socket;
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            socket.Dispose();
            var cause = e is SocketException ? e.Message : "timed out";
            var advice = e is SocketException { SocketErrorCode: SocketError.ConnectionRefused }
                ? "that ipvland runs there and belongs to a cluster"
                : "the address";
            return new Refusal(
                RefusalCodes.HostUnreachable,
                $"{source} cannot connect to {Format(host)} ({cause}). Check {advice}, and that no firewall blocks "
                    + "this TCP port."
            );
        }
    }

    private async Task<Result<T>> Exchange<T>(
        EndPoint host,
        Func<Stream, Greeting, IPAddress, CancellationToken, Task<Result<T>>> run,
        CancellationToken cancel
    )
        where T : notnull
    {
        var connected = await Connect(node.HostName, host, cancel);
        if (connected.Refused is { } unreachable)
            return unreachable;
        using var socket = connected.Value;
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        timeout.CancelAfter(ExchangeTimeout);
        await using var stream = new SslStream(new NetworkStream(socket));
        try
        {
            await stream.AuthenticateAsClientAsync(CreateTlsOptions(), timeout.Token);
            if (stream.NegotiatedApplicationProtocol != ContactDialer.Enrolment)
                throw new AuthenticationException(Unsupported);
            var greeting = await EnrolmentProtocol.Read(stream, EnrolmentJson.Default.Greeting, timeout.Token);
            if (Verify(Format(host), greeting, (X509Certificate2)stream.RemoteCertificate!) is { } untrusted)
                return untrusted;
            var local = ((IPEndPoint)socket.LocalEndPoint!).Address;
            return await run(stream, greeting, local.IsIPv4MappedToIPv6 ? local.MapToIPv4() : local, timeout.Token);
        }
        catch (Exception e)
            when (e
                    is IOException
                        or AuthenticationException
                        or JsonException
                        or CryptographicException
                        or OperationCanceledException
            )
        {
            var message = e.GetBaseException().Message;
            var cause =
                e is OperationCanceledException ? "timed out"
                : message.Contains("no application protocol", StringComparison.Ordinal) ? Unsupported
                : message.TrimEnd('.');
            return new Refusal(
                RefusalCodes.HostUnreachable,
                $"the enrolment request to {Format(host)} failed ({cause}). Check that its cluster was created with "
                    + "'ipvlanctl cluster init', and see the ipvland log there."
            );
        }
    }

    private SslClientAuthenticationOptions CreateTlsOptions() =>
        new()
        {
            TargetHost = "",
            ApplicationProtocols = [ContactDialer.Enrolment],
            AllowTlsResume = false,
            ClientCertificateContext = certificate is null
                ? null
                : SslStreamCertificateContext.Create(certificate, null, offline: true),
            CertificateChainPolicy = new()
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust,
                RevocationMode = X509RevocationMode.NoCheck,
                DisableCertificateDownloads = true,
            },

            // The CA arrives in the greeting, so Verify validates the certificate afterwards.
            RemoteCertificateValidationCallback = static (_, presented, _, _) => presented is X509Certificate2,
        };

    private Refusal? Verify(string host, Greeting greeting, X509Certificate2 presented)
    {
        using var authority = X509Certificate2.CreateFromPem(greeting.Authority);
        if (JoinToken.GetPin(authority) != pin && !Trusted.Any(a => a.RawData.SequenceEqual(authority.RawData)))
        {
            return new Refusal(
                RefusalCodes.TokenInvalid,
                $"{host} belongs to another cluster: its CA does not match. Check the address and the token."
            );
        }

        var now = node.Clock.GetUtcNow();
        if ((now - greeting.Time).Duration() > MaxClockSkew)
        {
            return new Refusal(
                RefusalCodes.ClockSkew,
                $"this host's clock ({now:u}) differs from that of {host} ({greeting.Time:u}) by more than "
                    + $"{MaxClockSkew.TotalMinutes} minutes. Synchronize both clocks, then retry."
            );
        }

        var reason = new MeshCredentials(presented, [authority, .. Trusted]).Judge(presented);
        if (reason is null && PeerCertificate.Of(presented) is var peer)
        {
            reason =
                peer.Role != CertificateRole.Host ? $"{peer.Name} is not a host certificate."
                : node.ReadModels.IsRevoked(peer) ? $"{peer.Name} is revoked."
                : null;
        }

        return reason is null
            ? null
            : new(RefusalCodes.HostUnreachable, $"rejected the certificate of {host}: {reason}");
    }

    public static string Format(EndPoint host) => host is DnsEndPoint name ? $"{name.Host}:{name.Port}" : $"{host}";
}

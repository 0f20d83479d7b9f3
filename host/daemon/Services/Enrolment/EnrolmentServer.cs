using System.Net;
using System.Security.Cryptography;
using System.Text.Json;
using IpvlanActors.Client.Security;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Daemon.Services.Enrolment;

/// <summary>Serves enrolment connections on the cluster port: one greeting, one request and one response.</summary>
internal sealed class EnrolmentServer(EnrolmentContext context, AuthorityKey authorityKey)
{
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(10);

    private readonly EnrolmentRateLimit _limit = new(context.Node.Clock);

    /// <param name="peer">The client's validated certificate, or null if it has none.</param>
    public async Task Serve(Stream stream, IPEndPoint remote, PeerCertificate? peer, CancellationToken cancel)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        timeout.CancelAfter(ReadTimeout);
        try
        {
            var authority = await File.ReadAllTextAsync(context.Store.AuthorityPath, cancel);
            var greeting = new Greeting(authority, context.Now, context.ClusterId, context.Registry);
            await EnrolmentProtocol.Write(stream, greeting, EnrolmentJson.Default.Greeting, timeout.Token);
            var request = await EnrolmentProtocol.Read(stream, EnrolmentJson.Default.PeerRequest, timeout.Token);
            var response = await Handle(request, remote.Address, peer, cancel);
            await EnrolmentProtocol.Write(stream, response, EnrolmentJson.Default.PeerResponse, cancel);
        }
        catch (Exception e) when (e is IOException or JsonException or OperationCanceledException)
        {
            // The client needed only the greeting, stalled, or sent an invalid message.
        }
    }

    private async Task<PeerResponse> Handle(
        PeerRequest request,
        IPAddress source,
        PeerCertificate? peer,
        CancellationToken cancel
    )
    {
        if ((peer?.Role != CertificateRole.Host || request.Operation == PeerRequest.Join) && !_limit.TryAcquire(source))
            return new(Error: new(RefusalCodes.Busy, "too many enrolment attempts. Retry in a few seconds."));
        try
        {
            return request.Operation switch
            {
                PeerRequest.Join => await Join(request, source, cancel),
                PeerRequest.Renew => await Renew(RequireMember(peer), request, cancel),
                PeerRequest.CopyKey => authorityKey.Share(RequireMember(peer)),
                PeerRequest.DialBack
                    when peer?.Role == CertificateRole.Host && IPEndPoint.TryParse(request.Address, out var address) =>
                    await DialBack(address, cancel),
                _ => new(Error: new(RefusalCodes.RequestUnknown, "unsupported enrolment request.")),
            };
        }
        catch (EnrolmentException e)
        {
            if (request.Operation != PeerRequest.CopyKey)
                context.Log.Warning("refused an enrolment request from {Source}: {Cause}", source, e.Message);
            return new(Error: e.Refused.Reasons[0]);
        }
    }

    private async Task<PeerResponse> Join(PeerRequest request, IPAddress source, CancellationToken cancel)
    {
        HostCertificates.ValidateName(request.Name);
        var key = HostCertificates.ReadRequest(request.SigningRequest);
        var keyHash = Convert.ToHexStringLower(SHA256.HashData(key.ExportSubjectPublicKeyInfo()));
        var token = new JoinToken(context.GetPin(), request.Secret);
        await context.AskRegistry(
            new EnrolHostRequest(context.Node.Now($"host at {source}"), request.Name, keyHash, token.Hash)
        );
        using var authority = await authorityKey.Load(cancel);
        context.Log.Info("enrolled host {Name} at {Source} with join token {Token}", request.Name, source, token.Id);
        return new(HostCertificates.Issue(authority, key, request.Name, context.Now));
    }

    private async Task<PeerResponse> Renew(string name, PeerRequest request, CancellationToken cancel)
    {
        var key = HostCertificates.ReadRequest(request.SigningRequest);
        using var authority = await authorityKey.Load(cancel);
        context.Log.Info("renewing the certificate of host {Name}", name);
        return new(HostCertificates.Issue(authority, key, name, context.Now));
    }

    private async Task<PeerResponse> DialBack(IPEndPoint address, CancellationToken cancel)
    {
        using var socket = await EnrolmentClient.Connect(context.Node.HostName, address, cancel);
        return new();
    }

    /// <summary>Returns the client's name if it is a registered host that has not been revoked.</summary>
    private string RequireMember(PeerCertificate? peer) =>
        peer is { Role: CertificateRole.Host }
        && context.Models.RevocationList.IsKnown
        && !context.Models.IsRevoked(peer)
        && context.Models.Catalogue.Current.Hosts.Values.Any(h => peer.IsOfHost(h.Name))
            ? peer.Name
            : throw new EnrolmentException(
                RefusalCodes.Forbidden,
                $"{peer?.Name ?? "the client"} is revoked or is not a registered host. Check 'ipvlanctl access ls' "
                    + "and 'ipvlanctl cluster status' on the registry host."
            );
}

/// <summary>Limits enrolment requests per source address and in total. The total also bounds its memory.</summary>
internal sealed class EnrolmentRateLimit(TimeProvider clock)
{
    public const int MaxPerSource = 10;
    public const int MaxTotal = 200;

    public static readonly TimeSpan Window = TimeSpan.FromSeconds(10);

    private readonly Lock _lock = new();
    private readonly List<IPAddress> _sources = [];
    private long _windowStart = clock.GetTimestamp();

    public bool TryAcquire(IPAddress source)
    {
        lock (_lock)
        {
            if (clock.GetElapsedTime(_windowStart) >= Window)
            {
                _windowStart = clock.GetTimestamp();
                _sources.Clear();
            }

            if (_sources.Count >= MaxTotal || _sources.Count(source.Equals) >= MaxPerSource)
                return false;
            _sources.Add(source);
            return true;
        }
    }
}

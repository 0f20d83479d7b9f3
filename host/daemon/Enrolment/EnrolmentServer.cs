using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using IpvlanActors.Client.Security;
using IpvlanActors.Domain.Enrolment;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Daemon.Enrolment;

/// <summary>Serves enrolment connections on the cluster port: one greeting, one request and one response.</summary>
internal sealed class EnrolmentServer(EnrolmentService enrolment)
{
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Lets the cause of a failure reach the client before its own timeout.</summary>
    private static readonly TimeSpan PreparationTimeout = TimeSpan.FromSeconds(15);

    private readonly EnrolmentRateLimit _limit = new(enrolment.Node.Clock);

    /// <param name="peer">The client's validated certificate, or null if it has none.</param>
    public async Task Serve(Stream stream, IPEndPoint remote, PeerCertificate? peer, CancellationToken cancel)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        timeout.CancelAfter(ReadTimeout);
        try
        {
            var authority = await File.ReadAllTextAsync(enrolment.Store.AuthorityPath, cancel);
            var greeting = new Greeting(
                authority,
                enrolment.Now,
                enrolment.ClusterId,
                enrolment.Registry,
                [.. enrolment.ReachableHosts.Take(AddressFollower.MaxSeeds)]
            )
            {
                Client = $"{(remote.Address.IsIPv4MappedToIPv6 ? remote.Address.MapToIPv4() : remote.Address)}",
            };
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
        var result = request.Operation switch
        {
            PeerRequest.Join => await Join(request, source, cancel),
            PeerRequest.AdmitNode when enrolment.Daemon.Kubernetes is { } kubernetes =>
                await kubernetes.Admission.Admit(enrolment, request, cancel),
            PeerRequest.Renew => CheckMember(peer) ?? await Renew(peer!.Name, request, cancel),
            PeerRequest.CopyKey => CheckMember(peer) ?? enrolment.AuthorityKey.Share(peer!.Name),
            PeerRequest.ListKeyHolders => CheckMember(peer) ?? ListKeyHolders(),
            PeerRequest.Rotate when request.Rotation is { } step => CheckMember(peer)
                ?? CheckRegistry(peer!)
                ?? new AuthorityRotation(enrolment).Apply(step),
            PeerRequest.Issue when request is { Credential: { } credential, Caller: { } caller } => CheckMember(peer)
                ?? await new CredentialIssuer(enrolment).Sign(
                    credential with
                    {
                        Renewable = request.IsRenewable,
                    },
                    caller == CredentialRules.SelfRenewal || CredentialRules.IsFromHost(caller, peer!.Name)
                        ? caller
                        : $"{caller} on {peer.Name}",
                    cancel
                ),
            PeerRequest.DialBack
                when peer?.Role == CertificateRole.Host && IPEndPoint.TryParse(request.Address, out var address) =>
                await DialBack(address, cancel),
            PeerRequest.PrepareMerge => CheckMember(peer) ?? await PrepareMerge(request, cancel),
            PeerRequest.Survey when request.Message is { } message => CheckHost(peer)
                ?? (await enrolment.Ask(new AnswerSurveyCommand(message))).Map(m => new PeerResponse { Message = m }),
            PeerRequest.CheckMerge => CheckHost(peer) ?? CheckMerge(request.Cluster),
            _ => new PeerResponse(Error: new(RefusalCodes.RequestUnknown, "unsupported enrolment request.")),
        };
        if (result.Refusal is not { } refusal)
            return result.Value;
        if (request.Operation != PeerRequest.CopyKey)
            enrolment.Log.Warning("refused an enrolment request from {Source}: {Cause}", source, refusal.Text);
        return new(Error: refusal);
    }

    private async Task<Result<PeerResponse>> Join(PeerRequest request, IPAddress source, CancellationToken cancel)
    {
        var key = HostCertificates.CheckName(request.Name) ?? HostCertificates.ReadRequest(request.SigningRequest);
        if (key.Refused is { } invalid)
            return invalid;
        if (enrolment.Models.Catalogue.Current.HasRetired(new(request.Host)))
            return new PeerResponse(IsRetired: true);
        var keyHash = PeerCertificate.HashKey(key.Value);
        var token = new JoinToken(enrolment.GetPin(), request.Secret);
        var enrolled = await enrolment.AskRegistry(
            new EnrolHostRequest(enrolment.Node.Now($"host at {source}"), request.Name, keyHash, token.Hash)
            {
                NewHost = request.HasHadPeers || request.Host == default ? null : new(request.Host),
            }
        );
        var response = enrolled.Refused ?? await Issue(key.Value, request.Name, address: null, cancel);
        if (response.Refused is null)
        {
            enrolment.Log.Info(
                "enrolled host {Name} at {Source} with join token {Token}",
                request.Name,
                source,
                token.Id
            );
        }

        return response;
    }

    private async Task<Result<PeerResponse>> Renew(string name, PeerRequest request, CancellationToken cancel)
    {
        var key = HostCertificates.ReadRequest(request.SigningRequest);
        var response = key.Refused ?? await Issue(key.Value, name, FindAddress(name), cancel);
        if (response.Refused is null)
            enrolment.Log.Info("renewing the certificate of host {Name}", name);
        return response;
    }

    /// <summary>Returns the address at which the cluster reaches a host, so that it cannot claim another.</summary>
    private Ip? FindAddress(string name) =>
        enrolment
            .Models.Cluster.Current.Members.Where(m => m is { Reachable: true, Host: not null })
            .FirstOrDefault(m => HostNames.Match(name, KnownMembers.GetName(m.Host!.Value, enrolment.Models)))
            ?.Ip;

    private async Task<Result<PeerResponse>> Issue(PublicKey key, string name, Ip? address, CancellationToken cancel) =>
        (await enrolment.AuthorityKey.Load(cancel)).Map(authority =>
        {
            using (authority)
                return new PeerResponse(HostCertificates.Issue(authority, key, name, enrolment.Now, address));
        });

    private async Task<Result<PeerResponse>> DialBack(IPEndPoint address, CancellationToken cancel) =>
        (await EnrolmentClient.Connect(enrolment.Node.HostName, address, cancel)).Map(socket =>
        {
            socket.Dispose();
            return new PeerResponse();
        });

    private async Task<Result<PeerResponse>> PrepareMerge(PeerRequest request, CancellationToken cancel)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        deadline.CancelAfter(PreparationTimeout);
        var preparation = new MergePreparation(enrolment);
        var prepared = await preparation.Enrol(request.Address, request.Secret, deadline.Token);
        return (prepared.Refusal ?? preparation.Save(prepared.Value)) is { } refusal
            ? refusal with
            {
                Text = $"{enrolment.Node.HostName} failed to obtain a certificate: {refusal.Text}",
            }
            : new PeerResponse();
    }

    private Result<PeerResponse> CheckMerge(Guid cluster) =>
        new PeerResponse { IsMerged = new MergePreparation(enrolment).HasAbsorbed(cluster) };

    private Result<PeerResponse> ListKeyHolders() => new PeerResponse(KeyHolders: enrolment.Record.KeyHolders);

    private Refusal? CheckRegistry(PeerCertificate peer)
    {
        var cluster = enrolment.Models.Cluster.Current;
        return
            cluster.Members.FirstOrDefault(m => m.Address == cluster.Registry)?.Host is { } id
            && peer.IsOfHost(KnownMembers.GetName(id, enrolment.Models))
            ? null
            : new(RefusalCodes.Forbidden, $"{peer.Name} does not run the registry. Check 'ipvlanctl cluster status'.");
    }

    /// <summary>Refuses a client unless it has a host certificate that has not been revoked.</summary>
    private Refusal? CheckHost(PeerCertificate? peer) =>
        peer is { Role: CertificateRole.Host }
        && enrolment.Models.RevocationList.IsKnown
        && !enrolment.Models.IsRevoked(peer)
            ? null
            : new(RefusalCodes.Forbidden, $"{peer?.Name ?? "the client"} is revoked or has no host certificate.");

    /// <summary>Refuses a client unless it is a registered host that has not been revoked.</summary>
    private Refusal? CheckMember(PeerCertificate? peer) =>
        CheckHost(peer) is null && enrolment.Models.Catalogue.Current.Hosts.Values.Any(h => peer!.IsOfHost(h.Name))
            ? null
            : new(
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

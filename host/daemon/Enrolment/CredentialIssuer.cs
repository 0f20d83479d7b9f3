using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using IpvlanActors.Client.Security;
using IpvlanActors.Daemon.Security;
using IpvlanActors.Domain.Enrolment;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Daemon.Enrolment;

/// <summary>
/// Issues client certificates. Any enrolled host takes the request and sends it to the registry host, which has the CA
/// key. That host returns a certificate only after the registry has recorded it.
/// </summary>
internal sealed class CredentialIssuer(EnrolmentService enrolment)
{
    private const int MaxDays = 3650;
    private const int MaxContacts = 5;
    private const int MaxNetworksLength = 512;

    /// <summary>Fits an RSA key of 8,192 bits, and stays within the size of an enrolment message.</summary>
    private const int MaxRequestLength = 8192;

    /// <summary>Covers a failover of the registry.</summary>
    private static readonly TimeSpan RetryTimeout = TimeSpan.FromSeconds(20);

    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan CatalogueTimeout = TimeSpan.FromSeconds(10);

    private Catalogue Catalogue => enrolment.Models.Catalogue.Current;

    public static CredentialSummary Summarize(CredentialIssued credential, NodeContext node) =>
        new(
            credential.Name,
            credential.Role,
            credential.Networks,
            node.ReadModels.IsRevoked(credential.Name, credential.Fingerprint) ? "revoked"
                : node.Clock.GetUtcNow() > credential.Expires ? "expired"
                : "valid",
            credential.Stamp.At,
            credential.Expires,
            credential.Stamp.Asker,
            credential.Fingerprint
        )
        {
            RevokedWith = CredentialRules
                .GetRenewals(node.ReadModels.Catalogue.Current, credential.Fingerprint)
                .Except([credential.Fingerprint])
                .Order(StringComparer.Ordinal)
                .ToList()
                is [_, ..] linked
                ? linked
                : null,
        };

    /// <summary>Runs on the host that the administrator has called.</summary>
    public async Task<Result<IssuedCredentialReply>> Issue(IssueCredentialRequest request, CancellationToken cancel)
    {
        request = request with
        {
            SigningRequest = SigningRequestText.Find(request.SigningRequest ?? "") ?? request.SigningRequest,
        };
        var completed = CheckCluster() ?? Complete(request);
        if ((completed.Refusal ?? Validate(completed.Value).Refusal) is { } invalid)
            return invalid;
        return await Request(completed.Value, $"{Principal.Current.Name} on {enrolment.Node.HostName}", cancel);
    }

    /// <summary>
    /// Runs on the host that the holder of a profile has called. The key and the rights stay the same.
    /// </summary>
    /// <param name="current">The caller's validated certificate, or null if it did not call the cluster port.</param>
    public async Task<Result<IssuedCredentialReply>> Renew(
        X509Certificate2? current,
        RenewCredentialRequest renewal,
        CancellationToken cancel
    )
    {
        if (current is null || PeerCertificate.Of(current) is not { RenewalDays: > 0 } holder)
        {
            return new Refusal(
                RefusalCodes.Forbidden,
                "the caller has no profile that may renew itself. Run 'ipvlanctl access renew NAME --renewable yes'."
            );
        }

        var networks = holder.Networks.IsEmpty ? null : string.Join(',', holder.Networks);
        var request = new IssueCredentialRequest(holder.Name, renewal.SigningRequest, holder.RoleName, networks)
        {
            Days = holder.RenewalDays,
            Renew = true,
            Renewable = true,
        };
        var subject = Validate(request);
        if ((CheckCluster() ?? subject.Refusal) is { } invalid)
            return invalid;
        return PeerCertificate.HashKey(subject.Value.Key) == holder.KeyHash
            ? await Request(request, CredentialRules.SelfRenewal, cancel)
            : Invalid("the certificate request has another key than the caller's certificate. Use the same key.");
    }

    private async Task<Result<IssuedCredentialReply>> Request(
        IssueCredentialRequest request,
        string caller,
        CancellationToken cancel
    )
    {
        // An administrator who chooses a lifetime expects the access to end with it.
        var peerRequest = new PeerRequest(PeerRequest.Issue)
        {
            Credential = request with { Renewable = null },
            Caller = caller,
            IsRenewable = request.Renewable ?? request.Days == new IssueCredentialRequest().Days,
        };
        var signed = await SendToRegistry(peerRequest, cancel);
        if (signed.Refused is { } refused)
            return refused;

        using var certificate = X509Certificate2.CreateFromPem(signed.Value.Pem);
        var issued = Describe(certificate, enrolment.Node.Now(caller));

        // The certificate is valid even if this wait times out, and the list catches up later.
        await enrolment.Models.WaitUntil(() => Catalogue.Credentials.ContainsKey(issued.Fingerprint), CatalogueTimeout);
        return new IssuedCredentialReply(
            Summarize(Catalogue.Credentials.GetValueOrDefault(issued.Fingerprint, issued), enrolment.Node),
            signed.Value.Pem,
            await File.ReadAllTextAsync(enrolment.Store.AuthorityPath, cancel),
            [.. enrolment.ReachableHosts.Prepend(enrolment.Self).Take(MaxContacts)]
        );
    }

    /// <summary>Runs on the registry host, for a request from an authenticated host.</summary>
    public async Task<Result<PeerResponse>> Sign(
        IssueCredentialRequest request,
        string caller,
        CancellationToken cancel
    )
    {
        var subject = Validate(request);
        var loaded = subject.Refused ?? await enrolment.AuthorityKey.Load(cancel);
        if (loaded.Refused is { } refused)
            return refused;
        using var authority = loaded.Value;
        var (key, role) = subject.Value;
        var profile = (request.Name!, PeerCertificate.HashKey(key), role);
        var isSelfRenewal = caller == CredentialRules.SelfRenewal;
        if (
            isSelfRenewal
            && !Catalogue.Credentials.Values.Any(c => (c.Name, c.KeyHash) == (profile.Item1, profile.Item2))
        )
        {
            // Otherwise a host could obtain a profile that is not recorded as its own.
            return new Refusal(
                RefusalCodes.CredentialUnknown,
                $"the cluster lists no profile {request.Name} with this key. Run 'ipvlanctl access issue'."
            );
        }

        if (isSelfRenewal && enrolment.Renewals.TryGetValue(profile, out var last) && IsFresh(last))
            return new PeerResponse(last);
        using var certificate = CertificateFactory.Sign(
            authority,
            key,
            request.Name!,
            request.Renewable == true ? [role, PeerCertificate.RenewalUri(request.Days)] : [role],
            authority.NotBefore,
            enrolment.Now + TimeSpan.FromDays(request.Days)
        );
        var record = new RecordCredentialRequest(Describe(certificate, enrolment.Node.Now(caller)), request.Renew);
        if ((await enrolment.Ask(new RecordCredentialCommand(record))).Refused is { } rejected)
            return rejected;
        var pem = certificate.ExportCertificatePem();
        if (isSelfRenewal)
            enrolment.Renewals[profile] = pem;
        return new PeerResponse(pem);
    }

    /// <summary>
    /// Returns whether a renewal can be handed out again. Otherwise a service's replicas, or a caller in a loop, would
    /// fill the cluster's list of certificates.
    /// </summary>
    private bool IsFresh(string pem)
    {
        using var certificate = X509Certificate2.CreateFromPem(pem);
        var holder = PeerCertificate.Of(certificate);
        return !holder.IsRenewalDue(enrolment.Now) && !enrolment.Models.IsRevoked(holder);
    }

    private static CredentialIssued Describe(X509Certificate2 certificate, Stamp stamp)
    {
        var peer = PeerCertificate.Of(certificate);
        var networks = string.Join(',', peer.Networks);
        return new(stamp, peer.Name, peer.RoleName, networks, peer.Fingerprint, peer.KeyHash, peer.NotAfter);
    }

    private Refusal? CheckCluster()
    {
        if (enrolment.Settings.ManualSetting is { } setting)
        {
            return new(
                RefusalCodes.NotEnrolled,
                $"{setting} is set, so this cluster is configured with files and does not have its CA key. Run "
                    + "'ipvland certs --out DIR --role ROLE NAME' with the directory that contains ca.key."
            );
        }

        return enrolment.CheckEnrolled();
    }

    /// <summary>Gives a renewal the rights of the name's latest certificate.</summary>
    private Result<IssueCredentialRequest> Complete(IssueCredentialRequest request)
    {
        if (!request.Renew)
            return request;
        if (request.Role is not null || request.Networks is not null)
            return Invalid("a renewal cannot change the role or the networks. Omit both.");
        return Catalogue.Credentials.Values.Where(c => c.Name == request.Name).MaxBy(c => c.Stamp.At) is { } latest
            ? request with
            {
                Role = latest.Role,
                Networks = latest.Networks is "" ? null : latest.Networks,
            }
            : new Refusal(
                RefusalCodes.CredentialUnknown,
                $"the cluster lists no credential named '{Shorten(request.Name)}'. Check 'ipvlanctl access "
                    + "credentials', or create one with 'ipvlanctl access issue'."
            );
    }

    private static Result<(PublicKey Key, Uri Role)> Validate(IssueCredentialRequest request)
    {
        if (HostCertificates.CheckName(request.Name ?? "") is not null)
        {
            return new Refusal(
                RefusalCodes.NameInvalid,
                $"invalid name '{Shorten(request.Name)}'. Use a DNS name of at most 63 characters, such as billing."
            );
        }

        if (request.Role is not ("reader" or "connect" or "attach" or "client" or "admin"))
            return Invalid($"invalid role '{Shorten(request.Role)}'. Use reader, connect, attach, client or admin.");
        if (request.Days is < 1 or > MaxDays)
            return Invalid($"invalid lifetime of {request.Days} days. Use 1 to {MaxDays}.");
        if (request is { Networks: not null, Role: not ("connect" or "attach" or "client") })
            return Invalid($"the {request.Role} role cannot be restricted to networks. Use connect, attach or client.");
        var patterns = request.Networks is null
            ? ImmutableArray<string>.Empty
            : NetworkPatterns.Parse(request.Networks);
        if (patterns is not { } networks || request.Networks?.Length > MaxNetworksLength)
        {
            return Invalid(
                $"invalid networks '{Shorten(request.Networks)}'. Use up to {MaxNetworksLength} characters of "
                    + "comma-separated names with optional * and ? wildcards, such as 'team-a-*,lab'."
            );
        }

        var role = PeerCertificate.RoleUri(Enum.Parse<CertificateRole>(request.Role, ignoreCase: true), networks);
        return ReadKey(request.SigningRequest ?? "").Map(key => (key, role));
    }

    /// <summary>Verifies a signing request and returns its key. Its subject and extensions are ignored.</summary>
    private static Result<PublicKey> ReadKey(string pem)
    {
        const string Advice =
            "Create one with 'openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=NAME "
            + "-keyout NAME.key -out NAME.csr'.";
        if (pem.Length > MaxRequestLength)
            return Invalid($"the certificate request is longer than {MaxRequestLength} characters. {Advice}");
        try
        {
            var key = CertificateRequest.LoadSigningRequestPem(pem, HashAlgorithmName.SHA256).PublicKey;
            return KeyTypes.DescribeUnsupported(key) is { } type
                ? Invalid($"the certificate request has an unsupported key type: {type}. {Advice}")
                : key;
        }
        catch (Exception e) when (e is CryptographicException or NotSupportedException)
        {
            return Invalid($"invalid certificate request: {e.Message} {Advice}");
        }
    }

    /// <summary>Repeats the request while the registry is unreachable or moving.</summary>
    private async Task<Result<PeerResponse>> SendToRegistry(PeerRequest request, CancellationToken cancel)
    {
        var started = TimeProvider.System.GetTimestamp();
        while (true)
        {
            Result<PeerResponse> result = enrolment.Registry is { } registry
                ? await enrolment.Send(registry, request, cancel)
                : EnrolmentService.RegistryUnreachable;
            if (
                !ClusterContact.IsTransient(result.Refusal)
                || TimeProvider.System.GetElapsedTime(started) > RetryTimeout
            )
            {
                return result;
            }

            await Task.Delay(RetryInterval, cancel);
        }
    }

    private static Refusal Invalid(string text) => new(RefusalCodes.RequestInvalid, text);

    private static string Shorten(string? text) => text?[..Math.Min(text.Length, 128)] ?? "";
}

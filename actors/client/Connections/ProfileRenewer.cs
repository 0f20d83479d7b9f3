using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using IpvlanActors.Client.Actors;
using IpvlanActors.Client.Security;

namespace IpvlanActors.Client.Connections;

/// <summary>
/// Renews a profile's certificate once a third of its lifetime has passed. A result that cannot be stored is not
/// requested: the cluster would stop warning of the expiry, although the service's next start would fail.
/// </summary>
/// <param name="store">Stores the renewed profile, or is null to overwrite the file.</param>
internal sealed class ProfileRenewer(
    ProfileFile file,
    IReadOnlyList<string> contacts,
    Func<string, CancellationToken, Task>? store
)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(40);

    /// <summary>The time within which a store should update the file. A mounted secret takes a few minutes.</summary>
    private static readonly TimeSpan StoreDelay = TimeSpan.FromMinutes(10);

    /// <summary>When a renewal was stored, or null once the file has been checked for it.</summary>
    private DateTimeOffset? _storedAt;

    /// <summary>A renewed profile that has not been stored yet, and the text that it replaces.</summary>
    private (string Before, string After)? _unstored;

    /// <summary>Why a renewal that is due has failed, or null.</summary>
    public string? Problem { get; private set; }

    public TimeProvider Clock { get; init; } = TimeProvider.System;

    public async Task Run(Action<string> warn, CancellationToken cancel)
    {
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        do
        {
            var previous = Problem;
            await Check(cancel);
            if (Problem is { } problem && problem != previous && !cancel.IsCancellationRequested)
                warn(problem);
            if (CheckStored() is { } warning)
                warn(warning);
        } while (await Requester.TryDelay(Interval, cancel));
    }

    /// <summary>Renews the profile if that is due. A failure is recorded in <see cref="Problem"/>.</summary>
    internal async Task Check(CancellationToken cancel)
    {
        var credentials = file.GetCredentials();
        var holder = PeerCertificate.Of(credentials.Certificate);
        try
        {
            if (_unstored is not null || holder.IsRenewalDue(Clock.GetUtcNow()))
                await Renew(credentials, cancel);
            Problem = null;
        }
        catch (Exception e)
        {
            Problem = $"failed to renew profile {file.Path}: {e.Message.TrimEnd('.')}. Retrying every minute.";
        }
    }

    /// <summary>Returns a warning, once for each renewal, if the next start would read the previous profile.</summary>
    internal string? CheckStored()
    {
        if (!(Clock.GetUtcNow() - _storedAt >= StoreDelay))
            return null;
        _storedAt = null;
        return file.FindOutdatedExpiry() is { } expiry
            ? $"{nameof(IpvlanClientOptions.StoreProfile)} has stored the renewed profile, but {file.Path} still has "
                + $"the certificate that expires at {expiry:u}. Update that file before the service's next start."
            : null;
    }

    private async Task Renew(MeshCredentials credentials, CancellationToken cancel)
    {
        var text = ClientProfile.ReadText(file.Path);
        if (_unstored is not { } renewal)
        {
            if (store is null)
                CheckWritable(credentials.Certificate);
            _unstored = renewal = (text, file.Accept(text, await RequestCertificate(credentials, cancel)));
        }

        // An operator's replacement of the file takes precedence.
        if (ClientProfile.ReadText(file.Path) == renewal.Before)
            await Store(renewal.After, cancel);
        (_unstored, _storedAt) = (null, Clock.GetUtcNow());
    }

    private Task Store(string text, CancellationToken cancel) =>
        store?.Invoke(text, cancel) ?? Task.Run(() => file.Write(text), CancellationToken.None);

    private void CheckWritable(X509Certificate2 certificate)
    {
        try
        {
            file.OpenForWriting().Dispose();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new IOException(
                $"the file is read-only, and expires at {certificate.NotAfter.ToUniversalTime():u}. Make it writable, "
                    + $"set {nameof(IpvlanClientOptions.StoreProfile)}, or run 'ipvlanctl access renew'",
                e
            );
        }
    }

    /// <returns>The new certificate in PEM format, from the first contact that issues one.</returns>
    private async Task<string> RequestCertificate(MeshCredentials credentials, CancellationToken cancel)
    {
        var problems = new List<(string, string)>();
        foreach (var contact in contacts)
        {
            try
            {
                return await RequestCertificate(contact, credentials, cancel);
            }
            catch (Exception e)
                when (e is IOException or HttpRequestException or JsonException or TaskCanceledException)
            {
                cancel.ThrowIfCancellationRequested();
                problems.Add((contact, e.Message));
            }
        }

        throw new IOException(ContactDialer.Summarize(problems));
    }

    private static async Task<string> RequestCertificate(
        string contact,
        MeshCredentials credentials,
        CancellationToken cancel
    )
    {
        var (stream, _) = await ContactDialer.Dial(contact, credentials, cancel);
        await using var connection = stream;
        using var handler = new SocketsHttpHandler { UseProxy = false, ConnectCallback = (_, _) => new(stream) };
        using var http = new HttpClient(handler) { Timeout = RequestTimeout };
        var request = new JsonObject { ["signingRequest"] = CreateSigningRequest(credentials.Certificate) };
        using var body = new StringContent(request.ToJsonString(), Encoding.UTF8, "application/json");
        using var response = await http.PostAsync(new Uri("http://localhost/v1/access/renewal"), body, cancel);
        var reply = JsonNode.Parse(await response.Content.ReadAsStringAsync(cancel));
        return (string?)reply?["certificate"] ?? throw new IOException((string?)reply?["detail"] ?? "invalid reply.");
    }

    private static string CreateSigningRequest(X509Certificate2 certificate)
    {
        using var curve = certificate.GetECDsaPrivateKey();
        using var rsa = certificate.GetRSAPrivateKey();
        CertificateRequest request = curve is null
            ? new("CN=client", rsa!, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1)
            : new("CN=client", curve, HashAlgorithmName.SHA256);
        return request.CreateSigningRequestPem();
    }
}

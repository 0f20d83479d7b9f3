using System.Net;
using System.Net.Http.Headers;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace IpvlanActors.Daemon.Services.Kubernetes;

/// <summary>A request that the API server did not answer, or refused.</summary>
/// <param name="status">The status of the server's own refusal, or null for any other failure.</param>
internal sealed class KubernetesException(string message, HttpStatusCode? status = null) : IOException(message)
{
    public HttpStatusCode? Status => status;
}

/// <summary>Sends JSON requests to the API server as the pod's service account.</summary>
internal sealed class KubernetesApi(Uri server, PodCredentials credentials, HttpMessageHandler handler) : IDisposable
{
    public const string Namespace = "kube-system";
    public const string ConfigMaps = $"api/v1/namespaces/{Namespace}/configmaps";
    public const string Nodes = "api/v1/nodes";

    private const string Json = "application/json";
    private const string MetadataOnly = $"{Json};as=PartialObjectMetadata;g=meta.k8s.io;v=v1";

    private readonly HttpClient _http = new(handler) { BaseAddress = server, Timeout = TimeSpan.FromSeconds(10) };

    public PodCredentials Credentials => credentials;

    /// <summary>Creates a client for the server that the kubelet names in the environment.</summary>
    /// <exception cref="IOException">The process does not run in a pod.</exception>
    public static KubernetesApi Create(PodCredentials credentials)
    {
        if (
            Environment.GetEnvironmentVariable("KUBERNETES_SERVICE_HOST") is not { Length: > 0 } host
            || !ushort.TryParse(Environment.GetEnvironmentVariable("KUBERNETES_SERVICE_PORT"), out var port)
        )
        {
            throw new IOException("KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT must name the API server.");
        }

        var trust = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };
        trust.CustomTrustStore.ImportFromPemFile(credentials.AuthorityPath);
        var handler = new SocketsHttpHandler { UseProxy = false, SslOptions = { CertificateChainPolicy = trust } };
        return new(new UriBuilder(Uri.UriSchemeHttps, host, port).Uri, credentials, handler);
    }

    public Task<JsonNode> Get(string path, CancellationToken cancel) => Send(HttpMethod.Get, path, null, Json, cancel);

    /// <summary>Returns an object, or null if the server reports that this very object does not exist.</summary>
    public Task<JsonNode?> Find(string path, CancellationToken cancel) => Find(path, Json, cancel);

    /// <summary>Returns a Node's UID from a consistent read, or null if it does not exist.</summary>
    public async Task<string?> FindNodeUid(string name, CancellationToken cancel) =>
        await Find($"{Nodes}/{Uri.EscapeDataString(name)}", MetadataOnly, cancel) is { } node
            ? (string?)node["metadata"]?["uid"] ?? throw new KubernetesException($"Node {name} has no UID.")
            : null;

    public Task<JsonNode> Create(string path, JsonObject body, CancellationToken cancel) =>
        Send(HttpMethod.Post, path, ToContent(body, Json), Json, cancel);

    /// <summary>Merges fields into an object. A resource version in the patch makes it a compare-and-swap.</summary>
    public Task<JsonNode> Patch(string path, JsonObject patch, CancellationToken cancel) =>
        Send(HttpMethod.Patch, path, ToContent(patch, "application/strategic-merge-patch+json"), Json, cancel);

    public void Dispose() => _http.Dispose();

    private static StringContent ToContent(JsonObject body, string type) =>
        new(body.ToJsonString(), Encoding.UTF8, new MediaTypeHeaderValue(type));

    private async Task<JsonNode?> Find(string path, string accept, CancellationToken cancel)
    {
        try
        {
            return await Send(HttpMethod.Get, path, null, accept, cancel);
        }
        catch (KubernetesException e) when (e.Status == HttpStatusCode.NotFound)
        {
            return null;
        }
    }

    private async Task<JsonNode> Send(
        HttpMethod method,
        string path,
        HttpContent? content,
        string accept,
        CancellationToken cancel
    )
    {
        using var request = new HttpRequestMessage(method, path) { Content = content };
        request.Headers.Authorization = new("Bearer", credentials.ApiToken);
        request.Headers.TryAddWithoutValidation("Accept", accept);
        request.Headers.UserAgent.ParseAdd("ipvland"); // also the name of the field manager
        try
        {
            using var response = await _http.SendAsync(request, cancel);
            var body = Parse(await response.Content.ReadAsStringAsync(cancel));
            if (response.IsSuccessStatusCode && body is not null)
                return body;

            // A 404 from a proxy, or for an unknown route, does not prove that the object is gone.
            var isConclusive =
                (string?)body?["kind"] == "Status"
                && (response.StatusCode != HttpStatusCode.NotFound || body["details"]?["name"] is not null);
            throw new KubernetesException(
                $"the Kubernetes API refused {method} /{path}: "
                    + $"{(string?)body?["message"] ?? $"status {(int)response.StatusCode}"}.",
                isConclusive ? response.StatusCode : null
            );
        }
        catch (Exception e) when (e is HttpRequestException or TaskCanceledException && !cancel.IsCancellationRequested)
        {
            var cause = e is HttpRequestException ? e.GetBaseException().Message.TrimEnd('.') : "timed out";
            throw new KubernetesException(
                $"cannot reach the Kubernetes API at {server.Authority} ({cause}). Check the API server and kube-proxy."
            );
        }
    }

    private static JsonObject? Parse(string text)
    {
        try
        {
            return JsonNode.Parse(text) as JsonObject;
        }
        catch (JsonException)
        {
            return null;
        }
    }
}

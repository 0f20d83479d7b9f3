using System.Net;
using System.Net.Http.Headers;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace IpvlanActors.Daemon.Runtimes.Kubernetes;

/// <summary>Sends JSON requests to the API server as the pod's service account.</summary>
/// <param name="clock">Measures the timeouts, and the pauses that the server requests.</param>
internal sealed class KubernetesApi(
    Uri server,
    PodCredentials credentials,
    HttpMessageHandler handler,
    TimeProvider clock
) : IDisposable
{
    public const string Nodes = "api/v1/nodes";

    /// <summary>The resource version that accepts whatever the server's cache has.</summary>
    public const string AnyVersion = "0";

    private const string Json = "application/json";
    private const string MergePatch = "application/strategic-merge-patch+json";
    private const string MetadataOnly = $"{Json};as=PartialObjectMetadata;g=meta.k8s.io;v=v1";
    private const int PageSize = 500;

    /// <summary>The server ends a watch after this time. One that lasts longer has lost its connection.</summary>
    private const int WatchSeconds = 60;

    /// <summary>HTTP/1.1 has no pings, so only the missing end of a watch reveals a dead connection.</summary>
    private const int UnpingedWatchSeconds = 15;

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(10);

    /// <summary>The longest silence before or during a list.</summary>
    private static readonly TimeSpan PageTimeout = TimeSpan.FromSeconds(25);
    private static readonly TimeSpan ListTime = TimeSpan.FromMinutes(10);

    /// <summary>The total time that a request waits while it is throttled. It then fails, which is reported.</summary>
    private static readonly TimeSpan MaxThrottledTime = TimeSpan.FromSeconds(10);

    private readonly HttpMessageInvoker _http = new(handler);
    private volatile bool _hasPings;

    public PodCredentials Credentials => credentials;

    public TimeProvider Clock => clock;

    /// <summary>The namespace of ipvland's own objects.</summary>
    public string Namespace => field ??= credentials.ReadIdentity().Namespace;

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

        var server = new UriBuilder(Uri.UriSchemeHttps, host, port).Uri;
        return new(server, credentials, new ApiServerHandler(credentials.AuthorityPath), TimeProvider.System);
    }

    public static string GetNodePath(string name) => $"{Nodes}/{Uri.EscapeDataString(name)}";

    public Task<JsonNode> Get(string path, CancellationToken cancel) => Send(new(HttpMethod.Get, path), cancel);

    /// <summary>Returns an object, or null if the server reports that this very object does not exist.</summary>
    public Task<JsonNode?> Find(string path, CancellationToken cancel) => Find(path, Json, cancel);

    /// <summary>Returns a Node's UID from a consistent read, or null if it does not exist.</summary>
    public async Task<string?> FindNodeUid(string name, CancellationToken cancel) =>
        await Find(GetNodePath(name), MetadataOnly, cancel) is { } node
            ? (string?)node["metadata"]?["uid"] ?? throw new KubernetesException($"Node {name} has no UID.")
            : null;

    public Task<JsonNode> Create(string path, JsonObject body, CancellationToken cancel) =>
        Send(new(HttpMethod.Post, path) { Body = (body, Json) }, cancel);

    /// <summary>Merges fields into an object. A resource version in the patch makes it a compare-and-swap.</summary>
    public Task<JsonNode> Patch(string path, JsonObject patch, CancellationToken cancel) =>
        Send(new(HttpMethod.Patch, path) { Body = (patch, MergePatch) }, cancel);

    /// <summary>Reads one page of a list. Only the parts of an object that are accessed become nodes.</summary>
    /// <param name="path">The path, with or without a query.</param>
    /// <param name="start">The previous page's <see cref="ListPage{T}.Next"/>, or empty for the first page.</param>
    /// <param name="read">Must not keep any node of the object, because its buffer is reused.</param>
    /// <param name="version">
    /// The oldest acceptable resource version, which lets the server's cache reply, or empty for a consistent read.
    /// </param>
    public Task<ListPage<T>> List<T>(
        string path,
        string start,
        Func<JsonNode, T> read,
        CancellationToken cancel,
        string version = ""
    )
    {
        // With a limit, the server would read exactly that version from its database.
        var query =
            start.Length > 0 || version.Length == 0 ? $"limit={PageSize}&continue={Uri.EscapeDataString(start)}"
            : version == AnyVersion ? $"limit={PageSize}&resourceVersion={AnyVersion}"
            : $"resourceVersion={Uri.EscapeDataString(version)}";
        var request = new Request(HttpMethod.Get, AddQuery(path, query)) { Timeout = PageTimeout, BodyTime = ListTime };
        return Send(request, Read, cancel);

        async Task<ListPage<T>> Read(Stream body, CancellationToken timeout)
        {
            using var silence = new CancellationTokenSource(PageTimeout, clock);
            using var ended = CancellationTokenSource.CreateLinkedTokenSource(silence.Token, timeout);
            return await new ListReader<T>(read).Read(body, () => silence.CancelAfter(PageTimeout), ended.Token);
        }
    }

    /// <summary>Reports the type and object of each change after a resource version, for up to a minute.</summary>
    /// <param name="onOpen">Called when the server has accepted the watch.</param>
    public Task Watch(
        string path,
        string version,
        Action onOpen,
        Action<string, JsonNode> onChange,
        CancellationToken cancel
    )
    {
        var seconds = _hasPings ? WatchSeconds : UnpingedWatchSeconds;
        var query = $"watch=1&allowWatchBookmarks=1&timeoutSeconds={seconds}";
        var url = AddQuery(path, $"{query}&resourceVersion={Uri.EscapeDataString(version)}");
        return Send(new(HttpMethod.Get, url) { BodyTime = TimeSpan.FromSeconds(seconds) }, Read, cancel);

        async Task<Done> Read(Stream body, CancellationToken timeout)
        {
            onOpen();
            using var lines = new StreamReader(body);
            while (await lines.ReadLineAsync(timeout) is { } line)
            {
                var change = Parse(line);
                var (type, item) = ((string?)change?["type"], change?["object"]);
                if (type is null or "ERROR" || item is null)
                {
                    var action = $"ended the watch of /{WithoutQuery(path)}";
                    throw KubernetesException.FromRefusal(action, (int?)item?["code"], item, null);
                }

                onChange(type, item);
            }

            return Done.Instance;
        }
    }

    public void Dispose() => _http.Dispose();

    private static string AddQuery(string path, string query) =>
        $"{path}{(path.Contains('?', StringComparison.Ordinal) ? '&' : '?')}{query}";

    private static string WithoutQuery(string path) => path.Split('?')[0];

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

    private async Task<JsonNode?> Find(string path, string accept, CancellationToken cancel)
    {
        try
        {
            return await Send(new(HttpMethod.Get, path) { Accept = accept }, cancel);
        }
        catch (KubernetesException e) when (e.Status == HttpStatusCode.NotFound)
        {
            return null;
        }
    }

    private Task<JsonNode> Send(Request request, CancellationToken cancel) =>
        Send<JsonNode>(
            request,
            async (body, timeout) =>
                await JsonNode.ParseAsync(body, cancellationToken: timeout) as JsonObject ?? throw new JsonException(),
            cancel
        );

    /// <summary>Sends a request, and repeats it for a limited time if the server asks for that.</summary>
    /// <param name="read">Reads the body of a successful response as it arrives.</param>
    private async Task<T> Send<T>(
        Request request,
        Func<Stream, CancellationToken, Task<T>> read,
        CancellationToken cancel
    )
    {
        var waited = TimeSpan.Zero;
        while (true)
        {
            using var timeout = new CancellationTokenSource(request.Timeout, clock);
            using var ended = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancel);
            try
            {
                using var message = CreateMessage(request);
                using var response = await _http.SendAsync(message, ended.Token);
                _hasPings = response.Version >= HttpVersion.Version20;
                if (!response.IsSuccessStatusCode)
                {
                    var refusal = await ReadRefusal(request, response, ended.Token);
                    if (refusal.RetryAfter is not { } delay || (waited += delay) > MaxThrottledTime)
                        throw refusal;
                    await Task.Delay(Backoff.AddJitter(delay), clock, cancel);
                    continue;
                }

                if (request.BodyTime is { } time)
                    timeout.CancelAfter(time + request.Timeout);
                return await read(await response.Content.ReadAsStreamAsync(ended.Token), ended.Token);
            }
            catch (Exception e) when (e is JsonException or InvalidDataException)
            {
                throw new KubernetesException($"the Kubernetes API returned invalid data for {request}.");
            }
            catch (Exception e) when (IsConnectionFailure(e) && !cancel.IsCancellationRequested)
            {
                var cause = e is OperationCanceledException ? "timed out" : e.GetBaseException().Message.TrimEnd('.');
                throw new KubernetesException(
                    $"cannot reach the Kubernetes API at {server.Authority} ({cause}). Check the API server and "
                        + "kube-proxy."
                );
            }
        }
    }

    private static bool IsConnectionFailure(Exception e) =>
        e
            is (HttpRequestException or IOException or OperationCanceledException or CryptographicException)
                and not KubernetesException;

    private HttpRequestMessage CreateMessage(Request request)
    {
        var message = new HttpRequestMessage(request.Method, new Uri(server, request.Path))
        {
            Version = HttpVersion.Version20,
            Content = request.Body is var (body, type)
                ? new StringContent(body.ToJsonString(), Encoding.UTF8, new MediaTypeHeaderValue(type))
                : null,
        };
        message.Headers.Authorization = new("Bearer", credentials.ApiToken);
        message.Headers.TryAddWithoutValidation("Accept", request.Accept);
        message.Headers.UserAgent.ParseAdd("ipvland"); // also the name of the field manager
        return message;
    }

    private async Task<KubernetesException> ReadRefusal(
        Request request,
        HttpResponseMessage response,
        CancellationToken cancel
    ) =>
        KubernetesException.FromRefusal(
            $"refused {request}",
            (int)response.StatusCode,
            Parse(await response.Content.ReadAsStringAsync(cancel)),
            response.Headers.RetryAfter?.Delta ?? (response.Headers.RetryAfter?.Date - clock.GetUtcNow())
        );

    private sealed record Request(HttpMethod Method, string Path)
    {
        public (JsonObject Json, string Type)? Body { get; init; }

        public string Accept { get; init; } = Json;

        public TimeSpan Timeout { get; init; } = RequestTimeout;

        /// <summary>How long the server keeps sending the body, or null if it sends it immediately.</summary>
        public TimeSpan? BodyTime { get; init; }

        public override string ToString() => $"{Method} /{WithoutQuery(Path)}";
    }
}

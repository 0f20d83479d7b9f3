using System.Net;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace IpvlanActors.Api.Docker;

/// <summary>
/// A minimal Docker Engine API client, which ipvlanctl also compiles. While handling a plugin call, use it only to
/// read networks and list containers, because dockerd then holds locks that other requests would wait for.
/// </summary>
/// <remarks>
/// A request throws <see cref="HttpRequestException"/> if dockerd is unreachable. If dockerd rejects the request, the
/// exception has a status code and dockerd's message.
/// </remarks>
internal class DockerApi(string socket, TimeSpan? timeout = null) : IDisposable
{
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(20);

    /// <summary>The newest supported Engine API version, that of Docker 28. Older ones ignore EnableIPv4.</summary>
    private static readonly Version MaxApiVersion = new(1, 48);

    private readonly HttpClient _http = new(
        new SocketsHttpHandler
        {
            UseProxy = false,
            ConnectCallback = (_, cancel) => UnixSocketStream.Open(socket, cancel),
        }
    )
    {
        BaseAddress = new("http://docker"),
        Timeout = timeout ?? DefaultTimeout,
    };

    public string SocketPath => socket;

    public bool HasSocket => File.Exists(socket);

    /// <summary>
    /// Returns dockerd's newest Engine API version, or null if it reports none or its socket does not exist.
    /// </summary>
    public async Task<Version?> GetVersion()
    {
        if (!HasSocket)
            return null;
        using var response = await _http.GetAsync("/_ping");
        return
            response.Headers.TryGetValues("Api-Version", out var values)
            && Version.TryParse(values.First(), out var serverVersion)
            ? serverVersion
            : null;
    }

    public Task<DockerInfo> GetInfo() => Get("/info", EngineJson.Default.DockerInfo);

    /// <summary>
    /// Returns dockerd's name for the driver. A managed plugin's name adds a tag, and possibly a registry, to the
    /// socket name.
    /// </summary>
    public async Task<string> GetDriverName(string plugin) =>
        (await GetInfo()).Plugins?.Network?.Find(d =>
            d.Contains(':', StringComparison.Ordinal) && GetPluginName(d) == plugin
        )
        ?? plugin;

    /// <summary>Extracts the plugin name, such as ipvland from <c>registry/team/ipvland:latest</c>.</summary>
    public static string GetPluginName(string reference) => reference.Split('/')[^1].Split(':')[0];

    public Task<List<DockerNetwork>> ListNetworks() => Get("/networks", EngineJson.Default.ListDockerNetwork);

    /// <summary>Returns a network with its active endpoints, or null if it does not exist.</summary>
    public async Task<DockerNetwork?> InspectNetwork(string id) =>
        await Find(await GetVersionedPath($"/networks/{Uri.EscapeDataString(id)}"), EngineJson.Default.DockerNetwork);

    public Task CreateNetwork(DockerNetwork network) =>
        Change(
            $"create network {network.Name}",
            HttpMethod.Post,
            "/networks/create",
            JsonSerializer.SerializeToUtf8Bytes(
                network with
                {
                    CheckDuplicate = true,
                },
                EngineJson.Default.DockerNetwork
            )
        );

    public Task RemoveNetwork(DockerNetwork network) =>
        Change($"remove network {network.Name}", HttpMethod.Delete, $"/networks/{network.Id}");

    /// <summary>Returns running and stopped containers.</summary>
    /// <param name="filters">The container filters as JSON, or null for all containers.</param>
    public async Task<List<DockerContainerSummary>> ListContainers(string? filters = null)
    {
        var query = filters is null ? "" : $"&filters={Uri.EscapeDataString(filters)}";
        var path = await GetVersionedPath($"/containers/json?all=1{query}");
        return await Find(path, EngineJson.Default.ListDockerContainerSummary) ?? [];
    }

    /// <summary>
    /// Returns a container's details, or null if it does not exist. It skips version negotiation, because the container
    /// may be about to exit. The fields that ipvland reads are the same in all versions.
    /// </summary>
    public async Task<DockerContainer?> InspectContainer(string id)
    {
        try
        {
            return await Find($"/containers/{Uri.EscapeDataString(id)}/json", EngineJson.Default.DockerContainer);
        }
        catch (HttpRequestException e) when (IsContainerGone(e))
        {
            return null;
        }
    }

    /// <summary>Returns the image, or null if it has been deleted.</summary>
    public Task<DockerImage?> InspectImage(string id) => Find($"/images/{id}/json", EngineJson.Default.DockerImage);

    public Task StartContainer(string id) =>
        Change($"start container {id}", HttpMethod.Post, $"/containers/{Uri.EscapeDataString(id)}/start");

    /// <summary>
    /// Subscribes to dockerd's events. Each line is one event, and the stream ends when dockerd stops.
    /// </summary>
    /// <param name="filters">The event filters as JSON.</param>
    public async Task<StreamReader> OpenEvents(string filters, CancellationToken cancellationToken)
    {
        var path = await GetVersionedPath($"/events?filters={Uri.EscapeDataString(filters)}");
        return new(await _http.GetStreamAsync(path, cancellationToken));
    }

    public void Dispose() => _http.Dispose();

    /// <summary>
    /// Prefixes the path with a negotiated API version. If dockerd has dropped all supported versions, omits the
    /// prefix, which selects its newest. Negotiates on every call because dockerd may have been replaced.
    /// </summary>
    protected virtual async Task<string> GetVersionedPath(string path)
    {
        if (await GetVersion() is not { } serverVersion)
            return path;
        if (serverVersion <= MaxApiVersion)
            return $"/v{serverVersion}{path}";
        using var response = await _http.GetAsync($"/v{MaxApiVersion}/_ping");
        return response.StatusCode == HttpStatusCode.BadRequest ? path : $"/v{MaxApiVersion}{path}";
    }

    /// <summary>Returns the exception to throw for a failed request, or null to throw the cause.</summary>
    /// <param name="action">The purpose of the request, such as "remove network web".</param>
    protected virtual Exception? Translate(Exception cause, string action) => null;

    protected async Task Change(string action, HttpMethod method, string path, byte[]? body = null) =>
        await Send(action, method, await GetVersionedPath(path), body, (status, response) =>
            status < HttpStatusCode.MultipleChoices ? status : throw Rejected(status, response)
        );

    /// <summary>Reads an object that every dockerd has. A 404 means that another program serves the socket.</summary>
    private async Task<T> Get<T>(string path, JsonTypeInfo<T> type) =>
        await Send($"read {path}", HttpMethod.Get, await GetVersionedPath(path), null, (status, response) =>
            status == HttpStatusCode.NotFound
                ? throw new JsonException($"{path} was not found.")
                : Parse(status, response, type)
        );

    /// <summary>Reads an object, or returns null if it does not exist.</summary>
    private Task<T?> Find<T>(string path, JsonTypeInfo<T> type)
        where T : class =>
        Send($"read {path}", HttpMethod.Get, path, null, (status, response) =>
            status == HttpStatusCode.NotFound ? null : Parse(status, response, type)
        );

    private async Task<T> Send<T>(
        string action,
        HttpMethod method,
        string path,
        byte[]? body,
        Func<HttpStatusCode, byte[], T> read
    )
    {
        using var request = new HttpRequestMessage(method, path);
        if (body is not null)
            request.Content = new ByteArrayContent(body) { Headers = { ContentType = new("application/json") } };
        try
        {
            using var response = await _http.SendAsync(request);
            return read(response.StatusCode, await response.Content.ReadAsByteArrayAsync());
        }
        catch (Exception e) when (Translate(e, action) is { } translated)
        {
            throw translated;
        }
    }

    /// <summary>Podman reports a container that is removed during a request as a server error.</summary>
    private static bool IsContainerGone(HttpRequestException e) =>
        e.Message.EndsWith("no such container", StringComparison.Ordinal)
        || e.Message.EndsWith("container has already been removed", StringComparison.Ordinal);

    private static T Parse<T>(HttpStatusCode status, byte[] body, JsonTypeInfo<T> type) =>
        status == HttpStatusCode.OK
            ? JsonSerializer.Deserialize(body, type) ?? throw new JsonException("The response is null.")
            : throw Rejected(status, body);

    private static HttpRequestException Rejected(HttpStatusCode status, byte[] body)
    {
        try
        {
            return new(JsonSerializer.Deserialize(body, EngineJson.Default.DockerError)?.Message ?? "", null, status);
        }
        catch (JsonException e)
        {
            return new(Encoding.UTF8.GetString(body), e, status);
        }
    }
}

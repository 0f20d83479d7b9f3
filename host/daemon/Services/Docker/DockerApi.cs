using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace IpvlanActors.Daemon.Services.Docker;

/// <summary>A Docker network as dockerd lists it.</summary>
/// <param name="Reference">The value of <c>-o network</c>, or null if it is not set.</param>
internal sealed record DockerNetwork(
    string Id,
    string Name,
    string Driver,
    IReadOnlyDictionary<string, string> Labels,
    string? Reference,
    DateTimeOffset Created,
    ImmutableArray<Prefix> Subnets
);

/// <summary>
/// A minimal Docker Engine API client. Never use it while handling a plugin call, because dockerd then holds locks that
/// the request would wait for.
/// </summary>
internal sealed class DockerApi : IDisposable
{
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(20);

    /// <summary>The newest supported Engine API version, that of Docker 27.</summary>
    private static readonly Version MaxApiVersion = new(1, 47);

    private readonly HttpClient _http;
    private readonly string _socket;

    public DockerApi(string socket)
    {
        _socket = socket;
        _http = new(
            new SocketsHttpHandler
            {
                ConnectCallback = async (_, cancellationToken) =>
                {
                    var connection = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
                    try
                    {
                        await connection.ConnectAsync(new UnixDomainSocketEndPoint(socket), cancellationToken);
                        return new NetworkStream(connection, ownsSocket: true);
                    }
                    catch
                    {
                        connection.Dispose();
                        throw;
                    }
                },
            }
        )
        {
            BaseAddress = new("http://docker"),
            Timeout = RequestTimeout,
        };
    }

    public bool HasSocket => File.Exists(_socket);

    /// <summary>
    /// Returns dockerd's newest Engine API version, or null if it reports none or its socket does not exist.
    /// </summary>
    /// <exception cref="HttpRequestException">dockerd is unreachable.</exception>
    public async Task<Version?> GetVersion()
    {
        if (!HasSocket)
            return null;
        using var response = await _http.GetAsync("/_ping");
        return
            response.Headers.TryGetValues("Api-Version", out var values)
            && System.Version.TryParse(values.First(), out var serverVersion)
            ? serverVersion
            : null;
    }

    /// <exception cref="HttpRequestException">dockerd is unreachable or rejected the request.</exception>
    public async Task<IReadOnlyList<DockerNetwork>> ListNetworks()
    {
        var list = JsonNode.Parse(await _http.GetStringAsync(await GetVersionedPath("/networks")))!.AsArray();
        return
        [
            .. list.Select(n => new DockerNetwork(
                GetString(n!, "Id"),
                GetString(n!, "Name"),
                GetString(n!, "Driver"),
                n!["Labels"]?.AsObject().ToDictionary(l => l.Key, l => l.Value?.GetValue<string>() ?? "") ?? [],
                n["Options"]?[NetworkDriver.NetworkKey]?.GetValue<string>(),
                n["Created"]?.GetValue<DateTimeOffset>() ?? default,
                [.. ParseSubnets(n)]
            )),
        ];
    }

    /// <summary>Returns a Docker network's endpoint IDs, or null if the network does not exist.</summary>
    /// <exception cref="HttpRequestException">dockerd is unreachable or rejected the request.</exception>
    public async Task<IReadOnlyList<string>?> ListEndpoints(string network) =>
        (await ListContainers(network))?.Select(c => c.Endpoint).ToList();

    /// <summary>Returns the containers in a Docker network, or null if the network does not exist.</summary>
    /// <exception cref="HttpRequestException">dockerd is unreachable or rejected the request.</exception>
    public async Task<IReadOnlyList<(string Id, string Name, string Endpoint)>?> ListContainers(string network)
    {
        if (await Find(await GetVersionedPath($"/networks/{Uri.EscapeDataString(network)}")) is not { } found)
            return null;
        var containers = found["Containers"]?.AsObject() ?? [];
        return [.. containers.Select(c => (c.Key, GetString(c.Value!, "Name"), GetString(c.Value!, "EndpointID")))];
    }

    /// <summary>Returns the IDs of a network's containers that have run before and are stopped.</summary>
    /// <exception cref="HttpRequestException">dockerd is unreachable or rejected the request.</exception>
    public async Task<IReadOnlyList<string>> ListExited(string network)
    {
        var filters = Uri.EscapeDataString($$"""{"status":["exited"],"network":["{{network}}"]}""");
        var list = await Find(await GetVersionedPath($"/containers/json?all=1&filters={filters}"));
        return [.. (list?.AsArray() ?? []).Select(c => GetString(c!, "Id"))];
    }

    /// <exception cref="HttpRequestException">The request failed. Includes dockerd's error message.</exception>
    public Task Start(string container) =>
        Send(HttpMethod.Post, $"/containers/{Uri.EscapeDataString(container)}/start", null);

    /// <summary>
    /// Returns a container's details, or null if it does not exist. It skips version negotiation, because the container
    /// may be about to exit. The fields that ipvland reads are the same in all versions.
    /// </summary>
    /// <exception cref="HttpRequestException">dockerd is unreachable or rejected the request.</exception>
    public Task<JsonNode?> InspectContainer(string id) => Find($"/containers/{Uri.EscapeDataString(id)}/json");

    /// <summary>
    /// Subscribes to dockerd's events. Each line is one event, and the stream ends when dockerd stops.
    /// </summary>
    /// <param name="filters">The event filters as JSON.</param>
    /// <exception cref="HttpRequestException">dockerd is unreachable or rejected the request.</exception>
    public async Task<StreamReader> OpenEvents(string filters, CancellationToken cancellationToken)
    {
        var path = await GetVersionedPath($"/events?filters={Uri.EscapeDataString(filters)}");
        return new(await _http.GetStreamAsync(path, cancellationToken));
    }

    /// <summary>
    /// Returns dockerd's name for the driver. A managed plugin's name adds a tag, and possibly a registry, to the
    /// socket name.
    /// </summary>
    /// <exception cref="HttpRequestException">dockerd is unreachable or rejected the request.</exception>
    public async Task<string> GetDriverName(string socket)
    {
        var info = JsonNode.Parse(await _http.GetStringAsync(await GetVersionedPath("/info")));
        var drivers = info?["Plugins"]?["Network"]?.AsArray() ?? [];
        return drivers
            .Select(d => d!.GetValue<string>())
            .FirstOrDefault(d => d.Contains(':', StringComparison.Ordinal) && GetPluginName(d) == socket)
            ?? socket;
    }

    /// <exception cref="HttpRequestException">The request failed. Includes dockerd's error message.</exception>
    public Task Create(JsonObject network) => Send(HttpMethod.Post, "/networks/create", network);

    /// <exception cref="HttpRequestException">The request failed. Includes dockerd's error message.</exception>
    public Task Remove(string network) => Send(HttpMethod.Delete, $"/networks/{Uri.EscapeDataString(network)}", null);

    public void Dispose() => _http.Dispose();

    private async Task<JsonNode?> Find(string path)
    {
        using var response = await _http.GetAsync(path);
        if (response.StatusCode == HttpStatusCode.NotFound)
            return null;
        response.EnsureSuccessStatusCode();
        return JsonNode.Parse(await response.Content.ReadAsStringAsync());
    }

    private async Task Send(HttpMethod method, string path, JsonObject? body)
    {
        using var request = new HttpRequestMessage(method, await GetVersionedPath(path));
        if (body is not null)
            request.Content = new StringContent(body.ToJsonString(), Encoding.UTF8, "application/json");
        using var response = await _http.SendAsync(request);
        if (!response.IsSuccessStatusCode)
        {
            throw new HttpRequestException(
                ParseErrorMessage(await response.Content.ReadAsStringAsync()),
                null,
                response.StatusCode
            );
        }
    }

    /// <summary>
    /// Prefixes the path with a negotiated API version. If dockerd has dropped all supported versions, omits the
    /// prefix, which selects its newest. Negotiates on every call because dockerd may have been replaced.
    /// </summary>
    private async Task<string> GetVersionedPath(string path)
    {
        if (await GetVersion() is not { } serverVersion)
            return path;
        if (serverVersion <= MaxApiVersion)
            return $"/v{serverVersion}{path}";
        using var response = await _http.GetAsync($"/v{MaxApiVersion}/_ping");
        return response.StatusCode == HttpStatusCode.BadRequest ? path : $"/v{MaxApiVersion}{path}";
    }

    /// <summary>Extracts the plugin name, such as ipvland from <c>registry/team/ipvland:latest</c>.</summary>
    public static string GetPluginName(string reference) => reference.Split('/')[^1].Split(':')[0];

    /// <summary>Returns the subnets in use. Without --ipv6, dockerd lists IPv6 subnets but ignores them.</summary>
    /// <remarks>The null IPAM driver's 0.0.0.0/0 is not a subnet.</remarks>
    private static IEnumerable<Prefix> ParseSubnets(JsonNode network)
    {
        var hasIpv6 = network["EnableIPv6"]?.GetValue<bool>() == true;
        foreach (var pool in network["IPAM"]?["Config"]?.AsArray() ?? [])
        {
            if (
                Prefix.TryParse(GetString(pool!, "Subnet"), out var subnet)
                && !subnet.IsDefault
                && (hasIpv6 || subnet.Family == IpFamily.V4)
            )
            {
                yield return subnet;
            }
        }
    }

    private static string ParseErrorMessage(string body)
    {
        try
        {
            return JsonNode.Parse(body)?["message"]?.GetValue<string>() ?? body;
        }
        catch (JsonException)
        {
            return body;
        }
    }

    private static string GetString(JsonNode node, string key) => node[key]?.GetValue<string>() ?? "";
}

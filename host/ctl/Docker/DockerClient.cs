using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using IpvlanActors.Ctl.Node;

namespace IpvlanActors.Ctl.Docker;

/// <summary>
/// A Docker Engine API client whose methods throw <see cref="MigrationException"/>. Paths have no version, which
/// selects dockerd's newest, so that settings such as <c>gw-priority</c> are visible.
/// </summary>
internal sealed class DockerClient(string socket, TimeSpan timeout) : IDisposable
{
    private readonly HttpClient _http = new(
        new SocketsHttpHandler { UseProxy = false, ConnectCallback = (_, cancel) => OpenConnection(socket, cancel) }
    )
    {
        BaseAddress = new("http://docker"),
        Timeout = timeout,
    };

    public async Task<DockerInfo> GetInfo() => await Get("/info", DockerJson.Default.DockerInfo) ?? throw NotDocker();

    public async Task<List<DockerNetwork>> ListNetworks() =>
        await Get("/networks", DockerJson.Default.ListDockerNetwork) ?? throw NotDocker();

    /// <summary>Returns the network with exactly this name, or null. dockerd also matches ID prefixes.</summary>
    public async Task<DockerNetwork?> FindNetwork(string name) =>
        (await ListNetworks()).FindAll(n => n.Name == name) switch
        {
            [] => null,
            [var only] => await Get($"/networks/{only.Id}", DockerJson.Default.DockerNetwork),
            _ => throw MigrationException.Refuse(
                $"Docker has several networks named {name}. Remove the unused ones with 'docker network rm ID'."
            ),
        };

    /// <summary>Returns the running and stopped containers that are connected to a network.</summary>
    public async Task<List<DockerContainer>> ListContainers(DockerNetwork network)
    {
        var found = new List<DockerContainer>();
        var all = await Get("/containers/json?all=1", DockerJson.Default.ListDockerContainerSummary) ?? [];
        foreach (var summary in all.Where(c => c.NetworkSettings?.Find(network) is not null))
        {
            if (await FindContainer(summary.Id) is { } container && container.NetworkSettings.Find(network) is not null)
                found.Add(container);
        }

        return [.. found.OrderBy(c => c.Name, StringComparer.Ordinal)];
    }

    public Task<DockerContainer?> FindContainer(string id) =>
        Get($"/containers/{Session.Escape(id)}/json", DockerJson.Default.DockerContainer);

    public async Task CreateNetwork(DockerNetwork network)
    {
        if (await TryCreateNetwork(network) is { } reason)
            throw MigrationException.Fail($"Docker failed to create network {network.Name}: {reason}");
    }

    /// <returns>dockerd's reason for rejecting the network, or null if it was created.</returns>
    public async Task<string?> TryCreateNetwork(DockerNetwork network)
    {
        var request = network with { CheckDuplicate = true };
        var (status, body) = await Send(
            HttpMethod.Post,
            "/networks/create",
            JsonSerializer.SerializeToUtf8Bytes(request, DockerJson.Default.DockerNetwork)
        );
        return status < HttpStatusCode.MultipleChoices
            ? null
            : Parse(body, DockerJson.Default.DockerError).Message ?? "";
    }

    public Task RemoveNetwork(DockerNetwork network) =>
        Change($"remove network {network.Name}", HttpMethod.Delete, $"/networks/{network.Id}", null);

    public Task Connect(DockerNetwork network, MigratedContainer container) =>
        ChangeConnection("connect", network, container, container.Settings);

    public Task Disconnect(DockerNetwork network, MigratedContainer container) =>
        ChangeConnection("disconnect", network, container, null);

    public void Dispose() => _http.Dispose();

    /// <summary>Names the network, because dockerd stores the reference in a stopped container's settings.</summary>
    private Task ChangeConnection(
        string verb,
        DockerNetwork network,
        MigratedContainer container,
        DockerEndpoint? settings
    ) =>
        Change(
            $"{verb} container {container.Name}",
            HttpMethod.Post,
            $"/networks/{Session.Escape(network.Name)}/{verb}",
            JsonSerializer.SerializeToUtf8Bytes(new(container.Id, settings), DockerJson.Default.DockerConnection)
        );

    private async Task<T?> Get<T>(string path, JsonTypeInfo<T> type)
        where T : class
    {
        var (status, body) = await Send(HttpMethod.Get, path, null);
        if (status == HttpStatusCode.NotFound)
            return null;
        return status == HttpStatusCode.OK ? Parse(body, type) : throw Rejected($"read {path}", body);
    }

    private async Task Change(string action, HttpMethod method, string path, byte[]? request)
    {
        var (status, body) = await Send(method, path, request);
        if (status >= HttpStatusCode.MultipleChoices)
            throw Rejected(action, body);
    }

    private async Task<(HttpStatusCode Status, byte[] Body)> Send(HttpMethod method, string path, byte[]? body)
    {
        using var request = new HttpRequestMessage(method, path);
        if (body is not null)
            request.Content = new ByteArrayContent(body) { Headers = { ContentType = new("application/json") } };
        try
        {
            using var response = await _http.SendAsync(request);
            return (response.StatusCode, await response.Content.ReadAsByteArrayAsync());
        }
        catch (Exception e) when (e is HttpRequestException or TaskCanceledException)
        {
            var cause = e switch
            {
                TaskCanceledException => "the request timed out. Check dockerd's log",
                { InnerException: SocketException { SocketErrorCode: SocketError.AccessDenied } } =>
                    "permission denied. Run the command as root or as a member of the docker group",
                _ => "the connection failed. Start Docker, or specify its socket with --docker-socket",
            };
            throw new MigrationException(new NodeCallUnreachable($"cannot reach dockerd at {socket}: {cause}."));
        }
    }

    private T Parse<T>(byte[] body, JsonTypeInfo<T> type)
    {
        try
        {
            return JsonSerializer.Deserialize(body, type) ?? throw NotDocker();
        }
        catch (JsonException)
        {
            throw NotDocker();
        }
    }

    private MigrationException Rejected(string action, byte[] body) =>
        MigrationException.Fail($"Docker failed to {action}: {Parse(body, DockerJson.Default.DockerError).Message}");

    private MigrationException NotDocker() =>
        MigrationException.Fail($"unexpected response from {socket}. Specify dockerd's socket with --docker-socket.");

    private static async ValueTask<Stream> OpenConnection(string path, CancellationToken cancel)
    {
        var connection = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            await connection.ConnectAsync(new UnixDomainSocketEndPoint(path), cancel);
            return new NetworkStream(connection, ownsSocket: true);
        }
        catch
        {
            connection.Dispose();
            throw;
        }
    }
}

using System.Net.Sockets;
using System.Text.Json;

namespace IpvlanActors.Ctl.Docker;

/// <summary>Adds a migration's requests to the Docker client. Throws <see cref="MigrationException"/>.</summary>
internal sealed class MigrationApi(string socket, TimeSpan timeout) : DockerApi(socket, timeout)
{
    /// <summary>Returns the network with exactly this name, or null. dockerd also matches ID prefixes.</summary>
    public async Task<DockerNetwork?> FindNetwork(string name) =>
        (await ListNetworks()).FindAll(n => n.Name == name) switch
        {
            [] => null,
            [var only] => await InspectNetwork(only.Id!),
            _ => throw MigrationException.Refuse(
                $"Docker has several networks named {name}. Remove the unused ones with 'docker network rm ID'."
            ),
        };

    /// <summary>Returns the running and stopped containers that are connected to a network.</summary>
    public async Task<List<DockerContainer>> ListContainers(DockerNetwork network)
    {
        var found = new List<DockerContainer>();
        foreach (var summary in (await ListContainers()).Where(c => c.NetworkSettings?.Find(network) is not null))
        {
            if (
                await InspectContainer(summary.Id) is { } container
                && container.NetworkSettings.Find(network) is not null
            )
            {
                found.Add(container);
            }
        }

        return [.. found.OrderBy(c => c.Name, StringComparer.Ordinal)];
    }

    /// <returns>dockerd's reason for rejecting the network, or null if it was created.</returns>
    public async Task<string?> TryCreateNetwork(DockerNetwork network)
    {
        try
        {
            await CreateNetwork(network);
            return null;
        }
        catch (MigrationException e) when (e.InnerException is HttpRequestException rejection)
        {
            return rejection.Message;
        }
    }

    public Task Connect(DockerNetwork network, MigratedContainer container) =>
        ChangeConnection("connect", network, container, container.Settings);

    public Task Disconnect(DockerNetwork network, MigratedContainer container) =>
        ChangeConnection("disconnect", network, container, null);

    /// <summary>Selects dockerd's newest version, so that settings such as <c>gw-priority</c> are visible.</summary>
    protected override Task<string> GetVersionedPath(string path) => Task.FromResult(path);

    protected override Exception? Translate(Exception cause, string action) =>
        cause switch
        {
            JsonException or { InnerException: JsonException } => MigrationException.Fail(
                $"unexpected response from {SocketPath}. Specify dockerd's socket with --docker-socket."
            ),
            HttpRequestException { StatusCode: not null } => MigrationException.Fail(
                $"Docker failed to {action}: {cause.Message}",
                cause
            ),
            HttpRequestException { InnerException: SocketException { SocketErrorCode: SocketError.AccessDenied } } =>
                Unreachable("permission denied. Run the command as root or as a member of the docker group"),
            HttpRequestException => Unreachable(
                "the connection failed. Start Docker, or specify its socket with --docker-socket"
            ),
            TaskCanceledException => Unreachable("the request timed out. Check dockerd's log"),
            _ => null,
        };

    private MigrationException Unreachable(string cause) =>
        new(new NodeCallUnreachable($"cannot reach dockerd at {SocketPath}: {cause}."));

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
            JsonSerializer.SerializeToUtf8Bytes(new(container.Id, settings), EngineJson.Default.DockerConnection)
        );
}

using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using IpvlanActors.Api.Docker;

namespace IpvlanActors.Daemon.Runtimes.Docker;

/// <summary>
/// Reads the definitions of containers from dockerd's data directory when its API cannot supply them: while dockerd
/// starts, and while it has locked a container. dockerd replaces these files atomically.
/// </summary>
/// <remarks>Methods throw <see cref="IOException"/> or <see cref="JsonException"/> for an unreadable file.</remarks>
/// <param name="cache">The file that keeps the directory's path for the next boot.</param>
internal sealed class DockerContainerFiles(string cache)
{
    private const string ConfigFile = "config.v2.json";

    private volatile string _root = File.Exists(cache) ? File.ReadAllText(cache) : "";

    /// <summary>The path of the <see cref="DockerEndpointStore"/>, or null if this process cannot see it.</summary>
    public string? EndpointStore =>
        _root is { Length: > 0 } root
        && Path.Combine(root, "network/files/local-kv.db") is var path
        && File.Exists(path)
            ? path
            : null;

    /// <summary>Records the data directory that dockerd reports.</summary>
    public async Task Locate(DockerApi api)
    {
        if ((await api.GetInfo()).DockerRootDir is not { } root || root == _root)
            return;
        _root = root;
        await File.WriteAllTextAsync(cache, root);
    }

    public string? ReadHostName(string id) =>
        Read(Path.Combine(GetDirectory(), id, ConfigFile), StoredJson.Default.StoredContainer).Config?.Hostname;

    /// <summary>Returns whether dockerd could list exactly these exposed ports for a container.</summary>
    /// <remarks>Whether it includes published ports and ranges depends on its version.</remarks>
    public bool MayExpose(string id, IReadOnlySet<string> ports)
    {
        var directory = Path.Combine(GetDirectory(), id);
        var config = Read(Path.Combine(directory, ConfigFile), StoredJson.Default.StoredContainer).Config;
        var exposed = (config?.ExposedPorts ?? []).Keys.Select(Normalize).ToList();
        var published = (ReadHostConfig(directory).PortBindings ?? []).Keys.Select(Normalize).ToList();
        return !exposed.Concat(published).All(IsSinglePort)
            || (ports.IsSupersetOf(exposed) && ports.IsSubsetOf(exposed.Concat(published)));

        // Compose stores 'expose: [80]' without a protocol.
        static string Normalize(string port) => port.Contains('/', StringComparison.Ordinal) ? port : $"{port}/tcp";

        static bool IsSinglePort(string port) =>
            port.Split('/') is [[not '0', ..] number, "tcp" or "udp" or "sctp"] && number.All(char.IsAsciiDigit);
    }

    /// <summary>Lists the containers that a starting dockerd may have yet to connect to a network.</summary>
    /// <param name="network">Docker's ID for the network.</param>
    /// <param name="fits">Selects containers by their settings for the network.</param>
    public IEnumerable<StartingContainer> ListAwaitingRestart(string network, Func<DockerEndpoint, bool> fits) =>
        from directory in Directory.EnumerateDirectories(GetDirectory())
        let file = Path.Combine(directory, ConfigFile)
        where File.Exists(file) // dockerd also ignores a container whose creation was interrupted.
        let container = Read(file, StoredJson.Default.StoredContainer)
        where
            container.GetEndpoints(network).Any(fits)
            && container.AwaitsRestart(ReadHostConfig(directory).RestartPolicy)
        select new StartingContainer(Path.GetFileName(directory), container.Name?.TrimStart('/') ?? "");

    private static DockerHostConfig ReadHostConfig(string directory) =>
        Read(Path.Combine(directory, "hostconfig.json"), StoredJson.Default.DockerHostConfig);

    private string GetDirectory() =>
        _root is { Length: > 0 } root
            ? Path.Combine(root, "containers")
            : throw new IOException("dockerd has not reported its data directory yet.");

    private static T Read<T>(string file, JsonTypeInfo<T> type) =>
        JsonSerializer.Deserialize(File.ReadAllBytes(file), type) ?? throw new JsonException($"{file} is null.");
}

/// <summary>The parts of a container's <c>config.v2.json</c> that are the same in Docker 20.10 to 29.</summary>
internal sealed record StoredContainer(
    string? Name,
    StoredState? State,
    DockerContainerConfig? Config,
    DockerNetworkSettings? NetworkSettings,
    bool HasBeenStartedBefore,
    bool HasBeenManuallyStopped
)
{
    /// <summary>Includes networks that were connected after the last start, whose IDs are not stored yet.</summary>
    public IEnumerable<DockerEndpoint> GetEndpoints(string network) =>
        (NetworkSettings?.Networks ?? []).Values.Where(e =>
            e is not null && (string.IsNullOrEmpty(e.NetworkID) || e.NetworkID == network)
        );

    public bool AwaitsRestart(DockerRestartPolicy? policy) =>
        HasBeenStartedBefore
        && State is not { Running: true, Restarting: false }
        && policy?.Name switch
        {
            null or "" or "no" => false,
            "unless-stopped" => !HasBeenManuallyStopped,
            "on-failure" => State?.ExitCode != 0,
            _ => true,
        };
}

internal sealed record StoredState(bool Running, bool Restarting, int? ExitCode);

[JsonSerializable(typeof(StoredContainer))]
[JsonSerializable(typeof(StoredEndpoint))]
[JsonSerializable(typeof(DockerHostConfig))]
internal sealed partial class StoredJson : JsonSerializerContext;

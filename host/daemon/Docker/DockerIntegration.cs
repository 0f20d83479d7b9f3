using IpvlanActors.Daemon.Config;
using IpvlanActors.Runtime;

namespace IpvlanActors.Daemon.Docker;

/// <summary>Runs the Docker plugin server and the watcher that polls dockerd.</summary>
internal sealed class DockerIntegration : IAsyncDisposable
{
    private static readonly TimeSpan CommandTimeout = TimeSpan.FromSeconds(55);
    private readonly DockerSettings _settings;
    private readonly DockerVersion _version;
    private readonly TaskCompletionSource<DockerService> _service = new();
    private DockerReconciler? _reconciler;

    private DockerIntegration(DockerSettings settings, string data) =>
        (_settings, _version) = (settings, new(Path.Combine(data, "docker-version")));

    public WebApplication Server { get; private set; } = null!;

    /// <summary>
    /// Opens the plugin socket before the journal is read, because a starting dockerd waits only a few seconds for it.
    /// Requests wait until the node is ready.
    /// </summary>
    /// <param name="data">The node's data directory.</param>
    /// <returns>The integration, or null if it is disabled.</returns>
    public static async Task<DockerIntegration?> Open(DockerSettings settings, string data)
    {
        if (!settings.IsEnabled)
            return null;
        var docker = new DockerIntegration(settings, data);
        docker.Server = await DockerServer.Start(settings, docker._service);
        return docker;
    }

    public void Serve(Node node)
    {
        AskNode ask = command => node.Ask(GetPrincipal(command), command, CommandTimeout);
        if (_settings.Api.Length > 0)
        {
            var api = new DockerApi(_settings.Api);
            var name = Path.GetFileNameWithoutExtension(_settings.Socket);
            var networks = _settings.AutoCreate
                ? new DockerNetworkMirror(node.Context.ReadModels, api, name, node.System.Log)
                : null;
            _reconciler = new(ask, node.Context.ReadModels, api, name, _version, networks, node.System.Log);
        }

        var plugin = new DockerPlugin(ask, node.Context.ReadModels, _version, () => _reconciler?.RequestResync());
        _service.SetResult(new(plugin, node.System.Log));
    }

    /// <summary>
    /// Identifies the caller by sandbox, as shown by docker inspect. Docker does not pass the container.
    /// </summary>
    private static Principal GetPrincipal(INodeCommand command) =>
        new(
            command is HandOverEndpointCommand { Sandbox: var path }
                ? $"docker, sandbox {Path.GetFileName(path)}"
                : "docker"
        );

    public async ValueTask DisposeAsync()
    {
        _service.TrySetCanceled(); // Fails requests still waiting for a node that did not start.
        await Server.DisposeAsync();
        if (_reconciler is not null)
            await _reconciler.DisposeAsync();
    }
}

using IpvlanActors.Daemon.Config;
using IpvlanActors.Daemon.Services.Docker.Engine;

namespace IpvlanActors.Daemon.Services.Docker;

/// <summary>Runs the Docker plugin server and the watchers that follow dockerd.</summary>
internal sealed class DockerIntegration : IAsyncDisposable
{
    /// <summary>dockerd looks for a missing plugin for 15 s, so its first request for the driver succeeds.</summary>
    private static readonly TimeSpan DetectionInterval = TimeSpan.FromSeconds(2);

    private readonly PeriodicTimer _detectionTimer = new(Timeout.InfiniteTimeSpan);
    private readonly DockerSettings _settings;
    private readonly DockerVersion _version;
    private readonly TaskCompletionSource<DockerService> _service = new();
    private Task _detection = Task.CompletedTask;
    private DockerReconciler? _reconciler;
    private DockerNameWatcher? _names;
    private DockerAnnouncer? _announcer;

    private DockerIntegration(DockerSettings settings, string data) =>
        (_settings, _version) = (settings, new(Path.Combine(data, "docker-version")));

    /// <summary>The plugin server, or null until Docker is detected.</summary>
    public WebApplication? Server { get; private set; }

    /// <summary>
    /// Opens the plugin socket before the journal is read, because a starting dockerd waits only a few seconds for it.
    /// Requests wait until the node is ready.
    /// </summary>
    /// <param name="data">The node's data directory.</param>
    /// <returns>The integration, or null if it is disabled.</returns>
    public static async Task<DockerIntegration?> Open(DockerSettings settings, string data)
    {
        if (settings.IsOff)
            return null;
        var docker = new DockerIntegration(settings, data);
        if (settings.IsEnabled)
            docker.Server = await DockerServer.Start(settings, docker._service);
        return docker;
    }

    /// <summary>Handles plugin requests, after waiting in the background for Docker if it is not installed.</summary>
    public void Serve(Node node)
    {
        if (Server is null)
            _detection = WaitForDocker(node);
        else
            StartServices(node);
    }

    private async Task WaitForDocker(Node node)
    {
        var lastError = "";
        _detectionTimer.Period = DetectionInterval;
        while (Server is null && await _detectionTimer.WaitForNextTickAsync())
        {
            if (!_settings.IsEnabled)
                continue;
            try
            {
                Server = await DockerServer.Start(_settings, _service);
                StartServices(node);
                node.System.Log.Info("Docker was detected. Its driver listens on {Socket}", _settings.Socket);
            }
            catch (Exception e)
            {
                if (lastError != e.Message)
                    node.System.Log.Error("cannot open {Socket} for Docker: {Cause}", _settings.Socket, e.Message);
                lastError = e.Message;
            }
        }

        _detectionTimer.Dispose();
    }

    private void StartServices(Node node)
    {
        _announcer = new(node.Context.ReadModels, node.System.Log);
        var commands = new DockerCommands(node) { OnHandedOver = _announcer.OnJoined };
        var starting = new StartingContainers(node.Context.Clock);
        if (_settings.Api.Length > 0)
        {
            var api = new DockerApi(_settings.Api);
            var name = Path.GetFileNameWithoutExtension(_settings.Socket);
            var networks = _settings.AutoCreate
                ? new DockerNetworkMirror(node.Context.ReadModels, api, name, node.System.Log)
                : null;
            _reconciler = new(commands, node.Context.ReadModels, api, name, _version, networks, node.System.Log);
            _names = new(commands, node.Context.ReadModels, new(_settings.Api), starting, node.System.Log);
        }

        var plugin = new DockerPlugin(commands, node.Context.ReadModels, _version, starting, () =>
            _reconciler?.RequestResync()
        )
        {
            OnCall = () => _names?.OnPluginCalled(),
        };
        _service.SetResult(new(plugin, node.System.Log));
    }

    public async ValueTask DisposeAsync()
    {
        _detectionTimer.Dispose();
        await _detection;
        _service.TrySetCanceled(); // Fails requests still waiting for a node that did not start.
        if (Server is not null)
            await Server.DisposeAsync();
        _announcer?.Dispose();
        if (_reconciler is not null)
            await _reconciler.DisposeAsync();
        if (_names is not null)
            await _names.DisposeAsync();
    }
}

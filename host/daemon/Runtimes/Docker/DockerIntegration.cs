using IpvlanActors.Api.Docker;

namespace IpvlanActors.Daemon.Runtimes.Docker;

/// <summary>Runs the Docker plugin server and the watchers that follow dockerd.</summary>
/// <param name="data">The node's data directory.</param>
internal sealed class DockerIntegration(DockerSettings settings, string data) : IAsyncDisposable
{
    /// <summary>dockerd looks for a missing plugin for 15 s, so its first request for the driver succeeds.</summary>
    private static readonly TimeSpan DetectionInterval = TimeSpan.FromSeconds(2);

    private readonly TaskCompletionSource<DockerService> _service = new();
    private readonly TaskCompletionSource _pluginCalled = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>The plugin server, or null until Docker is detected.</summary>
    public WebApplication? Server { get; private set; }

    /// <summary>Completes at the plugin's first request. It is complete while there is no plugin server.</summary>
    public Task PluginCalled => Server is null ? Task.CompletedTask : _pluginCalled.Task;

    /// <summary>
    /// Opens the plugin socket before the journal is read, because a starting dockerd waits only a few seconds for it.
    /// Requests wait until the node is ready.
    /// </summary>
    /// <returns>The integration, or null if it is disabled.</returns>
    public static async Task<DockerIntegration?> Open(DockerSettings settings, string data)
    {
        if (settings.IsOff)
            return null;
        var docker = new DockerIntegration(settings, data);
        if (settings.IsEnabled)
            docker.Server = await DockerServer.Start(settings, docker._service, docker._pluginCalled);
        return docker;
    }

    /// <summary>Handles plugin requests, after waiting in the background for Docker if it is not installed.</summary>
    public void Serve(Node node, JobRunner jobs)
    {
        if (Server is null)
        {
            jobs.Start(new($"opening {settings.Socket} for Docker", WaitForDocker) { RetryDelay = DetectionInterval });
        }
        else
        {
            StartJobs(node, jobs);
        }

        async Task WaitForDocker(CancellationToken stop)
        {
            while (!settings.IsEnabled)
                await Task.Delay(DetectionInterval, stop);
            Server = await DockerServer.Start(settings, _service, _pluginCalled);
            StartJobs(node, jobs);
            node.System.Log.Info("Docker was detected. Its driver listens on {Socket}", settings.Socket);
        }
    }

    public async ValueTask DisposeAsync()
    {
        _service.TrySetCanceled(); // Fails requests still waiting for a node that did not start.
        if (Server is not null)
            await Server.DisposeAsync();
    }

    private void StartJobs(Node node, JobRunner jobs)
    {
        var (models, log) = (node.Context.ReadModels, node.System.Log);
        var announcer = jobs.Own(new DockerAnnouncer(models, log));
        var commands = new DockerCommands(node) { OnHandedOver = announcer.OnJoined };
        var version = new DockerVersion(
            Path.Combine(data, "docker-version"),
            settings.Api.Length > 0 ? node.Context.Writers.DockerApi : null
        );
        jobs.Start(new DockerBindingSynchronizer(commands, models, log).Job);
        DockerReconciler? reconciler = null;
        DockerObserver? names = null;
        DeferredNetworks? deferred = null;
        StartingContainers? starting = null;
        if (settings.Api.Length > 0)
        {
            var api = jobs.Own(new DockerApi(settings.Api));
            var name = Path.GetFileNameWithoutExtension(settings.Socket);
            reconciler = new(commands, models, api, name, version, log) { IsMirroring = settings.AutoCreate };
            var files = new DockerContainerFiles(Path.Combine(data, "docker-root"));
            var events = new DockerApi(settings.Api);
            var inspector = new DockerInspector(commands, models, node.Context.Writers.DockerContainers, events);
            names = new(inspector, models, node.Context.Writers.DockerNetworkNames, events, files, log);
            var listing = jobs.Own(new DockerApi(settings.Api, DeferredNetworks.RequestTimeout));
            deferred = new(commands, models, listing, name, log);
            starting = new(listing, files, log);
            jobs.Start(names.Job);
            jobs.Start(reconciler.Job);
        }

        var plugin = new DockerPlugin(
            commands,
            models,
            version,
            starting,
            () => reconciler?.RequestResync(),
            deferred,
            settings.AutoCreate
        )
        {
            OnCall = () => names?.OnPluginCalled(),
        };
        _service.SetResult(new(plugin, log));
    }
}

using IpvlanActors.Daemon.Jobs;
using IpvlanActors.Daemon.Runtimes.Docker;
using IpvlanActors.Daemon.Runtimes.Docker.Engine;
using IpvlanActors.Domain.Discovery;
using IpvlanActors.Runtime.Discovery;

namespace IpvlanActors.Daemon.Runtimes.Podman;

/// <summary>
/// Finds Podman's labelled containers that discovery cannot list, because they use the network of a pod or of another
/// container. Podman calls no plugin for them, so it is polled while it has a container on a network with discovery.
/// </summary>
internal sealed class PodmanSidecarFinder(ReadModels models, string socket)
{
    /// <summary>The network mode of each labelled container. It never changes, and Podman's list omits it.</summary>
    private Dictionary<string, string> _modes = [];

    public DaemonService Service =>
        new("finding Podman's sidecars", Refresh)
        {
            WaitUntilNeeded = stop => NetworkWorker.WaitForNetwork(models, n => n.HasDiscovery, stop),
            Interval = TimeSpan.FromSeconds(15),
            MaxRetryDelay = TimeSpan.FromMinutes(10),
        };

    /// <exception cref="HttpRequestException">Podman's service failed.</exception>
    public async Task Refresh(CancellationToken stop)
    {
        var found = IsNeeded() ? await Find().WaitAsync(stop) : [];
        if (!found.SequenceEqual(models.Discovery.PodmanSidecars.Current))
            models.Discovery.PodmanSidecars.Current = found;
    }

    private bool IsNeeded() =>
        File.Exists(socket)
        && models.View.Current.Endpoints.Values.Any(e =>
            PodmanInspector.IsOfPodman(e) && models.DiscoveryNetworks.Current.Contains(e.Network)
        );

    private async Task<ImmutableArray<Sidecar>> Find()
    {
        using var api = new DockerApi(socket);
        var running = await api.ListContainers("""{"status":["running"]}""");
        var (found, modes) = (new List<Sidecar>(), new Dictionary<string, string>());
        foreach (var container in running.Where(c => c.Labels?.Keys.Any(DiscoveredContainer.IsShared) == true))
        {
            var id = container.Id;
            var mode = _modes.GetValueOrDefault(id) ?? (await api.InspectContainer(id))?.HostConfig.NetworkMode ?? "";
            modes[id] = mode;
            if (mode.StartsWith(SidecarFinder.SharedMode, StringComparison.Ordinal))
                found.Add(new(id, container.Name ?? id, mode[SidecarFinder.SharedMode.Length..]));
        }

        _modes = modes;
        return [.. found];
    }
}

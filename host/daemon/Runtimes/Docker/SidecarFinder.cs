using IpvlanActors.Daemon.Runtimes.Docker.Engine;
using IpvlanActors.Domain.Discovery;
using IpvlanActors.Runtime.Discovery;

namespace IpvlanActors.Daemon.Runtimes.Docker;

/// <summary>Finds the labelled containers that discovery cannot list, because they have no endpoint.</summary>
internal sealed class SidecarFinder(DockerApi api, LocalDiscovery discovery)
{
    /// <summary>The start of the network mode of a container that uses another's network.</summary>
    public const string SharedMode = "container:";

    private object? _latest;

    /// <summary>Lists the running containers. Of concurrent calls, only the last one publishes its result.</summary>
    public async Task Refresh()
    {
        var own = _latest = new();
        var running = await api.ListContainers("""{"status":["running"]}""");
        var found =
            from container in running
            let mode = container.HostConfig?.NetworkMode ?? ""
            where mode.StartsWith(SharedMode, StringComparison.Ordinal)
            where container.Labels?.Keys.Any(DiscoveredContainer.IsShared) == true
            select new Sidecar(container.Id, container.Name ?? container.Id, mode[SharedMode.Length..]);
        discovery.Sidecars.Update(known => own == Volatile.Read(ref _latest) ? [.. found] : known);
    }
}

using System.Text.Json;
using IpvlanActors.Api.Docker;
using IpvlanActors.Domain.Macvlan;

namespace IpvlanActors.Daemon.Runtimes.Docker;

/// <summary>
/// Restarts, one at a time, the containers that got a temporary MAC address because a starting dockerd connected them
/// together. A container that starts alone is identified, and gets its own address and lease back.
/// </summary>
/// <remarks>
/// Changing the running link would not do, because Docker keeps the IP address of the first lease. Refusing the first
/// start would leave the containers stopped for a while, and a prune at boot would delete them.
/// </remarks>
internal sealed class MacRestorer(
    StartingContainers starting,
    DockerContainerFiles files,
    ReadModels models,
    DockerApi api,
    ILoggingAdapter log
)
{
    /// <summary>Covers the rest of dockerd's start, and a container's stop timeout.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromMinutes(10);

    /// <summary>
    /// A container counts as stopped for a moment during a restart. This delay keeps that moment away from a prune that
    /// systemd runs as soon as dockerd is ready.
    /// </summary>
    private static readonly TimeSpan BootJobDelay = TimeSpan.FromSeconds(5);

    public Job Job => new("restoring the MAC addresses of Docker's containers", Run);

    private async Task Run(CancellationToken stop)
    {
        while (await starting.UnknownAtStartup.WaitToReadAsync(stop))
        {
            Task? bootJobs = null;
            while (starting.UnknownAtStartup.TryRead(out var id))
            {
                await models.WaitUntil(() => Find(id) is not { Names.ContainerId: "" }, Timeout).WaitAsync(stop);
                await (bootJobs ??= Task.Delay(BootJobDelay, stop));
                if (Find(id) is { Names.ContainerId.Length: > 0 } endpoint && HasLostAddress(endpoint))
                    await Restart(endpoint).WaitAsync(stop);
            }
        }
    }

    private EndpointState? Find(EndpointId id) => models.View.Current.Endpoints.GetValueOrDefault(id);

    private bool HasLostAddress(EndpointState endpoint) =>
        models.View.Current.Networks.GetValueOrDefault(endpoint.Network) is { Spec: { } spec } network
        && MacRules.IsTemporary(endpoint, spec)
        && (spec.UsesDhcp || network.Remembered.FindMac(ContainerIdentity.Of(endpoint)) is not null);

    private async Task Restart(EndpointState endpoint)
    {
        var name = endpoint.Names.Container;
        try
        {
            if (
                await api.InspectContainer(endpoint.Names.ContainerId)
                    is { State.Status: "running", HostConfig.RestartPolicy.Name: not (null or "" or "no") } container
                && !files.IsShared(new(container.Id, name))
            )
            {
                log.Info("restarting container {Container} to give it its usual MAC address", name);
                await api.RestartContainer(container.Id);
            }
        }
        catch (Exception e) when (e is HttpRequestException or TaskCanceledException or IOException or JsonException)
        {
            log.Warning("failed to restart container {Container}: {Cause}", name, e.Message);
        }
    }
}

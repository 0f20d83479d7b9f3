using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;
using IpvlanActors.Api.Docker;

namespace IpvlanActors.Daemon.Runtimes.Docker;

/// <param name="Name">The name without Docker's leading slash.</param>
internal sealed record StartingContainer(string Id, string Name);

/// <summary>
/// Identifies the container on whose behalf dockerd requests an address, by ruling out every other container. If two
/// or more remain, as when they start concurrently, the container is unknown.
/// </summary>
/// <remarks>
/// dockerd locks a container while it connects it, and an inspection needs the same lock. A container that can be
/// inspected during the plugin call is therefore not its subject. Lists of containers and networks take no such lock.
/// A timeout never rules out a container, so a slow dockerd can only make the result unknown.
/// </remarks>
internal sealed class StartingContainers(DockerApi api, DockerContainerFiles files, ILoggingAdapter log)
{
    /// <summary>The inspections that outlasted an earlier call, by container ID.</summary>
    private readonly ConcurrentDictionary<string, Task> _blocked = [];

    /// <summary>Completes when dockerd has started its containers and serves its API.</summary>
    private volatile Task _startup = Task.CompletedTask;

    /// <summary>How long an idle dockerd may take to respond to a request that waits for no lock.</summary>
    public TimeSpan ResponseTimeout { get; init; } = TimeSpan.FromSeconds(1);

    public bool CanIdentifyAtJoin => files.EndpointStore is not null;

    /// <summary>Reports that a new dockerd process has loaded the plugin.</summary>
    public void OnActivated() => _startup = WaitForApi();

    /// <summary>Returns the container that the current plugin call is for, or null if that is not certain.</summary>
    /// <param name="network">Docker's ID for the network.</param>
    /// <param name="fitsRequest">Whether a container with these settings would cause this call.</param>
    /// <param name="isRelevant">Whether a name affects the result. If no candidate's does, none is inspected.</param>
    /// <param name="exposed">The container's exposed ports, such as <c>80/tcp</c>, if the call lists them.</param>
    public async Task<StartingContainer?> Identify(
        string network,
        Func<DockerEndpoint, bool> fitsRequest,
        Func<string, bool> isRelevant,
        IReadOnlySet<string>? exposed = null
    )
    {
        try
        {
            var container = await FindAtStartup(network, fitsRequest, FitsPorts) is (true, var restarting)
                ? restarting
                : await FindByElimination(network, fitsRequest, FitsPorts, isRelevant);
            return container is not null && NameSyntax.IsValid(container.Name) ? container : null;
        }
        catch (Exception e) when (IsQueryFailure(e))
        {
            log.Info("failed to identify the container that requests an address: {Cause}", e.Message);
            return null;
        }

        bool FitsPorts(StartingContainer container)
        {
            try
            {
                return exposed is null || files.MayExpose(container.Id, exposed);
            }
            catch (Exception e) when (IsQueryFailure(e))
            {
                return true;
            }
        }
    }

    /// <summary>
    /// Returns the identity of the container that a Join call is for. Returns null if it cannot be read, or if dockerd
    /// has a MAC address for the endpoint, which it would set on the link.
    /// </summary>
    /// <param name="endpoint">Docker's ID for the endpoint.</param>
    public string? IdentifyAtJoin(string endpoint)
    {
        try
        {
            return
                files.EndpointStore is { } path
                && DockerEndpointStore.Find(path, endpoint) is { Name: { } name, Interface.Mac: null }
                && NameSyntax.IsValid(name)
                ? ContainerIdentity.OfDocker(name)
                : null;
        }
        catch (Exception e) when (IsQueryFailure(e))
        {
            log.Info("failed to identify the container that joins a network: {Cause}", e.Message);
            return null;
        }
    }

    /// <summary>Returns the name of a starting container that matches the filter, or null.</summary>
    /// <remarks>The current call may be for another container that starts at the same time.</remarks>
    public async Task<string?> FindStarting(Func<string, bool> select)
    {
        if (!_startup.IsCompleted)
            return null;
        try
        {
            var stopped = await api.ListContainers("""{"status":["created","exited"]}""");
            var inspections = stopped
                .Where(c => c.Name is not null && select(c.Name))
                .ToDictionary(c => c.Name!, c => (Task)api.InspectContainer(c.Id));
            await Task.WhenAll(inspections.Values)
                .WaitAsync(ResponseTimeout)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return inspections.FirstOrDefault(i => !i.Value.IsCompleted).Key;
        }
        catch (Exception e) when (IsQueryFailure(e))
        {
            log.Info("failed to list the containers that are starting: {Cause}", e.Message);
            return null;
        }
    }

    /// <summary>Returns the container's <c>--hostname</c>, or null if it has none or that cannot be read.</summary>
    public string? FindHostName(StartingContainer container)
    {
        try
        {
            return NameSyntax.SelectHostName(files.ReadHostName(container.Id), container.Name, container.Id);
        }
        catch (Exception e) when (IsQueryFailure(e))
        {
            log.Info("failed to read the host name of container {Container}: {Cause}", container.Name, e.Message);
            return null;
        }
    }

    private static bool IsQueryFailure(Exception e) =>
        e
            is HttpRequestException
                or TaskCanceledException
                or JsonException
                or IOException
                or UnauthorizedAccessException;

    /// <summary>Until dockerd serves its API, only a restart policy can start a container.</summary>
    private async Task<(bool IsStartup, StartingContainer? Container)> FindAtStartup(
        string network,
        Func<DockerEndpoint, bool> fitsRequest,
        Func<StartingContainer, bool> fitsPorts
    )
    {
        var startup = _startup;
        if (startup.IsCompleted)
            return (false, null);
        if (files.ListAwaitingRestart(network, fitsRequest).Where(fitsPorts).Take(2).ToList() is not [var only])
            return (true, null);

        // If the API has just started, this call may come from a user's request that was queued along with the ping.
        await startup.WaitAsync(ResponseTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return (!startup.IsCompleted, only);
    }

    private async Task<StartingContainer?> FindByElimination(
        string networkId,
        Func<DockerEndpoint, bool> fitsRequest,
        Func<StartingContainer, bool> fitsPorts,
        Func<string, bool> isRelevant
    )
    {
        var started = Stopwatch.GetTimestamp();
        if (await api.InspectNetwork(networkId) is not { } network)
            return null;

        // dockerd refuses a second endpoint with the same name before it calls a plugin.
        var connected = (network.Containers ?? []).Values.Select(e => e.Name).ToHashSet();
        var candidates = (await api.ListContainers())
            .Where(c => c.Name is not null && !connected.Contains(c.Name) && MayConnect(c, network, fitsRequest))
            .Select(c => new StartingContainer(c.Id, c.Name!))
            .ToList();
        if (candidates.Count > 1)
            candidates.RemoveAll(c => !fitsPorts(c));
        if (candidates is [var only])
            return only;

        // Containers that start together would otherwise each wait for the timeout.
        if (!candidates.Exists(c => isRelevant(c.Name)) || candidates.Count(c => _blocked.ContainsKey(c.Id)) > 1)
            return null;
        return await FindLocked(candidates, ResponseTimeout + (4 * Stopwatch.GetElapsedTime(started)));
    }

    /// <summary>A running container can be connected to any network. Others join only their own.</summary>
    private static bool MayConnect(
        DockerContainerSummary container,
        DockerNetwork network,
        Func<DockerEndpoint, bool> fitsRequest
    ) =>
        container.State is not ("created" or "exited" or "restarting")
        || (container.NetworkSettings?.Networks ?? []).Any(n =>
            (n.Key == network.Name || network.Id!.StartsWith(n.Key, StringComparison.Ordinal))
            && (n.Value is null || fitsRequest(n.Value))
        );

    /// <summary>Inspects all candidates, and returns the last one once all others have responded.</summary>
    /// <param name="timeout">The longest wait for the next response.</param>
    private async Task<StartingContainer?> FindLocked(List<StartingContainer> candidates, TimeSpan timeout)
    {
        var remaining = candidates.ToDictionary(c => (Task)api.InspectContainer(c.Id));
        using var silence = new CancellationTokenSource(timeout);
        try
        {
            await foreach (var inspection in Task.WhenEach([.. remaining.Keys]).WithCancellation(silence.Token))
            {
                await inspection;
                remaining.Remove(inspection);
                if (remaining.Count == 1)
                    return remaining.Values.Single();
                silence.CancelAfter(timeout);
            }
        }
        catch (OperationCanceledException) when (silence.IsCancellationRequested)
        {
            log.Info(
                "cannot tell which container requests an address, because dockerd is busy with {Containers}",
                string.Join(", ", remaining.Values.Select(c => c.Name))
            );
        }
        finally
        {
            foreach (var (inspection, container) in remaining)
                _ = TrackBlocked(container.Id, inspection);
        }

        return null;
    }

    private async Task TrackBlocked(string id, Task inspection)
    {
        _blocked[id] = inspection;
        await inspection.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _blocked.TryRemove(KeyValuePair.Create(id, inspection));
    }

    /// <summary>A starting dockerd accepts the connection, but responds only after its containers' starts.</summary>
    private async Task WaitForApi()
    {
        Task ping;
        do
        {
            ping = api.GetVersion();
            await ping.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        } while (ping.IsCanceled); // A timeout.
    }
}

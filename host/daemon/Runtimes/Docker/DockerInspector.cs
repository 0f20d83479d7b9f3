using System.Collections.Concurrent;
using IpvlanActors.Api.Docker;
using IpvlanActors.Domain.Runtimes;
using IpvlanActors.Runtime.Runtimes;

namespace IpvlanActors.Daemon.Runtimes.Docker;

/// <summary>
/// Inspects containers for <see cref="DockerObserver"/>. It journals their endpoints' names, and publishes the other
/// facts as <see cref="DockerContainers"/>. Inspections may run concurrently.
/// </summary>
internal sealed class DockerInspector(
    DockerCommands commands,
    IContainerModels models,
    Latest<DockerContainers?> containers,
    DockerApi api
)
{
    /// <summary>Docker's DNS server knows no names in this network.</summary>
    private const string DefaultBridge = "bridge";

    /// <summary>The last inspection that was started for each container. Only its result is published.</summary>
    private readonly ConcurrentDictionary<string, object> _inspections = [];

    /// <summary>
    /// The other drivers' networks whose containers are followed, each with the success of its listing.
    /// </summary>
    private readonly ConcurrentDictionary<string, TaskCompletionSource<bool>> _followed = [];

    public IEnumerable<string> Known => containers.Current?.ById.Keys ?? [];

    /// <summary>Announces that containers will be inspected, so that their first DNS queries wait for it.</summary>
    public void Start()
    {
        _followed.Clear();
        containers.Update(known => known ?? DockerContainers.None);
    }

    /// <summary>Withdraws that announcement, unless there are containers that may still be running.</summary>
    public void Stop() => containers.Update(known => known is { ById.IsEmpty: false } ? known : null);

    public bool IsKnown(string container) =>
        _inspections.ContainsKey(container) || containers.Current?.ById.ContainsKey(container) == true;

    public bool IsFollowed(string network) => _followed.ContainsKey(network);

    /// <summary>Marks the holder of a service address as stopping, until its next inspection.</summary>
    /// <returns>Whether the signal is one that stops such a container.</returns>
    public bool OnSignal(string id, int signal)
    {
        if (
            containers.Current?.ById.GetValueOrDefault(id) is not { } container
            || (signal != container.StopSignal && signal != ContainerFacts.KillSignal)
            || !container.Endpoints.Any(e => models.View.Current.Endpoints.GetValueOrDefault(e)?.Held is not null)
        )
        {
            return false;
        }

        containers.Update(known =>
            known?.ById.GetValueOrDefault(id) is { } current
                ? known.With(id, current with { IsStopping = true })
                : known
        );
        return true;
    }

    public void Forget(string network) => _followed.TryRemove(network, out _);

    /// <summary>
    /// Catches up on the containers that connected or were renamed while no events were received, and on the names and
    /// labels that the journal lacks.
    /// </summary>
    public async Task InspectEndpointsOf(string network)
    {
        foreach (var (container, (_, endpoint)) in (await api.InspectNetwork(network))?.Containers ?? [])
        {
            if (FindEndpoint(endpoint) is not null)
                await Inspect(container);
        }
    }

    /// <param name="followsNetworks">False for the members of a network that is being listed.</param>
    public async Task Inspect(string id, bool followsNetworks = true)
    {
        var inspection = _inspections[id] = new();
        var container = await api.InspectContainer(id);
        var networks = (container?.NetworkSettings.Networks ?? [])
            .Where(n => n.Value is { EndpointID.Length: > 0 } && n.Key != DefaultBridge)
            .Select(n => (Name: n.Key, Settings: n.Value, Endpoint: FindEndpoint(n.Value.EndpointID!)))
            .ToList();
        followsNetworks &= networks.Exists(n => n.Endpoint is not null);
        foreach (var network in networks.Where(n => followsNetworks && n.Endpoint is null))
            await Follow(network.Settings.NetworkID ?? network.Name);

        // The health comes first, so that a container that is starting never counts as ready under its aliases.
        if (_inspections.TryRemove(KeyValuePair.Create(id, inspection)))
        {
            var connections = networks.Select(n => new NetworkMembership(
                n.Settings.NetworkID ?? n.Name,
                n.Endpoint?.Endpoint,
                [container!.Name.TrimStart('/'), container.Config?.Hostname ?? "", .. n.Settings.Aliases ?? []]
            ));
            var running =
                networks.Count == 0
                    ? null
                    : new RunningContainer(GetHealth(container!), [.. connections])
                    {
                        StopSignal = ContainerFacts.GetStopSignal(container!),
                        LacksIpv6 =
                            container!.HostConfig?.Sysctls?.GetValueOrDefault("net.ipv6.conf.all.disable_ipv6") == "1",
                        IsPaused = container!.State?.Status == DirectoryEntry.Paused,
                    };
            containers.Update(known => known?.With(id, running));
            foreach (var endpoint in running?.Endpoints ?? [])
                models.Discovery.Set(endpoint, ContainerFacts.Discover(container!), models.View.Current);
        }

        foreach (var (network, settings, endpoint) in networks)
        {
            if (endpoint is null)
                continue;
            var needed = NeededLabels.Of(models.Catalogue.Current);
            var labels = await ContainerFacts.SelectLabels(api, container!, needed, endpoint.Names.Labels);
            var names = GetNames(container!, network, settings) with { Labels = labels };
            if (names != endpoint.Names)
                await commands.Send(new NameEndpointCommand(endpoint.Endpoint, names));
        }
    }

    /// <summary>Returns the names without the labels.</summary>
    internal static EndpointNames GetNames(DockerContainer container, string network, DockerEndpoint settings)
    {
        var (name, id) = (container.Name.TrimStart('/'), string.Concat(container.Id.Take(EndpointNames.ShortIdLength)));
        var labels = container.Config?.Labels ?? [];

        // A one-off container has its service's labels, and so does any container of an image that Compose has built.
        // Compose gives the service's name as an alias only to the containers that are to get its traffic.
        var service = labels.GetValueOrDefault("com.docker.compose.service", "");
        var isService = container.NetworkSettings.Networks?.Values.Any(n => n?.Aliases?.Contains(service) == true);
        var isInProject = isService == true || labels.GetValueOrDefault("com.docker.compose.oneoff") == "True";
        return new()
        {
            Runtime = EndpointNames.Docker,
            Container = NameSyntax.KeepIfValid(name),
            ContainerId = NameSyntax.KeepIfValid(id),
            Network = NameSyntax.KeepIfValid(network),
            Aliases =
            [
                .. NameSyntax.SelectAliases([.. settings.Aliases ?? [], container.Config?.Hostname ?? ""], name, id),
            ],
            HostName = NameSyntax.SelectHostName(container.Config?.Hostname, name, id),
            Service = isService == true ? NameSyntax.KeepIfValid(service) : "",
            Project = isInProject ? NameSyntax.KeepIfValid(labels.GetValueOrDefault("com.docker.compose.project")) : "",
        };
    }

    internal static string GetHealth(DockerContainer container) =>
        container.State?.Health?.Status is { } status and not "none" ? status : "";

    /// <summary>Waits until the network's present containers are known. Events report the later ones.</summary>
    private async Task Follow(string network)
    {
        var listing = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        while (_followed.GetOrAdd(network, listing) is var other && other != listing)
        {
            if (await other.Task)
                return;
        }

        try
        {
            var members = (await api.InspectNetwork(network))?.Containers?.Keys.AsEnumerable() ?? [];
            foreach (var member in members.Where(member => !IsKnown(member)))
                await Inspect(member, followsNetworks: false);
            listing.SetResult(true);
        }
        catch
        {
            _followed.TryRemove(KeyValuePair.Create(network, listing));
            listing.SetResult(false);
            throw;
        }
    }

    private EndpointState? FindEndpoint(string dockerId) =>
        models.View.Current.Endpoints.GetValueOrDefault(NetworkDriver.ToEndpointId(dockerId));
}

using IpvlanActors.Api.Docker;
using IpvlanActors.Daemon.Runtimes.Docker;
using IpvlanActors.Domain.ServiceAddresses;
using IpvlanActors.Runtime.Discovery;
using IpvlanActors.Runtime.Runtimes;

namespace IpvlanActors.Daemon.Runtimes.Podman;

/// <summary>
/// Reads the Compose project, service and health of Podman's containers, and the names of adopted ones. Podman passes
/// none of them to its plugin, so they come from the Docker API of Podman's socket, which Compose also needs. It
/// also finds the labelled containers that discovery cannot list, because they use the network of another.
/// </summary>
internal sealed class PodmanObserver(DockerCommands commands, NodeContext node, string socket)
{
    public const string DefaultSocket = "/run/podman/podman.sock";

    /// <summary>Limits the wake-ups on a busy host.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    /// <summary>Health is polled, because a subscription would keep Podman's service running on every host.</summary>
    private static readonly TimeSpan HealthInterval = TimeSpan.FromSeconds(3);

    private readonly HashSet<EndpointId> _inspectedAdoptions = [];
    private HostView _inspected = HostView.Empty;

    /// <summary>The view of the last inspection that succeeded or found no service.</summary>
    private volatile HostView _attempted = HostView.Empty;
    private volatile ImmutableHashSet<EndpointId> _withServers = [];
    private Task _healthDue = Task.CompletedTask;

    /// <summary>The first change since the last inspection began.</summary>
    private Task _change = Task.CompletedTask;

    /// <summary>The network mode of each labelled container. It never changes, and Podman's list omits it.</summary>
    private Dictionary<string, string> _modes = [];

    private ReadModels Models => node.ReadModels;

    private Latest<SortedMap<EndpointId, string>> Health => node.Writers.PodmanHealth;

    public void Start(JobRunner jobs)
    {
        var maxDelay = TimeSpan.FromMinutes(10);
        jobs.Start(
            new("inspecting Podman's containers", Run)
            {
                Interval = Pause,
                MaxRetryDelay = maxDelay,
                RetryTrigger = () => _change,
            }
        );
        jobs.Start(
            new("finding Podman's sidecars", stop => FindSidecars().WaitAsync(stop))
            {
                WaitUntilNeeded = stop => NetworkWorker.WaitForNetwork(Models, n => n.HasDiscovery, stop),
                Interval = TimeSpan.FromSeconds(15),
                MaxRetryDelay = maxDelay,
            }
        );
    }

    /// <summary>Podman calls no plugin for them, so it is polled while discovery lists one of its networks.</summary>
    /// <exception cref="HttpRequestException">Podman's service failed.</exception>
    public async Task FindSidecars()
    {
        var (found, modes) = (new List<Sidecar?>(), new Dictionary<string, string>());
        var endpoints = Models.View.Current.Endpoints.Values.Where(IsOfPodman);
        if (File.Exists(socket) && endpoints.Any(e => Models.DiscoveryNetworks.Current.Contains(e.Network)))
        {
            using var api = new DockerApi(socket);
            foreach (var container in await ContainerFacts.ListLabelled(api))
            {
                var id = container.Id;
                modes[id] = _modes.GetValueOrDefault(id)
                    ?? (await api.InspectContainer(id))?.HostConfig.NetworkMode
                    ?? "";
                found.Add(ContainerFacts.ToSidecar(container, modes[id]));
            }

            _modes = modes;
        }

        if (!found.OfType<Sidecar>().SequenceEqual(Models.Discovery.PodmanSidecars.Current))
            Models.Discovery.PodmanSidecars.Current = [.. found.OfType<Sidecar>()];
    }

    /// <summary>
    /// Returns whether the endpoint's Compose project, if it has one, is still to be read. After a refused connection
    /// it is not, because a stopped service leaves its socket behind.
    /// </summary>
    public bool IsPending(EndpointId id) =>
        Models.View.Current.Endpoints.GetValueOrDefault(id) is { Names.Project: "" } endpoint
        && IsOfPodman(endpoint)
        && _attempted.Endpoints.GetValueOrDefault(id) is not { IsJoined: true }
        && File.Exists(socket);

    /// <summary>Returns whether the endpoint's container is known to have <c>--dns</c>.</summary>
    public bool HasOwnServers(EndpointId id) => _withServers.Contains(id);

    /// <exception cref="HttpRequestException">Podman's service failed.</exception>
    public async Task Inspect(bool includesHealth)
    {
        var view = Models.View.Current;
        if (!File.Exists(socket))
        {
            _attempted = view;
            SetHealth(SortedMap<EndpointId, string>.Empty);
            return;
        }

        using var api = new DockerApi(socket);
        IEnumerable<EndpointId> due = view.Endpoints.ChangedSince(_inspected.Endpoints);
        foreach (var network in view.Networks.ChangedSince(_inspected.Networks))
        {
            if (
                !GetServices(view, network).SequenceEqual(GetServices(_inspected, network))
                || HasDiscovery(view, network) != HasDiscovery(_inspected, network)
            )
            {
                due = due.Union(view.GetEndpoints(network).Select(e => e.Endpoint));
            }
        }

        try
        {
            foreach (var id in includesHealth ? due.Union(Health.Current.Keys) : due)
                await Inspect(api, id, view);
        }
        catch (HttpRequestException e) when (e.HttpRequestError == HttpRequestError.ConnectionError)
        {
            _attempted = view;
            throw;
        }

        _attempted = _inspected = view;
        var adopted = Models.Adopted.GetIncomplete(view).Where(e => e is { IsHandedOver: false, Names.IsEmpty: true });
        foreach (var endpoint in adopted.Where(e => !_inspectedAdoptions.Contains(e.Endpoint)))
        {
            if (await FindNames(api, endpoint) is { } names)
                await commands.Send(new NameEndpointCommand(endpoint.Endpoint, names));
            _inspectedAdoptions.Add(endpoint.Endpoint);
        }
    }

    private static bool IsOfPodman(EndpointState endpoint) =>
        endpoint is { IsJoined: true, Names: { Runtime: EndpointNames.Podman, ContainerId.Length: > 0 } };

    private static ImmutableArray<ServiceAddress> GetServices(HostView view, NetworkId network) =>
        ServiceAddressOption.GetAll(view.Networks.GetValueOrDefault(network)?.Spec);

    private static bool HasDiscovery(HostView view, NetworkId network) =>
        view.Networks.GetValueOrDefault(network)?.Spec is { HasDiscovery: true };

    /// <summary>
    /// Adds the Compose project and service, and the labels that select members of a service address. Other labels are
    /// left out, because rules would start to match them some time after each start.
    /// </summary>
    private static async Task<EndpointNames> Complete(
        DockerApi api,
        EndpointState endpoint,
        DockerContainer container,
        HostView view
    )
    {
        var found = DockerInspector.GetNames(container, "", new());
        var needed = GetServices(view, endpoint.Network).Select(s => s.Member).ToHashSet();
        var selected = await ContainerFacts.SelectLabels(api, container, needed, endpoint.Names.Labels);
        var names = endpoint.Names with { Labels = [.. endpoint.Names.Labels.Union(selected)] };
        return names.Project.Length == 0 && found.Project.Length > 0
            ? names with
            {
                Project = found.Project,
                Service = found.Service,
            }
            : names;
    }

    private async Task Run(CancellationToken stop)
    {
        _change = Task.WhenAny(Models.View.NextChange, Models.Adopted.NextChange);
        var includesHealth = _healthDue.IsCompleted;
        await Inspect(includesHealth).WaitAsync(stop);
        if (includesHealth && Health.Current.Count > 0)
            _healthDue = Task.Delay(HealthInterval, stop);
        await (Health.Current.Count > 0 ? Task.WhenAny(_change, _healthDue) : _change).WaitAsync(stop);
    }

    private async Task Inspect(DockerApi api, EndpointId id, HostView view)
    {
        if (
            view.Endpoints.GetValueOrDefault(id) is not { } endpoint
            || !IsOfPodman(endpoint)
            || await api.InspectContainer(endpoint.Names.ContainerId) is not { } container
        )
        {
            SetHealth(id, null);
            _withServers = _withServers.Remove(id);
            return;
        }

        if (container.HostConfig?.Dns is [_, ..])
            _withServers = _withServers.Add(id);
        var discovered = ContainerFacts.Discover(container);
        Models.Discovery.Set(id, discovered, Models.View.Current);
        var (names, result) = (await Complete(api, endpoint, container, view), DockerInspector.GetHealth(container));
        // A listed container or a member is polled even without a health check, so that a pause is noticed.
        var isListed = discovered is not null && HasDiscovery(view, endpoint.Network);
        var services = GetServices(view, endpoint.Network);
        if (isListed || services.Any(s => ServiceRole.IsMember(endpoint with { Names = names }, s)))
            SetHealth(id, container.State?.Status == DirectoryEntry.Paused ? DirectoryEntry.Paused : result);
        else
            SetHealth(id, result.Length > 0 ? result : null);
        if (names != endpoint.Names)
            await commands.Send(new NameEndpointCommand(id, names));
    }

    /// <param name="result">The health, or null if the container need not be polled.</param>
    private void SetHealth(EndpointId id, string? result)
    {
        if (result != Health.Current.GetValueOrDefault(id))
            SetHealth(result is null ? Health.Current.Remove(id) : Health.Current.SetItem(id, result));
    }

    private void SetHealth(SortedMap<EndpointId, string> results)
    {
        if (results.Count > 0 || Health.Current.Count > 0)
            Health.Current = results;
    }

    /// <summary>Identifies an adopted container by the namespace and address that Podman records.</summary>
    private static async Task<EndpointNames?> FindNames(DockerApi api, EndpointState endpoint)
    {
        var addresses = endpoint.Addresses.Select(a => a.Address.ToString()).ToList();
        foreach (var summary in await api.ListContainers("""{"status":["running"]}"""))
        {
            foreach (var (network, settings) in summary.NetworkSettings?.Networks ?? [])
            {
                if (
                    settings.Addresses.All.Intersect(addresses).Any()
                    && await api.InspectContainer(summary.Id) is { } container
                    && container.NetworkSettings.SandboxKey == endpoint.Sandbox!.Path
                    && container.NetworkSettings.Networks?.GetValueOrDefault(network) is { } inspected
                )
                {
                    var names = DockerInspector.GetNames(container, network, inspected);
                    return names with { Runtime = EndpointNames.Podman };
                }
            }
        }

        return null;
    }
}

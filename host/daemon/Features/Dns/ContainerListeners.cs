using System.Diagnostics;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Netlink.Namespaces;
using IpvlanActors.Netlink.Serving;
using IpvlanActors.Runtime.Dns;
using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Daemon.Features.Dns;

/// <summary>
/// Keeps one <see cref="ContainerResolver"/> in each network namespace that has an endpoint in a network with
/// <c>dns=on</c> or a policy. Its methods block, and must be called from one thread.
/// </summary>
internal sealed class ContainerListeners(DnsServer server) : IDisposable
{
    /// <summary>
    /// Before version 28, Docker creates the namespace after the join. It then takes at least 18 ms to move the link,
    /// before the container starts.
    /// </summary>
    private static readonly TimeSpan CreationPollInterval = TimeSpan.FromMilliseconds(5);

    private static readonly TimeSpan CreationTimeout = TimeSpan.FromSeconds(30);

    /// <summary>The interval for retrying failures and for detecting deleted namespaces.</summary>
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan RenewInterval = TimeSpan.FromSeconds(1);

    private readonly NamespaceListeners _namespaces = new();
    private readonly Dictionary<EndpointId, Client> _clients = [];
    private readonly HashSet<Client> _pending = [];
    private readonly Dictionary<ulong, Container> _containersByInode = [];
    private readonly HashSet<Container> _degraded = [];
    private HostView _view = HostView.Empty;
    private long _lastCheck = Stopwatch.GetTimestamp();
    private long _lastRenewal = Stopwatch.GetTimestamp();

    /// <summary>Whether the UDP thread has run since the last renewal.</summary>
    private volatile bool _isServing = true;

    /// <summary>Describes each endpoint that has no listener.</summary>
    public IEnumerable<string> Failures =>
        _pending
            .Where(c => c is { Error: not null, HasDns: true })
            .Select(c => $"{c.Endpoint.Name} ({c.Error})")
            .Concat(Describe(resolver => resolver.ListenError));

    /// <summary>Describes each endpoint whose queries are not captured.</summary>
    public IEnumerable<string> CaptureFailures => Describe(resolver => resolver.CaptureError);

    /// <summary>Describes each closed endpoint that resolves external names without a rule.</summary>
    public List<string> Unenforced { get; } = [];

    /// <summary>Opens and closes listeners to match the view.</summary>
    /// <returns>The time after which to call this again if the view has not changed.</returns>
    public TimeSpan Update(HostView view)
    {
        var previous = _view;
        _view = view;
        var toggled = view
            .Networks.ChangedSince(previous.Networks)
            .Where(n => GetOptions(view, n) != GetOptions(previous, n));
        var affected = toggled.SelectMany(view.GetEndpoints).Select(e => e.Endpoint);
        foreach (var endpoint in view.Endpoints.ChangedSince(previous.Endpoints).Concat(affected))
            Update(endpoint);

        var isCheckDue = Stopwatch.GetElapsedTime(_lastCheck) >= CheckInterval;
        if (isCheckDue)
        {
            _lastCheck = Stopwatch.GetTimestamp();
            CloseDeletedNamespaces();
            if (_containersByInode.Values.Any(c => c.Resolver.MayUseHostResolver))
                ReadHostResolver();
            foreach (var container in _degraded.ToList())
                Open(container);
        }

        foreach (var client in _pending.Where(c => isCheckDue || c.IsStarting).ToList())
            Open(client);
        UpdateBlocks();
        var untilRenewal = RenewIfDue();
        return _pending.Any(c => c.IsStarting) ? CreationPollInterval
            : _clients.Count > 0 ? untilRenewal
            : Timeout.InfiniteTimeSpan;
    }

    public void Dispose()
    {
        foreach (var container in _containersByInode.Values)
            container.Resolver.Dispose();
        _namespaces.Dispose();
    }

    private static (bool HasDns, string Policy) GetOptions(HostView view, NetworkId network) =>
        view.Networks.GetValueOrDefault(network)?.Spec is { } spec
            ? (spec.HasDns, PolicyOption.GetValue(spec))
            : default;

    private void UpdateBlocks()
    {
        Unenforced.Clear();
        foreach (var container in _containersByInode.Values.Where(c => c.Resolver.IsDocker))
        {
            if (container.Resolver.Gate.UpdateBlock(container.Resolver.CaptureError) is { } reason)
            {
                var id = container.Clients[0].Endpoint.Endpoint;
                var endpoint = _view.Endpoints[id];
                Unenforced.Add($"{endpoint.Names.GetDisplayName(endpoint.Name)} ({reason})");
            }

            RenewIfDue();
        }
    }

    private IEnumerable<string> Describe(Func<ContainerResolver, string?> getError) =>
        from container in _degraded
        let error = getError(container.Resolver)
        where error is not null
        from client in container.Clients
        where client.HasDns
        select $"{client.Endpoint.Name} ({error})";

    /// <summary>
    /// Renews every capture, unless the UDP thread hangs. Loops over containers call this at each step, because they
    /// can take longer than a capture lasts.
    /// </summary>
    /// <returns>The time until the next renewal.</returns>
    private TimeSpan RenewIfDue()
    {
        var remaining = RenewInterval - Stopwatch.GetElapsedTime(_lastRenewal);
        if (remaining > TimeSpan.Zero)
            return remaining + TimeSpan.FromMilliseconds(1); // A wait is rounded down to whole milliseconds.
        _lastRenewal = Stopwatch.GetTimestamp();
        if (!_isServing)
            return RenewInterval;
        _isServing = false;
        server.Datagrams.Post(() => _isServing = true);
        foreach (var container in _containersByInode.Values)
        {
            container.Resolver.Renew();
            if (container.Resolver.CaptureError is not null)
                _degraded.Add(container);
        }

        return RenewInterval;
    }

    private void Update(EndpointId id)
    {
        var endpoint = _view.Endpoints.GetValueOrDefault(id);
        var isWanted =
            endpoint is { IsJoined: true, Sandbox.IsHost: false }
            && endpoint.Sandbox.BootId == _view.Host.BootId
            && DnsProgress.NeedsListener(
                _view.Networks.GetValueOrDefault(endpoint.Network)?.Spec,
                endpoint.IsHandedOver
            );
        var hasDns = isWanted && GetOptions(_view, endpoint!.Network).HasDns;
        if (_clients.TryGetValue(id, out var existing))
        {
            if (
                isWanted
                && (existing.Endpoint.Sandbox, existing.Endpoint.Joined, existing.HasDns)
                    == (endpoint!.Sandbox, endpoint.Joined, hasDns)
            )
            {
                return;
            }
            Remove(existing);
        }

        if (isWanted)
            _pending.Add(_clients[id] = new(endpoint!, hasDns, GetSortName(endpoint!)));
    }

    private void Open(Client client)
    {
        try
        {
            if (NamespaceListeners.Locate(client.Endpoint.Sandbox!) is not { } sandbox)
            {
                // Only Docker's namespaces can appear later. For the others, the reconciler ends the endpoint.
                if (!client.Endpoint.IsHandedOver)
                    Remove(client);
                else if (!client.IsStarting)
                    client.Error = $"{client.Endpoint.Sandbox!.Path} does not exist or is not visible to ipvland";
                return;
            }

            if (!_containersByInode.TryGetValue(sandbox.Inode, out var container))
            {
                var isDocker = client.Endpoint.IsHandedOver;
                container = new(sandbox, new(server, _namespaces.Open(sandbox), sandbox.Inode, isDocker));
                _containersByInode.Add(sandbox.Inode, container);
            }

            _pending.Remove(client);
            client.Container = container;
            client.UsesHostResolver =
                client is { HasDns: true, Endpoint.Names.Runtime: EndpointNames.Podman }
                && !MayLackRoute(client.Endpoint);
            SetClients(container, container.Clients.Add(client));
            container.Resolver.MayLackRoute |= client.HasDns && MayLackRoute(client.Endpoint);
            Open(container);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            client.Error = e.Message;
        }
    }

    private void Open(Container container)
    {
        container.Resolver.Open();
        if (container.Resolver.CaptureError is null)
            _degraded.Remove(container);
        else
            _degraded.Add(container);
        RenewIfDue();
    }

    private void ReadHostResolver() => server.HostResolver = HostResolver.Find(path => ContainerFiles.Read("/", path));

    private void SetClients(Container container, ImmutableArray<Client> clients)
    {
        container.SetClients(clients);
        container.Resolver.MayUseHostResolver = clients.Any(c => c.UsesHostResolver);
        if (container.Resolver.MayUseHostResolver)
            ReadHostResolver();
    }

    /// <summary>Returns whether the endpoint gives its container no IPv4 default route.</summary>
    private bool MayLackRoute(EndpointState endpoint) =>
        _view.Networks[endpoint.Network].Spec is not { IsIsolated: false, Internal: false } network
        || !(endpoint.Spec.BringsDefault ?? network.WantsDefaultRoute)
        || endpoint.Spec.HasOnlyGivenRoutes
        || !endpoint.Addresses.Any(a => a.Address.IsV4);

    private void Remove(Client client)
    {
        _clients.Remove(client.Endpoint.Endpoint);
        _pending.Remove(client);
        if (client.Container is not { } container)
            return;
        SetClients(container, container.Clients.Remove(client));
        if (!container.Clients.IsEmpty)
            return;
        _containersByInode.Remove(container.Sandbox.Inode);
        _degraded.Remove(container);
        container.Resolver.Dispose();
        RenewIfDue();
    }

    /// <summary>Releases namespaces that were deleted without a leave, which only a listener keeps alive.</summary>
    private void CloseDeletedNamespaces()
    {
        foreach (var container in _containersByInode.Values.ToList())
        {
            RenewIfDue();
            try
            {
                if (NamespaceListeners.Locate(container.Sandbox) is { } current)
                {
                    container.Sandbox = current;
                    continue;
                }
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                continue; // The namespace may still exist. The next check tries again.
            }

            foreach (var client in container.Clients)
                Remove(client);
            server.Events?.Publish(new NamespaceDeleted());
        }
    }

    /// <summary>
    /// Docker and Podman connect a container's networks in a random order, so those are ordered by name, as in Docker.
    /// </summary>
    private string GetSortName(EndpointState endpoint) =>
        !endpoint.IsHandedOver && endpoint.Names.Runtime != EndpointNames.Podman ? ""
        : endpoint.Names.Network is { Length: > 0 } name ? name
        : server.Models.DockerNetworkNames.Current.GetValueOrDefault(endpoint.Network)
            ?? _view.Networks[endpoint.Network].Spec!.Name;

    /// <summary>An endpoint that needs a listener.</summary>
    /// <param name="hasDns">False if the listener only enforces the network's policy.</param>
    private sealed class Client(EndpointState endpoint, bool hasDns, string sortName)
    {
        private readonly long _created = Stopwatch.GetTimestamp();

        public EndpointState Endpoint => endpoint;

        public bool HasDns => hasDns;

        public string SortName => sortName;

        /// <summary>The container that serves this endpoint, or null until its listener is open.</summary>
        public Container? Container { get; set; }

        public string? Error { get; set; }

        /// <inheritdoc cref="ContainerResolver.MayUseHostResolver"/>
        public bool UsesHostResolver { get; set; }

        public bool IsStarting => Error is null && Stopwatch.GetElapsedTime(_created) < CreationTimeout;
    }

    private sealed class Container(Sandbox sandbox, ContainerResolver resolver)
    {
        public Sandbox Sandbox { get; set; } = sandbox;

        public ContainerResolver Resolver => resolver;

        public ImmutableArray<Client> Clients { get; private set; } = [];

        public void SetClients(ImmutableArray<Client> clients)
        {
            Clients = clients;
            var endpoints = clients
                .Where(c => c.HasDns)
                .OrderBy(c => c.SortName, StringComparer.Ordinal)
                .ThenBy(c => c.Endpoint.Joined)
                .Select(c => c.Endpoint)
                .ToList();
            resolver.Scope = DnsScope.ForContainer(endpoints.Select(e => e.Network).Distinct()) with
            {
                Endpoints = [.. endpoints.Select(e => e.Endpoint)],
            };
            resolver.Gate.Endpoints = [.. clients.Select(c => c.Endpoint.Endpoint)];
        }
    }
}

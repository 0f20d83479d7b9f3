using System.Diagnostics;
using System.Net.Sockets;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Netlink.Serving;

namespace IpvlanActors.Daemon.Services.Dns;

/// <summary>
/// Keeps one DNS listener in each network namespace that has an endpoint in a network with <c>dns=on</c>. Its methods
/// block, and must be called from one thread.
/// </summary>
internal sealed class ContainerListeners(DnsServer server) : IDisposable
{
    /// <summary>Avoids Docker's 127.0.0.11, and systemd-resolved's 127.0.0.53 and 127.0.0.54.</summary>
    public static readonly Ip Address = Ip.Parse("127.0.0.153");

    private const int Port = 53;

    /// <summary>The managed Docker plugin sees the host's /run here.</summary>
    private const string PluginRunDirectory = "/host/run/";

    /// <summary>
    /// Before version 28, Docker creates the namespace after the join. It then takes at least 18 ms to move the link,
    /// before the container starts.
    /// </summary>
    private static readonly TimeSpan CreationPollInterval = TimeSpan.FromMilliseconds(5);

    private static readonly TimeSpan CreationTimeout = TimeSpan.FromSeconds(30);

    /// <summary>The interval for retrying failures and for detecting deleted namespaces.</summary>
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(2);

    private readonly NamespaceListeners _namespaces = new();
    private readonly Dictionary<EndpointId, Client> _clients = [];
    private readonly HashSet<Client> _pending = [];
    private readonly Dictionary<ulong, Container> _containersByInode = [];
    private HostView _view = HostView.Empty;
    private long _lastCheck = Stopwatch.GetTimestamp();

    /// <summary>Describes each endpoint whose listener could not be opened.</summary>
    public IEnumerable<string> Failures =>
        _pending.Where(c => c.Error is not null).Select(c => $"{c.Endpoint.Name} ({c.Error})");

    /// <summary>Opens and closes listeners to match the view.</summary>
    /// <returns>The time after which to call this again if the view has not changed.</returns>
    public TimeSpan Update(HostView view)
    {
        var previous = _view;
        _view = view;
        var toggled = view.Networks.ChangedSince(previous.Networks).Where(n => HasDns(view, n) != HasDns(previous, n));
        var affected = toggled.SelectMany(view.GetEndpoints).Select(e => e.Endpoint);
        foreach (var endpoint in view.Endpoints.ChangedSince(previous.Endpoints).Concat(affected))
            Update(endpoint);

        var isCheckDue = Stopwatch.GetElapsedTime(_lastCheck) >= CheckInterval;
        if (isCheckDue)
        {
            _lastCheck = Stopwatch.GetTimestamp();
            CloseDeletedNamespaces();
        }

        foreach (var client in _pending.Where(c => isCheckDue || c.IsStarting).ToList())
            Open(client);
        return _pending.Any(c => c.IsStarting) ? CreationPollInterval
            : _clients.Count > 0 ? CheckInterval
            : Timeout.InfiniteTimeSpan;
    }

    public void Dispose()
    {
        foreach (var container in _containersByInode.Values)
            container.Listener.Dispose();
        _namespaces.Dispose();
    }

    private static bool HasDns(HostView view, NetworkId network) =>
        view.Networks.GetValueOrDefault(network)?.Spec is { HasDns: true };

    private void Update(EndpointId id)
    {
        var endpoint = _view.Endpoints.GetValueOrDefault(id);
        var isWanted =
            endpoint is { IsJoined: true, Sandbox.IsHost: false }
            && endpoint.Sandbox.BootId == _view.Host.BootId
            && HasDns(_view, endpoint.Network);
        if (_clients.TryGetValue(id, out var existing))
        {
            if (
                isWanted
                && (existing.Endpoint.Sandbox, existing.Endpoint.Joined) == (endpoint!.Sandbox, endpoint.Joined)
            )
            {
                return;
            }
            Remove(existing);
        }

        if (isWanted)
            _pending.Add(_clients[id] = new(endpoint!));
    }

    private void Open(Client client)
    {
        try
        {
            if (Locate(client.Endpoint.Sandbox!) is not { } sandbox)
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
                var scope = DnsScope.ForContainer([client.Endpoint.Network]);
                container = new(sandbox, new(server, _namespaces.CreateSockets(sandbox), Port, scope));
                _containersByInode.Add(sandbox.Inode, container);
            }

            _pending.Remove(client);
            client.Container = container;
            container.SetClients(container.Clients.Add(client));
        }
        catch (Exception e) when (e is IOException or SocketException or UnauthorizedAccessException)
        {
            client.Error = e.Message;
        }
    }

    /// <summary>Finds a namespace, also from inside the managed Docker plugin. Returns null if it is missing.</summary>
    public static Sandbox? Locate(Sandbox sandbox) =>
        NamespaceListeners.Locate(sandbox)
        ?? (
            sandbox.Inode == 0 && sandbox.Path.Split("/run/", 2) is ["" or "/var", var path]
                ? NamespaceListeners.Locate(sandbox with { Path = PluginRunDirectory + path })
                : null
        );

    private void Remove(Client client)
    {
        _clients.Remove(client.Endpoint.Endpoint);
        _pending.Remove(client);
        if (client.Container is not { } container)
            return;
        container.SetClients(container.Clients.Remove(client));
        if (!container.Clients.IsEmpty)
            return;
        _containersByInode.Remove(container.Sandbox.Inode);
        container.Listener.Dispose();
    }

    /// <summary>Releases namespaces that were deleted without a leave, which only a listener keeps alive.</summary>
    private void CloseDeletedNamespaces()
    {
        foreach (var container in _containersByInode.Values.ToList())
        {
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
        }
    }

    /// <summary>An endpoint that needs a listener.</summary>
    private sealed class Client(EndpointState endpoint)
    {
        private readonly long _created = Stopwatch.GetTimestamp();

        public EndpointState Endpoint => endpoint;

        /// <summary>The container that serves this endpoint, or null until its listener is open.</summary>
        public Container? Container { get; set; }

        public string? Error { get; set; }

        public bool IsStarting => Error is null && Stopwatch.GetElapsedTime(_created) < CreationTimeout;
    }

    private sealed class Container(Sandbox sandbox, DnsListener listener)
    {
        public Sandbox Sandbox { get; set; } = sandbox;

        public DnsListener Listener => listener;

        public ImmutableArray<Client> Clients { get; private set; } = [];

        public void SetClients(ImmutableArray<Client> clients)
        {
            Clients = clients;
            var networks = clients.OrderBy(c => c.Endpoint.Joined).Select(c => c.Endpoint.Network);
            listener.Scope = DnsScope.ForContainer(networks.Distinct());
        }
    }
}

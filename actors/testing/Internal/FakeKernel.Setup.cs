using IpvlanActors.Domain.Kernel;

namespace IpvlanActors.Testing.Internal;

/// <summary>Simulates external changes to the host's links, addresses, routes and containers.</summary>
public sealed partial class FakeKernel
{
    /// <summary>
    /// Adds a host link that is up and running, e.g. <c>AddLink("eth0", "10.0.0.1/24", "2001:db8::1/64")</c>.
    /// </summary>
    /// <returns>The link's index.</returns>
    public int AddLink(string name, params string[] addresses) =>
        ApplyExternalChange(() =>
        {
            var link = new FakeLink(_nextIndex, name) { Up = true, Mac = $"02:00:00:00:00:{_nextIndex++:x2}" };
            link.Addresses.AddRange(addresses.Select(InterfaceAddress.Parse));
            _links.Add(link);
            Change(KernelChanges.Links | (addresses.Length > 0 ? KernelChanges.Addresses : 0));
            return link.Index;
        });

    /// <summary>Removes a link along with its VLANs, its routes and its slaves in every sandbox.</summary>
    public void RemoveLink(string name) => ApplyExternalChange(() => Destroy(GetLink(name)));

    /// <summary>
    /// Sets a link up or down. Going down removes IPv4 routes silently, and IPv6 routes and addresses with a
    /// notification. They are not restored when the link comes up.
    /// </summary>
    public void SetLink(string name, bool up) => ApplyExternalChange(() => SetUp(GetLink(name), up));

    /// <summary>Sets the carrier state. Routes are unaffected.</summary>
    public void SetCarrier(string name, bool running) =>
        ApplyExternalChange(() =>
        {
            GetLink(name).Running = running;
            Change(KernelChanges.Links);
        });

    public void SetMtu(string name, int mtu) =>
        ApplyExternalChange(() =>
        {
            SetMtu(GetLink(name), mtu);
            Change(KernelChanges.Links);
        });

    public void RenameLink(string name, string newName) =>
        ApplyExternalChange(() =>
        {
            var link = GetLink(name);
            var (from, to) = (link.Name, LinkName.Parse(newName));
            link.Name = to;
            for (var i = 0; i < _routes.Count; i++)
                _routes[i] = _routes[i].Device == from ? _routes[i] with { Device = to } : _routes[i];
            Change(KernelChanges.Links);
        });

    public void AddAddress(string link, string address) =>
        ApplyExternalChange(() =>
        {
            GetLink(link).Addresses.Add(InterfaceAddress.Parse(address));
            Change(KernelChanges.Addresses);
        });

    /// <summary>Removes an address and silently drops the routes whose next hop is no longer on-link.</summary>
    public void RemoveAddress(string link, string address) =>
        ApplyExternalChange(() =>
        {
            var on = GetLink(link);
            on.Addresses.Remove(InterfaceAddress.Parse(address));
            _routes.RemoveAll(r => r.Device == on.Name && r.NextHop is { } hop && !IsOnLink(hop, on));
            Change(KernelChanges.Addresses);
        });

    /// <summary>
    /// Sets the state that <see cref="CheckNeighbours"/> reports for a hop. The default is reachable.
    /// </summary>
    public void SetNeighbour(Hop hop, NeighbourState state)
    {
        lock (_lock)
            _neighbours[hop] = state;
    }

    /// <summary>Adds a route. Watchers are notified only if it has the daemon's protocol number.</summary>
    public void AddRoute(Route route) =>
        ApplyExternalChange(() =>
        {
            _routes.Add(route);
            Change(route.Protocol == Ownership.RouteProtocol ? KernelChanges.Routes : 0);
        });

    public void RemoveRoute(Route route) =>
        ApplyExternalChange(() =>
        {
            if (_routes.Remove(route) && route.Protocol == Ownership.RouteProtocol)
                Change(KernelChanges.Routes);
        });

    /// <summary>
    /// Simulates a container start. Each call creates a new namespace, even for a previously used path.
    /// </summary>
    /// <param name="inode">The inode number of a destroyed namespace, to simulate reuse.</param>
    public Sandbox AddSandbox(string path, ulong? inode = null) =>
        ApplyExternalChange(() =>
        {
            var sandbox = new FakeSandbox(new(path, inode ?? _nextInode++, BootId), [], []);
            sandbox.Links.Add(new(1, "lo") { IsLoopback = true, Up = true });
            _sandboxes.Add(path, sandbox);
            return sandbox.Identity;
        });

    /// <summary>Adds another path to the same namespace.</summary>
    public void AddPath(string path, string other) =>
        ApplyExternalChange(() => _sandboxes.Add(other, _sandboxes[path]));

    /// <summary>
    /// Simulates a container exit. Its links are destroyed unless another path refers to the namespace.
    /// </summary>
    public void RemoveSandbox(string path) => ApplyExternalChange(() => _sandboxes.Remove(path));

    /// <summary>Adds an endpoint's ipvlan link to the host namespace, where a crash can leave it.</summary>
    public void AddSlaveLink(string name, string parent, NetworkId network, EndpointId endpoint) =>
        ApplyExternalChange(() =>
        {
            _links.Add(
                new(_nextIndex++, name)
                {
                    Kind = "ipvlan",
                    Alias = Ownership.SlaveAlias(network, endpoint),
                    ParentIndex = GetLink(parent).Index,
                }
            );
            Change(KernelChanges.Links);
        });

    /// <summary>Moves a host link into a sandbox, renames it and brings it up, as a container runtime does.</summary>
    public void MoveLinkToSandbox(string name, string path, string newName, params string[] addresses) =>
        ApplyExternalChange(() =>
        {
            var link = GetLink(name);
            _links.Remove(link);
            (link.Name, link.Up) = (LinkName.Parse(newName), true);
            link.Addresses.AddRange(addresses.Select(InterfaceAddress.Parse));
            _sandboxes[path].Links.Add(link);
            Change(KernelChanges.Links);
        });

    /// <summary>Moves a link back to the host, down and with its original name.</summary>
    public void MoveLinkToHost(string path, string name, string oldName) =>
        ApplyExternalChange(() =>
        {
            var link = _sandboxes[path].Links.Single(l => l.Name.Value == name);
            _sandboxes[path].Links.Remove(link);
            (link.Name, link.Up) = (LinkName.Parse(oldName), false);
            link.Addresses.Clear();
            _links.Add(link);
            Change(KernelChanges.Links);
        });

    /// <summary>Adds another program's link to a container, such as another driver's <c>eth0</c>.</summary>
    public void AddSandboxLink(string path, string name) =>
        ApplyExternalChange(() =>
            _sandboxes[path].Links.Add(new(_nextIndex, name) { Up = true, Mac = $"02:00:00:00:01:{_nextIndex++:x2}" })
        );

    public void SetSandboxLink(string path, string name, bool up) =>
        ApplyExternalChange(() => _sandboxes[path].Links.Single(l => l.Name.Value == name).Up = up);

    /// <summary>Simulates a process in the container deleting a link.</summary>
    public void RemoveSandboxLink(string path, string name) =>
        ApplyExternalChange(() =>
        {
            RemoveFromSandbox(_sandboxes[path], _sandboxes[path].Links.Single(l => l.Name.Value == name));
            Change(KernelChanges.Slaves);
        });

    /// <summary>Simulates a process in the container changing or removing a link's rate limits.</summary>
    public void SetBandwidth(string path, string name, Bandwidth? limits) =>
        ApplyExternalChange(() => _sandboxes[path].Links.Find(l => l.Name.Value == name)!.Bandwidth = limits);

    public void AddSandboxRoute(string path, Route route) =>
        ApplyExternalChange(() => _sandboxes[path].Routes.Add(route));

    public void RemoveSandboxRoute(string path, Route route) =>
        ApplyExternalChange(() => _sandboxes[path].Routes.Remove(route));

    /// <summary>Notifies watchers that messages were lost.</summary>
    public void Overrun() => ApplyExternalChange(() => Change(KernelChanges.All));

    private void ApplyExternalChange(Action change) =>
        ApplyExternalChange(() =>
        {
            change();
            return 0;
        });

    private T ApplyExternalChange<T>(Func<T> change)
    {
        T result;
        lock (_lock)
            result = change();
        Notify();
        return result;
    }

    private FakeLink GetLink(string name) =>
        _links.Find(l => l.Name.Value == name)
        ?? throw new ArgumentException($"The fake kernel has no link {name}.", nameof(name));
}

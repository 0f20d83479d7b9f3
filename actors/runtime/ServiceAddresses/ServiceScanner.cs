using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.ServiceAddresses;
using IpvlanActors.Runtime.Directory;
using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Runtime.ServiceAddresses;

/// <summary>Reads what a <see cref="ReconcileRun"/> needs for service addresses, if there are any.</summary>
internal sealed class ServiceScanner(NetlinkWorkerPool netlink, NodeContext node, HostView view)
{
    private readonly bool _isUsed = view.Networks.Values.Any(n => n.Spec is { HasServiceAddresses: true });

    /// <summary>Returns the routes to the service addresses of routed networks.</summary>
    /// <param name="peerRoutes">The working routes to other hosts' blocks.</param>
    public async Task<List<ServiceRoute>> FindRoutes(IEnumerable<Route> peerRoutes, ObservedKernel observed)
    {
        if (!_isUsed)
            return [];
        var models = node.ReadModels;
        var services = new ServiceRoutes(view, models.Directory.Current, DirectoryListing.IsComplete(models));
        var routes = new Dictionary<Ip, Route?>();
        foreach (var (address, spec, parent) in services.Targets)
        {
            routes[address] = ServiceRoutes.FindRoute(address, peerRoutes);
            if (routes[address] is null && node.Fabric.GetMode(spec) == BetweenRacks.Routed)
                routes[address] = await netlink.FindRouter(address, parent);
        }

        var installed = observed.Routes.Where(r =>
            r is { Metric: Ownership.ServiceMetric, Table: 0 }
            && !(Hop.FromRoute(r) is { } hop && models.Peers.Current.Dead.Contains(hop))
        );
        return [.. services.Create(routes.GetValueOrDefault, [.. installed])];
    }

    /// <summary>Returns the desired and the observed objects.</summary>
    /// <param name="withSandboxes">Whether the run is a full one, which also looks for leftovers on the host.</param>
    public async Task<(ServiceObjects Desired, ServiceObjects Observed)> Read(ObservedKernel host, bool withSandboxes)
    {
        var previous = node.ReadModels.Kernel.Current.ServiceSandboxes;
        if (!_isUsed && !withSandboxes && previous.IsEmpty)
            return (ServiceObjects.None, ServiceObjects.None);

        var places = new Dictionary<ulong, ObservedServices> { [0] = await netlink.ReadServices(null) };
        var (usable, opened) = (new Dictionary<EndpointId, Sandbox>(), new Dictionary<ulong, Sandbox>());
        foreach (var endpoint in DesiredServices.GetCandidates(view))
        {
            var sandbox = endpoint.IsHandedOver
                ? (await netlink.Identify(endpoint.Sandbox!.Path)).Sandbox
                : endpoint.Sandbox;
            var alias = Ownership.SlaveAlias(endpoint.Network, endpoint.Endpoint);
            if (sandbox is not null && (await Read(sandbox)).Links.Contains(alias))
                usable[endpoint.Endpoint] = opened[sandbox.Inode];
        }

        // A namespace can outlive its endpoint.
        foreach (var sandbox in previous.OfType<Sandbox>())
            await Read(sandbox);
        return (
            DesiredServices.GetObjects(view, usable, host),
            places.Values.Aggregate(ServiceObjects.None, (all, place) => all.With(place.Objects))
        );

        async Task<ObservedServices> Read(Sandbox sandbox) =>
            opened.TryAdd(sandbox.Inode, sandbox)
                ? places[sandbox.Inode] = await netlink.ReadServices(sandbox)
                : places[sandbox.Inode];
    }
}

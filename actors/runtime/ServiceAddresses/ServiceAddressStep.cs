using IpvlanActors.Domain.ServiceAddresses;
using IpvlanActors.Runtime.Directory;
using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Runtime.ServiceAddresses;

/// <summary>Adds the routes, bindings and redirects of service addresses to a run, if there are any.</summary>
public sealed class ServiceAddressStep(NodeContext node, NetlinkWorkerPool netlink) : ReconcilerStep
{
    /// <summary>The namespaces that had or needed objects in the last run. Null is the host's.</summary>
    private ImmutableArray<Sandbox?> _sandboxes = [];

    public override async Task Plan(ReconcilePlan plan)
    {
        var view = DesiredServices.WithClaims(plan.View, node.ReadModels.UnjournaledClaims.Current);
        var isUsed = view.Networks.Values.Any(n => n.Spec is { HasServiceAddresses: true });
        var routes = isUsed ? await FindRoutes(view, plan.PeerRoutes, plan.Observed) : [];
        var (wanted, present) =
            isUsed || plan.WithSandboxes || !_sandboxes.IsEmpty
                ? await Read(view, plan.Observed)
                : (ServiceObjects.None, ServiceObjects.None);
        _sandboxes = [.. wanted.With(present).Sandboxes];
        plan.Observed = plan.Observed with { Services = present };
        plan.MovedAddresses = routes.DistinctBy(s => s.Address).ToImmutableDictionary(s => s.Address, s => s.Holder);
        plan.Add(
            new DesiredServices(wanted),
            DesiredServices.GetRoutes(view).Concat(routes.Select(s => s.Route).OfType<Route>())
        );
    }

    /// <summary>Returns the routes to the service addresses of routed networks.</summary>
    private async Task<List<ServiceRoute>> FindRoutes(
        HostView view,
        IEnumerable<Route> peerRoutes,
        ObservedKernel observed
    )
    {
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
    private async Task<(ServiceObjects Desired, ServiceObjects Observed)> Read(HostView view, ObservedKernel host)
    {
        var places = new Dictionary<ulong, ObservedServices> { [0] = await Observe(null) };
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
        foreach (var sandbox in _sandboxes.OfType<Sandbox>())
            await Read(sandbox);
        return (
            DesiredServices.GetObjects(view, usable, host),
            places.Values.Aggregate(ServiceObjects.None, (all, place) => all.With(place.Objects))
        );

        async Task<ObservedServices> Read(Sandbox sandbox) =>
            opened.TryAdd(sandbox.Inode, sandbox)
                ? places[sandbox.Inode] = await Observe(sandbox)
                : places[sandbox.Inode];
    }

    private Task<ObservedServices> Observe(Sandbox? sandbox) =>
        netlink.ReadAfterOps(kernel => kernel.For<IServiceKernel>().ObserveServices(sandbox));
}

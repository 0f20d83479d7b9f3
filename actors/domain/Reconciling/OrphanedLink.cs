using IpvlanActors.Domain.Dhcp;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Domain.Reconciling;

/// <summary>
/// An orphaned container link: it has an ipvland alias, but its endpoint is not in the journal because the data
/// directory was lost or restored from an older backup. The container may still be running.
/// </summary>
/// <param name="SandboxParent">The parent link inside the namespace, or null if the parent is on the host.</param>
public sealed record OrphanedLink(
    NetworkId Network,
    EndpointId Endpoint,
    Sandbox Sandbox,
    ObservedSlave Slave,
    LinkName? SandboxParent = null
)
{
    private const string DockerSandboxes = "/docker/netns/";

    public IEnumerable<Ip> Addresses => Slave.Addresses.Select(a => a.Address);

    /// <summary>Whether Docker moved the link and manages its name and addresses.</summary>
    public bool IsRuntimeManaged => Sandbox.Path.Contains(DockerSandboxes, StringComparison.Ordinal);

    /// <summary>
    /// Chooses a name for the adopted endpoint, since the link does not record one. Prefers the namespace's name.
    /// </summary>
    /// <param name="isTaken">Whether another endpoint in the network has a given name.</param>
    public string ChooseName(Func<string, bool> isTaken)
    {
        var name = KernelText.GetNamespaceName(Sandbox);
        if (IsRuntimeManaged || name.Contains('/', StringComparison.Ordinal))
            return Endpoint.Short;
        return isTaken(name) ? $"{name}-{Endpoint.Short}" : name;
    }

    /// <summary>Returns the link's addresses in the network's subnets, and the request for its lease.</summary>
    public ImmutableArray<Prefix> GetRequestedAddresses(NetworkSpec spec)
    {
        var fromSubnets = Addresses.Where(a => spec.FindSubnet(a) is not null && !(spec.UsesDhcp && a.IsV4));
        ImmutableArray<Prefix> requested = [.. fromSubnets.Select(Prefix.Single)];
        return spec.UsesDhcp ? requested.Insert(0, RequestedAddresses.ForFamily(IpFamily.V4, null)) : requested;
    }

    /// <summary>Returns the commands that adopt the link as an endpoint without changing the kernel.</summary>
    /// <param name="addresses">The addresses allocated to the endpoint on this host.</param>
    public ImmutableArray<EndpointCommand> CreateAdoptionCommands(
        Stamp stamp,
        string name,
        ImmutableArray<InterfaceAddress> addresses,
        NetworkSpec spec,
        LeaseOptions? lease = null
    )
    {
        var hasChosenMac =
            spec.HasNat && Slave.Link.IsMacvlan && Slave.Link.Mac != PrivateLink.GetMac(new(), addresses);
        var mac = spec.HasOwnMacs || hasChosenMac ? Slave.Link.Mac : null;
        if (IsRuntimeManaged)
        {
            var hasDefault = Slave.Routes.Any(r => r.IsDefault);
            return
            [
                new CreateEndpoint(stamp, Endpoint, Network, name, addresses)
                {
                    Lease = lease,
                    Spec = new() { Mac = mac },
                },
                new HandOverEndpoint(stamp, Sandbox with { Inode = 0 }, Ownership.TemporaryName(Endpoint), hasDefault),
            ];
        }

        var (otherDefaults, customRoutes) = InferRouteOptions(addresses, spec, lease);
        return
        [
            new JoinEndpoint(stamp, Endpoint, Network, name, addresses, Sandbox, Slave.Link.Name)
            {
                Parent = spec.Parents.InContainer ? SandboxParent : null,
                OtherDefaults = otherDefaults,
                Lease = lease,
                Spec = new()
                {
                    Routes = customRoutes,
                    Bandwidth = Slave.Bandwidth,
                    Mac = mac,
                },
            },
        ];
    }

    /// <summary>
    /// Infers the endpoint's original route options from the routes on its link. If the default route is missing,
    /// assumes that another link provides it. Treats extra routes as user-specified.
    /// </summary>
    private (Families OtherDefaults, GivenRoutes? Given) InferRouteOptions(
        ImmutableArray<InterfaceAddress> addresses,
        NetworkSpec spec,
        LeaseOptions? lease
    )
    {
        var actual = Slave
            .Routes.Where(r => r is { Kind: RouteKind.Unicast, Protocol: Ownership.ContainerRouteProtocol })
            .ToList();
        var standalone = EndpointDecider.Initial with
        {
            Addresses = addresses,
            Interface = Slave.Link.Name,
            Lease = lease,
        };
        var otherDefaults = ContainerRoutes
            .ForEndpoint(standalone, spec)
            .Where(r => r.IsDefault && !actual.Exists(t => t.IsDefault && t.Destination == r.Destination))
            .Select(r => r.Destination.Family == IpFamily.V4 ? Families.V4 : Families.V6)
            .Aggregate(Families.None, (all, family) => all | family);
        var expected = ContainerRoutes.ForEndpoint(standalone with { OtherDefaults = otherDefaults }, spec);
        if (actual.TrueForAll(t => expected.Any(e => HasSameDestination(e, t) && e.NextHop == t.NextHop)))
            return (otherDefaults, null);
        var replacesAll = spec.Mode == IpvlanMode.L2; // In L2, custom routes replace the network's routes.
        var customRoutes = actual.Where(t => replacesAll || !expected.Any(e => HasSameDestination(e, t)));
        return (otherDefaults, new([.. customRoutes.Select(GivenRoute.FromRoute)]));
    }

    private static bool HasSameDestination(Route route, Route other) =>
        (route.Destination, route.Table) == (other.Destination, other.Table);
}

/// <summary>
/// The container links whose endpoints are missing from the journal. Their addresses must not be reallocated, and their
/// parent links must not be deleted.
/// </summary>
public sealed class OrphanedLinks
{
    private readonly ImmutableHashSet<string> _aliases;
    private readonly ImmutableHashSet<int> _parents;
    private readonly ImmutableHashSet<string> _dummies;

    private OrphanedLinks(ImmutableArray<OrphanedLink> all)
    {
        All = all;
        ByNetwork = all.SelectMany(s => s.Addresses.Where(a => !a.IsLinkLocal).Select(a => (s.Network, Address: a)))
            .ToLookup(a => a.Network, a => a.Address);
        _aliases = [.. all.Select(s => s.Slave.Link.Alias)];
        _parents = [.. all.Select(s => s.Slave.Link.ParentIndex)];
        _dummies = [.. all.Select(s => Ownership.DummyAlias(s.Network))];
        Addresses = all.SelectMany(s => s.Addresses.Select(a => (Address: a, Link: s)))
            .DistinctBy(a => a.Address)
            .ToImmutableDictionary(
                a => a.Address,
                a => $"link {a.Link.Slave.Link.Name} in {a.Link.Sandbox.Path}, whose endpoint is not in the journal"
            );
    }

    public static OrphanedLinks None { get; } = new([]);

    public ImmutableArray<OrphanedLink> All { get; }

    /// <summary>
    /// Returns whether containers run although the journal has no network, as after the loss of the data directory.
    /// Nothing then records which routes, tunnels and tables they need, so all remain until a network is attached.
    /// </summary>
    public bool OutliveJournal(HostView view, Catalogue catalogue) =>
        view.Networks.IsEmpty && All.Any(link => !catalogue.Tombstones.IsRemoved(link.Network));

    public ILookup<NetworkId, Ip> ByNetwork { get; }

    /// <summary>The links' addresses, each with a description of its holder.</summary>
    public ImmutableDictionary<Ip, string> Addresses { get; }

    /// <summary>
    /// Returns the addresses in use by orphaned links. Omits the given endpoint's link, so that the endpoint can get
    /// its previous addresses back.
    /// </summary>
    public ImmutableDictionary<Ip, string> GetAddressesExcept(EndpointId endpoint) =>
        All.IsEmpty
            ? Addresses
            : Addresses.RemoveRange(All.Where(s => s.Endpoint == endpoint).SelectMany(s => s.Addresses));

    public static OrphanedLinks Create(IEnumerable<OrphanedLink> links) =>
        links.ToImmutableArray() is { IsEmpty: false } all ? new(all) : None;

    /// <summary>Finds ipvland links that have no current endpoint, including links of removed endpoints.</summary>
    public static IEnumerable<OrphanedLink> Find(HostView view, IEnumerable<ObservedSandbox> sandboxes)
    {
        foreach (var sandbox in sandboxes.Where(s => !s.Sandbox.IsHost))
        {
            foreach (var slave in sandbox.Slaves)
            {
                if (
                    Ownership.IsSlaveAlias(slave.Link.Alias, out var network, out var endpoint)
                    && !view.Endpoints.ContainsKey(endpoint)
                )
                {
                    yield return new(
                        network,
                        endpoint,
                        sandbox.Sandbox with
                        {
                            Path = sandbox.Path,
                        }, // The inode may have been reused.
                        slave,
                        sandbox.UnmanagedLinks.FirstOrDefault(l => l.Index == slave.Link.ParentIndex)?.Name
                    );
                }
            }
        }
    }

    public bool Contains(string alias) => _aliases.Contains(alias);

    /// <summary>Whether deleting this host link would also delete an orphaned slave.</summary>
    public bool DependOn(ObservedLink parent) => _parents.Contains(parent.Index) || _dummies.Contains(parent.Alias);
}

using IpvlanActors.Domain.Ipam;

namespace IpvlanActors.Domain.Reconciling;

/// <summary>The minimal operations that bring the kernel to the desired state, in dependency order.</summary>
/// <param name="Problems">Problems that ipvland cannot fix.</param>
/// <param name="Gone">Endpoints whose namespace no longer exists.</param>
public sealed record KernelDelta(
    ImmutableArray<KernelOp> Ops,
    ImmutableArray<KernelProblem> Problems,
    ImmutableArray<EndpointId> Gone
)
{
    /// <summary>The decision for each container link that was compared.</summary>
    public ImmutableArray<SlaveDelta> Slaves { get; init; } = [];

    /// <summary>
    /// Computes the delta. Creates parents, the features' links, tunnels, routes, slaves and routes over the host's own
    /// slaves in that order, and deletes routes, tunnels, slaves, the features' links and parents in that order.
    /// Objects that are already correct or not owned by ipvland are left alone.
    /// </summary>
    public static KernelDelta Between(DesiredKernel desired, ObservedKernel observed)
    {
        desired = ReplacedVlans.AddTo(desired, observed);
        var problems = new List<KernelProblem>();
        var parents = DiffParents(desired, observed, problems);
        var available = GetAvailableLinks(parents, observed);
        var features = desired.Features.Select(f => f.Diff(observed, available)).ToList();
        var links = features.SelectMany(f => f.BeforeRoutes).ToList();
        var missing = desired.Slaves.Select(s => s.Parent).Except(available).ToList();
        available.UnionWith(missing.Where(link => links.Exists(op => op.Creates(link))));
        var (slaves, unplug, gone) = DiffSlaves(desired, observed, available, problems);
        var plug = slaves.Select(s => s.Op).OfType<KernelOp>().ToList();
        KernelOp[] tunnels = Equals(desired.Tunnels, observed.Tunnels) ? [] : [new SetTunnels(desired.Tunnels)];
        var routeOps = DiffRoutes(desired.Routes, observed).ToLookup(HostEndpoint.IsAddingRoute);
        var routes = routeOps[false];
        return new(
            [
                .. features.SelectMany(f => f.BeforeParents),
                .. parents,
                .. links,
                .. desired.Tunnels is null ? routes.Concat(tunnels) : tunnels.Concat(routes),
                .. PolicyRouting.DiffRules(desired, observed),
                .. plug,
                .. routeOps[true].Where(op => HostEndpoint.HasLink((AddRoute)op, observed, plug.Concat(links))),
                .. slaves.Select(s => s.Limit).OfType<KernelOp>(),
                .. unplug,
                .. features.SelectMany(f => f.AfterSlaves),
                .. DeleteUnusedLinks(desired, observed),
            ],
            [.. problems],
            gone
        )
        {
            Slaves = [.. slaves],
        };
    }

    private static List<KernelOp> DiffParents(
        DesiredKernel desired,
        ObservedKernel observed,
        List<KernelProblem> problems
    )
    {
        var ops = new List<KernelOp>();
        foreach (var (name, parent) in desired.Parents)
        {
            if (observed.Link(name) is { } link)
            {
                if (link.Alias != parent.Alias)
                {
                    problems.Add(
                        new(
                            parent.Networks,
                            $"link {name} was not created by ipvland. It is used as is and will not be deleted."
                        )
                    );
                }
                else
                {
                    if (!link.Up)
                        ops.Add(new SetLinkUp(name));
                    if (GetMtuToRestore(link, observed) is { } mtu)
                        ops.Add(new SetLinkMtu(name, mtu));
                }
            }
            else if (observed.Links.FirstOrDefault(l => MatchesParent(parent, l, observed)) is { } renamed)
            {
                problems.Add(
                    new(
                        parent.Networks,
                        $"link {name} was renamed to {renamed.Name}. Existing endpoints keep their links, but new "
                            + $"ones cannot join. Run 'ip link set {renamed.Name} name {name}' (before Linux 6.2, "
                            + "bring the link down first)."
                    )
                );
            }
            else if (parent.Link.Base is { } baseLink && observed.Link(baseLink) is not { Up: true })
            {
                var state = observed.Link(baseLink) is null ? "is missing" : "is down";
                problems.Add(
                    new(
                        parent.Networks,
                        $"cannot create VLAN {name}: link {baseLink} {state}. The VLAN will be created automatically "
                            + $"once {baseLink} is up."
                    )
                );
            }
            else
            {
                ops.Add(parent.CreateOp);
            }
        }

        foreach (var (name, networks) in desired.ExternalParents)
        {
            if (observed.Link(name) is not { } link)
                problems.Add(new(networks, $"parent link {name} is missing. Restore it so that endpoints can join."));
            else if (!link.Up)
                problems.Add(new(networks, $"parent link {name} is down. Run 'ip link set {name} up'."));
        }

        return ops;
    }

    /// <summary>
    /// Returns the base link's MTU if the VLAN should be raised to it, or null. The kernel passes MTU decreases on to a
    /// VLAN, but not increases. Container links follow the VLAN automatically. A VLAN on MACsec must stay smaller.
    /// </summary>
    private static int? GetMtuToRestore(ObservedLink link, ObservedKernel observed) =>
        link.Kind == "vlan" && observed.Link(link.ParentIndex) is { Kind: not "macsec", Mtu: var mtu } && link.Mtu < mtu
            ? mtu
            : null;

    /// <summary>
    /// Matches a parent even if it was renamed. Containers still use it, and a duplicate VLAN cannot be created.
    /// </summary>
    private static bool MatchesParent(DesiredParent parent, ObservedLink link, ObservedKernel observed) =>
        link.Alias == parent.Alias
        && (
            parent.Link.Made == ParentKind.Dummy
                ? link.Kind == "dummy"
                : link.Kind == "vlan"
                    && link.Vlan == parent.Link.Vlan
                    && observed.Link(link.ParentIndex)?.Name == parent.Link.Base
        );

    /// <summary>
    /// Returns the links that exist or are about to be created. If a parent link is not among them, it is reported as a
    /// problem and its ipvlan links are not created yet.
    /// </summary>
    private static HashSet<LinkName> GetAvailableLinks(List<KernelOp> parents, ObservedKernel observed) =>
        [
            .. observed.Links.Select(l => l.Name),
            .. parents.OfType<CreateDummy>().Select(o => o.Name),
            .. parents.OfType<CreateVlan>().Select(o => o.Name),
        ];

    private static IEnumerable<KernelOp> DiffRoutes(ImmutableArray<Route> desired, ObservedKernel observed)
    {
        // Keys may not be unique, because another process can append a second next hop to an ipvland route.
        var installed = observed.Routes.Select(WithoutTunnel).ToHashSet();
        var wanted = new Dictionary<(Prefix, uint, uint), Route>();
        foreach (var route in desired)
            wanted.TryAdd(route.Key, route);
        foreach (var route in observed.Routes)
        {
            if (!wanted.TryGetValue(route.Key, out var expected) || WithoutTunnel(expected) != WithoutTunnel(route))
                yield return new DeleteRoute(route);
        }

        foreach (var route in wanted.Values)
        {
            if (!installed.Contains(WithoutTunnel(route)))
                yield return new AddRoute(route);
        }

        // The tunnel is not part of the kernel's route, so a broken tunnel is no reason to replace the route.
        static Route WithoutTunnel(Route route) => route.Tunnel is null ? route : route with { Tunnel = null };
    }

    private static (List<SlaveDelta> Slaves, List<KernelOp> Unplug, ImmutableArray<EndpointId> Gone) DiffSlaves(
        DesiredKernel desired,
        ObservedKernel observed,
        HashSet<LinkName> available,
        List<KernelProblem> problems
    )
    {
        var (slaves, unplug) = (new List<SlaveDelta>(), new List<KernelOp>());
        var gone = ImmutableArray.CreateBuilder<EndpointId>();
        var sandboxes = observed.Sandboxes.ToDictionary(s => s.Sandbox);
        var hostLinks = observed.Links.ToLookup(l => l.Name);
        foreach (var slave in desired.Slaves)
        {
            if (!sandboxes.TryGetValue(slave.Sandbox, out var sandbox))
                continue;
            if (!sandbox.Exists && !sandbox.Slaves.Any(s => s.Link.Alias == slave.Alias))
                gone.Add(slave.Endpoint);
            else if (slave.IsParentInSandbox ? HasParent(slave, sandbox, problems) : available.Contains(slave.Parent))
                slaves.Add(SlaveDelta.Create(slave, sandbox, GetParent(slave, sandbox)?.Mtu, desired, problems));
        }

        // Match by inode. Endpoints may have joined one namespace through different paths, and each path shows all
        // their links.
        var known = desired.Slaves.Select(s => (s.Sandbox.Inode, s.Sandbox.BootId, s.Alias)).ToHashSet();
        var preservedAliases = desired.RuntimeLinks.Select(s => s.Alias).ToHashSet(StringComparer.Ordinal);
        foreach (var sandbox in observed.Sandboxes)
        {
            foreach (var slave in sandbox.Slaves)
            {
                if (
                    Ownership.IsSlaveAlias(slave.Link.Alias, out var network, out var endpoint)
                    && !preservedAliases.Contains(slave.Link.Alias)
                    && !desired.Orphans.Contains(slave.Link.Alias)
                    && known.Add((sandbox.Sandbox.Inode, sandbox.Sandbox.BootId, slave.Link.Alias))
                )
                {
                    unplug.Add(new UnplugSlave(network, endpoint, sandbox.Sandbox));
                }
            }
        }

        return (slaves, unplug, gone.ToImmutable());

        ObservedLink? GetParent(Slave slave, ObservedSandbox sandbox) =>
            slave.IsParentInSandbox ? sandbox.Link(slave.Parent) : hostLinks[slave.Parent].FirstOrDefault();
    }

    private static bool HasParent(Slave slave, ObservedSandbox sandbox, List<KernelProblem> problems)
    {
        var link = sandbox.Link(slave.Parent);
        if (link is not { Up: true })
        {
            var text = link is null
                ? $"parent link {slave.Parent} is missing in {slave.Sandbox.Path}, so endpoint "
                    + $"{slave.Endpoint.Short} has no link. Restore the parent, and the endpoint's link will be "
                    + "re-created within a minute."
                : $"parent link {slave.Parent} is down in {slave.Sandbox.Path}. Run 'ip -n "
                    + $"{KernelText.GetNamespaceName(slave.Sandbox)} link set {slave.Parent} up'.";
            problems.Add(new([slave.Network], text) { Endpoint = slave.Endpoint });
        }

        return link is not null;
    }

    /// <summary>
    /// Returns the host operations for a newly attached network, or null if a full reconciliation is needed.
    /// </summary>
    /// <param name="parent">The observed parent link, or null if it does not exist.</param>
    public static ImmutableArray<KernelOp>? ForNetwork(
        HostNetworkState network,
        ObservedLink? parent,
        Fabric? fabric = null
    )
    {
        var unreachable = DesiredKernel.GetUnreachableRoutes(network, fabric).Select(KernelOp (r) => new AddRoute(r));
        if (!network.OwnsParent)
            return network.Parent is { Made: ParentKind.Container } || parent is { Up: true } ? [.. unreachable] : null;
        var desired = DesiredParent.Create(network, []);
        if (parent is null)
            return [desired.CreateOp, .. unreachable];
        return parent.Up && parent.Alias == desired.Alias ? [.. unreachable] : null;
    }

    /// <summary>Returns the operations, if any, needed to create or repair one slave.</summary>
    public static IEnumerable<KernelOp> ForSlave(Slave slave, ObservedSandbox sandbox, List<KernelProblem> problems)
    {
        slave = AddInheritedRoutes(slave, sandbox);
        if (sandbox.Slaves.FirstOrDefault(s => MatchesSlave(s, slave)) is not { } actual)
            return [new PlugSlave(slave)];
        if (slave.Type.SharedMode is { } wanted && actual.Link.SharedMode is { } found && found != wanted)
        {
            problems.Add(
                new(
                    [slave.Network],
                    $"parent {slave.Parent} was switched to mode {found.Mode} {found.Flag} by another "
                        + $"program's ipvlan link, which also affects endpoint {slave.Endpoint.Short}. "
                        + "Remove that link."
                )
            );
        }

        return actual.Link.Alias == slave.Alias && !LinkDifferences.Describe(slave, actual).Any()
            ? []
            : [new RepairSlave(slave)];
    }

    /// <summary>Returns the slave with those inherited routes that no other link in the sandbox provides.</summary>
    internal static Slave AddInheritedRoutes(Slave slave, ObservedSandbox sandbox)
    {
        if (slave.InheritedRoutes.IsEmpty || sandbox.DefaultLink is not null)
            return slave;
        var provided = sandbox.Slaves.Where(s => s.Link.Alias != slave.Alias).SelectMany(s => s.Routes);
        var needed = slave.InheritedRoutes.Where(r =>
            !provided.Any(p => p.Destination == r.Destination && p.Table == 0)
        );
        return slave with { Routes = [.. slave.Routes, .. needed] };
    }

    private static bool MatchesSlave(ObservedSlave observed, Slave slave) =>
        observed.Link.Alias == slave.Alias
        || (observed.Link.Alias.Length == 0 && observed.Link.Name == slave.TemporaryName);

    /// <summary>
    /// Deletes unused parent links and leftover container links. Such a link belongs in the host namespace only if it
    /// is the host's own or a container runtime is about to move it.
    /// </summary>
    private static IEnumerable<KernelOp> DeleteUnusedLinks(DesiredKernel desired, ObservedKernel observed)
    {
        var preservedAliases = desired
            .RuntimeLinks.Select(s => s.Alias)
            .Concat(desired.Slaves.Where(s => s.Sandbox.IsHost).Select(s => s.Alias))
            .ToHashSet(StringComparer.Ordinal);
        return observed
            .Links.Where(l =>
                l.Kind switch
                {
                    "dummy" or "vlan" => Ownership.IsParentAlias(l.Alias)
                        && !desired.Parents.ContainsKey(l.Name)
                        && !desired.ExternalParents.ContainsKey(l.Name)
                        && !desired.Orphans.DependOn(l)
                        && !desired.Parents.Values.Any(p => MatchesParent(p, l, observed)),
                    "ipvlan" or "macvlan" => Ownership.IsSlaveAlias(l.Alias, out _, out _)
                        && !preservedAliases.Contains(l.Alias),
                    _ => false,
                }
            )
            .Select(l => new DeleteLink(l.Name, l.Alias));
    }
}

/// <summary>A problem that requires operator action.</summary>
public sealed record KernelProblem(ImmutableArray<NetworkId> Networks, string Text)
{
    /// <summary>
    /// The endpoint in whose namespace the problem was found, or null if it affects whole networks on this host.
    /// </summary>
    public EndpointId? Endpoint { get; init; }
}

using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Reconciling;

namespace IpvlanActors.Domain.ServiceAddresses;

/// <summary>A service address that an endpoint of this host holds.</summary>
public sealed record LocalHolder(Ip Address, EndpointState Endpoint, HostNetworkState Network)
{
    public NetworkSpec Spec => Network.Spec!;

    /// <param name="sandbox">The container's namespace, with its inode.</param>
    public ServiceBinding GetBinding(Sandbox? sandbox) =>
        Spec.HasNat
            ? new(Address, null, Network.Parent!.Name.Value)
            : new(Address, sandbox, Ownership.SlaveAlias(Endpoint.Network, Endpoint.Endpoint));
}

/// <summary>Derives the kernel objects of the service addresses that this host's endpoints hold.</summary>
public sealed record DesiredServices(ServiceObjects Objects) : IDesiredFeature
{
    public static IEnumerable<LocalHolder> GetHolders(HostView view) =>
        from endpoint in view.Networks.Values.Any(HasAddresses) ? view.Endpoints.Values : []
        from held in endpoint.GetHeldAddresses(view.Host.BootId)
        let network = view.Networks.GetValueOrDefault(endpoint.Network)
        where HasAddresses(network) && ServiceAddressOption.GetAll(network.Spec).Any(s => s.Address == held.Address)
        select new LocalHolder(held.Address, endpoint, network);

    /// <summary>Returns the view as it will be once the claims are journaled. A claim of 0 is a release.</summary>
    public static HostView WithClaims(
        HostView view,
        IReadOnlyDictionary<(EndpointId Endpoint, Ip Address), long> claims
    )
    {
        foreach (var ((id, address), claim) in claims)
        {
            if (view.Endpoints.GetValueOrDefault(id) is not { IsJoined: true } endpoint)
                continue;
            var others = (endpoint.Held ?? []).RemoveAll(h => h.Address == address);
            endpoint = endpoint with { Held = claim > 0 ? others.Add(new(address, claim)) : others };
            view = view with { Endpoints = view.Endpoints.SetItem(id, endpoint) };
        }

        return view;
    }

    /// <summary>Returns the endpoints whose container may have or need objects.</summary>
    public static IEnumerable<EndpointState> GetCandidates(HostView view)
    {
        var services = view
            .Networks.Values.Where(HasAddresses)
            .SelectMany(n => ServiceAddressOption.GetAll(n.Spec), (n, service) => (n.Network, service))
            .ToLookup(s => s.Network, s => s.service);
        return view.Endpoints.Values.Where(e =>
            (e.Held is not null || services[e.Network].Any(service => ServiceRole.IsMember(e, service)))
            && e.Sandbox!.BootId == view.Host.BootId
            && view.Networks.GetValueOrDefault(e.Network)?.Spec is { HasNat: false }
        );
    }

    /// <param name="sandboxes">The namespace of each candidate whose link is there and up.</param>
    public static ServiceObjects GetObjects(
        HostView view,
        IReadOnlyDictionary<EndpointId, Sandbox> sandboxes,
        ObservedKernel observed
    )
    {
        var holders = GetHolders(view)
            .Where(h =>
                h.Spec.HasNat
                    ? observed.Link(h.Network.Parent!.Name) is { Up: true }
                    : sandboxes.ContainsKey(h.Endpoint.Endpoint)
            )
            .Select(h => (Holder: h, Sandbox: sandboxes.GetValueOrDefault(h.Endpoint.Endpoint)))
            .ToList();
        return new(
            [.. holders.Select(h => h.Holder.GetBinding(h.Sandbox))],
            [.. holders.Where(h => !h.Holder.Spec.HasNat).SelectMany(h => GetRedirects(h.Holder, h.Sandbox!))]
        );
    }

    /// <summary>Returns the routes that announce held addresses by BGP, and those of <c>host_access</c>.</summary>
    public static IEnumerable<Route> GetRoutes(HostView view)
    {
        foreach (var (address, _, network) in GetHolders(view))
        {
            if (ServiceAddressOption.IsRouted(network.Spec!))
                yield return DesiredKernel.GetUnreachableRoute(Prefix.Single(address));

            // With SLAAC, the host's link has IPv6 disabled.
            var isCovered = address.IsV4 || network.Spec!.GetSubnets(IpFamily.V6).Any();
            if (isCovered && network.Spec!.HasHostAccess && HostEndpoint.IsJoined(network, view))
                yield return HostEndpoint.RouteTo(network.Network, address);
        }
    }

    /// <summary>
    /// Removals precede additions, because ipvlan refuses an address that another link has. A redirect precedes its
    /// address, because only the first packet of a flow is translated.
    /// </summary>
    public FeatureOps Diff(ObservedKernel observed, IReadOnlySet<LinkName> available)
    {
        var (bindings, redirects) = (GetBindings(observed).ToList(), observed.Services.Redirects);
        return new()
        {
            BeforeParents =
            [
                .. bindings.Except(Objects.Bindings).Select(b => new SetServiceBinding(b, IsPresent: false)),
                .. redirects.Except(Objects.Redirects).Select(r => new SetServiceRedirect(r, IsPresent: false)),
            ],
            AfterSlaves =
            [
                .. Objects.Redirects.Except(redirects).Select(r => new SetServiceRedirect(r, IsPresent: true)),
                .. Objects.Bindings.Except(bindings).Select(b => new SetServiceBinding(b, IsPresent: true)),
            ],
        };
    }

    /// <summary>Returns the target of a holder's redirect, or null if it has no address in the family.</summary>
    public static Ip? FindOwnAddress(EndpointState endpoint, IpFamily family) =>
        endpoint
            .Addresses.Concat(endpoint.Slaac?.Primary ?? [])
            .Select(Ip? (a) => a.Address)
            .FirstOrDefault(a => a?.Family == family);

    private static bool HasAddresses(HostNetworkState? network) =>
        network is { Spec.HasServiceAddresses: true, Parent: not null };

    private static IEnumerable<ServiceBinding> GetBindings(ObservedKernel observed) =>
        observed.Services.Bindings.Concat(
            from address in observed.Addresses
            where address.IsService
            join link in observed.Links on address.LinkIndex equals link.Index
            select new ServiceBinding(address.Address.Address, null, link.Name.Value)
        );

    /// <summary>In L3S mode, packets from other machines pass the host's hooks instead of the container's.</summary>
    private static IEnumerable<ServiceRedirect> GetRedirects(LocalHolder holder, Sandbox sandbox) =>
        FindOwnAddress(holder.Endpoint, holder.Address.Family) is { } own
            ? from place in holder.Spec.Mode == IpvlanMode.L3S ? [sandbox, null] : new Sandbox?[] { sandbox }
            select new ServiceRedirect(holder.Address, own, place)
            : [];
}

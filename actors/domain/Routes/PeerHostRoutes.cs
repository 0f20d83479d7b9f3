namespace IpvlanActors.Domain.Routes;

/// <summary>
/// Tracks the tunnelled routes to the addresses of peers that advertise a NAT network. Such a peer connects to
/// containers even if it owns no block, so no route to a block would create its tunnel.
/// </summary>
internal sealed class PeerHostRoutes
{
    private readonly Dictionary<HostId, ImmutableArray<Route>> _routes = [];

    /// <summary>The routes found at startup. They are kept until their hosts send an update.</summary>
    private readonly List<Route> _retained = [];

    /// <summary>The routes, or null until the kernel's are imported. The instance changes only if they do.</summary>
    public IReadOnlyList<Route>? All { get; private set; }

    public void Import(ObservedKernel kernel)
    {
        _retained.AddRange(RemoteHostRoutes.GetInstalled(kernel));
        Publish();
    }

    /// <param name="validate">Validates one of the host's advertisements.</param>
    public void Update(
        HostId host,
        IReadOnlyCollection<HopAdvertisement> advertised,
        RouteBasis basis,
        Func<HopAdvertisement, HopVerdict> validate
    )
    {
        ImmutableArray<Route> routes =
        [
            .. advertised
                .Where(_ => basis.Catalogue.Hosts.ContainsKey(host))
                .Select(ad => ad with { Network = basis.Catalogue.GetKey(ad.Network) })
                .Where(ad => basis.View.Networks.GetValueOrDefault(ad.Network) is { Spec.HasNat: true })
                .Select(ad => RouteVerifier.GetHostRoute(ad, validate(ad)))
                .OfType<Route>()
                .Distinct(),
        ];
        var hasChanged = !routes.SequenceEqual(_routes.GetValueOrDefault(host, []));
        _routes[host] = routes;
        hasChanged |= _retained.RemoveAll(r => advertised.Any(ad => ad.Tunnel == r.Tunnel)) > 0;
        if (
            _retained.Count > 0
            && basis.Catalogue.Hosts.Keys.All(h => h == basis.View.Host.Id || _routes.ContainsKey(h))
        )
        {
            _retained.Clear();
            hasChanged = true;
        }

        if (hasChanged)
            Publish();
    }

    private void Publish() => All = [.. _routes.Values.SelectMany(routes => routes), .. _retained];
}

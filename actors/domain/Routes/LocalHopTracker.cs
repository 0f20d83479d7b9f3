using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;

namespace IpvlanActors.Domain.Routes;

/// <summary>
/// Tracks the next hops that this host advertises, rechecking only changed networks. Endpoint changes matter only when
/// a network gains its first local endpoint or loses its last.
/// </summary>
public sealed class LocalHopTracker(Fabric? fabric = null)
{
    private readonly Dictionary<NetworkId, ImmutableArray<HopAdvertisement>> _ads = [];
    private SortedMap<NetworkId, HostNetworkState> _networks = SortedMap<NetworkId, HostNetworkState>.Empty;
    private ObservedKernel _kernel = ObservedKernel.Empty;

    public IEnumerable<HopAdvertisement> All => _ads.Values.SelectMany(ads => ads);

    /// <summary>Changes the tunnel settings. The next update rechecks all networks.</summary>
    public void SetFabric(Fabric value) => (fabric, _kernel) = (value, ObservedKernel.Empty);

    /// <returns>The new or changed advertisements, and the withdrawn ones.</returns>
    public (ImmutableArray<HopAdvertisement> Told, ImmutableArray<HopKey> Withdrawn) Update(
        HostView view,
        ObservedKernel kernel
    )
    {
        var (advertised, withdrawn) = (
            ImmutableArray.CreateBuilder<HopAdvertisement>(),
            ImmutableArray.CreateBuilder<HopKey>()
        );
        var (old, sameKernel) = (_networks, ReferenceEquals(_kernel, kernel));
        (_networks, _kernel) = (view.Networks, kernel);
        foreach (var id in sameKernel ? view.Networks.ChangedSince(old) : [.. view.Networks.Keys.Union(old.Keys)])
        {
            var network = view.Networks.GetValueOrDefault(id);
            if (sameKernel && IsEquivalent(old.GetValueOrDefault(id), network))
                continue;
            var before = _ads.GetValueOrDefault(id, []);
            var current = network is null ? [] : RouteOrigin.GetAdvertisements(id, network, kernel, before, fabric);
            Compare(before, current, advertised, withdrawn);
            if (current.IsEmpty)
                _ads.Remove(id);
            else
                _ads[id] = current;
        }

        return (advertised.DrainToImmutable(), withdrawn.DrainToImmutable());
    }

    private static bool IsEquivalent(HostNetworkState? old, HostNetworkState? current) =>
        old is not null
        && current is not null
        && RouteOrigin.ShouldAdvertise(old) == RouteOrigin.ShouldAdvertise(current)
        && ReferenceEquals(old.Spec, current.Spec)
        && old.Parent == current.Parent;

    private static void Compare(
        ImmutableArray<HopAdvertisement> before,
        ImmutableArray<HopAdvertisement> current,
        ImmutableArray<HopAdvertisement>.Builder advertised,
        ImmutableArray<HopKey>.Builder withdrawn
    )
    {
        advertised.AddRange(current.Where(ad => !before.Contains(ad)));
        withdrawn.AddRange(before.Select(ad => ad.Key).Where(key => !current.Any(ad => ad.Key == key)));
    }
}

using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Kernel;

namespace IpvlanActors.Domain.Routes;

/// <summary>
/// Tracks this host's next-hop advertisements. Only changed networks are checked, and joins and leaves are skipped
/// unless they involve the first or last endpoint.
/// </summary>
public sealed class OwnHops(Fabric? fabric = null)
{
    private readonly Dictionary<NetworkId, ImmutableArray<HopAd>> _ads = [];
    private SortedMap<NetworkId, HostNetworkState> _networks = SortedMap<NetworkId, HostNetworkState>.Empty;
    private ObservedKernel _kernel = ObservedKernel.Empty;

    public IEnumerable<HopAd> All => _ads.Values.SelectMany(ads => ads);

    /// <returns>The new or changed advertisements, and the withdrawn ones.</returns>
    public (ImmutableArray<HopAd> Told, ImmutableArray<HopKey> Withdrawn) Follow(HostView view, ObservedKernel kernel)
    {
        var (told, withdrawn) = (ImmutableArray.CreateBuilder<HopAd>(), ImmutableArray.CreateBuilder<HopKey>());
        var (old, sameKernel) = (_networks, ReferenceEquals(_kernel, kernel));
        (_networks, _kernel) = (view.Networks, kernel);
        foreach (var id in sameKernel ? view.Networks.ChangedSince(old) : [.. view.Networks.Keys.Union(old.Keys)])
        {
            var network = view.Networks.GetValueOrDefault(id);
            if (sameKernel && IsAlike(old.GetValueOrDefault(id), network))
                continue;
            var before = _ads.GetValueOrDefault(id, []);
            var now = network is null ? [] : RouteOrigin.Of(id, network, kernel, before, fabric);
            Compare(before, now, told, withdrawn);
            if (now.IsEmpty)
                _ads.Remove(id);
            else
                _ads[id] = now;
        }

        return (told.DrainToImmutable(), withdrawn.DrainToImmutable());
    }

    private static bool IsAlike(HostNetworkState? old, HostNetworkState? now) =>
        old is not null
        && now is not null
        && RouteOrigin.Tells(old) == RouteOrigin.Tells(now)
        && ReferenceEquals(old.Spec, now.Spec)
        && old.Parent == now.Parent;

    private static void Compare(
        ImmutableArray<HopAd> before,
        ImmutableArray<HopAd> now,
        ImmutableArray<HopAd>.Builder told,
        ImmutableArray<HopKey>.Builder withdrawn
    )
    {
        told.AddRange(now.Where(ad => !before.Contains(ad)));
        withdrawn.AddRange(before.Select(ad => ad.Key).Where(key => !now.Any(ad => ad.Key == key)));
    }
}

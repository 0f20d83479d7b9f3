using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Domain.Routes;

/// <summary>An incrementally updated index that finds which of the cluster's networks contains a prefix.</summary>
internal sealed class NetworksByPrefix
{
    private SortedMap<NetworkId, CatalogueEntry> _networks = SortedMap<NetworkId, CatalogueEntry>.Empty;
    private PrefixMap<NetworkId> _subnets = PrefixMap<NetworkId>.Empty;

    public CatalogueEntry? FindContaining(Prefix prefix, Catalogue catalogue)
    {
        Update(catalogue.Networks);
        return _subnets.FindLongestMatch(prefix) is { } subnet ? _networks[subnet.Value] : null;
    }

    private void Update(SortedMap<NetworkId, CatalogueEntry> networks)
    {
        var changed = networks
            .ChangedSince(_networks)
            .Where(id => !Equals(networks.GetValueOrDefault(id)?.Spec, _networks.GetValueOrDefault(id)?.Spec))
            .ToList();
        // Process removals first, because a subnet may have moved to another network.
        foreach (var id in changed.Where(_networks.ContainsKey))
        {
            foreach (var subnet in _networks[id].Spec.Subnets)
                _subnets = _subnets.Remove(subnet.Prefix);
        }

        foreach (var id in changed.Where(networks.ContainsKey))
            _subnets = _subnets.SetItems(networks[id].Spec.Subnets.Select(s => KeyValuePair.Create(s.Prefix, id)));
        _networks = networks;
    }
}

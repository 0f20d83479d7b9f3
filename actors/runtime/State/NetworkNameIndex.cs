namespace IpvlanActors.Runtime.State;

/// <summary>
/// Indexes this host's and the registry's networks by name. The registry's list alone may be incomplete while the
/// registry is unavailable. Each lookup updates the index incrementally, so its cost is independent of the number of
/// networks.
/// </summary>
public sealed class NetworkNameIndex
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, ImmutableArray<NetworkId>> _names = [with(StringComparer.Ordinal)];
    private SortedMap<NetworkId, HostNetworkState> _attached = SortedMap<NetworkId, HostNetworkState>.Empty;
    private SortedMap<NetworkId, CatalogueEntry> _registered = SortedMap<NetworkId, CatalogueEntry>.Empty;

    /// <summary>
    /// Returns the networks with this name. Names are unique, except briefly when a new network reuses the name of a
    /// removed one.
    /// </summary>
    public ImmutableArray<NetworkId> FindByName(string name, HostView view, Catalogue catalogue)
    {
        lock (_lock)
        {
            Update(view.Networks, catalogue.Networks);
            return _names.GetValueOrDefault(name, []);
        }
    }

    private void Update(
        SortedMap<NetworkId, HostNetworkState> attached,
        SortedMap<NetworkId, CatalogueEntry> registered
    )
    {
        foreach (var id in attached.ChangedSince(_attached).Union(registered.ChangedSince(_registered)))
        {
            var (oldName, newName) = (GetName(id, _attached, _registered), GetName(id, attached, registered));
            if (oldName == newName)
                continue;
            if (oldName is not null)
                Set(oldName, _names[oldName].Remove(id));
            if (newName is not null)
                Set(newName, _names.GetValueOrDefault(newName, []).Add(id));
        }

        (_attached, _registered) = (attached, registered);
    }

    private void Set(string name, ImmutableArray<NetworkId> networks)
    {
        if (networks.IsEmpty)
            _names.Remove(name);
        else
            _names[name] = networks;
    }

    private static string? GetName(
        NetworkId id,
        SortedMap<NetworkId, HostNetworkState> attached,
        SortedMap<NetworkId, CatalogueEntry> registered
    ) => attached.GetValueOrDefault(id)?.Spec?.Name ?? registered.GetValueOrDefault(id)?.Spec.Name;
}

namespace IpvlanActors.Runtime.State;

/// <summary>Lists the newest definition of each network that this host knows.</summary>
public static class ClusterNetworks
{
    /// <summary>
    /// Combines the catalogue with the local state, which is ahead of it immediately after this host has created or
    /// updated a network. Networks are keyed by the catalogue's ID.
    /// </summary>
    public static Dictionary<NetworkId, NetworkSpec> GetAll(INetworkModels models)
    {
        var catalogue = models.Catalogue.Current;
        var networks = catalogue.Networks.ToDictionary(n => n.Key, n => n.Value.Spec);
        foreach (var (id, local) in models.View.Current.Networks)
        {
            var key = catalogue.GetKey(id);
            var isNewer = networks.TryGetValue(key, out var listed)
                ? local.Spec!.Revision > listed.Revision
                : !catalogue.Tombstones.IsRemoved(key);
            if (isNewer)
                networks[key] = local.Spec!;
        }

        return networks;
    }
}

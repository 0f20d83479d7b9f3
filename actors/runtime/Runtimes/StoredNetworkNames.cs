using System.Text;
using IpvlanActors.Domain.Feeds;
using IpvlanActors.Domain.Runtimes;

namespace IpvlanActors.Runtime.Runtimes;

/// <summary>Returns the names of Docker's networks by their IDs, or null if dockerd does not answer in time.</summary>
/// <param name="isRequired">Whether rules may deny allowed packets without the names.</param>
public delegate Task<Dictionary<string, string>?> DockerNetworkLister(bool isRequired);

/// <summary>
/// Keeps Docker's names for this host's networks across a restart. Rules select networks by them, here and on other
/// hosts, so they must be known before dockerd has answered.
/// </summary>
public static class StoredNetworkNames
{
    /// <summary>Returns the names that differ from the networks' own.</summary>
    /// <param name="names">The names of Docker's networks, by Docker's ID.</param>
    public static SortedMap<NetworkId, string> FromDocker(
        IReadOnlyDictionary<string, string> names,
        INetworkModels models
    ) =>
        SortedMap<NetworkId, string>.Empty.SetItems(
            from network in models.View.Current.Networks
            let name = names.GetValueOrDefault(network.Value.Binding?.Key ?? "", "")
            where NameSyntax.IsValid(name) && name != models.GetSpec(network.Key)?.Name
            select KeyValuePair.Create(network.Key, name)
        );

    /// <summary>
    /// Returns the stored names, or dockerd's if one is missing, as with journal format 4. After a reboot, dockerd
    /// starts later.
    /// </summary>
    internal static async Task<SortedMap<NetworkId, string>> Load(
        Feed? cached,
        NodeContext node,
        DockerNetworkLister listNetworks
    )
    {
        var names = Restore(cached, node.ReadModels);
        var unnamed = node
            .View.Current.Networks.Where(n => n.Value.Binding is not null && !names.ContainsKey(n.Key))
            .Select(n => node.ReadModels.GetSpec(n.Key))
            .ToList();
        if (unnamed.Count == 0 || node.RebootedAt is not null)
            return names;

        // Rules use Docker's name only for a network whose own name is generated.
        var isRequired =
            !node.ReadModels.Catalogue.Current.Policy.Rules.IsEmpty
            && unnamed.Exists(spec => spec is not null && DockerOrigin.IsGenerated(spec.Name));
        return await listNetworks(isRequired) is { } current ? FromDocker(current, node.ReadModels) : names;
    }

    internal static Feed ToFeed(SortedMap<NetworkId, string> names) =>
        Feed.Start(default, [.. names.Select(n => DirectoryItems.SetNetworkName(n.Key, n.Value))]);

    /// <summary>Returns the names that the containers have journaled, and the cached ones of other networks.</summary>
    internal static SortedMap<NetworkId, string> Restore(Feed? cached, INetworkModels models)
    {
        var (view, names) = (models.View.Current, SortedMap<NetworkId, string>.Empty);
        foreach (var item in cached?.Content.Items ?? [])
        {
            if (
                DirectoryItems.ReadNamedNetwork(item.Key) is { } network
                && view.Networks.GetValueOrDefault(network)?.Binding is not null
            )
            {
                names = names.SetItem(network, Encoding.UTF8.GetString(item.Value.Span));
            }
        }

        return names.SetItems(
            from endpoint in view.Endpoints.Values
            let name = endpoint.Names.Network
            where endpoint.IsHandedOver && NameSyntax.IsValid(name) && name != models.GetSpec(endpoint.Network)?.Name
            select KeyValuePair.Create(endpoint.Network, name)
        );
    }
}

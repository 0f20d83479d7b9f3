using System.Text;
using IpvlanActors.Domain.Feeds;

namespace IpvlanActors.Runtime.Directory;

/// <summary>
/// Keeps Docker's names for this host's networks across a restart. Rules select networks by them, here and on other
/// hosts, so they must be known before dockerd has answered.
/// </summary>
internal static class StoredNetworkNames
{
    public static Feed ToFeed(SortedMap<NetworkId, string> names) =>
        Feed.Start(default, [.. names.Select(n => DirectoryItems.SetNetworkName(n.Key, n.Value))]);

    /// <summary>Returns the names that the containers have journaled, and the cached ones of other networks.</summary>
    public static SortedMap<NetworkId, string> Restore(Feed? cached, ReadModels models)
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

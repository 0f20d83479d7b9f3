using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime.Clustering;

namespace IpvlanActors.Runtime;

/// <summary>Resolves user-supplied references to networks and endpoints: a name, an ID or a unique ID prefix.</summary>
public static class References
{
    private const int ShortestBeginning = 2;

    public static (NetworkId Network, Refusal? Refusal) Network(string text, ReadModels models)
    {
        if (Whole(text, models) is { } whole)
            return (whole, null);
        var found = models.Named(text);
        if (found.IsEmpty)
            found = Beginning(text, models);
        if (found.IsEmpty)
            found = Aliased(text, models.Catalogue.Current);
        return found.Length switch
        {
            1 => (found[0], null),
            0 => (
                default,
                CatalogueMissing(text, models)
                    ?? new(RefusalCodes.NetworkUnknown, $"network {text} not found. Run 'ipvlanctl network ls'.")
            ),
            _ => (
                default,
                new(
                    RefusalCodes.ReferenceAmbiguous,
                    $"'{text}' matches several networks ({string.Join(", ", found.Select(n => n.Short))}). Use a "
                        + "longer ID prefix."
                )
            ),
        };
    }

    /// <summary>
    /// Explains why this host cannot tell whether a network exists, or returns null if it has its cluster's catalogue.
    /// A catalogue that lists no other host may be left over from standalone use.
    /// </summary>
    public static Refusal? CatalogueMissing(string network, ReadModels models)
    {
        var (cluster, self) = (models.Cluster.Current, models.View.Current.Host.Id);
        var refusal = models.Registration.Current.Refusal;
        if (
            !models.HasSeeds
            || models.Catalogue.Current.Hosts.Keys.Any(h => h != self)
            || (cluster.IsRegistryHere && refusal is null)
        )
        {
            return null;
        }

        var cause = cluster.Registry is null ? "is unreachable" : "is not ready";
        return new(
            RefusalCodes.RegistryUnreachable,
            $"cannot look up network {network}: the registry {cause}, and this host has not received the cluster's "
                + "networks yet. Check 'ipvlanctl status', then retry."
        );
    }

    /// <summary>Like <see cref="Network"/>, but also matches a network that a conflict keeps unlisted.</summary>
    public static (NetworkId Network, Refusal? Refusal) NetworkToRemove(string text, ReadModels models)
    {
        var listed = Network(text, models);
        var unlisted = models.Catalogue.Current.Conflicts.Where(c =>
            c.Kind == ConflictKind.Network && IsBeginning(text, c.Network.Value)
        );
        return listed.Refusal?.Code == RefusalCodes.NetworkUnknown && unlisted.ToList() is [var conflict]
            ? (conflict.Network, null)
            : listed;
    }

    /// <summary>Finds a removed network by its name or by any of its IDs.</summary>
    public static (RemovedNetwork? Network, Refusal? Refusal) RemovedNetwork(string text, Catalogue catalogue)
    {
        var found = catalogue.Tombstones.Recoverable.Where(n => n.Name == text).ToList();
        if (found.Count == 0)
        {
            found =
            [
                .. catalogue.Tombstones.Recoverable.Where(n =>
                    catalogue.IdsOf(n.Network).Any(id => IsBeginning(text, id.Value))
                ),
            ];
        }

        return found.Count switch
        {
            1 => (found[0], null),
            0 => (
                null,
                new(
                    RefusalCodes.NetworkUnknown,
                    $"no removed network matches '{text}'. List them with 'ipvlanctl network removed'."
                )
            ),
            _ => (
                null,
                new(
                    RefusalCodes.ReferenceAmbiguous,
                    $"'{text}' matches {found.Count} removed networks. Use an ID from 'ipvlanctl network removed'."
                )
            ),
        };
    }

    public static (HostId Host, Refusal? Refusal) Host(string text, ReadModels models)
    {
        var known = models.Catalogue.Current.Hosts.Keys.Union(KnownMembers.Of(models).Select(m => m.Host));
        var found = known.Where(h => KnownMembers.NameOf(h, models) == text || h.ToString() == text).ToList();
        if (found.Count == 0)
            found = [.. known.Where(h => IsBeginning(text, h.ToString()))];
        if (found.Count == 0 && HostId.TryParse(text, out var id))
            found = [id]; // Already forgotten, but possibly not by every network.
        return found.Count switch
        {
            1 => (found[0], null),
            0 => (
                default,
                new(RefusalCodes.HostUnknown, $"host {text} not found. List hosts with 'ipvlanctl cluster status'.")
            ),
            _ => (
                default,
                new(
                    RefusalCodes.ReferenceAmbiguous,
                    $"'{text}' matches several hosts ({string.Join(", ", found)}). Use an ID."
                )
            ),
        };
    }

    public static (EndpointState? Endpoint, Refusal? Refusal) Endpoint(string text, ReadModels models)
    {
        var view = models.View.Current;
        if (EndpointId.TryParse(text, out var id) && view.Endpoints.TryGetValue(id, out var exact))
            return (exact, null);
        var found = view
            .Networks.Values.Select(n => n.HolderNamed(text))
            .OfType<EndpointId>()
            .Select(view.Endpoints.GetValueOrDefault)
            .OfType<EndpointState>()
            .ToList();
        if (found.Count == 0)
            found = [.. view.Endpoints.Values.Where(e => IsBeginning(text, e.Endpoint.Value))];
        return found.Count switch
        {
            1 => (found[0], null),
            0 => (
                null,
                new(
                    RefusalCodes.EndpointUnknown,
                    $"endpoint {text} not found on this host. List endpoints with 'ipvlanctl endpoint ls'."
                )
            ),
            _ => (
                null,
                new(
                    RefusalCodes.ReferenceAmbiguous,
                    $"'{text}' matches several endpoints ({string.Join(", ", found.Select(Named))}). Use an ID."
                )
            ),
        };

        string Named(EndpointState endpoint) =>
            $"{endpoint.Endpoint.Short} in {view.Networks.GetValueOrDefault(endpoint.Network)?.Spec?.Name}";
    }

    /// <summary>Finds an endpoint by exact name in a network identified by its name or full ID.</summary>
    /// <remarks>
    /// Programs may pass the name of a removed network. Matching it as an ID prefix could then remove another network's
    /// endpoint.
    /// </remarks>
    public static (EndpointState? Endpoint, Refusal? Refusal) Endpoint(string name, string network, ReadModels models)
    {
        var id = Whole(network, models)
            ?? (models.Named(network) is [var named, ..] || NetworkId.TryParse(network, out named) ? named : default);
        var view = models.View.Current;
        return
            view.Networks.GetValueOrDefault(id)?.HolderNamed(name) is { } endpoint
            && view.Endpoints.TryGetValue(endpoint, out var found)
            ? (found, null)
            : (
                null,
                new(
                    RefusalCodes.EndpointUnknown,
                    $"endpoint {name} of network {network} not found on this host. List endpoints with "
                        + "'ipvlanctl endpoint ls'."
                )
            );
    }

    /// <summary>Matches a full ID, which takes precedence over a network with that string as its name.</summary>
    private static NetworkId? Whole(string text, ReadModels models) =>
        NetworkId.TryParse(text, out var id)
        && (models.View.Current.Networks.ContainsKey(id) || models.Catalogue.Current.Networks.ContainsKey(id))
            ? id
            : null;

    private static ImmutableArray<NetworkId> Beginning(string text, ReadModels models) =>
        [
            .. models
                .View.Current.Networks.Keys.Concat(models.Catalogue.Current.Networks.Keys)
                .Where(n => IsBeginning(text, n.Value))
                .Distinct(),
        ];

    /// <summary>Matches the other IDs of unified and recovered networks.</summary>
    private static ImmutableArray<NetworkId> Aliased(string text, Catalogue catalogue)
    {
        var aliases = catalogue.Tombstones.Aliases;
        return
        [
            .. aliases
                .Keys.Concat(aliases.Values)
                .Where(n => IsBeginning(text, n.Value))
                .Select(catalogue.KeyOf)
                .Where(catalogue.Networks.ContainsKey)
                .Distinct(),
        ];
    }

    private static bool IsBeginning(string text, string id) =>
        text.Length >= ShortestBeginning && id.StartsWith(text, StringComparison.Ordinal);
}

using IpvlanActors.Domain.Runtimes;

namespace IpvlanActors.Runtime.State;

/// <summary>Resolves user-supplied references to networks and endpoints: a name, an ID or a unique ID prefix.</summary>
public static class ReferenceResolver
{
    private const int MinPrefixLength = 2;
    private const int MaxPlaces = 3;
    private const int MaxShortIdLength = 12;

    /// <summary>
    /// Tries the full ID, the network's own name, its name in Docker and an ID prefix, in this order.
    /// </summary>
    public static Result<NetworkId> ResolveNetwork(string text, IClusterModels models) =>
        Resolve(text, models, acceptsDockerName: true);

    /// <summary>
    /// Like <see cref="ResolveNetwork"/>, but ignores names in Docker, which are not unique and can come to mean
    /// another network. Use it for a reference that is stored, or to decide whether a network must be created.
    /// </summary>
    public static Result<NetworkId> ResolveOwnName(string text, IClusterModels models) =>
        Resolve(text, models, acceptsDockerName: false);

    /// <summary>Resolves a listing's optional network filter. Both results are null if the text is empty.</summary>
    public static (NetworkId? Network, Refusal? Refusal) ResolveFilter(string? text, IClusterModels models) =>
        string.IsNullOrEmpty(text)
            ? default
            : ResolveNetwork(text, models).Match<(NetworkId?, Refusal?)>(id => (id, null), r => (null, r.Reasons[0]));

    private static Result<NetworkId> Resolve(string text, IClusterModels models, bool acceptsDockerName)
    {
        if (FindByFullId(text, models) is { } exact)
            return exact;
        var found = models.FindNetworksByName(text);
        if (found.Length > 1)
            found = found.RemoveAll(id => IsAwaitingCleanup(id, models));
        if (found.IsEmpty && acceptsDockerName)
            found = NetworkNames.FindByDockerName(text, models);
        if (found.IsEmpty)
            found = FindByIdPrefix(text, models);
        if (found.IsEmpty)
        {
            // A merge can replace a generated name, which Docker may have stored in its options.
            var id = DockerOrigin.IsGenerated(text) ? text[DockerOrigin.GeneratedPrefix.Length..] : text;
            found = FindByAlias(id, models.Catalogue.Current);
        }

        return found.Length switch
        {
            1 => found[0],
            0 => ExplainMissingNetwork(text, models)
                ?? new(RefusalCodes.NetworkUnknown, $"network {text} not found. Run 'ipvlanctl network ls'."),
            _ => new Refusal(
                RefusalCodes.ReferenceAmbiguous,
                $"'{text}' matches several networks ({string.Join(", ", found.Select(n => n.Short))}). Use a "
                    + "longer ID prefix."
            ),
        };
    }

    /// <summary>A host keeps a removed network briefly, and a new one may already have taken its name.</summary>
    private static bool IsAwaitingCleanup(NetworkId network, IClusterModels models) =>
        models.Catalogue.Current.Tombstones.IsRemoved(network) && !models.View.Current.GetEndpoints(network).Any();

    /// <summary>Returns why this host lacks a network that should exist, or null if no cause is known.</summary>
    public static Refusal? ExplainMissingNetwork(string network, IClusterModels models) =>
        models.Hold ?? models.CreationFailures.GetValueOrDefault(network) ?? CheckCatalogueAvailable(network, models);

    /// <summary>
    /// Returns an error if this host has not received the cluster's network list, or null if it has. A cached list that
    /// names no other host is not enough, because it may date from before this host joined the cluster.
    /// </summary>
    public static Refusal? CheckCatalogueAvailable(string network, IClusterModels models)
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

    /// <summary>
    /// Like <see cref="ResolveOwnName"/>, but also finds a network hidden because of a merge conflict. A name in Docker
    /// is refused, because repeating a removal could then remove a second network.
    /// </summary>
    public static Result<NetworkId> ResolveNetworkToRemove(string text, IClusterModels models)
    {
        var listed = ResolveOwnName(text, models);
        if (listed.Refusal?.Code == RefusalCodes.NetworkUnknown && ResolveNetwork(text, models) is (var docker, null))
        {
            var command = $"'ipvlanctl network rm {docker.Short}'";
            var advice = !models.Directory.Current.FindNetworks(text).Any(n => n.Network == docker)
                ? $"No host reports that its Docker still has it, so run {command}."
                : $"Run 'docker network rm {text}' on each host that has it. If the network remains, run "
                    + $"{command}.";
            return new Refusal(RefusalCodes.NetworkUnknown, $"{text} is only a network's name in Docker. {advice}");
        }

        var unlisted = models.Catalogue.Current.Conflicts.Where(c =>
            c.Kind == ConflictKind.Network && IsIdPrefix(text, c.Network.Value)
        );
        return listed.Refusal?.Code == RefusalCodes.NetworkUnknown && unlisted.ToList() is [var conflict]
            ? conflict.Network
            : listed;
    }

    /// <summary>Finds a removed network by its name or by any of its IDs.</summary>
    public static Result<RemovedNetwork> ResolveRemovedNetwork(string text, Catalogue catalogue)
    {
        var found = catalogue.Tombstones.Recoverable.Where(n => n.IsNamed(text)).ToList();
        if (found.Count == 0)
        {
            found =
            [
                .. catalogue.Tombstones.Recoverable.Where(n =>
                    catalogue.GetIds(n.Network).Any(id => IsIdPrefix(text, id.Value))
                ),
            ];
        }

        return found.Count switch
        {
            1 => found[0],
            0 => new Refusal(
                RefusalCodes.NetworkUnknown,
                $"no removed network matches '{text}'. List them with 'ipvlanctl network removed'."
            ),
            _ => new Refusal(
                RefusalCodes.ReferenceAmbiguous,
                $"'{text}' matches {found.Count} removed networks. Use an ID from 'ipvlanctl network removed'."
            ),
        };
    }

    public static Result<HostId> ResolveHost(string text, IClusterModels models)
    {
        var known = models.Catalogue.Current.Hosts.Keys.Union(KnownMembers.GetAll(models).Select(m => m.Host));
        var found = known.Where(h => h.ToString() == text).ToList();
        if (found.Count == 0)
            found = HostNames.Find(text, known, h => KnownMembers.GetName(h, models));
        if (found.Count == 0)
            found = [.. known.Where(h => IsIdPrefix(text, h.ToString()))];
        if (found.Count == 0 && HostId.TryParse(text, out var id))
            found = [id]; // Already forgotten, but possibly not by every network.
        return found.Count switch
        {
            1 => found[0],
            0 => new Refusal(
                RefusalCodes.HostUnknown,
                $"host {text} not found. List hosts with 'ipvlanctl cluster status'."
            ),
            _ => new Refusal(
                RefusalCodes.ReferenceAmbiguous,
                $"'{text}' matches several hosts ({string.Join(", ", found)}). Use an ID."
            ),
        };
    }

    public static Result<EndpointState> ResolveEndpoint(string text, IClusterModels models)
    {
        var view = models.View.Current;
        if (EndpointId.TryParse(text, out var id) && view.Endpoints.TryGetValue(id, out var exact))
            return exact;
        var found = view
            .Networks.Values.Select(n => n.FindHolderByName(text))
            .OfType<EndpointId>()
            .Select(view.Endpoints.GetValueOrDefault)
            .OfType<EndpointState>()
            .ToList();
        if (found.Count == 0)
            found = [.. view.Endpoints.Values.Where(e => e.Names.Identifies(text))];
        if (found.Count == 0 && text.Contains('/', StringComparison.Ordinal))
        {
            var scoped = ScopedNames.Find(text, models);
            found = [.. scoped.Select(e => view.Endpoints.GetValueOrDefault(e.Endpoint)).OfType<EndpointState>()];
            if (found.Count > 1)
                return ScopedNames.RefuseAmbiguous(text, scoped, models);
        }

        if (found.Count == 0)
            found = [.. view.Endpoints.Values.Where(e => IsIdPrefix(text, e.Endpoint.Value))];
        return found.Count switch
        {
            1 => found[0],
            0 => new Refusal(
                RefusalCodes.EndpointUnknown,
                $"endpoint {text} not found on this host. "
                    + (DescribeRemote(text, models) ?? "List endpoints with 'ipvlanctl endpoint ls'.")
            ),
            _ => new Refusal(
                RefusalCodes.ReferenceAmbiguous,
                $"'{text}' matches several endpoints ({string.Join(", ", found.Select(Describe))}). Use an ID."
            ),
        };

        string Describe(EndpointState endpoint) =>
            $"{endpoint.Endpoint.Short} in {view.Networks.GetValueOrDefault(endpoint.Network)?.Spec?.Name}";
    }

    /// <summary>
    /// Finds an endpoint to disconnect. A container's name is refused, because repeating a removal could then
    /// disconnect an unrelated container.
    /// </summary>
    public static Result<EndpointState> ResolveEndpointToRemove(string text, IClusterModels models) =>
        ResolveEndpoint(text, models) switch
        {
            ({ } found, _) when found.Name != text && !IsIdPrefix(text, found.Endpoint.Value) => new Refusal(
                RefusalCodes.EndpointUnknown,
                $"{text} is the name of a container or pod, not of an endpoint. Disconnect it with its runtime, or "
                    + $"use the endpoint's ID {found.Endpoint.Short}."
            ),
            var result => result,
        };

    /// <summary>Finds an endpoint by exact name in a network identified by its name or full ID.</summary>
    /// <remarks>
    /// Programs may pass the name of a removed network. Matching it as an ID prefix could then remove another network's
    /// endpoint.
    /// </remarks>
    public static Result<EndpointState> ResolveEndpoint(string name, string network, IClusterModels models)
    {
        var id = FindByFullId(network, models)
            ?? (
                models.FindNetworksByName(network) is [var named, ..] || NetworkId.TryParse(network, out named)
                    ? named
                    : default
            );
        var view = models.View.Current;
        return
            view.Networks.GetValueOrDefault(id)?.FindHolderByName(name) is { } endpoint
            && view.Endpoints.TryGetValue(endpoint, out var found)
            ? found
            : new Refusal(
                RefusalCodes.EndpointUnknown,
                $"endpoint {name} of network {network} not found on this host. List endpoints with "
                    + "'ipvlanctl endpoint ls'."
            );
    }

    /// <summary>Describes where other hosts have an endpoint of this name or ID, or returns null.</summary>
    private static string? DescribeRemote(string name, IClusterModels models)
    {
        // Runtimes pass full IDs of removed endpoints, which must not cause a search of the whole directory.
        var directory = models.Directory.Current;
        var found =
            ScopedNames.Find(name, models) is { IsEmpty: false } named ? named
            : EndpointId.TryParse(name, out var id)
                ? directory.FindHosts(id).SelectMany(directory.GetEndpoints).Where(e => e.Endpoint == id)
            : name.Length <= MaxShortIdLength && name.All(char.IsAsciiHexDigitLower)
                ? directory.All.Where(e => IsIdPrefix(name, e.Endpoint.Value))
            : [];
        var places = (
            from entry in found
            where entry.Host != models.View.Current.Host.Id
            let addresses = string.Join(", ", entry.Addresses.Select(a => a.Address))
            select $"{KnownMembers.GetName(entry.Host, models)} ({addresses})"
        )
            .Order(StringComparer.Ordinal)
            .ToList();
        var more = places.Count > MaxPlaces ? $" and {places.Count - MaxPlaces} more" : "";
        return places.Count == 0
            ? null
            : $"It is on {string.Join(", ", places.Take(MaxPlaces))}{more}. Run the command there, or "
                + "'ipvlanctl endpoint ls --all-hosts' here.";
    }

    /// <summary>Matches a full ID, which takes precedence over a network with that string as its name.</summary>
    private static NetworkId? FindByFullId(string text, IClusterModels models) =>
        NetworkId.TryParse(text, out var id)
        && (models.View.Current.Networks.ContainsKey(id) || models.Catalogue.Current.Networks.ContainsKey(id))
            ? id
            : null;

    private static ImmutableArray<NetworkId> FindByIdPrefix(string text, IClusterModels models) =>
        [
            .. models
                .View.Current.Networks.Keys.Concat(models.Catalogue.Current.Networks.Keys)
                .Where(n => IsIdPrefix(text, n.Value))
                .Distinct(),
        ];

    /// <summary>
    /// Finds networks by an alternative ID left by a cluster merge or by restoring a removed network.
    /// </summary>
    private static ImmutableArray<NetworkId> FindByAlias(string text, Catalogue catalogue)
    {
        var aliases = catalogue.Tombstones.Aliases;
        return
        [
            .. aliases
                .Keys.Concat(aliases.Values)
                .Where(n => IsIdPrefix(text, n.Value))
                .Select(catalogue.GetKey)
                .Where(catalogue.Networks.ContainsKey)
                .Distinct(),
        ];
    }

    private static bool IsIdPrefix(string text, string id) =>
        text.Length >= MinPrefixLength && id.StartsWith(text, StringComparison.Ordinal);
}

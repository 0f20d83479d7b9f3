namespace IpvlanActors.Runtime.Commands;

/// <summary>
/// Finds an endpoint by name and network. The CNI plugin passes its configuration's name as the network, although the
/// endpoint may have joined another network that has its subnet.
/// </summary>
internal static class CniEndpointResolver
{
    public static (EndpointState? Endpoint, Refusal? Refusal) Resolve(string name, string network, ReadModels models)
    {
        var direct = ReferenceResolver.ResolveEndpoint(name, network, models);
        if (direct.Endpoint is not null || !name.StartsWith(CniConventions.EndpointPrefix, StringComparison.Ordinal))
            return direct;
        var (qualified, view) = (CniConventions.Qualify(name, network), models.View.Current);
        foreach (var other in view.Networks.Values)
        {
            if (
                other.FindHolderByName(qualified) is { } id
                && view.Endpoints.TryGetValue(id, out var endpoint)
                && MayChange(other.Spec!.Name)
            )
            {
                return (endpoint, null);
            }
        }

        return direct;
    }

    /// <summary>The dispatcher authorizes only the configuration's name, which need not be the network's.</summary>
    public static bool MayChange(string network) =>
        Principal.Current.Networks.IsEmpty || Principal.Current.MayChangeNetwork(network);
}

using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Hosts;

namespace IpvlanActors.Domain.Reconciling;

/// <summary>Describes a link as Docker configured it, so that ipvland can re-create or repair it.</summary>
public static class RuntimeSlaves
{
    /// <summary>
    /// Returns the desired link, or null if the endpoint should have none. Docker does not report the name that it gave
    /// the link, so a missing link gets the first free <c>ethN</c>.
    /// </summary>
    /// <param name="reservedNames">The names of other links that are about to be created in the sandbox.</param>
    public static Slave? Create(
        EndpointState endpoint,
        ObservedSandbox sandbox,
        IEnumerable<LinkName> reservedNames,
        HostView view
    )
    {
        if (view.Networks.GetValueOrDefault(endpoint.Network) is not { Spec: { } spec } network)
            return null;
        var alias = Ownership.SlaveAlias(endpoint.Network, endpoint.Endpoint);
        var name = sandbox.Slaves.FirstOrDefault(s => s.Link.Alias == alias)?.Link.Name
            ?? Enumerable
                .Range(0, int.MaxValue)
                .Select(n => LinkName.Parse($"eth{n}"))
                .First(n => sandbox.Link(n) is null && !reservedNames.Contains(n));
        endpoint = endpoint with { Sandbox = sandbox.Sandbox, Interface = name };
        if (DesiredKernel.GetSlave(endpoint with { IsHandedOver = false }, network) is not { } slave)
            return null;

        // Docker may have taken the default route from another network.
        var routes = ContainerRoutes.ForRuntime(endpoint, spec);
        return slave with
        {
            Routes = [.. routes.Where(r => !r.IsDefault)],
            InheritedRoutes = [.. routes.Where(r => r.IsDefault)],
        };
    }
}

namespace IpvlanActors.Runtime.Watching;

/// <summary>
/// Looks up why a container's ipvlan link is missing or unusable, as of the last kernel reconciliation.
/// </summary>
internal sealed class LinkProblemIndex
{
    private readonly Dictionary<EndpointId, string> _endpoints = [];
    private readonly Dictionary<NetworkId, string> _networks = [];

    /// <param name="view">The networks whose parents must have a carrier, or null to ignore carriers.</param>
    public LinkProblemIndex(KernelReport report, HostView? view = null)
    {
        foreach (var (op, fault) in report.Failed)
        {
            if (op is PlugSlave { Slave: var plugged })
                _endpoints.TryAdd(plugged.Endpoint, fault.Text);
            else if (op is RepairSlave { Slave: var repaired })
                _endpoints.TryAdd(repaired.Endpoint, fault.Text);
        }

        foreach (var problem in report.Problems)
        {
            if (problem.Endpoint is { } endpoint)
                _endpoints.TryAdd(endpoint, problem.Text);
            else
                problem.Networks.ToList().ForEach(n => _networks.TryAdd(n, problem.Text));
        }

        foreach (var link in report.Observed.Links.Where(l => l is { Up: true, Running: false }))
        {
            foreach (var network in view?.Networks.Values.Where(n => n.Parent?.Name == link.Name) ?? [])
                _networks.TryAdd(network.Network, $"parent {link.Name} has no carrier");
        }
    }

    /// <summary>Returns the endpoints that have a problem.</summary>
    public ImmutableHashSet<EndpointId> FindEndpoints(HostView view) =>
        _endpoints.Count + _networks.Count == 0
            ? []
            : [.. view.Endpoints.Values.Where(e => GetProblem(e).Length > 0).Select(e => e.Endpoint)];

    public string GetProblem(EndpointState endpoint) =>
        endpoint.IsJoined
            ? _endpoints.GetValueOrDefault(endpoint.Endpoint) ?? _networks.GetValueOrDefault(endpoint.Network) ?? ""
            : "";
}

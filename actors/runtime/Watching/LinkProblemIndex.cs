using IpvlanActors.Domain.Hosts;

namespace IpvlanActors.Runtime.Watching;

/// <summary>
/// Looks up why a container's ipvlan link is missing or unusable, as of the last kernel reconciliation.
/// </summary>
internal sealed class LinkProblemIndex
{
    private readonly Dictionary<EndpointId, string> _endpoints = [];
    private readonly Dictionary<NetworkId, string> _networks = [];

    public LinkProblemIndex(KernelReport report)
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

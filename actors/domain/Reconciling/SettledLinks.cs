using IpvlanActors.Domain.Hosts;

namespace IpvlanActors.Domain.Reconciling;

/// <summary>Recognizes the containers in which a run would have nothing to change and nothing new to report.</summary>
/// <param name="reported">The differences that the last run reported.</param>
/// <param name="complete">Adds the features' settings to a desired link.</param>
public sealed class SettledLinks(
    HostView view,
    ObservedKernel host,
    ConfiguredLinks configured,
    ImmutableDictionary<EndpointId, string> reported,
    Func<Slave, Slave> complete
)
{
    private readonly ILookup<LinkName, ObservedLink> _hostLinks = host.Links.ToLookup(l => l.Name);
    private readonly DesiredKernel _desired = DesiredKernel.Empty with { Configured = configured };

    public bool Contains(ObservedSandbox sandbox)
    {
        var slaves = view.GetEndpointsIn(sandbox.Sandbox)
            .Select(e => DesiredKernel.GetSlave(e, view))
            .OfType<Slave>()
            .ToList();

        // The host's namespace also has the links that a runtime is about to move.
        var links = sandbox.Slaves.Count(s => !IsRuntimeLink(s.Link));
        return sandbox.Exists && links == slaves.Count && slaves.TrueForAll(s => IsSettled(complete(s), sandbox));
    }

    private bool IsRuntimeLink(ObservedLink link) =>
        Ownership.IsSlaveAlias(link.Alias, out _, out var id)
        && view.Endpoints.TryGetValue(id, out var endpoint)
        && DesiredKernel.GetRuntimeLink(endpoint, view) is not null;

    private bool IsSettled(Slave slave, ObservedSandbox sandbox)
    {
        var parent = slave.IsParentInSandbox ? sandbox.Link(slave.Parent) : _hostLinks[slave.Parent].FirstOrDefault();
        if (parent is null || (slave.IsParentInSandbox && !parent.Up) || !configured.Matches(slave))
            return false;
        var problems = new List<KernelProblem>();
        var delta = SlaveDelta.Create(slave, sandbox, parent.Mtu, _desired, problems);
        return delta is { Op: null, Limit: null }
            && problems.Count == 0
            && delta.Description == reported.GetValueOrDefault(slave.Endpoint, "")
            && (delta.Differences.IsEmpty || !DesiredKernel.IsAlwaysRepaired(view.Endpoints[slave.Endpoint], view));
    }
}

using IpvlanActors.Domain.Endpoints;

namespace IpvlanActors.Domain.Policy;

/// <summary>Translates NetworkPolicies into the connections that they allow for a pod.</summary>
/// <param name="networks">The IDs of the pod network.</param>
internal sealed class PodGrants(PeerIndex index, IReadOnlyList<NetworkId> networks)
{
    private readonly ILookup<string, PodPolicy> _policies = index.Workloads.Policies.ToLookup(p => p.Namespace);

    /// <summary>
    /// Returns the policies that isolate a pod in one direction, or null if it is not isolated. A pod that has started
    /// before its labels are known is isolated without any rule.
    /// </summary>
    public List<PodPolicy>? FindPolicies(DirectoryEntry pod, bool isInbound)
    {
        if (index.Workloads is { IsLoading: true, Policies.IsEmpty: true })
            return [];
        var policies = _policies[pod.Names.Namespace]
            .Where(p => (isInbound ? p.Ingress : p.Egress) is not null)
            .ToList();
        if (policies.Count == 0)
            return null;
        if (index.Workloads.FindPod(pod) is not { } info)
            return [];
        return policies.FindAll(p => p.Pods.Matches(info.Labels)) is { Count: > 0 } selecting ? selecting : null;
    }

    /// <summary>Returns a text that is equal for pods with the same grants.</summary>
    public string GetKey(DirectoryEntry pod, List<PodPolicy> policies) =>
        $"{pod.Names.Namespace} {string.Join(',', policies.Select(p => p.Name))} "
        + string.Join(',', index.Workloads.FindPod(pod)?.Ports ?? []);

    /// <summary>Each rule has a group of its own, which all rules with the same peers share.</summary>
    public IEnumerable<Grant> GetGrants(DirectoryEntry pod, PodPolicy policy, bool isInbound, IpFamily family)
    {
        foreach (var rule in (isInbound ? policy.Ingress : policy.Egress) ?? [])
        {
            var blocks = AddressSet.Create(
                family,
                rule.Peers.IsEmpty
                    ? PolicyCompiler.Everything.Select(AddressRange.FromPrefix)
                    : rule.Peers.SelectMany(p => p.Block is { } block ? AddressRange.Except(block, p.Except) : [])
            );
            var queries = rule.Peers.SelectMany(peer => SelectPods(peer, policy.Namespace)).ToList();
            var ports = PortSet.Create(
                rule.Ports.DefaultIfEmpty(new(PortRange.All))
                    .SelectMany(port =>
                        port.Name is null ? [port.Range]
                        : isInbound ? Find(port, index.Workloads.FindPod(pod)!)
                        : []
                    )
            );
            if (!ports.Ranges.IsEmpty)
                yield return new(new(blocks, index.GetGroup(queries)), ports);
            foreach (var port in rule.Ports.Where(p => p.Name is not null && !isInbound))
            {
                foreach (var grant in GetDestinations(port, [.. queries, .. SelectPods(blocks)]))
                    yield return grant;
            }
        }
    }

    private static IEnumerable<PortRange> Find(PodPort port, PodInfo pod) =>
        pod.Ports.Where(p => p.Name == port.Name && p.Port.Protocol == port.Range.Protocol).Select(p => p.Port);

    /// <summary>A named port can have another number in each destination pod, so each number has a group.</summary>
    private List<Grant> GetDestinations(PodPort port, List<PeerQuery> queries) =>
        [
            .. from number in index.GetNamedPorts(port.Name!)
            where number.Protocol == port.Range.Protocol
            let having = queries.Select(q =>
                q.And($"port {port.Name} {number}", (peer, _) => Find(port, peer.Pod!).Contains(number))
            )
            select new Grant(new(AddressSet.Empty, index.GetGroup(having)), PortSet.Create(number)),
        ];

    private IEnumerable<PeerQuery> SelectPods(AddressSet blocks) =>
        blocks.Ranges.IsEmpty
            ? []
            : SelectPods().Select(q => q.And(string.Join(',', blocks.Ranges), (_, ip) => blocks.Contains(ip)));

    private IEnumerable<PeerQuery> SelectPods(PodPeer peer, string ownNamespace)
    {
        if (peer is { Block: not null } or { Pods: null, Namespaces: null })
            return [];
        var inNamespaces = peer.Namespaces is { } selector
            ? SelectPods()
                .Select(q => q.And($"in {selector}", (p, _) => p.NamespaceLabels is { } all && selector.Matches(all)))
            : SelectPods().Select(q => InNamespace(q, q.Term.Network));
        return peer.Pods is { } pods
            ? inNamespaces.Select(q => q.And($"{pods}", (p, _) => pods.Matches(p.Pod!.Labels)))
            : inNamespaces;

        PeerQuery InNamespace(PeerQuery query, NetworkId network) =>
            (query with { Term = new(PeerTermKind.Namespace, ownNamespace) }).And($"{network}", (p, _) =>
                p.Endpoint.Network == network
            );
    }

    private IEnumerable<PeerQuery> SelectPods() =>
        networks.Select(network => PeerQuery.Joined(network).And("pod", static (peer, _) => peer.Pod is not null));
}

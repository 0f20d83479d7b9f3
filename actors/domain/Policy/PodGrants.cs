using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Kernel;

namespace IpvlanActors.Domain.Policy;

/// <summary>Translates NetworkPolicies into the flows that they allow for a pod.</summary>
/// <param name="endpoints">The endpoints of the pod network. They are read only if a rule needs them.</param>
internal sealed class PodGrants(Workloads workloads, IEnumerable<DirectoryEntry> endpoints)
{
    private readonly ILookup<string, PodPolicy> _policies = workloads.Policies.ToLookup(p => p.Namespace);

    private List<Pod> Pods =>
        field ??= [
            .. from endpoint in endpoints
            let info = workloads.FindPod(endpoint)
            where info is not null
            select new Pod(endpoint.Names.Namespace, info, [.. PolicyCompiler.GetAddresses(endpoint)]),
        ];

    /// <summary>
    /// Returns the policies that isolate a pod in one direction, or null if it is not isolated. A pod that has started
    /// before its labels are known is isolated without any rule.
    /// </summary>
    public List<PodPolicy>? FindPolicies(DirectoryEntry pod, bool isInbound)
    {
        if (workloads.IsLoading)
            return [];
        var policies = _policies[pod.Names.Namespace]
            .Where(p => (isInbound ? p.Ingress : p.Egress) is not null)
            .ToList();
        if (policies.Count == 0)
            return null;
        if (workloads.FindPod(pod) is not { } info)
            return [];
        return policies.FindAll(p => p.Pods.Matches(info.Labels)) is { Count: > 0 } selecting ? selecting : null;
    }

    /// <summary>Returns a text that is equal for pods with the same grants.</summary>
    public string GetKey(DirectoryEntry pod, List<PodPolicy> policies) =>
        $"{pod.Names.Namespace} {string.Join(',', policies.Select(p => p.Name))} "
        + string.Join(',', workloads.FindPod(pod)?.Ports ?? []);

    public IEnumerable<FlowRange> GetGrants(DirectoryEntry pod, PodPolicy policy, bool isInbound)
    {
        foreach (var rule in (isInbound ? policy.Ingress : policy.Egress) ?? [])
        {
            var peers = rule.Peers.IsEmpty
                ? PolicyCompiler.Everything.Select(FlowRange.Of).ToList()
                : [.. rule.Peers.SelectMany(peer => Resolve(peer, policy.Namespace))];
            foreach (var port in rule.Ports.DefaultIfEmpty(new(PortRange.All)))
            {
                var grants =
                    port.Name is null ? peers.Select(p => p with { Ports = port.Range })
                    : isInbound
                        ? Find(port, workloads.FindPod(pod)!).SelectMany(_ => peers, (r, p) => p with { Ports = r })
                    : ResolveDestinations(peers, port);
                foreach (var grant in grants)
                    yield return grant;
            }
        }
    }

    private static IEnumerable<PortRange> Find(PodPort port, PodInfo pod) =>
        pod.Ports.Where(p => p.Name == port.Name && p.Port.Protocol == port.Range.Protocol).Select(p => p.Port);

    /// <summary>A named port can have another number in each destination pod.</summary>
    private IEnumerable<FlowRange> ResolveDestinations(List<FlowRange> peers, PodPort port) =>
        from pod in Pods
        from range in Find(port, pod.Info)
        from address in pod.Addresses
        where peers.Exists(p => p.Contains(address))
        select new FlowRange(address, address, range);

    private IEnumerable<FlowRange> Resolve(PodPeer peer, string ownNamespace) =>
        peer switch
        {
            { Block: { } block } => FlowRange.Except(block, peer.Except),
            { Pods: null, Namespaces: null } => [],
            _ => Pods.Where(p => IsInNamespace(p, peer, ownNamespace) && peer.Pods?.Matches(p.Info.Labels) != false)
                .SelectMany(p => p.Addresses.Select(FlowRange.Of)),
        };

    private bool IsInNamespace(Pod pod, PodPeer peer, string ownNamespace) =>
        peer.Namespaces is null
            ? pod.Namespace == ownNamespace
            : workloads.Namespaces.TryGetValue(pod.Namespace, out var labels) && peer.Namespaces.Matches(labels);

    private sealed record Pod(string Namespace, PodInfo Info, Ip[] Addresses);
}

using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Kernel;

namespace IpvlanActors.Domain.Policy;

// Other hosts see a client that this host masquerades as this host, so a rule for its address would admit any client.
public sealed partial class PolicyCompiler
{
    /// <summary>Whether a rule or NetworkPolicy admits an address of this host without admitting everyone.</summary>
    public bool AdmitsHostByAddress => TargetsAdmittingHost.Count > 0 || PoliciesAdmittingHost.Count > 0;

    private HashSet<string> TargetsAdmittingHost =>
        field ??= [
            .. from address in input.HostAddresses
            from selector in GetSelectors(new(address, null))
            from rule in input.Rules.ByFrom[selector]
            where !rule.From.IsEveryone
            select rule.To.Text,
        ];

    private List<PodPolicy> PoliciesAdmittingHost =>
        field ??= [.. input.Workloads.Policies.Where(p => (p.Ingress ?? []).Any(r => r.Peers.Any(AdmitsHost)))];

    /// <summary>Returns the endpoints of other hosts that <see cref="AdmitsHostByAddress"/> applies to.</summary>
    public IEnumerable<DirectoryEntry> FindRemoteEndpointsAdmittingHost() =>
        AdmitsHostByAddress
            ? Endpoints.SelectMany(network => network).Where(e => e.Host != input.Host && AdmitsHost(e))
            : [];

    private bool AdmitsHost(PodPeer peer) =>
        peer.Block is { } block
        && !(block.IsDefault && peer.Except.IsEmpty)
        && input.HostAddresses.Any(a => block.Contains(a) && !peer.Except.Any(e => e.Contains(a)));

    private bool AdmitsHost(DirectoryEntry endpoint) =>
        GetIsolation(endpoint, isInbound: true) is { Default: not FilterVerdict.Allow } isolation
        && (
            isolation.Policies?.Exists(PoliciesAdmittingHost.Contains) == true
            || GetAddresses(endpoint).Any(a => TargetsAdmittingHost.Overlaps(GetSelectors(new(a, endpoint))))
        );
}

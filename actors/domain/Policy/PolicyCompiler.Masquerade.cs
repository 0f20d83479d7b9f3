using IpvlanActors.Domain.Endpoints;

namespace IpvlanActors.Domain.Policy;

// Other hosts see a client that this host masquerades as this host, so a rule for its address would admit any client.
public sealed partial class PolicyCompiler
{
    /// <summary>Whether a rule or NetworkPolicy admits an address of this host without admitting everyone.</summary>
    public bool AdmitsHostByAddress => TargetsAdmittingHost.Count > 0 || PoliciesAdmittingHost.Count > 0;

    private HashSet<string> TargetsAdmittingHost =>
        field ??= [
            .. from address in input.HostAddresses.Select(Prefix.Single)
            let scopes = input.Rules.UsesScopes ? Scopes.MatchMachines(address) : []
            from selector in scopes.Select(scope => scope.Text).Concat(input.Rules.Match(address))
            from rule in input.Rules.ByFrom[selector]
            where !rule.From.IsEveryone
            select rule.To.Text,
        ];

    private List<PodPolicy> PoliciesAdmittingHost =>
        field ??= [.. input.Workloads.Policies.Where(p => (p.Ingress ?? []).Any(r => r.Peers.Any(AdmitsHost)))];

    /// <summary>
    /// The closed NAT networks in which a rule may admit this host. The host masquerades any routed client towards
    /// them, so it checks all of their containers.
    /// </summary>
    private HashSet<NetworkId> NetworksAdmittingHost =>
        field ??= [
            .. from network in input.Networks.Restricted
            where network.Value.HasNat && PolicyNetworks.GetVerdict(network.Value) == FilterVerdict.Deny
            where TargetsAdmittingHost.Any(target => MaySelect(target, network.Key))
            select network.Key,
        ];

    /// <summary>Returns the filters that keep masqueraded clients from containers that are unknown here.</summary>
    internal IEnumerable<EndpointFilter> CompileForUnknownContainers()
    {
        var denied = new DirectionFilter([], FilterVerdict.Deny);
        ValueList<AddressFilter> subnets =
        [
            .. from network in NetworksAdmittingHost.Order()
            from subnet in input.Networks.All[network].Subnets
            select new AddressFilter(subnet.Prefix, denied, denied, PeerSet.Empty, PeerSet.Empty)
            {
                ClusterAddresses = GetPeers(subnet.Prefix.Family).Cluster,
            },
        ];
        return subnets.IsEmpty ? [] : [new(default, subnets, IsClosed: true) { IsFallback = true }];
    }

    /// <summary>Returns the endpoints that <see cref="IsRemoteAndAdmitsHost"/> may apply to.</summary>
    internal IEnumerable<DirectoryEntry> FindRemoteCandidates() => AdmitsHostByAddress ? index.Endpoints : [];

    /// <summary>Returns whether <see cref="AdmitsHostByAddress"/> applies to a container on another host.</summary>
    internal bool IsRemoteAndAdmitsHost(DirectoryEntry endpoint) =>
        AdmitsHostByAddress && endpoint.IsJoined && endpoint.Host != input.Host && AdmitsHost(endpoint);

    private bool MaySelect(string selector, NetworkId network) =>
        Selector.Parse(selector).Selector?.Network is not { } name || _networks[name].Contains(network);

    private bool AdmitsHost(PodPeer peer) =>
        peer.Block is { } block
        && !(block.IsDefault && peer.Except.IsEmpty)
        && input.HostAddresses.Any(a => block.Contains(a) && !peer.Except.Any(e => e.Contains(a)));

    private bool AdmitsHost(DirectoryEntry endpoint) =>
        GetIsolation(endpoint, isInbound: true) is { Default: not FilterVerdict.Allow } isolation
        && (
            NetworksAdmittingHost.Contains(endpoint.Network)
            || isolation.Policies?.Exists(PoliciesAdmittingHost.Contains) == true
            || GetAddresses(endpoint).Any(a => TargetsAdmittingHost.Overlaps(GetSelectors(new(a, endpoint))))
        );
}

using IpvlanActors.Domain.Networks;

namespace IpvlanActors.Journal.Inspection;

/// <summary>
/// Checks that the event streams in a journal file agree, using rules that hold even mid-operation or after a crash. An
/// address stays allocated for the whole life of its endpoint. The registry assigns an address block before the host
/// records it, and frees it only after the host has given it up.
/// </summary>
internal sealed class CrossChecks
{
    private readonly HostState _host;
    private readonly RegistryState? _registry;
    private readonly Dictionary<NetworkId, HostNetworkState> _attached = [];
    private readonly Dictionary<NetworkId, NetworkState> _networks = [];
    private readonly List<EndpointState> _endpoints = [];

    public CrossChecks(IReadOnlyDictionary<string, object> states)
    {
        _host = (HostState)states.GetValueOrDefault(PersistenceIds.Host, HostDecider.Initial);
        _registry = (RegistryState?)states.GetValueOrDefault(PersistenceIds.Registry);
        foreach (var (id, state) in states)
        {
            if (state is HostNetworkState { IsAttached: true } attached)
                _attached[attached.Network] = attached;
            else if (state is NetworkState network && PersistenceIds.IsNetwork(id, out var networkId))
                _networks[networkId] = network;
            else if (state is EndpointState { Exists: true } endpoint)
                _endpoints.Add(endpoint);
        }
    }

    public string Counts =>
        $"{_attached.Values.Sum(n => n.Holders.Values.Sum(h => h.Addresses.Length))} addresses, {_endpoints.Count} "
        + "endpoints, "
        + $"{_attached.Values.Sum(n => n.Blocks.Count)} blocks held here, "
        + $"{_networks.Values.Sum(n => n.Blocks.Count)} in this copy of the registry";

    public IEnumerable<string> FindProblems() =>
        [.. CheckAddresses(), .. CheckEndpoints(), .. CheckBlocks(), .. CheckNames()];

    /// <summary>Lists leftovers of interrupted operations, which the node repairs automatically.</summary>
    public IEnumerable<string> GetNotes()
    {
        var known = _endpoints.Select(e => e.Endpoint).ToHashSet();
        foreach (var (network, state) in _attached)
        {
            foreach (var (endpoint, holder) in state.Holders.Where(h => !known.Contains(h.Key)).OrderBy(h => h.Key))
            {
                yield return $"{string.Join(", ", holder.Addresses)} in network {network.Short} is allocated to "
                    + $"endpoint {endpoint} ({holder.Name}), which does not exist. A join or removal is in progress or "
                    + "was interrupted";
            }
        }

        foreach (var (network, state) in _attached)
        {
            foreach (var (block, epoch) in state.Lost)
            {
                yield return $"this host lost block {block} of network {network.Short} (epoch {epoch}). Endpoints with "
                    + "addresses in that block are pending removal";
            }
        }

        foreach (var (network, spec) in _registry?.Networks ?? RegistryDecider.Initial.Networks)
        {
            if (!_networks.ContainsKey(network))
            {
                yield return $"the name {spec.Name} is reserved for network {network}, which does not exist. Its "
                    + "creation is in progress or was interrupted";
            }
        }
    }

    private IEnumerable<string> CheckAddresses()
    {
        var holders = new Dictionary<Ip, EndpointId>();
        foreach (var (network, state) in _attached)
        {
            foreach (
                var (endpoint, address) in state.Holders.SelectMany(h => h.Value.Addresses.Select(a => (h.Key, a)))
            )
            {
                var lease = address.IsV4 ? state.GetLease(endpoint) : null;
                if (lease?.Loss is null && !holders.TryAdd(address, endpoint))
                    yield return $"{address} is allocated twice, to endpoints {holders[address]} and {endpoint}";
                if (lease is not null)
                    continue;
                if (state.FindBlock(address) is not { } block)
                {
                    if (!state.Lost.Keys.Any(b => b.Contains(address)))
                    {
                        yield return $"{address} of endpoint {endpoint} is outside this host's blocks in network "
                            + $"{network.Short}";
                    }
                }
                else if (!block.Value.Used.TryGetValue(address, out var used) || used != endpoint)
                {
                    yield return $"block {block.Key} does not record {address} as allocated to endpoint {endpoint}";
                }
            }
        }
    }

    private IEnumerable<string> CheckEndpoints()
    {
        foreach (var endpoint in _endpoints)
        {
            var id = PersistenceIds.Endpoint(endpoint.Endpoint);
            if (!_attached.TryGetValue(endpoint.Network, out var network))
            {
                yield return $"{id}: its network {endpoint.Network} is not attached on this host";
                continue;
            }

            var allocated = network.Holders.GetValueOrDefault(endpoint.Endpoint)?.Addresses ?? [];
            foreach (var address in endpoint.Addresses.Select(a => a.Address).Where(a => !allocated.Contains(a)))
                yield return $"{id}: the endpoint uses {address}, which is not allocated to it";
        }
    }

    /// <summary>
    /// Checks that the host and the registry agree on who owns each address block, if this file has the events of both.
    /// </summary>
    private IEnumerable<string> CheckBlocks()
    {
        // After a cluster merge or a registry move to another host, this file's registry events are out of date.
        if (
            _host.Cluster is { } cluster
            && cluster.Id != default
            && _registry?.IsCurrentFor(cluster.Id, cluster.Term) == false
        )
        {
            yield break;
        }
        foreach (
            var (network, state) in _attached.Where(a =>
                _networks.ContainsKey(a.Key) && _registry?.Tombstones.Aliases.ContainsKey(a.Key) != true
            )
        )
        {
            var owners = _networks[network].Owners;
            foreach (
                var (block, localBlock) in state.Blocks.Where(b =>
                    _networks[network].Contested.FindLongestMatch(b.Key) is null
                )
            )
            {
                if (!owners.TryGetValue(block, out var owner))
                {
                    yield return $"this host holds block {block} of network {network.Short} (epoch "
                        + $"{localBlock.Epoch}), but the registry records no owner";
                }
                else if (owner.Host != _host.Id || owner.Epoch < localBlock.Epoch) // the registry may be ahead
                {
                    yield return $"this host holds block {block} of network {network.Short} (epoch "
                        + $"{localBlock.Epoch}), but the registry assigns it to host {owner.Host} (epoch "
                        + $"{owner.Epoch})";
                }
            }
        }
    }

    private IEnumerable<string> CheckNames()
    {
        foreach (
            var (network, state) in _networks.Where(n =>
                n.Value.Exists && _registry?.Conflicts.Any(c => c.Network == n.Key) != true
            )
        )
        {
            if (_registry is null || !_registry.Networks.TryGetValue(network, out var reserved))
                yield return $"network {state.Spec!.Name} ({network}) has no name reservation in the registry";
            else if (!reserved.Equals(state.Spec) && !IsBeingUpdated(reserved, state.Spec!))
                yield return $"network {state.Spec!.Name} ({network}) does not match its reservation in the registry";
        }
    }

    /// <summary>Returns whether the difference is that of an update in progress.</summary>
    private static bool IsBeingUpdated(NetworkSpec reserved, NetworkSpec actual) =>
        reserved.Revision <= actual.Revision
        && actual.Subnets.All(s => reserved.Subnets.Any(r => r.Prefix.Contains(s.Prefix)))
        && (reserved.Revision < actual.Revision || (reserved with { Subnets = actual.Subnets }).Equals(actual));
}

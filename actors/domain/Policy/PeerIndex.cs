using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text;
using IpvlanActors.Domain.Endpoints;

namespace IpvlanActors.Domain.Policy;

/// <summary>
/// Keeps the members of the groups that filters use. A changed endpoint or pod is tested only against the queries that
/// share a term with it. The endpoints are read when the first group needs them. Not thread-safe.
/// </summary>
public sealed class PeerIndex(IEnumerable<DirectoryEntry> endpoints, Workloads workloads)
{
    private readonly Dictionary<PeerTerm, HashSet<IndexedPeer>> _peersByTerm = [];
    private readonly Dictionary<PeerTerm, List<(Group Group, PeerQuery Query)>> _queriesByTerm = [];
    private readonly Dictionary<GroupId, Group> _groups = [];

    /// <summary>The networks whose names and labels are indexed, which takes several terms per endpoint.</summary>
    private readonly HashSet<NetworkId> _networksWithMembers = [];
    private readonly Dictionary<string, SortedSet<PortRange>> _namedPorts = [];
    private Dictionary<(HostId, EndpointId), IndexedPeer>? _peers;
    private IEnumerable<DirectoryEntry> _endpoints = endpoints;

    public Workloads Workloads { get; private set; } = workloads;

    public GroupMembers Members { get; private set; } = GroupMembers.None;

    /// <summary>Increases when <see cref="GetNamedPorts"/> would return more than it has.</summary>
    public int NamedPortsVersion { get; private set; }

    /// <summary>The number of times that an endpoint has been tested against a query.</summary>
    public long Comparisons { get; private set; }

    internal IEnumerable<DirectoryEntry> Endpoints => Load().Values.Select(peer => peer.Endpoint);

    /// <summary>Applies the changes since the last call.</summary>
    /// <param name="all">All endpoints, in case they have not been read yet.</param>
    /// <returns>The endpoints that changed or whose pod did. It is empty until the endpoints have been read.</returns>
    public List<DirectoryChange> Update(
        IEnumerable<DirectoryEntry> all,
        IEnumerable<DirectoryChange> changes,
        Workloads current
    )
    {
        var previous = Workloads;
        (_endpoints, Workloads) = (all, current);
        if (_peers is null)
            return [];
        var pods = current.Pods.ChangedSince(previous.Pods).Select(key => new PeerTerm(PeerTermKind.Pod, key.Text));
        var namespaces = current
            .Namespaces.ChangedSince(previous.Namespaces)
            .Select(key => new PeerTerm(PeerTermKind.Namespace, key.Text));
        List<DirectoryChange> changed =
        [
            .. pods.Concat(namespaces)
                .SelectMany(FindPeers)
                .Select(peer => new DirectoryChange(peer.Endpoint.Host, peer.Endpoint.Endpoint, peer.Endpoint)),
            .. changes,
        ];
        foreach (var (host, endpoint, entry) in changed)
        {
            // Adding first leaves the groups unchanged in which the endpoint stays.
            _peers.Remove((host, endpoint), out var old);
            if (entry is not null)
                Add(entry);
            if (old is not null)
                Apply(old, -1);
        }

        return changed;
    }

    /// <summary>Drops all other groups.</summary>
    public void Retain(IReadOnlySet<GroupId> groups)
    {
        foreach (var (id, group) in _groups.Where(g => !groups.Contains(g.Key)).ToList())
        {
            _groups.Remove(id);
            Members = new(Members.Groups.Remove(id));
            foreach (var term in group.Terms)
            {
                _queriesByTerm[term].RemoveAll(q => q.Group == group);
                if (_queriesByTerm[term].Count == 0)
                    _queriesByTerm.Remove(term);
            }
        }
    }

    /// <summary>Returns the group of the addresses that any query selects, or null if there is no query.</summary>
    internal GroupId? GetGroup(IEnumerable<PeerQuery> queries)
    {
        var all = new SortedDictionary<string, PeerQuery>(StringComparer.Ordinal);
        foreach (var query in queries)
            all[$"{query.Term} {query.Condition}"] = query;
        if (all.Count == 0)
            return null;
        var hash = SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', all.Keys)));
        var id = new GroupId(BinaryPrimitives.ReadUInt128BigEndian(hash), all.Values.Any(q => q.IsShareable));
        if (_groups.ContainsKey(id))
            return id;
        Load();
        var group = _groups[id] = new(id, [.. all.Values.Select(q => q.Term)]);
        Members = new(Members.Groups.Add(id, SortedMap<Ip, bool>.Empty));
        foreach (var query in all.Values)
        {
            if (query.Term.Kind == PeerTermKind.Member)
                IndexMembers(query.Term.Network);
            (CollectionsMarshal.GetValueRefOrAddDefault(_queriesByTerm, query.Term, out _) ??= []).Add((group, query));
            foreach (var peer in FindPeers(query.Term))
                Count(group, query, peer, 1);
        }

        return id;
    }

    /// <summary>Returns the ports that have this name in some pod, or once had.</summary>
    internal IReadOnlySet<PortRange> GetNamedPorts(string name) =>
        _namedPorts.GetValueOrDefault(name)
        ?? (
            _namedPorts[name] = [
                .. Load().Values.SelectMany(p => p.Pod?.Ports ?? []).Where(p => p.Name == name).Select(p => p.Port),
            ]
        );

    private Dictionary<(HostId, EndpointId), IndexedPeer> Load()
    {
        if (_peers is not null)
            return _peers;
        _peers = [];
        foreach (var entry in _endpoints)
            Add(entry);
        return _peers;
    }

    private void Add(DirectoryEntry entry)
    {
        var pod = Workloads.FindPod(entry);
        var labels = pod is null ? null : Workloads.Namespaces.GetValueOrDefault(entry.Names.Namespace);
        Apply(_peers![(entry.Host, entry.Endpoint)] = new(entry, pod, labels), 1);
        foreach (var (name, port) in pod?.Ports ?? [])
        {
            if (_namedPorts.GetValueOrDefault(name)?.Add(port) == true)
                NamedPortsVersion++;
        }
    }

    /// <param name="sign">1 to add the peer, or -1 to remove it.</param>
    private void Apply(IndexedPeer peer, int sign)
    {
        foreach (var term in GetTerms(peer.Endpoint))
        {
            if (sign > 0)
                Post(term, peer);
            else if (_peersByTerm[term].Remove(peer) && _peersByTerm[term].Count == 0)
                _peersByTerm.Remove(term);
            foreach (var (group, query) in _queriesByTerm.GetValueOrDefault(term) ?? [])
                Count(group, query, peer, sign);
        }
    }

    private void Count(Group group, PeerQuery query, IndexedPeer peer, int sign)
    {
        Comparisons++;
        foreach (var address in PolicyCompiler.GetAddresses(peer.Endpoint).Where(a => query.Matches(peer, a)))
        {
            var count = CollectionsMarshal.GetValueRefOrAddDefault(group.Counts, address, out _) += sign;
            if (count == 0)
            {
                group.Counts.Remove(address);
                Members = new(Members.Groups.SetItem(group.Id, Members.Groups[group.Id].Remove(address)));
            }
            else if (count == sign)
            {
                Members = new(Members.Groups.SetItem(group.Id, Members.Groups[group.Id].SetItem(address, true)));
            }
        }
    }

    private IEnumerable<PeerTerm> GetTerms(DirectoryEntry endpoint)
    {
        yield return PeerTerm.Of(endpoint.Network);
        if (endpoint.Names.Pod.Length > 0)
        {
            yield return new(PeerTermKind.Namespace, endpoint.Names.Namespace);
            yield return new(PeerTermKind.Pod, endpoint.Names.QualifiedPod);
        }

        foreach (var member in _networksWithMembers.Contains(endpoint.Network) ? Selector.GetMembers(endpoint) : [])
            yield return PeerTerm.Of(endpoint.Network, member);
    }

    private void IndexMembers(NetworkId network)
    {
        foreach (var peer in _networksWithMembers.Add(network) ? FindPeers(PeerTerm.Of(network)) : [])
        {
            foreach (var member in Selector.GetMembers(peer.Endpoint))
                Post(PeerTerm.Of(network, member), peer);
        }
    }

    private void Post(PeerTerm term, IndexedPeer peer) =>
        (CollectionsMarshal.GetValueRefOrAddDefault(_peersByTerm, term, out _) ??= []).Add(peer);

    private HashSet<IndexedPeer> FindPeers(PeerTerm term) => _peersByTerm.GetValueOrDefault(term) ?? [];

    private sealed class Group(GroupId id, HashSet<PeerTerm> terms)
    {
        public GroupId Id => id;

        public HashSet<PeerTerm> Terms => terms;

        /// <summary>The number of times that each address is selected.</summary>
        public Dictionary<Ip, int> Counts { get; } = [];
    }
}

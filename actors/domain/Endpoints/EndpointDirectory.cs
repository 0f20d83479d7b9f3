using System.Text;
using IpvlanActors.Domain.Discovery;
using IpvlanActors.Domain.Feeds;
using IpvlanActors.Domain.Runtimes;
using IpvlanActors.Domain.ServiceAddresses;

namespace IpvlanActors.Domain.Endpoints;

/// <summary>
/// An immutable view of every host's endpoints, indexed by name and address. It stores no entries itself: the index
/// refers to the items of each host's feed, which are parsed when a lookup finds them.
/// </summary>
public sealed record EndpointDirectory
{
    // These keep the hash of a name's suffix apart from the hash of an equal name.
    private const int EndpointSuffixSeed = 0x5bd1e995;
    private const int NetworkSuffixSeed = 0x27d4eb2f;

    /// <summary>Keeps the hash of a service address apart from that of an endpoint's own address.</summary>
    private const int ServiceSeed = 0x165667b1;

    private EndpointDirectory() { }

    public static EndpointDirectory Empty { get; } = new();

    /// <summary>The number of endpoints.</summary>
    public int Count { get; private init; }

    /// <summary>The addresses that joined endpoints have on more than one host, whether reachable or not.</summary>
    public ImmutableHashSet<Ip> SharedAddresses { get; private init; } = [];

    /// <summary>The hosts whose feed has arrived or was restored, even if it is empty.</summary>
    public IEnumerable<HostId> Hosts => Numbers.Keys;

    /// <summary>Parses and returns all endpoints, in no particular order.</summary>
    public IEnumerable<DirectoryEntry> All => Hosts.SelectMany(GetEndpoints);

    /// <summary>An object that is replaced whenever a network's name in Docker changes.</summary>
    public object NetworkNamesVersion => NetworkNames;

    /// <summary>The hosts whose feed was stored before this process started, and has not arrived since.</summary>
    public ImmutableHashSet<HostId> Restored { get; private init; } = [];

    /// <summary>Each host's position in <see cref="Sources"/>.</summary>
    private SortedMap<HostId, int> Numbers { get; init; } = SortedMap<HostId, int>.Empty;

    /// <summary>The feeds. The position of a removed host is null until another host takes it.</summary>
    private ImmutableArray<Source?> Sources { get; init; } = [];

    private DirectoryIndex Index { get; init; } = DirectoryIndex.Empty;

    private RuntimeNetworkNames NetworkNames { get; init; } = RuntimeNetworkNames.Empty;

    /// <summary>The catalogue's ID of each network that has another ID since a merge or recovery.</summary>
    private ImmutableDictionary<NetworkId, NetworkId> NetworkKeys { get; init; } = [];

    /// <summary>Returns a host's feed, or null if none has arrived.</summary>
    public Feed? FindFeed(HostId host) => Numbers.TryGetValue(host, out var number) ? Sources[number]!.Feed : null;

    public IEnumerable<DirectoryEntry> GetEndpoints(HostId host) =>
        (FindFeed(host)?.Content.Items ?? []).Select(item => Read(host, item)).OfType<DirectoryEntry>();

    /// <summary>
    /// Returns the endpoints that may differ from an earlier directory. Those of equal feeds cost nothing.
    /// </summary>
    public IEnumerable<DirectoryChange> ChangedSince(EndpointDirectory old)
    {
        if (ReferenceEquals(old, this))
            yield break;
        var hasNewKeys = NetworkKeys.Count != old.NetworkKeys.Count || !NetworkKeys.All(old.NetworkKeys.Contains);
        foreach (var host in Hosts.Union(old.Hosts))
        {
            var (before, after) = ((old.FindFeed(host) ?? Feed.Empty).Content, (FindFeed(host) ?? Feed.Empty).Content);
            IEnumerable<FeedChange> changes = ReferenceEquals(before, after) ? [] : before.DiffTo(after);
            foreach (var (key, value) in hasNewKeys ? changes.Union(FeedContent.Empty.DiffTo(after)) : changes)
            {
                if (key.Length != DirectoryItems.IdBytes)
                    continue;
                var endpoint = EndpointId.Parse(Convert.ToHexStringLower(key.Span));
                yield return new(host, endpoint, value is { } bytes ? Read(host, new(key, bytes)) : null);
            }
        }
    }

    /// <summary>Returns the hosts that publish an endpoint.</summary>
    public IEnumerable<HostId> FindHosts(EndpointId endpoint)
    {
        var key = DirectoryItems.Drop(endpoint).Key;
        return Hosts.Where(host => FindFeed(host)!.Content.Find(key) is not null);
    }

    /// <summary>Returns the endpoints that hold an address. There is at most one unless something is wrong.</summary>
    public ImmutableArray<DirectoryEntry> FindByAddress(Ip address) =>
        Find(address.GetHashCode(), entry => entry.Addresses.Any(a => a.Address == address));

    public ImmutableArray<DirectoryEntry> FindByMac(string mac) => Find(HashName(mac), entry => entry.Mac == mac);

    /// <summary>Returns the members of a service address in any network, starting with the highest claim.</summary>
    public ImmutableArray<ServiceMember> FindMembers(Ip address) =>
        [
            .. Find(address.GetHashCode() ^ ServiceSeed, entry => !entry.Services.IsEmpty)
                .SelectMany(entry => entry.Services, (entry, role) => new ServiceMember(entry, role))
                .Where(member => member.Role.Address == address)
                .OrderByDescending(member => (member.Role.Claim, member.Endpoint.Host)),
        ];

    /// <summary>Returns the endpoint with the highest claim to a service address, or null if there is none.</summary>
    public DirectoryEntry? FindHolder(Ip address) =>
        FindMembers(address) is [{ Role.IsHolder: true } holder, ..] ? holder.Endpoint : null;

    /// <summary>Returns a host's containers for the discovery socket. It reads the host's whole feed.</summary>
    public IEnumerable<(DirectoryEntry Endpoint, DiscoveredContainer Container)> GetDiscovered(HostId host)
    {
        var content = (FindFeed(host) ?? Feed.Empty).Content;
        foreach (var item in content.Items)
        {
            if (
                DiscoveredContainer.ReadEndpoint(item.Key) is { } endpoint
                && DirectoryItems.Drop(endpoint).Key is var key
                && content.Find(key) is { } value
                && Read(host, new(key, value)) is { } entry
                && DiscoveredContainer.Decode(item.Value.Span) is { } container
            )
            {
                yield return (entry, container);
            }
        }
    }

    /// <summary>
    /// Returns the endpoints of all networks that have this name or alias, ignoring case. See
    /// <see cref="EndpointNames.GetLookupNames"/>.
    /// </summary>
    public ImmutableArray<DirectoryEntry> FindByName(string name) =>
        Find(HashName(name), entry => entry.Names.Matches(name, entry.Name));

    /// <summary>Like <see cref="FindByName"/> for an ASCII name, but refills a list instead of allocating.</summary>
    public void CollectByName(ReadOnlySpan<char> name, List<EncodedEntry> found) =>
        Collect(HashName(name), name, static (entry, name) => entry.HasName(name), found);

    /// <summary>Like <see cref="CollectByName"/>, but also finds a pod as <c>POD.NAMESPACE</c>.</summary>
    public void CollectByQualifiedName(ReadOnlySpan<char> name, List<EncodedEntry> found) =>
        Collect(HashName(name), name, static (entry, name) => entry.HasName(name) || entry.HasPodName(name), found);

    /// <summary>Like <see cref="FindByAddress"/>, but refills a list instead of allocating.</summary>
    public void CollectByAddress(Ip address, List<EncodedEntry> found) =>
        Collect(address.GetHashCode(), address, static (entry, address) => entry.HasAddress(address), found);

    /// <summary>
    /// Returns whether an endpoint's name ends in a dot followed by this text. A hash collision can cause a false
    /// positive.
    /// </summary>
    public bool MayHaveSuffix(ReadOnlySpan<char> suffix) => Index.Contains(HashName(suffix) ^ EndpointSuffixSeed);

    /// <summary>Like <see cref="MayHaveSuffix"/> for Docker's network names, but also matches a whole name.</summary>
    public bool MayHaveNetworkSuffix(ReadOnlySpan<char> suffix) => Index.Contains(HashName(suffix) ^ NetworkSuffixSeed);

    /// <summary>Returns the networks that Docker knows by this name on any host, ignoring case.</summary>
    public IEnumerable<RuntimeNetworkName> FindNetworks(string name) =>
        NetworkNames.ByName.GetValueOrDefault(name, []).Select(n => n with { Network = GetKey(n.Network) });

    /// <summary>
    /// Returns Docker's name for a network on the preferred host or else on another, or null if no host reports one.
    /// Hosts report only names that differ from the network's own.
    /// </summary>
    public string? FindNetworkName(NetworkId network, HostId preferred) =>
        NetworkKeys
            .Where(alias => alias.Value == network)
            .Select(alias => alias.Key)
            .Append(network)
            .SelectMany(id => NetworkNames.ByNetwork.GetValueOrDefault(id, []))
            .OrderBy(n => (n.Host != preferred, n.Host))
            .Select(n => n.Name)
            .FirstOrDefault();

    /// <summary>Sets the catalogue's ID for each network that hosts may publish under another ID.</summary>
    public EndpointDirectory WithNetworkKeys(ImmutableDictionary<NetworkId, NetworkId> keys) =>
        this with
        {
            NetworkKeys = keys,
        };

    /// <summary>Adds or replaces a host's feed. The cost depends on the number of items that differ.</summary>
    public EndpointDirectory With(HostId host, Feed feed)
    {
        if (Restored.Contains(host))
            return (this with { Restored = Restored.Remove(host) }).With(host, feed);
        if (Numbers.TryGetValue(host, out var number))
            return Replace(number, new(host, feed));
        var free = Sources.IndexOf(null);
        var sources = free < 0 ? Sources.Add(null) : Sources;
        number = free < 0 ? Sources.Length : free;
        return (this with { Numbers = Numbers.SetItem(host, number), Sources = sources }).Replace(
            number,
            new(host, feed)
        );
    }

    public EndpointDirectory WithRestored(HostId host, Feed feed) =>
        With(host, feed) with
        {
            Restored = Restored.Add(host),
        };

    public EndpointDirectory Without(HostId host)
    {
        if (!Numbers.TryGetValue(host, out var number))
            return this;
        var emptied = With(host, Feed.Empty);
        return emptied with { Numbers = Numbers.Remove(host), Sources = Sources.SetItem(number, null) };
    }

    private EndpointDirectory Replace(int number, Source source)
    {
        var before = Sources[number]?.Feed.Content ?? FeedContent.Empty;
        var (postings, addresses) = (new Dictionary<Posting, int>(), new List<Ip>());
        var (count, networkNames) = (Count, NetworkNames);
        foreach (var (key, value) in before.DiffTo(source.Feed.Content))
        {
            Apply(key, before.Find(key), -1);
            Apply(key, value, 1);
        }

        var next = this with
        {
            Count = count,
            Sources = Sources.SetItem(number, source),
            Index = Index.With(postings),
            NetworkNames = networkNames,
        };
        return next with
        {
            SharedAddresses = addresses.Aggregate(SharedAddresses, (shared, address) =>
                next.IsShared(address) ? shared.Add(address) : shared.Remove(address)
            ),
        };

        void Apply(Octets key, Octets? value, int sign)
        {
            if (value is not { } bytes)
                return;
            if (DirectoryItems.ReadNamedNetwork(key) is { } network)
            {
                var name = new RuntimeNetworkName(source.Host, network, Encoding.UTF8.GetString(bytes.Span));
                networkNames = sign > 0 ? networkNames.Add(name) : networkNames.Remove(name);
                AddPostings(HashSuffixes($".{name.Name}", NetworkSuffixSeed), key, sign);
            }
            else if (DirectoryItems.ReadEntry(source.Host, new(key, bytes)) is { } entry)
            {
                count += sign;
                addresses.AddRange(entry.Addresses.Select(a => a.Address));
                AddPostings(GetHashes(entry), key, sign);
            }
        }

        void AddPostings(IEnumerable<int> hashes, Octets key, int sign)
        {
            var bucket = FeedContent.GetBucket(key);
            foreach (var posting in hashes.Select(hash => new Posting(hash, (ushort)number, bucket)))
                postings[posting] = postings.GetValueOrDefault(posting) + sign;
        }
    }

    private bool IsShared(Ip address) =>
        Index.Find(address.GetHashCode()).Length > 1
        && FindByAddress(address).Where(e => e.IsJoined).DistinctBy(e => e.Host).Skip(1).Any();

    private ImmutableArray<DirectoryEntry> Find(int hash, Func<DirectoryEntry, bool> isMatch)
    {
        var postings = Index.Find(hash);
        var found = ImmutableArray.CreateBuilder<DirectoryEntry>(postings.Length);
        for (var n = 0; n < postings.Length; n++)
        {
            if (n > 0 && postings[n] == postings[n - 1])
                continue;
            var (host, feed) = Sources[postings[n].Host]!;
            foreach (var item in feed.Content.GetBucketItems(postings[n].Bucket))
            {
                // A bucket also holds unrelated items, and different names can have the same hash.
                if (Read(host, item) is { } entry && isMatch(entry))
                    found.Add(entry);
            }
        }

        return found.DrainToImmutable();
    }

    private void Collect<T>(int hash, T wanted, Func<EncodedEntry, T, bool> isMatch, List<EncodedEntry> found)
        where T : allows ref struct
    {
        found.Clear();
        var postings = Index.Find(hash);
        for (var n = 0; n < postings.Length; n++)
        {
            if (n > 0 && postings[n] == postings[n - 1])
                continue;
            var (host, feed) = Sources[postings[n].Host]!;
            for (var items = feed.Content.ReadBucket(postings[n].Bucket); items.TryRead(out var key, out var value); )
            {
                if (key.Length == DirectoryItems.IdBytes && isMatch(new(host, key, value), wanted))
                    found.Add(new(host, key, value));
            }
        }
    }

    private DirectoryEntry? Read(HostId host, FeedItem item)
    {
        var entry = DirectoryItems.ReadEntry(host, item);
        return entry is null || NetworkKeys.IsEmpty ? entry : entry with { Network = GetKey(entry.Network) };
    }

    private NetworkId GetKey(NetworkId network) => NetworkKeys.GetValueOrDefault(network, network);

    private static IEnumerable<int> GetHashes(DirectoryEntry entry) =>
        entry
            .Names.GetLookupNames(entry.Name)
            .Concat(entry.Names is { Pod.Length: > 0, Namespace.Length: > 0 } pod ? [$"{pod.Pod}.{pod.Namespace}"] : [])
            .SelectMany(name => HashSuffixes(name, EndpointSuffixSeed).Append(HashName(name)))
            .Union(entry.Mac.Length > 0 ? [HashName(entry.Mac)] : [])
            .Union(entry.Addresses.Select(a => a.Address.GetHashCode()))
            .Union(entry.Services.Select(s => s.Address.GetHashCode() ^ ServiceSeed));

    /// <summary>Hashes the text after each dot in a name.</summary>
    private static IEnumerable<int> HashSuffixes(string name, int seed)
    {
        for (var dot = name.IndexOf('.', StringComparison.Ordinal); dot >= 0; dot = name.IndexOf('.', dot + 1))
            yield return HashName(name.AsSpan(dot + 1)) ^ seed;
    }

    private static int HashName(ReadOnlySpan<char> name) =>
        string.GetHashCode(name, StringComparison.OrdinalIgnoreCase);

    private sealed record Source(HostId Host, Feed Feed);
}

namespace IpvlanActors.Daemon.Features.Dns;

internal sealed record ZoneNetwork(NetworkId Id, NetworkSpec Spec);

/// <summary>Indexes the catalogue's networks for lookups that do not allocate. Not thread-safe.</summary>
internal sealed class ZoneNetworks
{
    private const int IdDigits = 32;

    private readonly Dictionary<string, ZoneNetwork> _byId = [];

    private readonly Dictionary<string, int> _nameCounts = [with(StringComparer.OrdinalIgnoreCase)];

    /// <summary>The number of networks that have each name, or a name that ends in a dot followed by it.</summary>
    private readonly Dictionary<string, int> _suffixCounts = [with(StringComparer.OrdinalIgnoreCase)];

    /// <summary>The subnets of networks that are neither isolated nor internal.</summary>
    private PrefixMap<NetworkId> _subnets = PrefixMap<NetworkId>.Empty;
    private Catalogue _catalogue = Catalogue.Empty;

    /// <summary>Applies the changes since the last call.</summary>
    public void Update(Catalogue catalogue)
    {
        if (ReferenceEquals(catalogue, _catalogue))
            return;
        var changed = catalogue.Networks.ChangedSince(_catalogue.Networks);
        _catalogue = catalogue;
        foreach (var id in changed)
        {
            if (_byId.Remove(id.Value, out var previous))
                Remove(previous);
        }

        foreach (var id in changed)
        {
            if (catalogue.Networks.TryGetValue(id, out var entry))
                Add(new(id, entry.Spec));
        }
    }

    /// <summary>Finds a network by its ID or a former ID, or returns null if the catalogue does not list it.</summary>
    public ZoneNetwork? Find(NetworkId id) =>
        _byId.GetValueOrDefault(id.Value) ?? _byId.GetValueOrDefault(_catalogue.GetKey(id).Value);

    /// <inheritdoc cref="Find(NetworkId)"/>
    public ZoneNetwork? Find(ReadOnlySpan<byte> id)
    {
        Span<char> text = stackalloc char[IdDigits];
        if (!Convert.TryToHexStringLower(id, text, out var length) || length != IdDigits)
            return null;
        return _byId.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(text, out var network)
            ? network
            : Find(NetworkId.Parse(text.ToString()));
    }

    public bool HasName(ReadOnlySpan<char> name) =>
        _nameCounts.GetAlternateLookup<ReadOnlySpan<char>>().ContainsKey(name);

    /// <summary>Returns whether a network has this name, or a name that ends in a dot followed by it.</summary>
    public bool HasSuffix(ReadOnlySpan<char> suffix) =>
        _suffixCounts.GetAlternateLookup<ReadOnlySpan<char>>().ContainsKey(suffix);

    /// <summary>Returns the subnet whose reverse zones include a prefix, or null if there is none.</summary>
    public Prefix? FindSubnet(Prefix prefix)
    {
        if (_subnets.FindLongestMatch(prefix) is { } enclosing)
            return enclosing.Key;
        foreach (var (subnet, _) in _subnets.GetContained(prefix))
        {
            if (ReverseName.GetZoneLength(subnet) == prefix.Length)
                return subnet;
        }

        return null;
    }

    private void Add(ZoneNetwork network)
    {
        _byId.Add(network.Id.Value, network);
        CountName(network.Spec.Name, 1);
        foreach (var subnet in network.Spec.IsIsolated || network.Spec.Internal ? [] : network.Spec.Subnets)
            _subnets = _subnets.SetItem(subnet.Prefix, network.Id);
    }

    private void Remove(ZoneNetwork network)
    {
        CountName(network.Spec.Name, -1);
        foreach (var subnet in network.Spec.Subnets)
        {
            if (_subnets.TryGetValue(subnet.Prefix, out var owner) && owner == network.Id)
                _subnets = _subnets.Remove(subnet.Prefix);
        }
    }

    private void CountName(string name, int change)
    {
        Count(_nameCounts, name, change);
        foreach (var label in name.AsSpan().Split('.'))
            Count(_suffixCounts, name[label.Start..], change);
    }

    private static void Count(Dictionary<string, int> counts, string key, int change)
    {
        if ((counts[key] = counts.GetValueOrDefault(key) + change) == 0)
            counts.Remove(key);
    }
}

namespace IpvlanActors.Daemon.Features.Dns;

internal enum DnsOutcome
{
    Answered,

    /// <summary>A container's query to relay. The response is a refusal, for use if there is no server.</summary>
    Foreign,

    /// <summary>The name is a container's, followed by a domain that may be a search domain.</summary>
    NeedsSearchDomains,
}

/// <summary>Answers DNS queries from this host's copy of the endpoint directory. Not thread-safe.</summary>
internal sealed class DnsZone(ReadModels models)
{
    public const string Origin = "ipvland.internal";
    private const string Suffix = "." + Origin;

    private readonly ZoneNetworks _networks = new();
    private readonly List<EncodedEntry> _entries = [];
    private readonly List<Ip> _addresses = [];

    /// <summary>
    /// Addresses that are not ready, or on hosts that may be dead. They are used only if the name has no others,
    /// because containers may need each other to become ready.
    /// </summary>
    private readonly List<Ip> _unreadyAddresses = [];

    private (object? Hosts, EndpointDirectory? Directory, bool IsComplete) _checked;

    private NameVisibility Visibility => field ??= new(models, _networks);

    private bool HasAddresses => _addresses.Count + _unreadyAddresses.Count > 0;

    /// <summary>Writes the response to a message. Its length is 0 if the message is not a query.</summary>
    /// <param name="response">Needs room for <see cref="DnsResponseWriter.MaxUdpSize"/> bytes.</param>
    /// <param name="searchDomains">The container's search domains in lower case, or null if they are unknown.</param>
    public (int Length, DnsOutcome Outcome) Respond(
        ReadOnlySpan<byte> message,
        Span<byte> response,
        DnsScope scope,
        bool isTcp,
        ImmutableArray<string>? searchDomains
    )
    {
        if (!DnsQuery.IsQuery(message))
            return (0, DnsOutcome.Answered);
        var query = DnsQuery.Parse(message, stackalloc char[DnsQuery.MaxNameLength]);
        var writer = new DnsResponseWriter(query, response, isTcp);
        var code = query.Error == ResponseCode.NoError ? Answer(query, scope, ref writer) : query.Error;
        var isInZone = query.Name is Origin || query.Name.EndsWith(Suffix, StringComparison.Ordinal);
        var isForeign = scope.IsContainer && !isInZone && code != ResponseCode.NoError;

        // A mailer must learn that a container has no MX record, but a search domain's own records must stay visible.
        searchDomains = query.Type == RecordType.Mx ? [] : searchDomains;
        if (isForeign && HasShortNames(query) && FindShortName(query.Name, scope, searchDomains) is { } isCertain)
        {
            if (!isCertain)
                return (0, DnsOutcome.NeedsSearchDomains);
            WriteAddresses(query.Id, ref writer);
            (code, isForeign) = (ResponseCode.NoError, false);
        }

        // nslookup skips a configured server that does not offer recursion, even if it has the answer.
        var length = writer.Finish(code, offersRecursion: scope.IsContainer);
        return (length, isForeign ? DnsOutcome.Foreign : DnsOutcome.Answered);
    }

    /// <summary>Selects the same types as Docker, so that a container <c>app</c> hides no other records.</summary>
    private static bool HasShortNames(scoped DnsQuery query) =>
        query
            is {
                Error: ResponseCode.NoError,
                Class: DnsQuery.InternetClass,
                Type: RecordType.A or RecordType.Aaaa or RecordType.Mx
            };

    private ResponseCode Answer(scoped DnsQuery query, DnsScope scope, ref DnsResponseWriter writer)
    {
        if (query.Class != DnsQuery.InternetClass || query.Type is RecordType.Axfr or RecordType.Ixfr)
            return ResponseCode.Refused;
        _networks.Update(models.Catalogue.Current);
        _addresses.Clear();
        _unreadyAddresses.Clear();
        var name = query.Name;
        if (name is Origin)
        {
            writer.AddAddress(scope.Address);
            WriteApex(ref writer);
            writer.AddAuthorityIfEmpty(0);
            return ResponseCode.NoError;
        }

        if (name.EndsWith(Suffix, StringComparison.Ordinal))
        {
            var exists = FindFullName(name[..^Suffix.Length], scope);
            if (!exists && !IsComplete())
                return ResponseCode.ServerFailure;
            WriteAddresses(query.Id, ref writer);
            writer.AddAuthorityIfEmpty(name.Length - Origin.Length);
            return exists ? ResponseCode.NoError : ResponseCode.NameError;
        }

        return ReverseName.Parse(name) is { } prefix
            ? AnswerReverse(name, prefix, scope, ref writer)
            : ResponseCode.Refused;
    }

    /// <summary>
    /// Returns whether this host has every host's records. Until then it must not deny a name, because clients cache a
    /// denial and do not try their next server.
    /// </summary>
    private bool IsComplete()
    {
        var (hosts, directory) = (models.Catalogue.Current.Hosts, models.Directory.Current);
        if (!ReferenceEquals(_checked.Hosts, hosts) || !ReferenceEquals(_checked.Directory, directory))
            _checked = (hosts, directory, HasAllFeeds(hosts.Keys, directory));
        return _checked.IsComplete;

        static bool HasAllFeeds(IEnumerable<HostId> hosts, EndpointDirectory directory) =>
            directory.Restored.IsEmpty && hosts.All(host => directory.FindFeed(host) is not null);
    }

    /// <summary>Collects the addresses of NAME.NETWORK. Both parts can contain dots.</summary>
    /// <returns>
    /// Whether the name or a name below it exists. A resolver that receives NXDOMAIN for <c>shop</c> assumes that
    /// <c>db.shop</c> does not exist either (RFC 8020).
    /// </returns>
    private bool FindFullName(ReadOnlySpan<char> name, DnsScope scope)
    {
        if (name.Contains('?'))
            return false;
        var directory = models.Directory.Current;
        var hasDescendants = IsNetworkSuffix(name, directory);
        for (var dot = 0; dot < name.Length && !HasAddresses; dot++)
        {
            if (name[dot] != '.' || !IsNetworkSuffix(name[(dot + 1)..], directory))
                continue;
            hasDescendants |= directory.MayHaveSuffix(name[..dot]);
            directory.CollectByQualifiedName(name[..dot], _entries);
            AddAddressesIn(name[(dot + 1)..], scope, directory);
        }

        return HasAddresses || hasDescendants;
    }

    private bool IsNetworkSuffix(ReadOnlySpan<char> name, EndpointDirectory directory) =>
        _networks.HasSuffix(name) || directory.MayHaveNetworkSuffix(name);

    /// <summary>Adds the addresses of the entries in a network. Its own name takes precedence over Docker's.</summary>
    private void AddAddressesIn(ReadOnlySpan<char> networkName, DnsScope scope, EndpointDirectory directory)
    {
        foreach (var entry in _entries)
        {
            var network = FindNetwork(entry);
            if (network is not null && networkName.Equals(network.Spec.Name, StringComparison.OrdinalIgnoreCase))
                AddAddresses(entry, network, scope);
        }

        if (_entries.Count > 0 && !_networks.HasName(networkName))
        {
            foreach (var id in directory.FindNetworks(networkName.ToString()).Select(n => n.Network).Distinct())
                AddAddressesIn(id, scope);
        }
    }

    /// <param name="group">The container to whose project or namespace the entries must belong, or null.</param>
    private void AddAddressesIn(NetworkId id, DnsScope scope, EndpointNames? group = null)
    {
        if (_networks.Find(id) is not { } network)
            return;
        foreach (var entry in _entries)
        {
            if (ReferenceEquals(FindNetwork(entry), network) && (group is null || entry.IsInGroupOf(group)))
                AddAddresses(entry, network, scope);
        }
    }

    /// <summary>Only a routed network has next hops, whose probes tell a dead host from a stopped daemon.</summary>
    private void AddAddresses(EncodedEntry entry, ZoneNetwork network, DnsScope scope)
    {
        if (!Visibility.Includes(entry, network, scope))
            return;
        var isReady = entry.IsReady && (network.Spec.IsRouted || !models.IsHostStale(entry.Host));
        entry.CopyAddressesTo(isReady ? _addresses : _unreadyAddresses);
    }

    /// <summary>Collects the addresses of NAME, NAME.NETWORK or NAME.SEARCH-DOMAIN.</summary>
    /// <returns>Null if no container has the name, and false if that depends on the unknown search domains.</returns>
    private bool? FindShortName(ReadOnlySpan<char> name, DnsScope scope, ImmutableArray<string>? searchDomains)
    {
        if (name.Contains('?'))
            return null;
        if (FindInOwnNetworks(name, scope))
            return true;
        for (var dot = name.LastIndexOf('.'); dot > 0; dot = name[..dot].LastIndexOf('.'))
        {
            if (FindInOwnNetwork(name[..dot], name[(dot + 1)..], scope))
                return true;
            var mayBeSearched = searchDomains is not { } domains || Contains(domains, name[(dot + 1)..]);
            if (mayBeSearched && FindInOwnNetworks(name[..dot], scope))
                return searchDomains is not null;
        }

        return null;

        static bool Contains(ImmutableArray<string> domains, ReadOnlySpan<char> suffix)
        {
            foreach (var domain in domains)
            {
                if (suffix.SequenceEqual(domain))
                    return true;
            }

            return false;
        }
    }

    /// <summary>
    /// Collects the addresses of a name in the first of the container's networks that has it. The container's own
    /// project comes first, and then the names that only Docker knows.
    /// </summary>
    private bool FindInOwnNetworks(ReadOnlySpan<char> name, DnsScope scope)
    {
        models.Directory.Current.CollectByName(name, _entries);
        if (_entries.Count == 0 || FindInFirst(scope, GetOwnNames(scope)))
            return HasAddresses;
        return models.DockerContainers.Current?.HasNeighbour(scope.Endpoints, name) != true && FindInFirst(scope, null);
    }

    private bool FindInFirst(DnsScope scope, EndpointNames? group)
    {
        for (var i = 0; i < scope.Networks.Length && !HasAddresses; i++)
            AddAddressesIn(scope.Networks[i], scope, group);
        return HasAddresses;
    }

    /// <summary>
    /// Collects the addresses of a name in one of the container's networks, named as in ipvland or Docker.
    /// </summary>
    private bool FindInOwnNetwork(ReadOnlySpan<char> name, ReadOnlySpan<char> networkName, DnsScope scope)
    {
        foreach (var id in scope.Networks)
        {
            if (
                networkName.Equals(_networks.Find(id)?.Spec.Name, StringComparison.OrdinalIgnoreCase)
                || networkName.Equals(
                    models.DockerNetworkNames.Current.GetValueOrDefault(id),
                    StringComparison.OrdinalIgnoreCase
                )
            )
            {
                models.Directory.Current.CollectByName(name, _entries);
                AddAddressesIn(id, scope, GetOwnNames(scope));
                if (!HasAddresses)
                    AddAddressesIn(id, scope);
            }
        }

        return HasAddresses;
    }

    private EndpointNames GetOwnNames(DnsScope scope) =>
        scope.Endpoints is [var first, ..] && models.View.Current.Endpoints.TryGetValue(first, out var endpoint)
            ? endpoint.Names
            : EndpointNames.None;

    private ResponseCode AnswerReverse(
        scoped ReadOnlySpan<char> name,
        Prefix prefix,
        DnsScope scope,
        ref DnsResponseWriter writer
    )
    {
        var target = prefix.IsSingle ? FindName(prefix.First, scope) : null;
        if (target is not null)
            writer.AddName(RecordType.Ptr, target);

        // An L2 subnet also has machines that only the container's own server knows.
        if (scope.IsContainer || _networks.FindSubnet(prefix) is not { } subnet)
            return target is null ? ResponseCode.Refused : ResponseCode.NoError;
        if (prefix.IsSingle && target is null && !IsComplete())
            return ResponseCode.ServerFailure;
        var zoneLength = ReverseName.GetZoneLength(subnet);
        if (prefix.Length == zoneLength)
            WriteApex(ref writer);
        writer.AddAuthorityIfEmpty(ReverseName.FindZone(name, prefix, zoneLength));
        return prefix.IsSingle && target is null ? ResponseCode.NameError : ResponseCode.NoError;
    }

    /// <summary>Returns the full name of the container that has an address, or null if there is none.</summary>
    private string? FindName(Ip address, DnsScope scope)
    {
        models.Directory.Current.CollectByAddress(address, _entries);
        foreach (var encoded in _entries)
        {
            if (FindNetwork(encoded) is not { } network || !Visibility.Includes(encoded, network, scope))
                continue;
            if (encoded.Parse() is not { } entry)
                continue;
            var networkName = NetworkNames.GetUniqueName(network.Id, network.Spec.Name, models);
            foreach (var name in (string[])[GetPodName(entry), entry.Names.Container, entry.Name])
            {
                if (name.Length > 0 && $"{name}.{networkName}{Suffix}" is var fullName && IsValidName(fullName))
                    return fullName;
            }
        }

        return null;
    }

    /// <summary>Adds the namespace if another one has a pod of the same name.</summary>
    private string GetPodName(DirectoryEntry entry) =>
        entry.Names is { Pod.Length: > 0, Namespace.Length: > 0 } own
        && models
            .Directory.Current.FindByName(own.Pod)
            .Any(other => other.Names.Pod == own.Pod && other.Names.Namespace != own.Namespace)
            ? $"{own.Pod}.{own.Namespace}"
            : entry.Names.Pod;

    /// <summary>Returns the network of a joined entry, or null.</summary>
    private ZoneNetwork? FindNetwork(EncodedEntry entry) => entry.IsJoined ? _networks.Find(entry.Network) : null;

    /// <summary>Starts at an address chosen by the query's random ID, to spread clients over a shared name.</summary>
    private void WriteAddresses(int queryId, ref DnsResponseWriter writer)
    {
        var addresses = _addresses.Count > 0 ? _addresses : _unreadyAddresses;
        for (var i = 0; i < addresses.Count; i++)
            writer.AddAddress(addresses[(queryId + i) % addresses.Count]);
    }

    private static void WriteApex(ref DnsResponseWriter writer)
    {
        writer.AddSoa();
        writer.AddName(RecordType.Ns, Origin);
    }

    private static bool IsValidName(string name) =>
        name.Length <= DnsQuery.MaxNameLength
        && name.Split('.').All(l => l.Length is > 0 and <= DnsQuery.MaxLabelLength && l.All(DnsQuery.IsNameCharacter));
}

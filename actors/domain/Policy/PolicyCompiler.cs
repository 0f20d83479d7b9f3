using System.Runtime.InteropServices;
using IpvlanActors.Domain.Endpoints;

namespace IpvlanActors.Domain.Policy;

/// <summary>Everything on which filters depend.</summary>
/// <param name="Names">The result of <see cref="PolicyNetworks.GetNames"/>.</param>
/// <param name="Endpoints">The endpoints of all hosts. They are read only if a rule needs them.</param>
public sealed record PolicyInput(
    RuleIndex Rules,
    PolicyNetworks Networks,
    ImmutableArray<(string Name, NetworkId Network)> Names,
    IEnumerable<DirectoryEntry> Endpoints
)
{
    public Workloads Workloads { get; init; } = Workloads.None;

    public HostId Host { get; init; }

    /// <summary>The addresses of the local host, which may connect to all of its containers.</summary>
    public ImmutableArray<Ip> HostAddresses { get; init; } = [];

    /// <summary>The known addresses of the other hosts. They affect only notes, and no filter.</summary>
    public ImmutableDictionary<Ip, HostId> OtherHosts { get; init; } = [];

    public bool IsHost(Ip address) => OtherHosts.ContainsKey(address) || HostAddresses.Contains(address);

    /// <summary>The subnets on the local host's links, which are no part of the internet.</summary>
    public ImmutableArray<Prefix> HostSubnets { get; init; } = [];
}

/// <summary>Where a filter runs. See actors/design/policy.md.</summary>
public enum FilterPlace : byte
{
    Container,

    /// <summary>A container whose host translates destinations, so that replies can have another source.</summary>
    ContainerBehindHost,

    /// <summary>A container on another host, which does not exempt this one.</summary>
    RemoteContainer,
    Host,

    /// <summary>The host's check of the clients that it masquerades. It concerns only inbound connections.</summary>
    Masquerade,
}

/// <summary>
/// Compiles rules and endpoints to filters. The results depend only on the input. Endpoints that match the same rules
/// share their grants, which are computed once, so an instance is not thread-safe.
/// </summary>
/// <param name="index">
/// Supplies the endpoints and pods. Its owner may update it, because filters name endpoints only by their groups.
/// </param>
public sealed partial class PolicyCompiler(PolicyInput input, PeerIndex index)
{
    private static readonly Prefix Loopback = Prefix.Parse("127.0.0.0/8");

    private readonly ILookup<string, NetworkId> _networks = input.Names.ToLookup(n => n.Name, n => n.Network);
    private readonly ILookup<NetworkId, string> _names = input.Names.ToLookup(n => n.Network, n => n.Name);
    private readonly Dictionary<string, Direction> _directions = [];
    private readonly Dictionary<string, List<Grant>> _grants = [];
    private readonly Dictionary<IpFamily, (PeerSet Closed, PeerSet Audited, PeerSet Cluster)> _peers = [];

    public PolicyCompiler(PolicyInput input)
        : this(input, new(input.Endpoints, input.Workloads)) { }

    internal static ImmutableArray<Prefix> Everything { get; } = [Prefix.Parse("0.0.0.0/0"), Prefix.Parse("::/0")];

    public PolicyInput Input => input;

    public AddressScopes Scopes { get; } = new(input);

    /// <summary>The members of the groups in the filters that have been compiled so far.</summary>
    public GroupMembers Members => index.Members;

    /// <summary>The groups that further results may name without requesting them from the index.</summary>
    internal IEnumerable<GroupId> Groups =>
        _directions
            .Values.SelectMany(direction => direction.Filter.Groups)
            .Concat(_peers.Values.SelectMany(p => p.Closed.Groups.Concat(p.Audited.Groups).Concat(p.Cluster.Groups)));

    private PodGrants Pods => field ??= new(index, [.. PodNetworks]);

    internal IEnumerable<NetworkId> PodNetworks => input.Workloads.IsActive ? _networks[input.Workloads.Network] : [];

    public IEnumerable<string> GetNames(NetworkId network) => _names[network];

    /// <summary>Returns whether NetworkPolicies apply to a network's pods.</summary>
    public bool IsPodNetwork(NetworkId network) => PodNetworks.Contains(network);

    /// <summary>Returns a compiler for other rules. It keeps the results that they do not affect.</summary>
    internal PolicyCompiler WithRules(PolicyInput next)
    {
        var compiler = new PolicyCompiler(next, index);
        foreach (var (family, peers) in _peers)
            compiler._peers[family] = peers;
        foreach (var (key, direction) in _directions)
        {
            var (old, rules) = (GetRules(direction.IsInbound), compiler.GetRules(direction.IsInbound));
            if (direction.Selectors.TrueForAll(selector => rules.IsUnchanged(selector, old)))
                compiler._directions[key] = direction;
        }

        return compiler;
    }

    public EndpointFilter Compile(DirectoryEntry endpoint, FilterPlace place)
    {
        var identities = RuleIndex.GetIdentities(endpoint, _names[endpoint.Network]);
        // A standby already has the filters of its service addresses, so that a move needs no new ones. With NAT, the
        // addresses are the host's.
        var services = (
            input.Networks.All.GetValueOrDefault(endpoint.Network)?.HasNat == true ? [] : endpoint.Services
        ).ToLookup(s => s.IsHolder, s => Prefix.Single(s.Address));
        var own = GetOwnAddresses(endpoint).Select(Prefix.Single).Concat(services[true]).ToList();
        var delegated = identities
            .SelectMany(identity => input.Rules.Sources[identity])
            .SelectMany(rule => rule.To.Prefix is { } prefix ? [prefix] : Everything)
            .Concat(services[false])
            .Except(own)
            .OrderByDescending(p => p.Length)
            .ThenBy(p => p);
        var (inbound, outbound) = (GetIsolation(endpoint, isInbound: true), GetIsolation(endpoint, isInbound: false));
        return new(
            endpoint.Endpoint,
            [.. own.Select(p => Compile(p, false)), .. delegated.Select(p => Compile(p, true))],
            IsClosed: inbound.Default == FilterVerdict.Deny || outbound.Default == FilterVerdict.Deny
        );

        AddressFilter Compile(Prefix local, bool isDelegated)
        {
            List<string> selectors = [.. identities, .. input.Rules.Match(local)];
            var isClosed = (inbound.Default, outbound.Default) == (FilterVerdict.Deny, FilterVerdict.Deny);
            var (closed, audited, cluster) = GetPeers(local.Family);
            return new(
                local,
                CompileDirection(endpoint, local.Family, selectors, inbound, place, !local.IsSingle),
                CompileDirection(endpoint, local.Family, selectors, outbound, place, !local.IsSingle),
                isClosed ? PeerSet.Empty : closed,
                isClosed ? PeerSet.Empty : audited
            )
            {
                IsDelegated = isDelegated,
                IsStandby = services[false].Contains(local),
                ClusterAddresses = cluster,
            };
        }
    }

    /// <summary>Returns the verdict that the filters at both ends reach together, and the reason for it.</summary>
    public PolicyFinding Explain(FlowEnd source, FlowEnd target, PortRange port)
    {
        var rule = FindRule(source, target, port);
        var (outbound, inbound) = (Evaluate(source, target, port, false), Evaluate(target, source, port, true));
        var stricter =
            (inbound.Verdict, inbound.IsRestricted).CompareTo((outbound.Verdict, outbound.IsRestricted)) >= 0
                ? inbound
                : outbound;
        return stricter with { Rule = rule };
    }

    /// <summary>Returns the selector that a new rule should use for one end of a connection.</summary>
    public Selector Suggest(FlowEnd end)
    {
        if (end.Endpoint is not { } endpoint || _names[endpoint.Network].FirstOrDefault() is not { } network)
            return Selector.For(Prefix.Single(end.Address));

        // Podman passes a Compose service only as an alias.
        var name = endpoint.Names switch
        {
            { Service: { Length: > 0 } service } => service,
            { Runtime: EndpointNames.Podman, Aliases: [var alias, ..] } => alias,
            _ => endpoint.DisplayName,
        };
        return Selector.Parse($"{network}/{name}").Selector ?? Selector.For(Prefix.Single(end.Address));
    }

    /// <summary>Returns the text of the selectors that match one end of a connection.</summary>
    internal IEnumerable<string> GetSelectors(FlowEnd end)
    {
        var address = Prefix.Single(end.Address);
        var named =
            end.Endpoint is { } endpoint ? RuleIndex.GetIdentities(endpoint, _names[endpoint.Network])
            : input.Rules.UsesScopes ? Scopes.Match(address).Select(scope => scope.Text)
            : [];
        return named.Concat(input.Rules.Match(address));
    }

    /// <summary>Returns the addresses that a rule for an endpoint covers, including those of its services.</summary>
    internal static IEnumerable<Ip> GetAddresses(DirectoryEntry endpoint) =>
        GetOwnAddresses(endpoint).Concat(endpoint.Services.Select(s => s.Address));

    /// <summary>Omits link-local addresses, which identify nothing beyond their link.</summary>
    private static IEnumerable<Ip> GetOwnAddresses(DirectoryEntry endpoint) =>
        endpoint.AllAddresses.Select(a => a.Address).Where(a => !(a.IsV6 && a.IsLinkLocal));

    private PolicyFinding Evaluate(FlowEnd own, FlowEnd peer, PortRange port, bool isInbound)
    {
        if (own.Endpoint is not { } endpoint)
            return new(FilterVerdict.Allow, IsRestricted: false);
        var isolation = GetIsolation(endpoint, isInbound);
        var filter = Compile(
            endpoint,
            endpoint.Host == input.Host ? FilterPlace.Container : FilterPlace.RemoteContainer
        )
            .Addresses.FirstOrDefault(a => a.Local.Contains(own.Address));
        var verdict = filter?.Evaluate(isInbound ? filter.Inbound : filter.Outbound, peer.Address, port, Members)
            ?? isolation.Default;
        var policies = verdict == FilterVerdict.Allow ? isolation.Policies?.Where(Allows) : isolation.Policies;
        return new(verdict, isolation.Default != FilterVerdict.Allow)
        {
            IsInbound = isInbound,
            Policies = policies?.Select(p => $"{p.Namespace}/{p.Name}").ToImmutableArray(),
        };

        bool Allows(PodPolicy policy) =>
            Pods.GetGrants(endpoint, policy, isInbound, peer.Address.Family)
                .Any(grant => grant.Allows(peer.Address, port, Members));
    }

    private Isolation GetIsolation(DirectoryEntry endpoint, bool isInbound) =>
        IsPod(endpoint) && Pods.FindPolicies(endpoint, isInbound) is { } policies
            ? new(isInbound, FilterVerdict.Deny, policies)
            : new(isInbound, PolicyNetworks.GetVerdict(input.Networks.All.GetValueOrDefault(endpoint.Network)), null);

    private bool IsPod(DirectoryEntry endpoint) => endpoint.Names.Pod.Length > 0 && IsPodNetwork(endpoint.Network);

    /// <param name="isForwarded">Whether the filter is for a prefix behind the endpoint, which is a router.</param>
    private DirectionFilter CompileDirection(
        DirectoryEntry endpoint,
        IpFamily family,
        List<string> selectors,
        Isolation isolation,
        FilterPlace place,
        bool isForwarded = false
    )
    {
        var (isInbound, verdict, policies) = isolation;
        if (place == FilterPlace.Masquerade && !isInbound)
            return new([], verdict);
        var rules = GetRules(isInbound);
        var matched = selectors.FindAll(rules.Contains);
        var needsName = verdict == FilterVerdict.Deny && !isForwarded;
        var origin = $"{family} {isInbound} {needsName} {endpoint.Network} {string.Join(' ', matched)}";
        var podKey = policies is null ? "" : Pods.GetKey(endpoint, policies);
        var key = $"{place} {endpoint.Names.Pod.Length > 0} {podKey} {origin}";
        if (_directions.TryGetValue(key, out var known))
            return known.Filter;
        var opening = matched
            .SelectMany(selector => rules[selector])
            .Where(rule => !needsName || Opens(rule, endpoint.Network, isInbound));
        IEnumerable<Grant> grants =
        [
            .. _grants.GetValueOrDefault(origin)
                ?? (_grants[origin] = [.. GetGrants([.. opening], isInbound, family, origin)]),
            .. (policies ?? []).SelectMany(policy => Pods.GetGrants(endpoint, policy, isInbound, family)),
            new(new(AddressSet.Create(family, GetImplicitPeers(endpoint, isInbound, place))), PortSet.All),
        ];
        var filter = new DirectionFilter(
            [.. grants.Where(g => !g.Peers.IsEmpty).DistinctBy(g => (g.Peers, g.Ports))],
            verdict
        );
        _directions[key] = new(filter, isInbound, matched);
        return filter;
    }

    private RuleLookup GetRules(bool isInbound) => isInbound ? input.Rules.ByTo : input.Rules.ByFrom;

    /// <summary>Combines the ports of each selector, and then the selectors that have the same ports.</summary>
    private IEnumerable<Grant> GetGrants(List<AllowRule> rules, bool isInbound, IpFamily family, string origin)
    {
        var (all, lone) = (
            new Dictionary<Selector, (PortRange First, List<PortRange>? More)>(rules.Count),
            new Dictionary<PortRange, PortSet>()
        );
        foreach (var rule in rules)
        {
            ref var ports = ref CollectionsMarshal.GetValueRefOrAddDefault(
                all,
                isInbound ? rule.From : rule.To,
                out var exists
            );
            if (exists)
                (ports.More ??= []).Add(rule.Ports!.Value);
            else
                ports.First = rule.Ports!.Value;
        }

        // Most selectors have one range, and need no set of their own.
        var byPorts = all.GroupBy(
            peer =>
                peer.Value is (var first, { } more) ? PortSet.Create(more.Append(first)) : GetLone(peer.Value.First),
            peer => peer.Key
        );
        foreach (var selectors in byPorts)
        {
            var prefixes = selectors
                .Where(s => s.Prefix is not null)
                .Select(s => s.Prefix!.Value)
                .Concat(selectors.Contains(Selector.Any) ? Everything : []);
            var members = selectors
                .Where(s => s.Network is not null)
                .SelectMany(s => _networks[s.Network!], (s, network) => (network, s.Member));
            yield return new(Resolve(family, prefixes, members), selectors.Key) { Origin = origin };
            foreach (var scope in selectors.Where(s => s.IsScope))
                yield return new(Scopes.Resolve(scope, family, index), selectors.Key);
        }

        PortSet GetLone(PortRange range) => lone.GetValueOrDefault(range) ?? (lone[range] = PortSet.Create(range));
    }

    /// <summary>Returns the addresses at which an endpoint sees the local host.</summary>
    private IEnumerable<Ip> GetHostAddresses(DirectoryEntry endpoint) =>
        input.HostAddresses.Concat(AddressScopes.GetGateways(input.Networks.All.GetValueOrDefault(endpoint.Network)));

    /// <summary>
    /// Admits the local host. Behind a host, the outbound set leaves the destinations that the host may translate to
    /// the host's table: its own addresses, and for a pod every address outside the network, which can be a Service.
    /// </summary>
    private IEnumerable<AddressRange> GetImplicitPeers(DirectoryEntry endpoint, bool isInbound, FilterPlace place)
    {
        var host = GetHostAddresses(endpoint).Select(AddressRange.FromAddress);
        return (isInbound, place) switch
        {
            (true, FilterPlace.Host) => host.Append(AddressRange.FromPrefix(Loopback)),
            (true, not FilterPlace.RemoteContainer) => host,
            (false, FilterPlace.ContainerBehindHost) when endpoint.Names.Pod.Length > 0 => Everything
                .SelectMany(all =>
                    AddressRange.Except(all, input.Networks.All[endpoint.Network].Subnets.Select(s => s.Prefix))
                )
                .Concat(host),
            (false, FilterPlace.ContainerBehindHost) => host,
            _ => [],
        };
    }

    private (PeerSet Closed, PeerSet Audited, PeerSet Cluster) GetPeers(IpFamily family)
    {
        if (_peers.TryGetValue(family, out var known))
            return known;
        var cluster = Scopes.GetClusterAddresses(family, index);
        return _peers[family] = (With(FilterVerdict.Deny), With(FilterVerdict.Audit), cluster);

        PeerSet With(FilterVerdict verdict) =>
            Resolve(
                family,
                [],
                input
                    .Networks.Restricted.Where(n => PolicyNetworks.GetVerdict(n.Value) == verdict)
                    .Select(n => (n.Key, (string?)null))
            );
    }

    /// <summary>
    /// A whole network stands for its subnets, so that a join changes no filter. In L2 mode it stands for its
    /// endpoints, because other machines on the LAN share the subnets.
    /// </summary>
    private PeerSet Resolve(
        IpFamily family,
        IEnumerable<Prefix> prefixes,
        IEnumerable<(NetworkId Network, string? Member)> members
    )
    {
        var all = input.Networks.All;
        var bySubnets = members.ToLookup(m => m.Member is null && AddressScopes.HasOwnSubnets(all[m.Network]));
        var subnets = bySubnets[true].SelectMany(m => AddressScopes.GetContainerRanges(all[m.Network]));
        return new(
            AddressSet.Create(family, prefixes.Select(AddressRange.FromPrefix).Concat(subnets)),
            index.GetGroup(bySubnets[false].Select(m => PeerQuery.Joined(m.Network, m.Member)))
        );
    }

    /// <param name="Selectors">The selectors whose rules the filter was compiled from.</param>
    private sealed record Direction(DirectionFilter Filter, bool IsInbound, List<string> Selectors);

    /// <param name="Policies">The NetworkPolicies that cause the verdict, or null if the network does.</param>
    private sealed record Isolation(bool IsInbound, FilterVerdict Default, List<PodPolicy>? Policies);
}

/// <summary>One end of a connection.</summary>
/// <param name="Endpoint">The endpoint that has the address, or null if it is not a container's.</param>
public sealed record FlowEnd(Ip Address, DirectoryEntry? Endpoint);

/// <summary>What policy does with a connection.</summary>
/// <param name="IsRestricted">Whether the connection needs a rule.</param>
public sealed record PolicyFinding(FilterVerdict Verdict, bool IsRestricted)
{
    /// <summary>A rule that allows the connection, or null.</summary>
    public AllowRule? Rule { get; init; }

    /// <summary>Whether the verdict is that of the destination's filter.</summary>
    public bool IsInbound { get; init; }

    /// <summary>The NetworkPolicies that allow it, or else isolate that end. Null unless a pod is isolated.</summary>
    public ImmutableArray<string>? Policies { get; init; }
}

using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Kernel;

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
}

/// <summary>
/// Compiles rules and endpoints to filters. The results depend only on the input. Endpoints that match the same rules
/// share their sets, which are computed once, so an instance is not thread-safe.
/// </summary>
public sealed partial class PolicyCompiler(PolicyInput input)
{
    private static readonly Prefix Loopback = Prefix.Parse("127.0.0.0/8");

    private readonly ILookup<string, NetworkId> _networks = input.Names.ToLookup(n => n.Name, n => n.Network);
    private readonly ILookup<NetworkId, string> _names = input.Names.ToLookup(n => n.Network, n => n.Name);
    private readonly Dictionary<string, FlowSet> _sets = [];
    private readonly Dictionary<NetworkId, ILookup<string, DirectoryEntry>> _members = [];

    internal static ImmutableArray<Prefix> Everything { get; } = [Prefix.Parse("0.0.0.0/0"), Prefix.Parse("::/0")];

    public PolicyInput Input => input;

    public AddressScopes Scopes { get; } = new(input);

    private ILookup<NetworkId, DirectoryEntry> Endpoints =>
        field ??= input.Endpoints.Where(e => e.IsJoined).ToLookup(e => e.Network);

    private PodGrants Pods => field ??= new(input.Workloads, PodNetworks.SelectMany(n => Endpoints[n]));

    private IEnumerable<NetworkId> PodNetworks => input.Workloads.IsActive ? _networks[input.Workloads.Network] : [];

    public IEnumerable<string> GetNames(NetworkId network) => _names[network];

    /// <summary>Returns whether NetworkPolicies apply to a network's pods.</summary>
    public bool IsPodNetwork(NetworkId network) => PodNetworks.Contains(network);

    public EndpointFilter Compile(DirectoryEntry endpoint, FilterPlace place)
    {
        var identities = RuleIndex.GetIdentities(endpoint, _names[endpoint.Network]);
        var own = GetAddresses(endpoint).Select(Prefix.Single).ToList();
        var delegated = identities
            .SelectMany(identity => input.Rules.Sources[identity])
            .SelectMany(s => s.Prefix is { } prefix ? [prefix] : Everything)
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
            return new(
                local,
                CompileDirection(endpoint, local.Family, selectors, inbound, place),
                CompileDirection(endpoint, local.Family, selectors, outbound, place),
                isClosed ? FlowSet.Empty : GetPeers(FilterVerdict.Deny, local.Family),
                isClosed ? FlowSet.Empty : GetPeers(FilterVerdict.Audit, local.Family)
            )
            {
                IsDelegated = isDelegated,
                ClusterAddresses = Scopes.GetClusterAddresses(local.Family),
            };
        }
    }

    /// <summary>Returns the verdict that the filters at both ends reach together, and the reason for it.</summary>
    public PolicyFinding Explain(FlowEnd source, FlowEnd target, PortRange port)
    {
        var targets = GetSelectors(target).ToHashSet();
        var rule = GetSelectors(source)
            .SelectMany(selector => input.Rules.ByFrom[selector])
            .FirstOrDefault(r => targets.Contains(r.To.Text) && r.Ports!.Value.Contains(port));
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

    /// <summary>Omits link-local addresses, which identify nothing beyond their link.</summary>
    internal static IEnumerable<Ip> GetAddresses(DirectoryEntry endpoint) =>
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
        var verdict = filter?.Evaluate(isInbound ? filter.Inbound : filter.Outbound, peer.Address, port)
            ?? isolation.Default;
        var policies = verdict == FilterVerdict.Allow ? isolation.Policies?.Where(Allows) : isolation.Policies;
        return new(verdict, isolation.Default != FilterVerdict.Allow)
        {
            IsInbound = isInbound,
            Policies = policies?.Select(p => $"{p.Namespace}/{p.Name}").ToImmutableArray(),
        };

        bool Allows(PodPolicy policy) =>
            Pods.GetGrants(endpoint, policy, isInbound).Any(r => r.Contains(peer.Address) && r.Ports.Contains(port));
    }

    private Isolation GetIsolation(DirectoryEntry endpoint, bool isInbound) =>
        IsPod(endpoint) && Pods.FindPolicies(endpoint, isInbound) is { } policies
            ? new(isInbound, FilterVerdict.Deny, policies)
            : new(isInbound, PolicyNetworks.GetVerdict(input.Networks.All.GetValueOrDefault(endpoint.Network)), null);

    private bool IsPod(DirectoryEntry endpoint) => endpoint.Names.Pod.Length > 0 && IsPodNetwork(endpoint.Network);

    private DirectionFilter CompileDirection(
        DirectoryEntry endpoint,
        IpFamily family,
        List<string> selectors,
        Isolation isolation,
        FilterPlace place
    )
    {
        var (isInbound, verdict, policies) = isolation;
        var rules = isInbound ? input.Rules.ByTo : input.Rules.ByFrom;
        var matched = selectors.FindAll(rules.Contains);
        var podKey = policies is null ? "" : Pods.GetKey(endpoint, policies);
        var key =
            $"{family} {isInbound} {place} {endpoint.Network} {endpoint.Names.Pod.Length > 0} {podKey} "
            + string.Join(' ', matched);
        if (!_sets.TryGetValue(key, out var allowed))
        {
            var fromRules =
                from selector in matched
                from rule in rules[selector]
                from peer in Resolve(isInbound ? rule.From : rule.To)
                select peer with
                {
                    Ports = rule.Ports!.Value,
                };
            var fromPolicies = (policies ?? []).SelectMany(p => Pods.GetGrants(endpoint, p, isInbound));
            _sets[key] = allowed = FlowSet.Create(
                family,
                fromRules.Concat(fromPolicies).Concat(GetImplicitGrants(endpoint, isInbound, place))
            );
        }

        return new(allowed, verdict);
    }

    /// <summary>
    /// Admits the local host. Behind a host, the outbound set only checks replies. Those to a published port come from
    /// the host's address, and those to a Kubernetes Service from any address outside the network.
    /// </summary>
    private IEnumerable<FlowRange> GetImplicitGrants(DirectoryEntry endpoint, bool isInbound, FilterPlace place)
    {
        var host = input.HostAddresses.Select(FlowRange.Of);
        return (isInbound, place) switch
        {
            (true, FilterPlace.Host) => host.Append(FlowRange.Of(Loopback)),
            (true, not FilterPlace.RemoteContainer) => host,
            (false, FilterPlace.ContainerBehindHost) when endpoint.Names.Pod.Length > 0 => Everything.SelectMany(all =>
                FlowRange.Except(all, input.Networks.All[endpoint.Network].Subnets.Select(s => s.Prefix))
            ),
            (false, FilterPlace.ContainerBehindHost) => host,
            _ => [],
        };
    }

    private FlowSet GetPeers(FilterVerdict verdict, IpFamily family)
    {
        var key = $"{verdict} {family}";
        if (_sets.TryGetValue(key, out var known))
            return known;
        var networks = input.Networks.Restricted.Where(n => PolicyNetworks.GetVerdict(n.Value) == verdict);
        return _sets[key] = FlowSet.Create(family, networks.SelectMany(n => Resolve(n.Key, null)));
    }

    private IEnumerable<FlowRange> Resolve(Selector selector) =>
        selector.Network is { } name ? _networks[name].SelectMany(network => Resolve(network, selector.Member))
        : selector.Prefix is { } prefix ? [FlowRange.Of(prefix)]
        : selector.IsScope ? Scopes.Resolve(selector)
        : Everything.Select(FlowRange.Of);

    /// <summary>
    /// A whole network stands for its subnets, so that a join changes no filter. In L2 mode it stands for its
    /// endpoints, because other machines on the LAN share the subnets.
    /// </summary>
    private IEnumerable<FlowRange> Resolve(NetworkId network, string? member)
    {
        if (member is null && input.Networks.All[network] is var spec && AddressScopes.HasOwnSubnets(spec))
            return spec.Subnets.Select(s => FlowRange.Of(s.Prefix));
        return (member is null ? Endpoints[network] : GetMembers(network)[member])
            .SelectMany(GetAddresses)
            .Select(FlowRange.Of);
    }

    private ILookup<string, DirectoryEntry> GetMembers(NetworkId network) =>
        _members.GetValueOrDefault(network)
        ?? (
            _members[network] = Endpoints[network]
                .SelectMany(Selector.GetMembers, (endpoint, member) => (endpoint, member))
                .ToLookup(m => m.member, m => m.endpoint)
        );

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

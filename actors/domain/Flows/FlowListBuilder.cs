using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Listings;
using IpvlanActors.Domain.Policy;

namespace IpvlanActors.Domain.Flows;

/// <summary>Selects flows. An empty text selects all.</summary>
public sealed record FlowFilter(string From, string To, NetworkId? Network);

/// <summary>
/// Combines what both ends know of each flow with the denials, and names the ends as policy rules do. Not thread-safe.
/// </summary>
/// <param name="findEndpoint">Returns the endpoint that has an address now, or null.</param>
/// <param name="hosts">The host that has each address.</param>
public sealed class FlowListBuilder(
    PolicyCompiler compiler,
    Func<Ip, DirectoryEntry?> findEndpoint,
    IReadOnlyDictionary<Ip, HostId> hosts,
    Func<HostId, string> getHostName
)
{
    /// <summary>More addresses outside the cluster than this, for one container and port, are summarised.</summary>
    public const int MaxOutside = 16;

    private static readonly Prefix AllIpv4 = Prefix.Parse("0.0.0.0/0");

    private static readonly string[] States = ["denied", "audited", "answered", "unanswered"];

    private readonly Dictionary<Ip, End> _ends = [];
    private readonly HashSet<Ip> _gateways =
    [
        .. compiler.Input.Networks.All.Values.SelectMany(AddressScopes.GetGateways),
    ];

    /// <param name="tracked">The addresses of the containers for which every connection has been reported.</param>
    public (List<FlowDetail> Flows, Refusal? Refusal) Build(
        IEnumerable<SeenFlow> flows,
        IReadOnlySet<Ip> tracked,
        IEnumerable<DenialDetail> denials,
        FlowFilter filter
    )
    {
        var all = flows
            .GroupBy(f => (f.Client, f.Server, f.Port))
            .Select(views => Merge([.. views], tracked))
            .Concat(denials.Where(d => !d.Allowed && !IsOverheard(d)).Select(FromDenial))
            .ToList();
        if ((CheckKnown("from", filter.From, all) ?? CheckKnown("to", filter.To, all)) is { } unknown)
            return ([], unknown);
        var (isFrom, isTo) = (Select(filter.From), Select(filter.To));
        var networks = filter.Network is { } id ? compiler.GetNames(id).ToList() : null;
        var chosen = all.Where(r => isFrom(r.From) && isTo(r.To))
            .Where(r => networks?.Exists(n => n == r.From.Network || n == r.To.Network) != false);
        chosen = Summarise(chosen, r => (r.From, r.To), (r, end) => r with { From = end });
        chosen = Summarise(chosen, r => (r.To, r.From), (r, end) => r with { To = end });
        var summed = chosen
            .GroupBy(r => (From: r.From.Text, To: r.To.Text, r.Port), (_, rows) => Sum([.. rows]))
            .OrderByDescending(f => f.DeniedPackets > 0)
            .ThenByDescending(f => f.Bytes)
            .ThenBy(f => $"{f.From} {f.To} {f.Port}", StringComparer.Ordinal);
        return ([.. summed], null);
    }

    private static FlowDetail Sum(List<Row> rows)
    {
        var (from, to) = (rows[0].From, rows[0].To);
        var state = States.First(s => rows.Exists(r => r.State == s));
        return new(from.Text, to.Text, rows[0].Port, to.Network ?? from.Network ?? "", state, rows.Sum(r => r.Count))
        {
            Bytes = SeenFlow.SumKnown(rows.Select(r => r.Bytes)),
            DeniedPackets = rows.Sum(r => r.DeniedPackets),
        };
    }

    /// <summary>Replaces one end of the rows by its scope, wherever it has too many outside addresses.</summary>
    private static IEnumerable<Row> Summarise(
        IEnumerable<Row> rows,
        Func<Row, (End Outer, End Inner)> getEnds,
        Func<Row, End, Row> replace
    ) =>
        rows.GroupBy(r => (getEnds(r).Outer.Scope, getEnds(r).Inner.Text, r.Port, r.DeniedPackets > 0))
            .SelectMany(same =>
                same.Key.Scope is { } scope && same.DistinctBy(r => getEnds(r).Outer.Text).Count() > MaxOutside
                    ? same.Select(r => replace(r, new(scope, null, [])))
                    : same
            );

    private static Func<End, bool> Select(string text) =>
        text is "" or "any" ? _ => true
        : Selector.Parse(text).Selector?.Prefix is { } prefix ? end => end.Address is { } a && prefix.Contains(a)
        : end => end.Names.Contains(text, StringComparer.OrdinalIgnoreCase);

    private Refusal? CheckKnown(string option, string text, List<Row> rows)
    {
        var names = rows.SelectMany(r => r.From.Names.Concat(r.To.Names))
            .Concat(hosts.Values.Select(getHostName))
            .Concat(compiler.Input.Endpoints.SelectMany(GetNames))
            .Concat(compiler.Input.Names.Select(n => n.Name));
        return
            text is "" or "any"
            || Selector.Parse(text).Selector is { Prefix: not null } or { IsScope: true }
            || names.Contains(text, StringComparer.OrdinalIgnoreCase)
            ? null
            : new(
                RefusalCodes.EndpointUnknown,
                $"{option}: no container, service, project, namespace, network or host is named '{text}'. Use one "
                    + "from 'ipvlanctl endpoint ls --all-hosts', an address or a prefix."
            );
    }

    /// <summary>
    /// An entry outlives the container at its other end. If the address's present holder does not know an answered
    /// flow, the flow was its predecessor's, and so keeps the address instead of a name.
    /// </summary>
    private Row Merge(List<SeenFlow> views, IReadOnlySet<Ip> tracked)
    {
        var (flow, isAnswered) = (views[0], views.Exists(v => v.IsAnswered));
        return new(Name(flow.Client, isServer: false), Name(flow.Server, isServer: true), flow.Port.ToString())
        {
            State = isAnswered ? "answered" : "unanswered",
            Count = views.Max(v => v.Connections),
            Bytes = views.Max(v => v.Bytes),
        };

        End Name(Ip address, bool isServer) =>
            isAnswered && tracked.Contains(address) && !views.Exists(v => v.IsFromServer == isServer)
                ? new(address.ToString(), address, [])
                : Resolve(address);
    }

    /// <summary>Closed containers deny every broadcast on their parent, although it still reaches the others.</summary>
    private bool IsOverheard(DenialDetail denial)
    {
        var networks = compiler.Input.Networks;
        if (!Ip.TryParse(denial.Source, out var source) || !Ip.TryParse(denial.Destination, out var target))
            return false;
        var subnets = networks.All.Values.SelectMany(spec => spec.Subnets, (_, subnet) => subnet.Prefix);
        var isBroadcast = target.IsV4 && subnets.Append(AllIpv4).Any(p => p.HostBits > 1 && p.Last == target);
        var isFromClosed = findEndpoint(source) is { } sender && networks.Restricted.ContainsKey(sender.Network);
        return (isBroadcast || target.IsMulticast) && !isFromClosed;
    }

    /// <summary>A denial already names the container that had the address at its time, which may have left.</summary>
    private Row FromDenial(DenialDetail denial)
    {
        return new(Name(denial.From, denial.Source), Name(denial.To, denial.Destination), denial.Port)
        {
            State = denial.Verdict,
            DeniedPackets = denial.Packets,
        };

        End Name(string text, string addressText)
        {
            var present = Ip.TryParse(addressText, out var address) ? Resolve(address) : null;
            if (present is not null && (present.Text == text || (present.Network is null && text == addressText)))
                return present;
            var selector = Selector.Parse(text).Selector;
            return new(text, present?.Address, [text, selector?.Member ?? text, selector?.Network ?? text])
            {
                Network = selector?.Network,
            };
        }
    }

    private End Resolve(Ip address)
    {
        if (_ends.TryGetValue(address, out var known))
            return known;
        if (findEndpoint(address) is { } endpoint)
        {
            return _ends[address] = new(compiler.Suggest(new(address, endpoint)).Text, address, [.. GetNames(endpoint)])
            {
                Network = compiler.GetNames(endpoint.Network).FirstOrDefault(),
            };
        }

        if (_gateways.Contains(address))
            return new($"{address} (gateway)", address, []);
        string[] scopes = [.. compiler.Scopes.Match(Prefix.Single(address)).Select(s => s.Text)];
        return _ends[address] = hosts.TryGetValue(address, out var host)
            ? new($"{getHostName(host)} (host)", address, [getHostName(host), .. scopes])
            : new(address.ToString(), address, scopes) { Scope = scopes.FirstOrDefault() };
    }

    private IEnumerable<string> GetNames(DirectoryEntry endpoint) =>
        endpoint
            .Names.GetLookupNames(endpoint.Name)
            .SelectMany(name => (string[])[name, $"{endpoint.Names.Project}/{name}"])
            .Concat([endpoint.Names.Project, endpoint.Names.Namespace, getHostName(endpoint.Host)])
            .Concat(RuleIndex.GetIdentities(endpoint, compiler.GetNames(endpoint.Network)));

    /// <param name="Names">The texts by which a filter selects the end.</param>
    private sealed record End(string Text, Ip? Address, string[] Names)
    {
        public string? Network { get; init; }

        /// <summary>The selector that summarises an address outside the cluster.</summary>
        public string? Scope { get; init; }
    }

    private sealed record Row(End From, End To, string Port)
    {
        public required string State { get; init; }

        public long Count { get; init; }

        public long? Bytes { get; init; }

        public long DeniedPackets { get; init; }
    }
}

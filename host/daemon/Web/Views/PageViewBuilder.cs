using System.Globalization;
using IpvlanActors.Daemon.Http;
using IpvlanActors.Runtime.Directory;
using IpvlanActors.Runtime.Policy;
using IpvlanActors.Runtime.Watching;

namespace IpvlanActors.Daemon.Web.Views;

/// <summary>Selects and orders what the page shows, from the rows that ipvlanctl prints.</summary>
internal sealed class PageViewBuilder
{
    private const int MaxNamed = 3;
    private const string Digits = "0123456789";

    private readonly DaemonContext _daemon;
    private readonly PageQuery _query;
    private readonly PastState? _past;
    private readonly HostRows _hostRows;
    private readonly List<DirectoryHost> _directory;
    private readonly List<ContainerRow> _containers;
    private readonly List<HostRow> _hosts;
    private readonly List<NetworkRow> _networks;
    private readonly List<RuleRow> _rules;

    /// <param name="past">The state to show and to compare with the present, or null to show the present.</param>
    public PageViewBuilder(DaemonContext daemon, PageQuery query, PastState? past)
    {
        (_daemon, _query, _past) = (daemon, query, past);
        _hostRows = new(Node);
        _directory = [.. DirectoryListing.ListHosts(Models).Where(h => h.Id != Node.Host.ToString())];
        _networks = [.. NetworkListBuilder.Build(Models).Select(ToRow)];
        _containers = ContainerRows.Combine(
            ContainerRows.ListEndpoints(Node),
            _networks.Select(n => n.Network),
            _hostRows.FindProblem
        );
        _hosts = _hostRows.List(_containers);

        // Finding the notes compares the rules with every container.
        var rules =
            query.Tab == "policy"
                ? ListRulesCommand.List(Models).Rules
                : RuleListBuilder.Describe(Models.Catalogue.Current.Policy.Rules, null);
        _rules = [.. rules.Select(rule => new RuleRow(rule))];
        if (past is null)
            return;
        _containers = past.Compare(
            _containers,
            _directory.Where(h => h.State == "missing").Select(h => h.Id).ToHashSet()
        );
        _networks = past.Compare(_networks, Models);
        _rules = past.Compare(_rules);
    }

    /// <summary>Sorts a number at the end by its value, so that h2 precedes h10.</summary>
    public static Comparer<string> NameOrder { get; } =
        Comparer<string>.Create(
            (a, b) =>
                a.AsSpan().TrimEnd(Digits).CompareTo(b.AsSpan().TrimEnd(Digits), StringComparison.OrdinalIgnoreCase)
                    is not 0
                        and var order
                    ? order
                : a.Length != b.Length ? a.Length - b.Length
                : string.CompareOrdinal(a, b)
        );

    private NodeContext Node => _daemon.Node.Context;

    private ReadModels Models => Node.ReadModels;

    public static NetworkRow ToRow(NetworkSummary network)
    {
        var level = network.State switch
        {
            "ready" => RowState.Good,
            "degraded" => RowState.Bad,
            _ => RowState.Idle,
        };
        return new(
            network,
            network.Nat ? "nat" : network.Mode,
            new(network.State, level, network.Reason),
            network.ClusterEndpoints ?? network.Endpoints
        );
    }

    public PageView Build()
    {
        var (search, node) = (_query.Search, StateItems.GetNode(Node));
        List<(ContainerRow Row, int Rank)> matches =
        [
            .. from row in _containers let rank = search.Rank(row) where rank is not null select (row, rank.Value),
        ];

        // A host or network also matches through its containers, but after those that match by themselves.
        var hostIds = matches.Select(m => m.Row.HostId).ToHashSet();
        var networkIds = matches.SelectMany(m => m.Row.Endpoints, (_, e) => e.NetworkId).ToHashSet();
        var hosts = _hosts
            .Where(h => search.Rank(h) is not null || hostIds.Contains(h.Key))
            .OrderBy(h => (search.Rank(h) ?? int.MaxValue, h.State.Order))
            .ThenBy(h => h.Name, NameOrder);
        var networks = _networks
            .Where(n => search.Rank(n) is not null || networkIds.Contains(n.Network.Id))
            .OrderBy(n => (search.Rank(n) ?? int.MaxValue, n.Change is null, n.State.Order))
            .ThenBy(n => n.Network.DisplayName, NameOrder);
        var rules = _rules.Where(r => search.Matches(r.Rule.Rule, r.Change?.Kind)).OrderBy(r => r.Change is null);
        var groups = ContainerRows.Group(matches, _query.Limit);
        return new(
            node,
            GetHeadline(node),
            groups,
            matches.Count,
            Limit(hosts),
            Limit(networks),
            Limit(rules),
            [.. LocateUnusedAddress(matches), .. ListGaps()]
        )
        {
            At = _past?.Listing.At,
            Since =
            [
                .. Count("container", _containers.Select(c => c.Change)),
                .. Count("network", _networks.Select(n => n.Change)),
                .. Count("rule", _rules.Select(r => r.Change)),
            ],
            FirstSteps = _past is null && _containers.Count == 0 ? FirstSteps.List(_daemon, _networks) : [],
            FlowNames = search.IsEmpty
                ? []
                : ContainerRows.ListFlowNames(groups.SelectMany(g => g.Containers.Rows), Models),
            Open = _query.Open,
            Detail = GetDetail(),
        };
    }

    private static IEnumerable<ChangeCount> Count(string subject, IEnumerable<RowChange?> changes) =>
        changes
            .OfType<RowChange>()
            .CountBy(change => change.Kind)
            .OrderByDescending(kind => kind.Key, StringComparer.Ordinal)
            .Select(kind => new ChangeCount(subject, kind.Key, kind.Value));

    private static string Plural(int count, string noun) =>
        string.Create(CultureInfo.InvariantCulture, $"{count:N0} {noun}{(count == 1 ? "" : "s")}");

    private RowList<T> Limit<T>(IEnumerable<T> rows)
    {
        var all = rows.ToList();
        return new([.. all.Take(_query.Limit)], all.Count);
    }

    private string GetHeadline(NodeState node)
    {
        if (_past is not null)
            return $"{Plural(_containers.Count(c => c.Change != RowChange.Added), "container")} at that time.";
        var sentences = _hosts
            .Where(h => !h.Member.Reachable)
            .OrderBy(h => h.Name, NameOrder)
            .GroupBy(h => h.State.Text, h => h.Name)
            .Select(names =>
                names.ToList() switch
                {
                    [var only] => $"{only} is {names.Key}.",
                    { Count: <= MaxNamed } few => $"{string.Join(", ", few[..^1])} and {few[^1]} are {names.Key}.",
                    var many => $"{many.Count} hosts are {names.Key}.",
                }
            );

        // Such a host may belong to a cluster whose other hosts it does not know yet.
        if (_hosts.Count < 2 && node.Conditions.Any(c => c.Code is "cluster" or "registry-missing"))
            sentences = [$"{node.Host} is not connected to its cluster."];
        var place = _hosts.Count < 2 ? node.Host : Plural(_hosts.Count, "host");
        return string.Join(' ', sentences.Prepend($"{Plural(_containers.Count, "container")} on {place}."));
    }

    private List<string> ListGaps()
    {
        var gaps = _past?.Listing.Gaps.Select(gap => gap.Text).ToList()
            ?? [.. _directory.Select(host => host.Reason).Where(reason => reason.Length > 0)];
        return gaps.Count > MaxNamed
            ? [.. gaps.Take(MaxNamed - 1), $"There are {gaps.Count - MaxNamed + 1} more such gaps."]
            : gaps;
    }

    private IEnumerable<string> LocateUnusedAddress(List<(ContainerRow Row, int Rank)> matches) =>
        _past is null && _query.Search.Address is { } address && !matches.Exists(m => m.Rank == 0)
            ? StateItems
                .ListBlocks(Models)
                .Where(block => Prefix.Parse(block.Block).Contains(address))
                .Select(b =>
                    $"No container has {address}. It is in block {b.Block} of {b.Host} in {b.NetworkDisplayName}."
                )
            : [];

    private PageDetail? GetDetail()
    {
        var (kind, key) = _query.Open.Split('/', 2) is [var first, var rest] ? (first, rest) : ("", "");
        return kind switch
        {
            "container" when _containers.Find(c => c.Key == key) is { } container => WithHost(
                Select((_, _) => false) with
                {
                    Container = container,
                    FlowNames = ContainerRows.ListFlowNames([container], Models),
                },
                container.HostId
            ),
            "host" when _hosts.Exists(h => h.Key == key) => WithHost(Select((host, _) => host == key), key),
            "network" when _networks.Find(n => n.Network.Id == key) is { } network => Select((_, id) => id == key) with
            {
                Network = network,
            },
            _ => null,
        };
    }

    /// <param name="belongs">Selects items by the IDs of their host and network.</param>
    private PageDetail Select(Func<string, string, bool> belongs) =>
        new(
            Limit(
                _containers
                    .Where(c => c.Endpoints.Any(e => belongs(e.HostId, e.NetworkId)))
                    .OrderBy(c => c.State.Order)
                    .ThenBy(c => c.Name, NameOrder)
            ),
            Limit(_hostRows.Routes.Where(r => belongs(r.HostId, r.NetworkId)).OrderBy(r => !HostRows.IsBroken(r))),
            Limit(StateItems.ListBlocks(Models).Where(b => belongs(b.HostId, b.NetworkId)))
        );

    private PageDetail WithHost(PageDetail detail, string key) =>
        _hosts.Find(h => h.Key == key) is { } host
            ? detail with
            {
                Host = host,
                Elsewhere = HostRows.GetPageLink(host, _daemon.Settings.Web),
            }
            : detail;
}

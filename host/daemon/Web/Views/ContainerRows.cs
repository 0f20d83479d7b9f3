using IpvlanActors.Domain.Nat;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Runtime.Directory;
using IpvlanActors.Runtime.Watching;

namespace IpvlanActors.Daemon.Web.Views;

/// <summary>Combines the rows of 'ipvlanctl endpoint ls' into containers, and those into groups.</summary>
internal static class ContainerRows
{
    /// <summary>Lists the endpoints of all hosts. This host's have the details that the directory omits.</summary>
    public static IEnumerable<EndpointSummary> ListEndpoints(NodeContext node)
    {
        var (models, self) = (node.ReadModels, node.Host.ToString());
        var builder = new EndpointListBuilder(models);
        return models
            .View.Current.Endpoints.Values.Select(e =>
                builder.GetSummary(e) with
                {
                    Host = node.HostName,
                    HostId = self,
                    Mac = StateItems.GetLink(e, models)?.Mac ?? e.Spec.Mac ?? "",
                }
            )
            .Concat(DirectoryListing.ListEndpoints(models).Where(e => e.HostId != self));
    }

    /// <param name="findProblem">Returns why this host cannot reach an endpoint, or null.</param>
    public static List<ContainerRow> Combine(
        IEnumerable<EndpointSummary> endpoints,
        IEnumerable<NetworkSummary> networks,
        Func<EndpointSummary, RowState?> findProblem
    )
    {
        var nat = networks.Where(n => n.Nat).Select(n => n.Id).ToHashSet();
        return
        [
            .. endpoints
                .Select(e => nat.Contains(e.NetworkId) ? WithDerivedMac(e) : e)
                .GroupBy(e => (e.HostId, e.DisplayName))
                .Select(own => new ContainerRow(
                    own.Key.DisplayName,
                    own.First().Host,
                    own.Key.HostId,
                    own.Select(e => GetState(e, findProblem(e))).MinBy(s => (s.Order, s.Level == RowState.Idle))!,
                    [.. own.OrderBy(e => e.NetworkDisplayName, StringComparer.Ordinal)]
                )),
        ];
    }

    /// <summary>
    /// Selects the best matches, then changes and problems, and then takes from each group in turn, so that one large
    /// group does not hide the others.
    /// </summary>
    public static List<ContainerGroup> Group(IEnumerable<(ContainerRow Row, int Rank)> matches, int limit) =>
        [
            .. matches
                .Select(m => (m.Row, Priority: (m.Rank, m.Row.Change is null, m.Row.State.Order)))
                .OrderBy(m => m.Priority)
                .ThenBy(m => m.Row.Name, PageViewBuilder.NameOrder)
                .ThenBy(m => m.Row.Host, PageViewBuilder.NameOrder)
                .GroupBy(m => GetGroup(m.Row.Names))
                .OrderBy(group => (group.First().Priority, group.Key.Kind.Length == 0))
                .ThenBy(group => group.Key.Name, PageViewBuilder.NameOrder)
                .SelectMany((group, position) => group.Select((m, turn) => (group, position, m, turn)))
                .OrderBy(item => (item.m.Priority, item.turn))
                .Take(limit)
                .OrderBy(item => item.position)
                .GroupBy(item => item.group, item => item.m.Row)
                .Select(shown => new ContainerGroup(
                    shown.Key.Key.Name,
                    shown.Key.Key.Kind,
                    new([.. shown], shown.Key.Count())
                )),
        ];

    /// <summary>Returns the names that 'ipvlanctl flows' prints for the containers.</summary>
    public static List<string> ListFlowNames(IEnumerable<ContainerRow> containers, ReadModels models)
    {
        var compiler = new PolicyCompiler(models.Policy.GetInput());
        var names =
            from endpoint in containers.SelectMany(c => c.Endpoints)
            from address in endpoint.Addresses.Take(1).Select(a => InterfaceAddress.Parse(a).Address)
            from entry in models.Directory.Current.FindByAddress(address)
            where entry.Endpoint.Value == endpoint.Id
            select compiler.Suggest(new(address, entry)).Text;
        return [.. names.Distinct()];
    }

    private static (string Name, string Kind) GetGroup(ContainerNames names) =>
        names.Namespace.Length > 0 ? (names.Namespace, "namespace")
        : names.Project.Length > 0 ? (names.Project, "Compose project")
        : ("", "");

    private static RowState GetState(EndpointSummary e, RowState? problem) =>
        e switch
        {
            { Stale: true } => new("stale", problem?.Level ?? RowState.Warning, problem?.Reason ?? ""),
            { State: "degraded" or "failed" } => new(e.State, RowState.Bad, e.Reason),
            { State: not "joined" } => new(e.State, RowState.Idle, e.Reason),
            _ when problem is not null => problem with { Text = e.State },
            _ => new(e.State, DirectoryEntry.IsHealthy(e.Health) ? RowState.Good : RowState.Warning, e.Health),
        };

    /// <summary>Adds the MAC address of a NAT endpoint, which is only recorded if the user chose it.</summary>
    private static EndpointSummary WithDerivedMac(EndpointSummary e) =>
        e is { Mac.Length: 0, Addresses.Count: > 0 }
            ? e with
            {
                Mac = PrivateLink.GetMac(new(), [.. e.Addresses.Select(InterfaceAddress.Parse)]),
            }
            : e;
}

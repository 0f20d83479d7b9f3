using System.Net;
using IpvlanActors.Runtime.Watching;

namespace IpvlanActors.Daemon.Web.Views;

/// <summary>Combines the rows of 'ipvlanctl cluster ls' and 'route ls' into one state for each host.</summary>
internal sealed class HostRows
{
    private readonly NodeContext _node;
    private readonly List<MemberDetail> _members;
    private readonly Dictionary<string, MemberDetail> _unreachable;
    private readonly ILookup<(string Host, string Network), RouteDetail> _routesByNetwork;

    public HostRows(NodeContext node)
    {
        _node = node;
        _members = [.. HostListBuilder.Build(node.ReadModels)];
        _unreachable = _members
            .Where(m => m is { Reachable: false, CopyOf: "" })
            .DistinctBy(m => m.HostId)
            .ToDictionary(m => m.HostId);
        Routes = [.. RouteListBuilder.Build(node)];
        _routesByNetwork = Routes.ToLookup(r => (r.HostId, r.NetworkId));
    }

    public IReadOnlyList<RouteDetail> Routes { get; }

    public static bool IsBroken(RouteDetail route) =>
        route is { State: "rejected" or "withdrawn" } or { Kernel: "conflict" or "missing" };

    /// <summary>Explains how to open another host's page, which is assumed to listen like this host's.</summary>
    public static PageLink? GetPageLink(HostRow host, IPEndPoint web)
    {
        if (host.IsSelf || Uri.CheckHostName(host.Address) == UriHostNameType.Unknown)
            return null;
        return IPAddress.IsLoopback(web.Address)
            ? new("", $"ssh -L {web.Port}:{web} {host.Address}")
            : new(new UriBuilder(Uri.UriSchemeHttps, host.Address, web.Port).ToString(), "");
    }

    public List<HostRow> List(IEnumerable<ContainerRow> containers)
    {
        var counts = containers.CountBy(c => c.HostId).ToDictionary();
        var broken = Routes.Where(IsBroken).ToLookup(r => r.HostId);
        return
        [
            .. from member in _members
            let isIdentified = member is { CopyOf: "", HostId.Length: > 0 }
            select new HostRow(
                isIdentified ? member.HostId : member.Address,
                member.Host.Length > 0 ? member.Host : member.Address,
                Uri.TryCreate($"tcp://{member.Address.Split('@')[^1]}", UriKind.Absolute, out var uri)
                    ? uri.DnsSafeHost
                    : "",
                isIdentified && member.HostId == _node.Host.ToString(),
                GetState(member, broken[member.HostId].FirstOrDefault()),
                isIdentified ? counts.GetValueOrDefault(member.HostId) : 0,
                member
            ),
        ];
    }

    /// <summary>Returns why this host may not reach another host's endpoint, or null if no cause is known.</summary>
    public RowState? FindProblem(EndpointSummary endpoint)
    {
        if (_unreachable.TryGetValue(endpoint.HostId, out var host) && GetState(host, null) is var state)
            return state with { Reason = $"{host.Host} is {state.Text}" };
        var routes = _routesByNetwork[(endpoint.HostId, endpoint.NetworkId)];
        return routes.Any() && routes.All(IsBroken) ? new("", RowState.Bad, Describe(routes.First())) : null;
    }

    private RowState GetState(MemberDetail member, RouteDetail? broken)
    {
        var (level, reason) = member switch
        {
            { CopyOf.Length: > 0 } => (RowState.Bad, $"uses a copy of the data directory of {member.CopyOf}"),
            { Reachable: false, Routes: 0 } => (
                RowState.Bad,
                "its ipvland does not respond. If only ipvland has stopped, its containers are still connected"
            ),
            { Reachable: false, State: "withdrawn" } => (RowState.Bad, member.Why),
            { Reachable: true } when broken is not null => (RowState.Bad, Describe(broken)),
            { Reachable: true, Status: "Up", Why: "" } => (RowState.Good, ""),
            _ => (RowState.Warning, member.Why),
        };
        return new(MemberDetail.GetDisplayStatus(member.Status, member.Reachable).ToLowerInvariant(), level, reason);
    }

    private string Describe(RouteDetail route) =>
        $"unreachable from {_node.HostName} in {route.NetworkDisplayName}: "
        + (
            route.Reason.Length > 0 ? route.Reason
            : route.Kernel == "missing" ? "the route is missing in the kernel"
            : $"the route is {route.State}"
        );
}

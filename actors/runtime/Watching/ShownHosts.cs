using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Routes;

namespace IpvlanActors.Runtime.Watching;

/// <summary>Lists all cluster members and registered hosts with their health.</summary>
public sealed class ShownHosts
{
    private readonly ReadModels _models;
    private readonly Dictionary<HostId, int> _blocks;

    private ShownHosts(ReadModels models)
    {
        _models = models;
        _blocks = models
            .Catalogue.Current.Networks.Values.SelectMany(n => n.Blocks.Values)
            .GroupBy(o => o.Host)
            .ToDictionary(g => g.Key, g => g.Count());
    }

    public static IEnumerable<HostShown> Of(ReadModels models)
    {
        var shown = new ShownHosts(models);
        var members = models.Cluster.Current.Members;
        var here = members
            .Select(m => m.Host)
            .OfType<HostId>()
            .Append(models.View.Current.Host.Id ?? default)
            .ToHashSet();
        return
        [
            .. members.Select(shown.Member),
            .. models.Catalogue.Current.Hosts.Keys.Where(h => !here.Contains(h)).Select(shown.Gone),
        ];
    }

    private HostShown Member(ClusterMember member)
    {
        var shown = new HostShown(
            NodeProblems.Name(member, _models),
            member.Host,
            member.Address,
            member.Status,
            member.Reachable,
            member.MayRegistry,
            member.Host is { } id ? _blocks.GetValueOrDefault(id) : 0,
            member.IsSelf ? _models.OwnRoutes.Count() : RoutesOf(member.Host).Count(),
            member.Elder ?? ""
        );
        return member is { IsSelf: false, Host: { } host, Elder: null } ? Judged(shown, host) : shown;
    }

    private HostShown Gone(HostId host) =>
        Judged(
            new(
                _models.Catalogue.Current.HostName(host),
                host,
                "",
                "gone",
                Reachable: false,
                Registry: false,
                _blocks.GetValueOrDefault(host),
                RoutesOf(host).Count(),
                ""
            ),
            host
        );

    private HostShown Judged(HostShown shown, HostId host)
    {
        var dead = RoutesOf(host)
            .Where(v => NodeProblems.IsWithdrawn(v.Route, _models))
            .GroupBy(v => Hop.Of(v.Route)!.Value)
            .ToList();
        if (dead.Count > 0)
        {
            var hops = string.Join(", ", dead.Select(d => $"{d.Key.Address} on {d.Key.Link}"));
            return shown with
            {
                State = "withdrawn",
                Why =
                    $"neither its daemon nor its kernel responds at {hops}; {dead.Sum(d => d.Count())} of its "
                        + "routes withdrawn until either responds",
            };
        }

        var peers = _models.Peers.Current;
        var since = peers.Peers.TryGetValue(host, out var health)
            ? $"since {health.Since.UtcDateTime:yyyy-MM-dd HH:mm:ss}Z"
            : "since this node started";
        return peers.StateOf(host) switch
        {
            PeerState.Live => shown with { State = "live" },
            PeerState.Suspect => shown with
            {
                State = "suspect",
                Why = $"unreachable {since}; its routes are kept while its next hops respond",
            },
            _ => shown with
            {
                State = "stale",
                Why =
                    $"{(shown.Address.Length > 0 ? "unreachable" : "not a cluster member")} {since}; "
                    + "its routes are kept while its next hops respond",
            },
        };
    }

    private IEnumerable<RouteVerdict> RoutesOf(HostId? host) =>
        host is { } id && _models.Routes.Current.Peers.TryGetValue(id, out var blocks)
            ? blocks.Values.Where(v => v.IsAccepted)
            : [];
}

using IpvlanActors.Domain.Clustering;
using IpvlanActors.Domain.Routes;
using IpvlanActors.Runtime.Health;

namespace IpvlanActors.Runtime.Watching;

/// <summary>Lists all cluster members and registered hosts with their health.</summary>
public sealed class HostListBuilder
{
    private readonly IRouteModels _models;
    private readonly Dictionary<HostId, int> _blocks;

    private HostListBuilder(IRouteModels models)
    {
        _models = models;
        _blocks = models
            .Catalogue.Current.Networks.Values.SelectMany(n => n.Blocks.Values)
            .GroupBy(o => o.Host)
            .ToDictionary(g => g.Key, g => g.Count());
    }

    /// <summary>A host that stopped before it had cached a catalogue has only the hosts in its journal.</summary>
    private IEnumerable<HostId> RegisteredHosts =>
        _models.Catalogue.Current.Hosts is { IsEmpty: false } hosts
            ? hosts.Keys
            : KnownMembers.GetAll(_models).Select(m => m.Host);

    public static IEnumerable<MemberDetail> Build(IRouteModels models)
    {
        var builder = new HostListBuilder(models);
        var members = models.Cluster.Current.Members;
        var present = members
            .Select(m => m.Host)
            .OfType<HostId>()
            .Append(models.View.Current.Host.Id ?? default)
            .ToHashSet();
        return
        [
            .. members.Select(builder.FromMember),
            .. members.Any(m => m.IsSelf) ? [] : builder.FromWaitingSelf(),
            .. builder.RegisteredHosts.Where(h => !present.Contains(h)).Select(builder.FromAbsentHost),
        ];
    }

    private MemberDetail FromMember(ClusterMember member)
    {
        var item = new MemberDetail(
            NodeProblems.GetMemberName(member, _models),
            member.Host?.ToString() ?? "",
            member.Address,
            member.Status,
            member.Reachable,
            member.CanRunRegistry,
            member.Host is { } id ? _blocks.GetValueOrDefault(id) : 0,
            member.IsSelf ? _models.OwnRoutes.Count() : GetRoutes(member.Host).Count(),
            member.OlderDuplicate ?? ""
        )
        {
            Agent = member.IsAgent,
            Version = member.Version?.ToString() ?? "",
            Role =
                member.Address == _models.Cluster.Current.Registry && member.Reachable ? "registry"
                : !member.CanRunRegistry ? ""
                : _models.Cluster.Current.HasVoters ? "voter"
                : "standby",
        };
        return member is { IsSelf: false, Host: { } host, OlderDuplicate: null } ? WithHealth(item, host) : item;
    }

    /// <summary>Lists this host while it waits to rejoin the cluster in which it is registered.</summary>
    private IEnumerable<MemberDetail> FromWaitingSelf()
    {
        var self = _models.View.Current.Host;
        if (self.Id is not { } id || !RegisteredHosts.Contains(id))
            yield break;
        yield return new(
            KnownMembers.GetName(id, _models),
            id.ToString(),
            "",
            "waiting",
            Reachable: true,
            Registry: self.Voters.Contains(id),
            _blocks.GetValueOrDefault(id),
            _models.OwnRoutes.Count()
        )
        {
            Role = GetRememberedRole(id),
            Version = HostVersions.Own.ToString(),
        };
    }

    private MemberDetail FromAbsentHost(HostId host) =>
        WithHealth(
            new(
                KnownMembers.GetName(host, _models),
                host.ToString(),
                "",
                "gone",
                Reachable: false,
                Registry: _models.View.Current.Host.Voters.Contains(host),
                _blocks.GetValueOrDefault(host),
                GetRoutes(host).Count()
            )
            {
                Role = GetRememberedRole(host),
            },
            host
        );

    private string GetRememberedRole(HostId host) => _models.View.Current.Host.Voters.Contains(host) ? "voter" : "";

    private MemberDetail WithHealth(MemberDetail item, HostId host)
    {
        var dead = GetRoutes(host)
            .Where(v => NodeProblems.IsWithdrawn(v.Route, _models))
            .GroupBy(v => Hop.FromRoute(v.Route)!.Value)
            .ToList();
        if (dead.Count > 0)
        {
            var hops = string.Join(", ", dead.Select(d => $"{d.Key.Address} on {d.Key.Link}"));
            return item with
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
        return peers.GetState(host) switch
        {
            PeerState.Live => item with { State = "live" },
            PeerState.Suspect => item with
            {
                State = "suspect",
                Why = $"unreachable {since}; its routes are kept while its next hops respond",
            },
            _ => item with
            {
                State = "stale",
                Why =
                    $"{(item.Address.Length > 0 ? "unreachable" : "not a cluster member")} {since}; "
                    + "its routes are kept while its next hops respond",
            },
        };
    }

    private IEnumerable<RouteVerdict> GetRoutes(HostId? host) =>
        host is { } id && _models.Routes.Current.Peers.TryGetValue(id, out var blocks)
            ? blocks.Values.Where(v => v.IsAccepted)
            : [];
}

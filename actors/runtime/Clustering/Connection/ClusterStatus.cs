using Akka.Cluster;
using IpvlanActors.Client.Remoting;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Connection;

/// <summary>
/// Updates the cluster read model with the members, or the reason this host is not one. Runs inside
/// <see cref="ClusterSupervisor"/>.
/// </summary>
internal sealed class ClusterStatus(NodeContext node, ILoggingAdapter log)
{
    private const string OtherClusterMessage =
        "this host has detected another cluster. Run 'ipvlanctl status' for details.";

    /// <summary>
    /// The search status advises forgetting silent hosts, so give them time to respond before logging it.
    /// </summary>
    private static readonly TimeSpan AdviceDelay = TimeSpan.FromSeconds(10);

    private string? _searchStatus;
    private long? _unloggedSince;
    private Roster? _roster;
    private SortedMap<HostId, KnownHost>? _hosts;

    public bool IsSearching => _searchStatus is not null;

    /// <summary>Why this host is not in a cluster, or null if no problem is known.</summary>
    public string? Problem
    {
        get => node.ReadModels.Cluster.Current.Problem;
        set => node.Writers.Cluster.Current = ClusterReadModel.Empty with { Problem = value };
    }

    public void SetSearchStatus(string problem)
    {
        if (_searchStatus is null)
        {
            log.Info("searching for the cluster");
            _unloggedSince = node.Clock.GetTimestamp();
        }
        else if (_unloggedSince is { } since && node.Clock.GetElapsedTime(since) >= AdviceDelay)
        {
            log.Info("{Search}", problem);
            _unloggedSince = null;
        }

        _searchStatus = problem;
    }

    public void EndSearch() => _searchStatus = null;

    /// <summary>
    /// Returns whether a periodic refresh can be skipped, which matters for the long lists of large clusters.
    /// </summary>
    public bool IsCurrent(Roster roster) =>
        roster.HasAgents
        && roster == _roster
        && _hosts == node.ReadModels.Catalogue.Current.Hosts
        && Problem is null
        && !IsSearching
        && node.ReadModels.ClusterConflicts.Current.IsEmpty;

    /// <returns>Whether this host is a full member.</returns>
    public bool PublishMembers(Cluster cluster, Roster roster)
    {
        var (certificates, detours) = (PeerTable.Of(cluster.System), ClusterRoster.Get(cluster.System).Detours);
        var members = roster
            .Peers.Select(m => new ClusterMember(
                m.Host,
                m.Address.HostPort(),
                m.Status.ToString(),
                m.IsReachable,
                roster.Leadership?.Voters.Any(v => v == m.Host) ?? m.HasRole(MemberRoles.Registry),
                m.Id == cluster.SelfUniqueAddress,
                roster.FindOlderDuplicate(m)?.Address.HostPort()
            )
            {
                IsAgent = m.IsAgent,
                Via = detours.GetValueOrDefault(m.Address)?.HostPort(),
                Rejection = certificates.Find(m.Address)?.Rejection,
                Version = m.Version,
                IsOutdated = m.IsOutdated,
            })
            .ToImmutableArray();
        (_roster, _hosts) = (roster, node.ReadModels.Catalogue.Current.Hosts);
        node.Writers.Cluster.Current = new(
            members,
            roster.Registry?.Address.HostPort(),
            _searchStatus ?? (node.ReadModels.ClusterConflicts.Current.IsEmpty ? null : OtherClusterMessage)
        )
        {
            HasVoters = roster.Leadership is not null,
        };
        return members.Any(m => m is { IsSelf: true, Status: "Up" });
    }
}

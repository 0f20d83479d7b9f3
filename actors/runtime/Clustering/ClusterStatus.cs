using System.Collections.Immutable;
using Akka.Cluster;
using Akka.Event;
using IpvlanActors.Client.Remoting;
using IpvlanActors.Client.Security;
using IpvlanActors.Runtime.Protocol;

namespace IpvlanActors.Runtime.Clustering;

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

    public bool IsSearching => _searchStatus is not null;

    /// <summary>Why this host is not in a cluster, or null if no problem is known.</summary>
    public string? Problem
    {
        get => node.ReadModels.Cluster.Current.Problem;
        set => node.ReadModels.Cluster.Current = ClusterReadModel.Empty with { Problem = value };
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

    /// <returns>Whether this host is a full member.</returns>
    public bool PublishMembers(Cluster cluster)
    {
        var state = cluster.State;
        var primaryMembers = MemberRoles.GetPrimaryMembers(state);
        var certificates = PeerCertificates.Find(cluster.System);
        var members = state
            .Members.Select(m => new ClusterMember(
                MemberRoles.GetHostId(m),
                m.Address.HostPort(),
                m.Status.ToString(),
                !state.Unreachable.Contains(m),
                m.HasRole(MemberRoles.Registry),
                m.UniqueAddress == cluster.SelfUniqueAddress,
                MemberRoles.FindOlderDuplicate(m, primaryMembers)?.Address.HostPort()
            )
            {
                HasNoRole =
                    (
                        m.UniqueAddress == cluster.SelfUniqueAddress
                            ? certificates?.Local
                            : certificates?.FindHost(m.Address)
                    )?.Role == CertificateRole.None,
            })
            .ToImmutableArray();
        node.ReadModels.Cluster.Current = new(
            members,
            MemberRoles.FindRegistry(state)?.Address.HostPort(),
            _searchStatus ?? (node.ReadModels.ClusterConflicts.Current.IsEmpty ? null : OtherClusterMessage)
        );
        return members.Any(m => m is { IsSelf: true, Status: "Up" });
    }
}

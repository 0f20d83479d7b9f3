using System.Collections.Immutable;
using Akka.Cluster;
using Akka.Event;
using IpvlanActors.Client.Remoting;
using IpvlanActors.Client.Security;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>
/// Updates the cluster read model with the members, or the reason this host is not one. Runs inside
/// <see cref="ClusterSupervisor"/>.
/// </summary>
internal sealed class ClusterStatus(NodeContext node, ILoggingAdapter log)
{
    private const string Unmerged = "this host has detected another cluster. Run 'ipvlanctl status' for details.";

    private string? _search;

    public bool IsSearching => _search is not null;

    /// <summary>Why this host is not in a cluster, or null if no problem is known.</summary>
    public string? Trouble
    {
        get => node.ReadModels.Cluster.Current.Trouble;
        set => node.ReadModels.Cluster.Current = ClusterReadModel.Empty with { Trouble = value };
    }

    public void Searches(string trouble)
    {
        if (_search is null)
            log.Info("{Search}", trouble);
        _search = trouble;
    }

    public void EndSearch() => _search = null;

    /// <returns>Whether this host is a full member.</returns>
    public bool Show(Cluster cluster)
    {
        var state = cluster.State;
        var speakers = MemberRoles.Speakers(state);
        var certificates = PeerCertificates.Of(cluster.System);
        var members = state
            .Members.Select(m => new ClusterMember(
                MemberRoles.HostOf(m),
                m.Address.HostPort(),
                m.Status.ToString(),
                !state.Unreachable.Contains(m),
                m.HasRole(MemberRoles.Registry),
                m.UniqueAddress == cluster.SelfUniqueAddress,
                MemberRoles.ElderOf(m, speakers)?.Address.HostPort()
            )
            {
                HasNoRole =
                    (
                        m.UniqueAddress == cluster.SelfUniqueAddress
                            ? certificates?.Own
                            : certificates?.HostAt(m.Address)
                    )?.Role == CertificateRole.None,
            })
            .ToImmutableArray();
        node.ReadModels.Cluster.Current = new(
            members,
            MemberRoles.RegistryOf(state)?.Address.HostPort(),
            _search ?? (node.ReadModels.ClusterConflicts.Current.IsEmpty ? null : Unmerged)
        );
        return members.Any(m => m is { IsSelf: true, Status: "Up" });
    }
}

using System.Collections.Immutable;
using Akka.Cluster;
using Akka.Event;
using IpvlanActors.Client.Remoting;
using IpvlanActors.Client.Security;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>
/// Writes the read model of the cluster: its members, or why this host is none of them. Lives inside <see
/// cref="ClusterSupervisor"/>.
/// </summary>
internal sealed class ClusterStatus(NodeContext node, ILoggingAdapter log)
{
    private const string Unmerged = "this host sees another cluster. Run 'ipvlanctl status' for details.";

    private string? _search;

    /// <summary>This host looks for its cluster.</summary>
    public bool IsSearching => _search is not null;

    /// <summary>Why this host is in no cluster now; null: nothing is known to be wrong.</summary>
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

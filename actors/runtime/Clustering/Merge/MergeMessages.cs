using IpvlanActors.Domain.Clustering;
using IpvlanActors.Domain.Recovery;
using IpvlanActors.Runtime.Clustering.Connection;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Merge;

/// <summary>A message that <see cref="ClusterSupervisor"/> passes to <see cref="ClusterMergeCoordinator"/>.</summary>
internal interface IMergeMessage;

/// <summary>Requests the <see cref="MergeState"/>.</summary>
internal sealed record GetMergeState : IMergeMessage;

/// <param name="Survey">Fetches host state for a merge preview. Null while the cluster connection is closed.</param>
/// <param name="Contacts">One address for each other cluster that this host sees.</param>
internal sealed record MergeState(MergeSurvey? Survey, ImmutableArray<string> Contacts, bool IsMerging);

/// <summary>Starts an approved cluster merge. Replies once the merge is journaled or has been refused.</summary>
/// <param name="Foreign">The other cluster if it has another CA, or null.</param>
internal sealed record StartMerge(MergeCheck Check, MergePreview Preview, Stamp Stamp, IForeignCluster? Foreign = null)
    : IMergeMessage,
        IRequest<Done>;

/// <summary>Asks the host actor to persist which cluster this host belongs to after two clusters merge.</summary>
/// <param name="Registry">Where the registry runs from now on, or null if this host's role does not change.</param>
internal sealed record PersistMerge(RememberCluster Cluster, Promotion? Registry) : IRequest<Done>;

/// <summary>Another host is about to merge its cluster into this one.</summary>
/// <param name="Reply">The reply, which still lacks whether this host is merging.</param>
internal sealed record MergeAnnounced(HostId Host, HostReportPart Reply) : IMergeMessage;

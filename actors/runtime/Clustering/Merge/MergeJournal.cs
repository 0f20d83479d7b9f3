using IpvlanActors.Domain.Clustering;
using IpvlanActors.Runtime.Clustering.Connection;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Networks;

namespace IpvlanActors.Runtime.Clustering.Merge;

/// <summary>Persists the local changes needed when this host merges into another cluster.</summary>
internal sealed class MergeJournal(NodeContext node, ClusterListeners listeners)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Records that this host now belongs to the cluster it is merging into. Close the cluster connection first, or the
    /// old cluster's registry could overwrite the record.
    /// </summary>
    /// <returns>The failure, or null on success.</returns>
    public async Task<Refusal?> Commit(StartMerge merge)
    {
        var (check, other) = (merge.Check, merge.Check.Other);

        // If the cached network list has no cluster ID, give it a placeholder. Otherwise the next start would assume
        // that the list came from the new cluster.
        if (
            check is { MustFollow: false, Joining: [var own, ..] }
            && own.Catalogue.Cluster == default
            && other.Cluster != default
            && await Amend(c => c with { Cluster = node.Host.Value }) is { } failure
        )
        {
            return failure;
        }

        KnownMember[] members =
        [
            new(node.Host, node.HostName, check.Self),
            new(other.Host, check.Target[0].Catalogue.HostName(other.Host), check.Address),
            .. check.Target[0].Members,
        ];
        Promotion? registry =
            !check.OwnsRegistry ? null
            : other.Registry != default ? new(other.Registry, other.Term)
            : node.View.Current.Host.Promotion is not null ? new(node.Host, other.Term + 1)
            : null;
        return await Write(
            listeners.Host,
            new PersistMerge(
                new(merge.Stamp, other.Cluster, other.Term, [.. members.DistinctBy(m => m.Host).OrderBy(m => m.Host)]),
                registry
            )
        );
    }

    /// <summary>
    /// Removes an unused network without the registry. A standalone host has no registry while it waits to merge into a
    /// cluster.
    /// </summary>
    public async Task<IClusterMessage> Remove(RemoveNetworkRequest request)
    {
        var id = request.Network;
        var tombstone = new RemovedNetwork(id, node.ReadModels.GetSpec(id)?.Name ?? id.Short, request.Stamp.At)
        {
            Spec = node.ReadModels.GetSpec(id),
        };
        var (_, _, refusal) = await new HostRequestHandler(node, listeners.Networks).Handle(new SurrenderRequest(id));

        // Increment the cached network list's version, so that a registry started here later adopts the removal.
        refusal ??= await Amend(c =>
            c with
            {
                Version = c.Version + 1,
                RecordsRemovals = true,
                Networks = c.Networks.Remove(id),
                Tombstones = c.Tombstones.With(tombstone),
            }
        );
        return refusal is null ? new NetworkGone(id) : new RegistryRefused(refusal);
    }

    private Task<Refusal?> Amend(Func<Catalogue, Catalogue> change) =>
        Write(listeners.Catalogue, new CatalogueCacheActor.Amend(change));

    private static async Task<Refusal?> Write(IActorRef actor, IRequest<Done> message)
    {
        try
        {
            return (await actor.Request(message, Timeout)).Refusal;
        }
        catch (Exception e) when (e is AskTimeoutException or TaskCanceledException)
        {
            return FailureReplies.Interrupted;
        }
    }
}

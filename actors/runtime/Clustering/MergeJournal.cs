using Akka.Actor;
using IpvlanActors.Domain.Clustering;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime.Networks;
using IpvlanActors.Runtime.Protocol;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>Persists a joining host's state before the other cluster's registry takes over.</summary>
internal sealed class MergeJournal(NodeContext node, ClusterListeners listeners)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Stores the other cluster as this host's cluster, so that future connections join it. The cluster
    /// connection must be closed, or the previous registry could overwrite the change.
    /// </summary>
    /// <returns>The failure, or null on success.</returns>
    public async Task<Refusal?> Commit(StartMerge merge)
    {
        var (check, other) = (merge.Check, merge.Check.Other);

        // Tag the cached catalogue with a placeholder cluster ID, or the next start would take it for the new
        // cluster's.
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
    /// Removes an unused network locally, for a lone host that has no registry while it awaits a merge.
    /// </summary>
    public async Task<IClusterMessage> Remove(RemoveNetworkRequest request)
    {
        var id = request.Network;
        var tombstone = new RemovedNetwork(id, node.ReadModels.GetSpec(id)?.Name ?? id.Short, request.Stamp.At)
        {
            Spec = node.ReadModels.GetSpec(id),
        };
        var (_, _, refusal) = await new HostRequestHandler(node, listeners.Networks).Handle(new SurrenderRequest(id));

        // If this host runs its own registry again, the higher version makes that registry pick up the removal.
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

using Akka.Cluster;
using IpvlanActors.Domain.Clustering;
using IpvlanActors.Runtime.Clustering.Compatibility;
using IpvlanActors.Runtime.Clustering.Membership;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Connection;

/// <summary>Starts moving the registry to this host. The reply is <see cref="Done"/> or a refusal.</summary>
internal sealed record StartPromotion(Stamp Stamp) : IRequest<Done>;

/// <param name="Refusal">The failure, or null if the promotion is journaled.</param>
internal sealed record PromotionPersisted(Promotion Promotion, Refusal? Refusal);

/// <summary>
/// Validates and journals requests to move the registry to this host. Runs inside <see cref="ClusterSupervisor"/>.
/// </summary>
internal sealed class PromotionCoordinator(
    NodeContext node,
    ClusterConnection connection,
    RegistryPlacement placement,
    IActorRef host,
    IActorRef supervisor
)
{
    private static readonly TimeSpan JournalTimeout = TimeSpan.FromSeconds(10);

    public void Start(StartPromotion request, IActorRef replyTo)
    {
        if (!connection.IsOpen)
        {
            var problem = node.ReadModels.Cluster.Current.Problem;
            replyTo.Tell(
                (connection.HasLeft ? DisconnectedReplies.HasLeft : DisconnectedReplies.NotConnected(problem)).Reason
            );
            return;
        }

        var cluster = Cluster.Get(connection.Cluster!.System);
        var roster = ClusterRoster.Get(cluster.System).Current;
        if (roster.Registry?.Id == cluster.SelfUniqueAddress)
        {
            replyTo.Tell(Done.Instance); // the registry arrived after the caller checked
            return;
        }

        var check = BuildCheck(cluster, roster);
        if (check.Evaluate() is { } refusal)
        {
            replyTo.Tell(refusal);
            return;
        }

        var state = node.View.Current.Host;
        var newest = roster.Members.Select(MemberRoles.GetPromotion).Append(state.Promotion).Max(p => p?.Term);
        var promotion = new Promotion(node.Host, Math.Max(newest ?? 0, state.Cluster?.Term ?? 0) + 1);
        if (check.IsShared)
        {
            OnPersisted(new(promotion, null), replyTo);
            return;
        }

        host.Request(new PersistPromotion(new(request.Stamp, promotion)), JournalTimeout)
            .PipeTo(
                supervisor,
                replyTo,
                success: result => new PromotionPersisted(promotion, result.Refusal),
                failure: _ => new PromotionPersisted(promotion, FailureReplies.Interrupted)
            );
    }

    public void OnPersisted(PromotionPersisted persisted, IActorRef replyTo)
    {
        if (persisted.Refusal is null)
            placement.Promote(persisted.Promotion);
        replyTo.Reply(persisted.Refusal);
    }

    private PromotionCheck BuildCheck(Cluster cluster, Roster roster) =>
        new()
        {
            KnowsCluster = !KnownMembers.GetAll(node.ReadModels).IsEmpty,
            IsShared = MembershipSettings.HasSharedRegistry(cluster.System.Settings.Config),
            HasDatabase = new MemberProfile("", cluster.SelfRoles).DatabaseId is not null,
            IsPlanned = roster.Registry is { Status: MemberStatus.Up },
            Outdated =
            [
                .. roster
                    .Primaries.Where(s =>
                        s.Value.HasRole(MemberRoles.Registry) && !s.Value.Supports(Capability.RegistryHandover)
                    )
                    .Select(s => KnownMembers.GetName(s.Key, node.ReadModels)),
            ],
            Missing = KnownMembers.GetMissingNames(node.ReadModels),
        };
}

using Akka.Actor;
using Akka.Cluster;
using IpvlanActors.Domain.Clustering;
using IpvlanActors.Domain.Deciding;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>Starts moving the registry to this host. The reply is <see cref="Done"/> or a refusal.</summary>
internal sealed record StartPromotion(Stamp Stamp) : INoSerializationVerificationNeeded;

/// <param name="Result">The host actor's reply.</param>
internal sealed record PromotionPersisted(Promotion Promotion, object Result) : INoSerializationVerificationNeeded;

/// <summary>Validates and journals promotions of this host. Runs inside <see cref="ClusterSupervisor"/>.</summary>
internal sealed class PromotionRequests(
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
            var trouble = node.ReadModels.Cluster.Current.Trouble;
            replyTo.Tell((connection.HasLeft ? Disconnected.HasLeft : Disconnected.Because(trouble)).Reason);
            return;
        }

        var cluster = Cluster.Get(connection.Cluster!.System);
        if (MemberRoles.RegistryOf(cluster.State)?.UniqueAddress == cluster.SelfUniqueAddress)
        {
            replyTo.Tell(Done.Instance); // the registry arrived after the caller checked
            return;
        }

        var check = Check(cluster);
        if (check.Evaluate() is { } refusal)
        {
            replyTo.Tell(refusal);
            return;
        }

        var state = node.View.Current.Host;
        var newest = cluster.State.Members.Select(MemberRoles.PromotionOf).Append(state.Promotion).Max(p => p?.Term);
        var promotion = new Promotion(node.Host, Math.Max(newest ?? 0, state.Cluster?.Term ?? 0) + 1);
        if (check.IsShared)
        {
            Finish(new(promotion, Done.Instance), replyTo);
            return;
        }

        host.Ask<object>(new PersistPromotion(new(request.Stamp, promotion)), JournalTimeout)
            .PipeTo(
                supervisor,
                replyTo,
                success: result => new PromotionPersisted(promotion, result),
                failure: _ => new PromotionPersisted(promotion, Unanswered.Interrupted)
            );
    }

    public void Finish(PromotionPersisted persisted, IActorRef replyTo)
    {
        if (persisted.Result is Done)
            placement.Promote(persisted.Promotion);
        replyTo.Tell(persisted.Result);
    }

    private PromotionCheck Check(Cluster cluster) =>
        new()
        {
            KnowsCluster = !KnownMembers.Of(node.ReadModels).IsEmpty,
            IsShared = MembershipSettings.HasSharedRegistry(cluster.System.Settings.Config),
            HasDatabase = MemberFacts.Of(cluster.SelfMember).Store is not null,
            IsPlanned = MemberRoles.RegistryOf(cluster.State) is { Status: MemberStatus.Up },
            Outdated =
            [
                .. MemberRoles
                    .Speakers(cluster.State)
                    .Where(s => s.Value.HasRole(MemberRoles.Registry) && !s.Value.HasRole(MemberRoles.HandsOver))
                    .Select(s => KnownMembers.NameOf(s.Key, node.ReadModels)),
            ],
            Missing = KnownMembers.Missing(node.ReadModels),
        };
}

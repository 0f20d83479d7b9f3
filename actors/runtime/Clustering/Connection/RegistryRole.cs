using Akka.Cluster;
using IpvlanActors.Domain.Clustering;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Runtime.Clustering.Compatibility;
using IpvlanActors.Runtime.Clustering.Membership;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Connection;

/// <summary>Starts moving the registry to this host. The reply is <see cref="Done"/> or a refusal.</summary>
/// <param name="EndsVoters">Whether to proceed even if the registry runs here, as the voters' leader.</param>
internal sealed record StartPromotion(Stamp Stamp, bool EndsVoters = false) : IRequest<Done>;

/// <param name="Refusal">The failure, or null if the promotion is journaled.</param>
internal sealed record PromotionPersisted(Promotion Promotion, Refusal? Refusal);

/// <summary>
/// Takes and gives up the registry role, which places the registry in a cluster without voters. Akka fixes a member's
/// roles when it joins, so each change reopens the cluster connection. A promoted host rejoins with a role that
/// announces the move, and the old host then rejoins too. Runs inside <see cref="ClusterSupervisor"/>.
/// </summary>
/// <param name="isShared">The registry is in PostgreSQL, where a promotion only reorders the candidates.</param>
internal sealed class RegistryRole(
    NodeContext node,
    ClusterConnection connection,
    IActorRef host,
    IActorRef supervisor,
    bool isShared
)
{
    private static readonly TimeSpan JournalTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Whether this host gave up the registry. Kept in memory, so that it works with a full disk.</summary>
    private bool _hasSteppedDown;

    /// <summary>A pending move of the registry to this host. Cleared once this host has rejoined the cluster.</summary>
    private Promotion? _pending;

    /// <summary>Sets the registry roles for the next connection.</summary>
    public MembershipSettings Apply(MembershipSettings settings)
    {
        var state = node.View.Current.Host;
        var isConfigured = settings.HasRegistry;
        var isReplaced = _hasSteppedDown || state.IsReplaced;
        // A recorded registry move overrides the configured role. Clear it once obsolete, so the setting applies again.
        var isObsolete = isShared
            ? isReplaced || state.HasHadVoters || state.Promotion is not null
            : isReplaced && !isConfigured && state.Voters.IsEmpty;
        if (isObsolete)
            host.Tell(new SetRegistryAllowed(IsAllowed: true));

        var promotion = isShared ? _pending : state.Promotion;
        settings = settings with { Roles = settings.Roles.Remove(MemberRoles.Registry) };
        if (
            isShared
                ? promotion is null && !isConfigured
                : isReplaced || !RegistryPlacement.HasRole(state, isConfigured)
        )
        {
            return settings;
        }

        settings = settings.WithRoles(MemberRoles.Registry, OlderReleases.HandoverRole) with
        {
            IgnoresQuorum = _pending is not null && !isShared,
        };
        return promotion is null ? settings : settings.WithRoles(MemberRoles.PromotionRole(promotion));
    }

    /// <summary>Validates and journals a request to move the registry to this host.</summary>
    public void Promote(StartPromotion request, IActorRef replyTo)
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
        if (roster.Registry?.Id == cluster.SelfUniqueAddress && !request.EndsVoters)
        {
            replyTo.Tell(Done.Instance); // the registry arrived after the caller checked
            return;
        }

        var check = BuildPromotionCheck(cluster, roster);
        if (check.Evaluate() is { } refusal)
        {
            replyTo.Tell(refusal);
            return;
        }

        var state = node.View.Current.Host;
        var newest = roster.Members.Select(MemberRoles.GetPromotion).Append(state.Promotion).Max(p => p?.Term);
        var promotion = new Promotion(node.Host, Math.Max(newest ?? 0, state.Cluster?.Term ?? 0) + 1);
        if (isShared)
        {
            OnPromotionPersisted(new(promotion, null), replyTo);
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

    public void OnPromotionPersisted(PromotionPersisted persisted, IActorRef replyTo)
    {
        if (persisted.Refusal is null)
        {
            (_hasSteppedDown, _pending) = (false, persisted.Promotion);
            if (connection.IsOpen)
                connection.Close("this host was promoted and is rejoining to run the registry.", resetBackoff: true);
        }

        replyTo.Reply(persisted.Refusal);
    }

    private PromotionCheck BuildPromotionCheck(Cluster cluster, Roster roster) =>
        new()
        {
            KnowsCluster = !KnownMembers.GetAll(node.ReadModels).IsEmpty,
            IsShared = isShared,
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

    public void OnRegistryReplaced(RegistryReplaced replaced)
    {
        (_hasSteppedDown, _pending) = (true, null);
        if (replaced.Successor is { } successor)
            host.Tell(new PersistPromotion(new(node.Now(), successor)), ActorRefs.NoSender);
        else
            host.Tell(new SetRegistryAllowed(IsAllowed: false));
        connection.Close(
            $"{KnownMembers.HostPort(replaced.ReportedBy)} reports that another host has taken over the registry. "
                + "Rejoining without the registry role.",
            resetBackoff: true
        );
    }

    /// <summary>Moves the registry to the most recently promoted member. May close the connection.</summary>
    public void Update(Cluster cluster, Roster roster, Peer self)
    {
        _pending = null;
        var own = MemberRoles.GetPromotion(self);
        var candidates = roster
            .Members.Where(m =>
                m.IsReachable && m.HasRole(MemberRoles.Registry) && m.Status is MemberStatus.Up or MemberStatus.WeaklyUp
            )
            .ToList();
        var (successor, newest) = (default(Peer), own);
        foreach (var member in candidates.Where(m => m.Host != node.Host))
        {
            if (MemberRoles.GetPromotion(member) is not { } promotion || !promotion.Supersedes(newest))
                continue;
            if (isShared || !RegistryPlacement.HasEnded(node.View.Current.Host, promotion))
                (successor, newest) = (member, promotion);
        }

        if (successor is not null && isShared)
            YieldToSuccessor(self, successor, candidates);
        else if (successor is not null)
            StepDown(self, newest!);
        else if (own is not null && !isShared)
            DownPredecessors(cluster, roster, own);
    }

    /// <summary>Marks unreachable former registry hosts as down. Until then, the registry cannot start here.</summary>
    private static void DownPredecessors(Cluster cluster, Roster roster, Promotion own)
    {
        foreach (var lost in roster.Members.Where(m => !m.IsReachable && m.HasRole(MemberRoles.Registry)))
        {
            if (lost.Status != MemberStatus.Down && own.Supersedes(MemberRoles.GetPromotion(lost)))
                cluster.Down(lost.Address);
        }
    }

    /// <summary>Records another host's promotion, and hands over the registry role if this host still has it.</summary>
    private void StepDown(Peer self, Promotion promotion)
    {
        var hasRegistry = self.HasRole(MemberRoles.Registry);
        if (hasRegistry || node.View.Current.Host is { IsReplaced: true, Promotion: null } or { Voters.IsEmpty: false })
            host.Tell(new PersistPromotion(new(node.Now(), promotion)), ActorRefs.NoSender);
        if (!hasRegistry)
            return;
        _hasSteppedDown = true;
        HandOver();
    }

    /// <summary>
    /// Rejoins so that the promoted host becomes the oldest eligible member, which is where Akka runs the registry.
    /// Older members rejoin youngest first, so that the registry moves only once.
    /// </summary>
    private void YieldToSuccessor(Peer self, Peer successor, List<Peer> candidates)
    {
        if (
            self.HasRole(MemberRoles.Registry)
            && successor.Status == MemberStatus.Up
            && self.IsOlderThan(successor)
            && !candidates.Exists(m => self.IsOlderThan(m) && m.IsOlderThan(successor))
        )
        {
            HandOver();
        }
    }

    private void HandOver() =>
        connection.Close(
            "another host was promoted, so this host is rejoining without the registry.",
            resetBackoff: true
        );
}

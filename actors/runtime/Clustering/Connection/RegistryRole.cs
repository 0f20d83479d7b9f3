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
/// Takes and gives up the registry role as <see cref="RegistryPlacement"/> decides. Akka fixes a member's roles when it
/// joins, so each change reopens the cluster connection. A promoted host rejoins with a role that announces the move,
/// and the old host then rejoins too. Runs inside <see cref="ClusterSupervisor"/>.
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
        var choice = RegistryPlacement.ChooseRole(
            node.View.Current.Host,
            isShared,
            settings.HasRegistry,
            _hasSteppedDown,
            _pending
        );
        if (choice.IsMoveObsolete)
            host.Tell(new SetRegistryAllowed(IsAllowed: true));
        settings = settings with { Roles = settings.Roles.Remove(MemberRoles.Registry) };
        if (!choice.HasRole)
            return settings;
        settings = settings.WithRoles(MemberRoles.Registry, OlderReleases.HandoverRole) with
        {
            IgnoresQuorum = choice.IgnoresQuorum,
        };
        return choice.Promotion is { } promotion ? settings.WithRoles(MemberRoles.PromotionRole(promotion)) : settings;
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
        var members = roster.Members.RemoveAll(m => !m.HasRole(MemberRoles.Registry));
        var holders = ImmutableArray.CreateRange(members, m => Describe(m, self));
        var step = RegistryPlacement.Review(node.View.Current.Host, isShared, holders);
        if (step.Record is { } promotion)
            host.Tell(new PersistPromotion(new(node.Now(), promotion)), ActorRefs.NoSender);
        foreach (var (member, _) in members.Zip(holders).Where(m => step.Down.Contains(m.Second)))
            cluster.Down(member.Address);
        if (!step.Rejoins)
            return;
        _hasSteppedDown |= step.Record is not null;
        connection.Close(
            "another host was promoted, so this host is rejoining without the registry.",
            resetBackoff: true
        );
    }

    private static RoleHolder Describe(Peer member, Peer self) =>
        new(member.Host, MemberRoles.GetPromotion(member))
        {
            IsSelf = member.Id == self.Id,
            IsAvailable = member is { IsReachable: true, Status: MemberStatus.Up or MemberStatus.WeaklyUp },
            IsUp = member.Status == MemberStatus.Up,
            IsLost = member is { IsReachable: false, Status: not MemberStatus.Down },
        };
}

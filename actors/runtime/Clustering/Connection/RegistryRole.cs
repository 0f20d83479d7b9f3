using Akka.Cluster;
using IpvlanActors.Domain.Clustering;
using IpvlanActors.Runtime.Clustering.Compatibility;
using IpvlanActors.Runtime.Clustering.Membership;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Connection;

/// <summary>Ends the voters' group, and promotes this host even if it is their leader.</summary>
internal sealed record EndVoters(Stamp Stamp);

/// <param name="Refusal">The failure, or null if the promotion is journaled.</param>
internal sealed record PromotionPersisted(Promotion Promotion, Refusal? Refusal, Action<Refusal?> OnEnded);

/// <summary>
/// Takes and gives up the registry role as <see cref="RegistryPlacement"/> decides. Akka fixes a member's roles when it
/// joins, so each change reopens the cluster connection. A promoted host rejoins with a role that announces the move,
/// and the old host then rejoins too. Runs inside <see cref="ClusterSupervisor"/>.
/// </summary>
internal sealed class RegistryRole(
    NodeContext node,
    ClusterConnection connection,
    IActorRef host,
    IActorRef supervisor,
    RegistryPlacement placement
)
{
    private static readonly TimeSpan JournalTimeout = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The last change of the role, or null. It is kept in memory, so that giving up the role works with a full disk. A
    /// promotion is cleared once this host has rejoined.
    /// </summary>
    private RegistryMode? _decided;

    /// <summary>The last takeover that has been handled, or that concerned an earlier connection.</summary>
    private TermLoss? _handledLoss;

    /// <summary>Another host has taken the database's term, and this host has not seen most hosts since.</summary>
    private bool _isDeposed;

    /// <summary>Sets the registry roles for the next connection.</summary>
    public MembershipSettings Apply(MembershipSettings settings)
    {
        var choice = placement.ChooseRole(node.View.Current.Host, settings.HasRegistry, _decided);
        if (choice.IsMoveObsolete)
            host.Tell(new SetRegistryAllowed(IsAllowed: true));
        settings = settings with { Roles = settings.Roles.Remove(MemberRoles.Registry) };
        _handledLoss = node.ReadModels.LostTerm.Current;
        if (!choice.HasRole || _isDeposed)
            return settings;
        settings = settings.WithRoles(MemberRoles.Registry) with { IgnoresQuorum = choice.IgnoresQuorum };
        return choice.Promotion is { } promotion ? settings.WithRoles(MemberRoles.PromotionRole(promotion)) : settings;
    }

    /// <summary>Validates and journals a forced move of the registry to this host.</summary>
    /// <param name="onEnded">Receives the refusal, or null once the host is rejoining or runs the registry.</param>
    public void Promote(Stamp stamp, Action<Refusal?> onEnded)
    {
        if (connection.IsOpen && GetRoster() is { Self: { } self } roster && roster.Registry == self)
            onEnded(null); // the registry arrived after the caller checked
        else
            Force(stamp, onEnded);
    }

    public void EndVoters(EndVoters request) => Force(request.Stamp, static _ => { });

    public void OnPromotionPersisted(PromotionPersisted persisted)
    {
        if (persisted.Refusal is null)
        {
            (_decided, _isDeposed) = (new RegistryMode.Promoted(persisted.Promotion), false);
            if (connection.IsOpen)
                connection.Close("this host was promoted and is rejoining to run the registry.", resetBackoff: true);
        }

        persisted.OnEnded(persisted.Refusal);
    }

    private Roster GetRoster() => ClusterRoster.Get(connection.Cluster!.System).Current;

    private void Force(Stamp stamp, Action<Refusal?> onEnded)
    {
        if (!connection.IsOpen)
        {
            var problem = node.ReadModels.Cluster.Current.Problem;
            onEnded(
                (connection.HasLeft ? DisconnectedReplies.HasLeft : DisconnectedReplies.NotConnected(problem)).Reason
            );
            return;
        }

        var roster = GetRoster();
        if (BuildPromotionCheck(Cluster.Get(connection.Cluster!.System), roster).Evaluate() is { } refusal)
        {
            onEnded(refusal);
            return;
        }

        var promotion = RegistryPlacement.CreatePromotion(node.Host, node.View.Current.Host, roster.Promotions);
        if (placement is SharedPlacement) // A promotion only reorders the members, so it is not journaled.
        {
            OnPromotionPersisted(new(promotion, null, onEnded));
            return;
        }

        host.Request(new PersistPromotion(new(stamp, promotion)), JournalTimeout)
            .PipeTo(
                supervisor,
                success: result => new PromotionPersisted(promotion, result.Refusal, onEnded),
                failure: _ => new PromotionPersisted(promotion, FailureReplies.Interrupted, onEnded)
            );
    }

    private PromotionCheck BuildPromotionCheck(Cluster cluster, Roster roster) =>
        new()
        {
            KnowsCluster = !KnownMembers.GetAll(node.ReadModels).IsEmpty,
            IsShared = placement is SharedPlacement,
            HasDatabase = new MemberProfile("", cluster.SelfRoles).DatabaseId is not null,
            IsPlanned = roster.Registry is { Status: MemberStatus.Up },
            Missing = KnownMembers.GetMissingNames(node.ReadModels),
        };

    public void OnRegistryReplaced(RegistryReplaced replaced)
    {
        _decided = new RegistryMode.Replaced();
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

    /// <summary>
    /// Gives up the role when another host has taken the database's term, and takes it again once a new connection
    /// reaches most hosts. The database alone cannot tell which of two registry hosts is the one that is cut off.
    /// </summary>
    public void ReviewTerm()
    {
        if (!connection.IsOpen)
            return;
        if (node.ReadModels.LostTerm.Current is { } loss && !ReferenceEquals(loss, _handledLoss))
        {
            _isDeposed = true;
            connection.Close($"{loss.Details}. Rejoining without the registry role.", resetBackoff: true);
        }
        else if (_isDeposed && ReachesMostHosts())
        {
            _isDeposed = false;
            connection.Restart("this host reaches most hosts again, and is rejoining with the registry role.");
        }
    }

    private bool ReachesMostHosts()
    {
        var (roster, known) = (GetRoster(), KnownMembers.GetAll(node.ReadModels));
        return roster.Self is not null
            && (known.IsEmpty || 2 * known.Count(m => roster.Primaries.ContainsKey(m.Host)) > known.Length);
    }

    /// <summary>Moves the registry to the most recently promoted member. May close the connection.</summary>
    public void Update(Cluster cluster, Roster roster, Peer self)
    {
        _decided = _decided as RegistryMode.Replaced;
        var members = roster.Members.RemoveAll(m => !m.HasRole(MemberRoles.Registry));
        var holders = ImmutableArray.CreateRange(members, m => Describe(m, self));
        var step = placement.Review(node.View.Current.Host, holders);
        if (step.Record is { } promotion)
            host.Tell(new PersistPromotion(new(node.Now(), promotion)), ActorRefs.NoSender);
        foreach (var (member, _) in members.Zip(holders).Where(m => step.Down.Contains(m.Second)))
            cluster.Down(member.Address);
        if (!step.Rejoins)
            return;
        if (step.StepsDown)
            _decided = new RegistryMode.Replaced();
        connection.Close(
            "another host was promoted, so this host is rejoining without the registry.",
            resetBackoff: true
        );
    }

    internal static RoleHolder Describe(Peer member, Peer self) =>
        new(member.Host, MemberRoles.GetPromotion(member))
        {
            IsSelf = member.Id == self.Id,
            IsAvailable = member is { IsReachable: true, Status: MemberStatus.Up or MemberStatus.WeaklyUp },
            IsUp = member.Status == MemberStatus.Up,
            IsLost = member is { IsReachable: false, Status: not MemberStatus.Down },
        };
}

using IpvlanActors.Domain.Clustering;

namespace IpvlanActors.Domain.Hosts;

/// <summary>
/// Decides which hosts join with the registry role. Unless there are voters, the registry runs on the oldest member
/// that has it. The journal's storage selects the rules: <see cref="LocalPlacement"/> or <see cref="SharedPlacement"/>.
/// </summary>
public abstract class RegistryPlacement
{
    private protected RegistryPlacement() { }

    public static RegistryPlacement Local { get; } = new LocalPlacement();

    public static RegistryPlacement Shared { get; } = new SharedPlacement();

    /// <summary>Returns a promotion whose term exceeds every term that the host knows.</summary>
    /// <param name="announced">The promotions that members announce.</param>
    public static Promotion CreatePromotion(HostId self, HostState host, IEnumerable<Promotion> announced) =>
        new(self, Math.Max(announced.Append(host.Promotion).Max(p => p?.Term) ?? 0, host.Cluster?.Term ?? 0) + 1);

    /// <summary>Chooses the roles of the host's next connection.</summary>
    /// <param name="decided">
    /// What this process has decided, whether or not it is journaled: <see cref="RegistryMode.Replaced"/> once it has
    /// given up the role, <see cref="RegistryMode.Promoted"/> until it has announced its promotion, or null.
    /// </param>
    public abstract RoleChoice ChooseRole(HostState host, bool isConfigured, RegistryMode? decided);

    /// <summary>Decides what a member does about the promotions that members announce.</summary>
    /// <param name="holders">The members with the registry role, oldest first.</param>
    public abstract PlacementStep Review(HostState host, ImmutableArray<RoleHolder> holders);

    /// <summary>Returns the term by which the host's side of a split is ranked.</summary>
    /// <param name="announced">The promotions that members announce.</param>
    public virtual long GetTermToReport(HostState host, IEnumerable<Promotion> announced) => host.Cluster?.Term ?? 0;

    /// <summary>Returns the voters to journal when joining through a member.</summary>
    public abstract ImmutableArray<HostId> GetVotersToRecord(MembershipReport member);

    /// <summary>Returns the available host with the latest promotion, or null if none supersedes this host's.</summary>
    private protected static RoleHolder? FindSuccessor(HostState host, IEnumerable<RoleHolder> holders)
    {
        var (successor, newest) = (default(RoleHolder), holders.FirstOrDefault(h => h.IsSelf)?.Promotion);
        foreach (var holder in holders.Where(h => h.IsAvailable && h.Host != host.Id))
        {
            if (holder.Promotion?.Supersedes(newest) == true)
                (successor, newest) = (holder, holder.Promotion);
        }

        return successor;
    }
}

/// <param name="Promotion">The promotion to announce with the role, or null.</param>
public sealed record RoleChoice(bool HasRole, Promotion? Promotion)
{
    /// <summary>Whether to re-form the cluster without a quorum if no member responds.</summary>
    public bool IgnoresQuorum { get; init; }

    /// <summary>Whether to clear the journaled move of the registry, so that the setting applies again.</summary>
    public bool IsMoveObsolete { get; init; }
}

/// <summary>A member with the registry role.</summary>
/// <param name="Promotion">The promotion that it announces, or null.</param>
public sealed record RoleHolder(HostId? Host, Promotion? Promotion)
{
    public bool IsSelf { get; init; }

    /// <summary>It is reachable and has been admitted, at least provisionally.</summary>
    public bool IsAvailable { get; init; }

    public bool IsUp { get; init; }

    /// <summary>It is unreachable, and has not been marked as down.</summary>
    public bool IsLost { get; init; }
}

public sealed record PlacementStep
{
    /// <summary>Another host's promotion to journal, or null.</summary>
    public Promotion? Record { get; init; }

    /// <summary>Whether to reconnect, so that a promoted host becomes the oldest with the role.</summary>
    public bool Rejoins { get; init; }

    /// <summary>Whether this host gives up the role, instead of rejoining with it.</summary>
    public bool StepsDown => Rejoins && Record is not null;

    /// <summary>The predecessors to mark as down. Until then, the registry cannot start on this host.</summary>
    public ImmutableArray<RoleHolder> Down { get; init; } = [];
}

public enum JoinDecision
{
    Join,

    /// <summary>Join only once the voters are journaled, which keeps the host from running a second registry.</summary>
    RecordVoters,

    AwaitConfirmation,

    /// <summary>Reconnect without the registry role.</summary>
    StepDown,
}

using IpvlanActors.Domain.Clustering;
using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Domain.Recovery;

/// <summary>Decides whether this host's cluster may join another one, and whether it does so automatically.</summary>
/// <param name="Address">The address of the host through which the other cluster was reached.</param>
/// <param name="Own">This host's cluster status.</param>
/// <param name="Other">The cluster status of the contacted host.</param>
/// <param name="Joining">The state of each host in this cluster, starting with this host.</param>
/// <param name="Target">The state of each host in the other cluster, starting with the contacted host.</param>
public sealed record MergeCheck(
    string Address,
    MembershipReport Own,
    MembershipReport Other,
    ImmutableArray<HostReport> Joining,
    ImmutableArray<HostReport> Target
)
{
    /// <summary>This host's address, in the same form as <see cref="Address"/> and the seeds.</summary>
    public string Self { get; init; } = "";

    public ImmutableArray<string> Seeds { get; init; } = [];

    /// <summary>This host has the registry role, with the journal in SQLite.</summary>
    public bool OwnsRegistry { get; init; }

    /// <summary>Why the two hosts' configurations cannot share a cluster, or null if they can.</summary>
    public string? Incompatibility { get; init; }

    /// <summary>The hosts of the other cluster that have accepted this host's <see cref="MergeNotices"/>.</summary>
    public ImmutableArray<HostId> Notified { get; init; } = [];

    /// <summary>Whether a host of the other cluster has replied that it has committed to a merge of its own.</summary>
    public bool IsOtherMerging { get; init; }

    /// <summary>Whether the CAs differ, so that a host without a new certificate cannot follow.</summary>
    public bool ChangesAuthority { get; init; }

    public bool IsSameCluster => Own.Cluster != default && Own.Cluster == Other.Cluster;

    /// <summary>
    /// Whether this host must join the other cluster, because that cluster has already imported this cluster's data. If
    /// both imported each other's, the lower cluster ID wins. A host without a cluster ID joins the cluster that lists
    /// it as a member.
    /// </summary>
    public bool MustFollow =>
        Own.Cluster == default
            ? Target[0].Catalogue.Hosts.ContainsKey(Own.Host)
            : HasAbsorbed(Target, Own.Cluster) && (!HasAbsorbed(Joining, Other.Cluster) || Other.Cluster < Own.Cluster);

    /// <summary>
    /// Whether this host may join the other cluster without an operator's command. Two lone hosts must not join each
    /// other at once, so the first host in the seed list joins only a multi-host cluster. That cluster must also
    /// contain one of its seeds or list its address.
    /// </summary>
    public bool IsAutomatic =>
        Own.IsAlone
        && !Seeds.IsEmpty
        && (
            Seeds[0] == Self
                ? IsEstablished && (Seeds.Contains(Address) || Target[0].Members.Any(m => m.Address == Self))
                : IsEstablished || !Own.IsMember || Seeds[0] == Address
        );

    /// <summary>
    /// Whether a merge preview would be wrong, because the contacted host has not yet received its own cluster's state.
    /// </summary>
    public bool IsUnsettled =>
        Other.Registry != default && (Target[0].Catalogue.Version == 0 || Target[0].Catalogue.Cluster != Other.Cluster);

    /// <summary>
    /// Whether the contacted host runs a registry that lists this host. A recovering registry publishes nothing until
    /// this host has reported, so waiting for its state would block both.
    /// </summary>
    private bool IsAwaited => IsAutomatic && Other.Registry == Other.Host && Other.KnownHosts.Contains(Own.Host);

    private bool IsEstablished => Other.KnownHosts.Length > 1;

    /// <summary>Returns the reasons to refuse the merge. It may proceed if there are none.</summary>
    public ImmutableArray<Refusal> Evaluate(MergePreview preview) =>
        CheckPreconditions() is { } refusal ? [refusal]
        : MustFollow ? []
        : [.. preview.Conflicts.Select(c => new Refusal(RefusalCodes.MergeConflict, $"{c.Text} {c.Advice}"))];

    /// <summary>Whether the other cluster has begun or finished a merge into this one since the preview.</summary>
    /// <param name="current">This cluster's current state.</param>
    public bool IsOvertaken(Catalogue current, MergeNotices notices, TimeSpan now) =>
        !MustFollow
        && (
            current.Tombstones.All.Contains(new MergedCluster(Other.Cluster))
            || notices.FindRival(Own.Host, [Other.Host, .. Other.KnownHosts], Notified, now) is not null
        );

    public Refusal RefuseOppositeMerge() =>
        Refuse(
            RefusalCodes.NotReady,
            "another cluster is merging into this one at the same time. Check 'ipvlanctl cluster status', and retry in "
                + $"{MergeNotices.Lifetime.TotalSeconds:0} s if the clusters are still separate."
        );

    private Refusal? CheckPreconditions()
    {
        var hasRegistry = Other.Registry != default;
        if (!Other.IsMember)
            return Refuse(RefusalCodes.NotReady, "that host is not a cluster member. Run 'ipvlanctl status' there.");
        if (Incompatibility is not null)
            return Refuse(RefusalCodes.ConfigurationInvalid, Incompatibility);
        if ((IsUnsettled && !IsAwaited) || (hasRegistry && Target.All(r => r.Host != Other.Registry)))
            return Refuse(RefusalCodes.NotReady, "its registry is not ready. Run 'ipvlanctl status' there.");

        // A host without seeds can merge only by handing its registry role to the other cluster. It would otherwise
        // never search for peers.
        if (Seeds.IsEmpty && !(OwnsRegistry && hasRegistry))
        {
            return Refuse(
                RefusalCodes.ConfigurationInvalid,
                "this host has no seeds. Add that address to ipvland.cluster.seeds and restart ipvland."
            );
        }

        if (MustFollow)
            return null;
        if (HasAbsorbed(Joining, Other.Cluster))
            return Refuse(RefusalCodes.NotReady, "it was merged into this cluster. Its hosts follow automatically.");
        if (IsOtherMerging)
            return Refuse(RefusalCodes.NotReady, "it is itself merging into a cluster. Retry when that has finished.");
        if (ChangesAuthority && FormatAbsentHosts() is { Length: > 0 } absent)
        {
            return Refuse(
                RefusalCodes.HostUnreachable,
                $"every host needs a certificate from that cluster, but this host cannot reach {absent}. Start "
                    + "ipvland there, or remove a lost host with 'ipvlanctl cluster forget HOST'."
            );
        }

        return hasRegistry || Own.IsAlone
            ? null
            : Refuse(
                RefusalCodes.RegistryUnreachable,
                "its registry is not running. Run 'ipvlanctl status' there to see which hosts it needs."
            );
    }

    private string FormatAbsentHosts() =>
        string.Join(
            ", ",
            Joining[0].Catalogue.Hosts.Where(h => Joining.All(r => r.Host != h.Key)).Select(h => h.Value.Name)
        );

    private static bool HasAbsorbed(ImmutableArray<HostReport> side, Guid cluster) =>
        side.Any(r => r.Catalogue.Tombstones.All.Contains(new MergedCluster(cluster)));

    private Refusal Refuse(string code, string cause) => new(code, $"cannot join the cluster at {Address}: {cause}");
}

using IpvlanActors.Domain.Recovery;
using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Domain.Policy;

/// <summary>
/// Restores the policy rules that the registry's journal has lost, and adds those of merged clusters.
/// </summary>
internal static class PolicyMerge
{
    /// <remarks>Must run before the merged clusters are recorded.</remarks>
    public static void Run(MergeDraft draft)
    {
        // The newest set wins as a whole. A union would bring back rules that were removed.
        var own = draft.Reports.Values.Where(r => !draft.IsForeign(r)).Select(r => r.Catalogue);
        if (FindNewest(own) is { } newest && newest.Policy.IsNewerThan(draft.State.Policy))
            draft.Emit(PolicyRules.Describe(draft.Now, draft.State.Policy, newest.Policy));

        var added = draft
            .Reports.Values.Where(draft.IsForeign)
            .GroupBy(r => r.Catalogue.Cluster)
            .Where(cluster => !draft.State.Tombstones.All.Contains(new MergedCluster(cluster.Key)))
            .SelectMany(cluster => GetOwnRules([.. cluster]));
        var current = draft.State.Policy;
        if (current.Rules.Union(added) is var rules && rules.Count > current.Rules.Count)
            draft.Emit(PolicyRules.Describe(draft.Now, current, PolicyRules.Revise(draft.State, rules)));
    }

    /// <summary>Returns the joining cluster's rules that the merged cluster will lack.</summary>
    public static IEnumerable<AllowRule> FindDropped(
        IReadOnlyCollection<HostReport> target,
        IReadOnlyCollection<HostReport> joining
    )
    {
        var kept = GetOwnRules(joining).Concat(GetRules(target).Select(r => r.Text)).ToHashSet();
        return GetRules(joining).Where(r => !kept.Contains(r.Text));
    }

    /// <summary>Returns the other cluster's rules that will newly match containers of the joining one.</summary>
    public static IEnumerable<AllowRule> FindExtended(
        IReadOnlyCollection<HostReport> target,
        IReadOnlyCollection<HostReport> joining
    )
    {
        var (names, known) = (GetNames(joining), GetRules(joining).Select(r => r.Text).ToHashSet());
        var subnets = joining.SelectMany(r => r.Catalogue.Networks.Values).SelectMany(n => n.Spec.Subnets).ToList();
        return GetRules(target).Where(r => !known.Contains(r.Text) && (Matches(r.From) || Matches(r.To)));

        bool Matches(Selector end) =>
            end.IsEveryone
                ? names.Count > 0
                : names.Contains(end.Network) || subnets.Exists(s => end.Prefix?.Overlaps(s.Prefix) == true);
    }

    private static Catalogue? FindNewest(IEnumerable<Catalogue> catalogues) =>
        catalogues.MaxBy(c => (c.Policy.Term, c.Policy.Revision));

    private static IEnumerable<AllowRule> GetRules(IEnumerable<HostReport> cluster) =>
        FindNewest(cluster.Select(r => r.Catalogue))?.Policy.Parse() ?? [];

    /// <summary>Returns the names by which a cluster's rules select its networks.</summary>
    private static HashSet<string?> GetNames(IReadOnlyCollection<HostReport> cluster)
    {
        var networks = cluster
            .SelectMany(r => r.Catalogue.Networks)
            .Aggregate(PolicyNetworks.Empty, (all, n) => all.With(n.Key, n.Value.Spec));
        return [.. networks.GetNames(_ => null).Select(n => n.Name), .. cluster.SelectMany(r => r.DockerNames.Values)];
    }

    /// <summary>
    /// Returns the rules that name a network of their cluster. Any other rule, such as one from any to any, would open
    /// networks that its author never saw.
    /// </summary>
    private static IEnumerable<string> GetOwnRules(IReadOnlyCollection<HostReport> cluster)
    {
        var names = GetNames(cluster);
        return GetRules(cluster)
            .Where(r => names.Contains(r.From.Network) || names.Contains(r.To.Network))
            .Select(r => r.Text);
    }
}

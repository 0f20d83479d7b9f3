using IpvlanActors.Domain.Policy;
using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Domain.Recovery;

/// <summary>The predicted result of joining another cluster, computed by running the merge in memory.</summary>
/// <param name="Imported">Names of the networks that the other cluster gains.</param>
/// <param name="Unified">Names of the networks that exist in both clusters and are combined.</param>
/// <param name="Hosts">Names of the hosts that join.</param>
/// <param name="Conflicts">The merge must be refused unless this is empty.</param>
/// <param name="Shared">Subnets that both clusters allocate from for as long as they stay apart.</param>
public sealed record MergePreview(
    ImmutableArray<string> Imported,
    ImmutableArray<string> Unified,
    ImmutableArray<string> Hosts,
    ImmutableArray<Conflict> Conflicts,
    ImmutableArray<Prefix> Shared
)
{
    /// <summary>The joining cluster's policy rules that are lost, because they name none of its networks.</summary>
    public ImmutableArray<string> DroppedRules { get; init; } = [];

    /// <summary>The other cluster's policy rules that will also match containers of the joining one.</summary>
    public ImmutableArray<string> ExtendedRules { get; init; } = [];

    /// <summary>Docker's names for the joining cluster's networks, by the networks' own names.</summary>
    public ImmutableDictionary<string, string> DockerNames { get; init; } = [];

    /// <param name="target">Reports from the reachable hosts of the cluster to join.</param>
    /// <param name="joining">Reports from the reachable hosts of the joining cluster.</param>
    public static MergePreview Compute(
        Stamp now,
        IReadOnlyCollection<HostReport> target,
        IReadOnlyCollection<HostReport> joining
    )
    {
        List<HostReport> all = [.. target, .. joining];
        var (before, own) = (
            Rebuild(now, RegistrySnapshot.Empty, target),
            Rebuild(now, RegistrySnapshot.Empty, joining)
        );
        var after = Rebuild(now, before, all);
        var conflicts = after
            .State.Conflicts.Except(before.State.Conflicts)
            .Except(own.State.Conflicts)
            .Where(c => !ResolvesAutomatically(c, after.State, all));
        var networks = own
            .State.Networks.Where(n => after.State.Networks.ContainsKey(after.State.Tombstones.Resolve(n.Key)))
            .ToLookup(n => before.State.Networks.ContainsKey(after.State.Tombstones.Resolve(n.Key)), n => n.Value.Name);
        var shared =
            from subnet in own.State.Networks.Values.SelectMany(n => n.Subnets).Select(s => s.Prefix)
            where before.State.FindOverlappingSubnet(subnet) is not null
            from other in before.State.Networks.Values.SelectMany(n => n.Subnets).Select(s => s.Prefix)
            where other.Overlaps(subnet)
            select other.Contains(subnet) ? subnet : other;
        var dockerNames =
            from name in joining.SelectMany(r => r.DockerNames)
            let network = own.State.Networks.GetValueOrDefault(own.State.Tombstones.Resolve(name.Key))
            where network is not null
            select KeyValuePair.Create(network.Name, name.Value);
        return new(
            [.. networks[false].Order(StringComparer.Ordinal)],
            [.. networks[true].Order(StringComparer.Ordinal)],
            [.. own.State.Hosts.Values.Select(h => h.Name).Order(StringComparer.Ordinal)],
            [.. conflicts.Select(c => ToClusterConflict(c, own.State)), .. FindHostConflicts(after.State, all)],
            [.. shared]
        )
        {
            DroppedRules = [.. PolicyMerge.FindDropped(target, joining).Select(r => r.Arguments)],
            ExtendedRules = [.. PolicyMerge.FindExtended(target, joining).Select(r => r.Arguments)],
            DockerNames = dockerNames.DistinctBy(name => name.Key).ToImmutableDictionary(),
        };
    }

    /// <summary>
    /// Builds a temporary in-memory registry from the hosts' state. It belongs to no real cluster, so every host is
    /// imported as in a cluster merge.
    /// </summary>
    private static RegistrySnapshot Rebuild(
        Stamp now,
        RegistrySnapshot registry,
        IReadOnlyCollection<HostReport> reports
    )
    {
        var identified = reports.Select(r =>
            r.Catalogue.Cluster != default ? r : r with { Catalogue = r.Catalogue with { Cluster = r.Host.Value } }
        );

        // A host that never stored the registry's host list is named only in the cluster members that it reports.
        var unlisted = reports
            .Where(r => r.Catalogue.Hosts.IsEmpty)
            .SelectMany(r => r.Members.Where(m => m.Host == r.Host));
        foreach (var member in unlisted)
            registry = registry.Apply(new HostRegistered(now, member.Host, member.Name));
        return RegistryMerge.Run(now, registry, identified, new([.. reports.Select(r => r.Host)])).After;
    }

    /// <summary>A block with several owners needs no operator action if they all use different addresses.</summary>
    private static bool ResolvesAutomatically(Conflict conflict, RegistryState state, List<HostReport> reports)
    {
        var parties = reports.FindAll(r => conflict.Hosts.Contains(r.Host));
        var used = parties
            .SelectMany(r => r.Holdings)
            .Where(h => state.Tombstones.Resolve(h.Key) == conflict.Network)
            .SelectMany(h => h.Value.Used.Union(h.Value.Unjournaled))
            .Where(a => conflict.Covers(Prefix.Single(a)))
            .ToList();
        return conflict.Kind == ConflictKind.Block
            && parties.Count == conflict.Hosts.Length
            && used.Distinct().Count() == used.Count;
    }

    private static Conflict ToClusterConflict(Conflict conflict, RegistryState joining) =>
        conflict with
        {
            Kind = ConflictKind.Cluster,
            Advice =
                conflict.Kind == ConflictKind.Network && joining.Hosts.Values.FirstOrDefault() is { } host
                    ? $"{conflict.Advice} Run the first command on {host.Name}, or the second in the other cluster, "
                        + "after removing that network's endpoints."
                    : conflict.Advice,
        };

    private static IEnumerable<Conflict> FindHostConflicts(RegistryState state, List<HostReport> reports)
    {
        var known = reports.Select(r => r.Host).Distinct().Order().Where(state.Hosts.ContainsKey);
        var byName = known.GroupBy(h => state.Hosts[h].Name).ToList();
        var reported = new HashSet<HostId>();
        foreach (var hosts in byName)
        {
            var namesakes = byName.Where(other => HostNames.Match(hosts.Key, other.Key)).SelectMany(h => h).ToList();
            if (namesakes.Count > 1 && !reported.IsSupersetOf(namesakes))
            {
                reported.UnionWith(namesakes);
                yield return new(
                    ConflictKind.Cluster,
                    default,
                    [],
                    [.. namesakes],
                    $"hosts {string.Join(" and ", namesakes)} are both named {hosts.Key}.",
                    "Change ipvland.host.name on one of them, then run 'systemctl restart ipvland' there."
                );
            }

            if (HostNames.Find(hosts.Key, state.Revoked.Keys, r => r).Min(StringComparer.Ordinal) is { } revoked)
            {
                yield return new(
                    ConflictKind.Cluster,
                    default,
                    [],
                    [.. hosts],
                    $"host {hosts.Key} is a member of one cluster, and its name is revoked in the other.",
                    $"Run 'ipvlanctl access allow {revoked}' in the cluster that revoked it."
                );
            }
        }
    }
}

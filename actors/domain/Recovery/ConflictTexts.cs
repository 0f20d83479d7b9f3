using IpvlanActors.Domain.Registry;
using IpvlanActors.Domain.Runtimes;

namespace IpvlanActors.Domain.Recovery;

/// <summary>Describes conflicts for operators.</summary>
internal static class ConflictTexts
{
    private const int MaxListed = 5;

    /// <summary>Returns the network's name, subnet or parent conflict with a registered network, or null.</summary>
    public static Conflict? FindNetworkConflict(RegistryState state, NetworkId id, NetworkSpec spec)
    {
        var overlap = spec
            .Subnets.Select(s => state.FindOverlappingSubnet(s.Prefix))
            .FirstOrDefault(o => o is not null);
        var sameName = state.FindByName(spec.Name) is { } named ? state.Networks[named] : null;
        if ((sameName ?? overlap?.Network ?? state.FindParentConflict(id, spec)) is not { } other)
            return null;

        var otherId = state.FindByName(other.Name)!.Value;
        var differences = string.Join("; ", NetworkDifferences.Between(spec, other));
        var exceptions = differences.Length > 0 ? $" but differ in {differences}" : "";
        var reason =
            sameName is not null ? $"have the same name{exceptions}"
            : overlap is not null ? $"have overlapping subnets{exceptions}"
            : $"use parent {spec.Parents.Name} with different modes or flags";
        return new(
            ConflictKind.Network,
            id,
            [.. spec.Subnets.Select(s => s.Prefix)],
            [],
            $"networks {Describe(id, spec)} and {Describe(otherId, other)} {reason}.",
            $"Remove one of them with 'ipvlanctl network rm {id}' or 'ipvlanctl network rm {otherId}'."
                + (
                    DockerOrigin.GetProject(spec) is { } project
                        ? $" 'docker compose down' in project {project} also removes the first."
                        : ""
                )
        );
    }

    /// <param name="duplicates">Addresses that are in use on more than one host, with those hosts.</param>
    public static Conflict Duplicates(
        MergeDraft draft,
        NetworkId id,
        Prefix block,
        ImmutableArray<HostId> hosts,
        List<IGrouping<Ip, HostId>> duplicates
    ) =>
        new(
            ConflictKind.Block,
            id,
            [block],
            hosts,
            $"in block {block} of network {GetNetworkName(draft, id)}, "
                + FormatList(duplicates.Select(d => $"{d.Key} is in use on {FormatHostNames(draft, d)}"))
                + ".",
            "On one of the hosts, find the container with 'ipvlanctl endpoint ls', then stop it or run "
                + "'ipvlanctl endpoint rm NAME'."
        );

    public static Conflict Contested(MergeDraft draft, NetworkId id, Prefix block, ImmutableArray<HostId> hosts) =>
        new(
            ConflictKind.Block,
            id,
            [block],
            hosts,
            $"block {block} of network {GetNetworkName(draft, id)} is claimed by {FormatHostNames(draft, hosts)}.",
            "This resolves automatically once these hosts are up and run the current version. "
                + "If one is permanently lost, run 'ipvlanctl cluster forget HOST'."
        );

    public static Conflict Orphan(MergeDraft draft, NetworkId id, HostId host, ImmutableArray<Ip> addresses)
    {
        var removed = draft.State.Tombstones.Networks.GetValueOrDefault(draft.Resolve(id));
        var network = removed is null
            ? $"{id.Short}, which no host knows"
            : $"{removed.Name} ({id.Short}), which was removed";
        return new(
            ConflictKind.Orphan,
            id,
            [.. addresses.Select(Prefix.Single)],
            [host],
            $"host {draft.GetHostName(host)} uses {FormatList(addresses.Select(a => a.ToString()))} in network "
                + $"{network}.",
            removed is null
                ? "Stop those containers, or restore a backup with 'ipvland journal restore FILE'."
                : $"Restore the network with 'ipvlanctl network recover {id.Short}', or remove the endpoints "
                    + "on that host with 'ipvlanctl endpoint rm NAME'."
        );
    }

    private static string GetNetworkName(MergeDraft draft, NetworkId id) => draft.Registry.Journal(id).State.Spec!.Name;

    private static string FormatHostNames(MergeDraft draft, IEnumerable<HostId> hosts) =>
        string.Join(" and ", hosts.Select(draft.GetHostName).Order(StringComparer.Ordinal));

    private static string Describe(NetworkId id, NetworkSpec spec) =>
        $"{spec.Name} ({id.Short}, {FormatList(spec.Subnets.Select(s => s.Prefix.ToString()))})";

    private static string FormatList(IEnumerable<string> items)
    {
        var all = items.ToList();
        return string.Join(", ", all.Take(MaxListed))
            + (all.Count > MaxListed ? $" and {all.Count - MaxListed} more" : "");
    }
}

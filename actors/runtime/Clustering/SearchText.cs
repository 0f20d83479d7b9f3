using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Clustering;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>Status messages shown while a host searches for its cluster.</summary>
internal static class SearchText
{
    /// <param name="refused">Returns why this host rejects the peer at an address, or null.</param>
    public static string Of(
        SearchFacts facts,
        ClusterSearch search,
        TimeSpan now,
        NodeContext node,
        Func<string, string?> refused
    )
    {
        if (facts.Others.IsEmpty)
            return "this host is standalone and is starting its registry.";
        var since = (node.Clock.GetUtcNow() - (now - search.Since)).UtcDateTime;
        if (search.Member(now) is { } member)
        {
            return ClusterSearch.Fits(facts.Own, member.Report)
                ? $"this host is about to join {Names([member.Address], node)}."
                : Elsewhere(member, node);
        }

        var silent = facts.Others.Where(o => !search.HasAnswered(o, now)).ToList();
        var looking = facts.Others.Where(o => search.HasAnswered(o, now)).ToList();
        var strangers = silent.Where(o => refused(KnownMembers.HostPort(o)) is not null).ToList();
        silent = [.. silent.Except(strangers)];
        var heard = string.Concat(
            strangers.Select(o => $" Rejected {Names([o], node)}: {refused(KnownMembers.HostPort(o))}")
        );
        if (silent.Count > 0)
            heard += $" No response from {Names(silent, node)}.";
        if (looking.Count > 0)
            heard += $" Also waiting to join: {Names(looking, node)}.";
        if (!facts.MayForm)
        {
            return "this host is waiting to join a cluster for the first time (since "
                + $"{since:yyyy-MM-dd HH:mm:ss}Z).{heard}"
                + (
                    strangers.Count > 0
                        ? ""
                        : " To create the cluster, start ipvland on the first host in ipvland.cluster.seeds."
                );
        }

        if (facts.IsNew && search.Promised != default && search.Promised != facts.Own.Host)
        {
            return $"this host is waiting for the other hosts to re-form their cluster.{heard} If most of that "
                + "cluster's hosts are permanently gone, run 'ipvlanctl cluster form' on a remaining host.";
        }

        if (facts.IsNew)
        {
            return "this host has never been in a cluster. It will create one once every other seed refuses the "
                + $"connection or responds as a non-member, or after {ClusterSearch.FoundingDelay.TotalSeconds:0} s "
                + $"(waiting since {since:yyyy-MM-dd HH:mm:ss}Z).{heard} If no cluster exists yet, run "
                + "'ipvlanctl cluster form' to create it now.";
        }

        return $"this host is waiting to rejoin its cluster (since {since:yyyy-MM-dd HH:mm:ss}Z).{heard} Containers "
            + "keep running, and this host still allocates addresses from its own blocks. Start the missing hosts: "
            + "re-forming the cluster requires a quorum (more than half of its hosts). If they are permanently gone, "
            + "run 'ipvlanctl cluster forget HOST' here for each one, or 'ipvlanctl cluster form' to continue without "
            + "them.";
    }

    /// <summary>Explains why a host that is configured to run the registry is waiting to join.</summary>
    /// <param name="other">The registry host that the members report.</param>
    public static string OfRegistry(HostId other, NodeContext node) =>
        "this host will join and run the registry once the cluster detects that the previous registry host, "
        + $"{KnownMembers.NameOf(other, node.ReadModels)}, is down. If that host is still up, this host will join "
        + "without the registry role within 30 s.";

    private static string Elsewhere((string Address, MembershipReport Report) member, NodeContext node) =>
        $"{Names([member.Address], node)} is in another cluster, which this host has not merged with. Run "
        + "'ipvlanctl cluster merge --dry-run' for a preview, or correct ipvland.cluster.seeds.";

    private static string Names(IEnumerable<string> addresses, NodeContext node)
    {
        var known = KnownMembers
            .Of(node.ReadModels)
            .Where(m => m.Address.Length > 0)
            .ToLookup(m => m.Address, m => m.Host);
        return string.Join(
            ", ",
            addresses
                .Select(a => KnownMembers.HostPort(a))
                .Select(a => known[a].Any() ? $"{KnownMembers.NameOf(known[a].First(), node.ReadModels)} at {a}" : a)
        );
    }
}

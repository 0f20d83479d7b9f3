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
            strangers.Select(o => $" It refuses {Names([o], node)}: {refused(KnownMembers.HostPort(o))}")
        );
        if (silent.Count > 0)
            heard += $" {Names(silent, node)} {(silent.Count == 1 ? "does" : "do")} not answer.";
        if (looking.Count > 0)
            heard += $" {Names(looking, node)} {(looking.Count == 1 ? "looks" : "look")} for it, too.";
        if (!facts.MayForm)
        {
            return "this host has never been in a cluster, and looks for one since "
                + $"{since:yyyy-MM-dd HH:mm:ss}Z.{heard}"
                + (
                    strangers.Count > 0
                        ? ""
                        : " Start ipvland on the first host of ipvland.cluster.seeds, which founds it."
                );
        }

        if (facts.IsNew && search.Promised != default && search.Promised != facts.Own.Host)
        {
            return $"this host is waiting for the other hosts to re-form their cluster.{heard} If most of that "
                + "cluster's hosts are gone for good, run 'ipvlanctl cluster form' on one that remains.";
        }

        if (facts.IsNew)
        {
            return "this host has no cluster history. It founds a cluster once every other seed refuses the "
                + $"connection or responds as a non-member, or after {ClusterSearch.FoundingDelay.TotalSeconds:0} s "
                + $"(waiting since {since:yyyy-MM-dd HH:mm:ss}Z).{heard} If no cluster exists yet, run "
                + "'ipvlanctl cluster form' to found it now.";
        }

        return $"this host looks for its cluster since {since:yyyy-MM-dd HH:mm:ss}Z.{heard} Its containers run on, "
            + "and it gives out addresses of its own blocks. "
            + "Bring those hosts up: more than half of the cluster's hosts begin it again. Those that will not "
            + "come back: ipvlanctl cluster forget them here, or ipvlanctl cluster form here to begin without them.";
    }

    /// <summary>Explains why a host that is configured to run the registry is waiting to join.</summary>
    /// <param name="other">The registry host that the members report.</param>
    public static string OfRegistry(HostId other, NodeContext node) =>
        "this host is to run the registry, and joins as soon as the members have noticed that "
        + $"{KnownMembers.NameOf(other, node.ReadModels)}, which had it, is gone. If that host is still there, this "
        + "one joins without the registry within half a minute.";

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

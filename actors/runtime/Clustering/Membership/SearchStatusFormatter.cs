using IpvlanActors.Domain.Clustering;

namespace IpvlanActors.Runtime.Clustering.Membership;

/// <summary>Status messages shown while a host searches for its cluster.</summary>
internal static class SearchStatusFormatter
{
    /// <param name="getRejectionReason">Returns why this host rejects the peer at an address, or null.</param>
    public static string Format(
        SearchInput input,
        ClusterSearch search,
        TimeSpan now,
        NodeContext node,
        Func<string, string?> getRejectionReason
    )
    {
        if (input.Peers.IsEmpty)
        {
            return input.AwaitsContact
                ? $"this host knows no other, and waits up to {ClusterSearch.HungTimeout.TotalSeconds:0} s to be "
                    + "contacted by any that have joined since its backup."
                : "this host is standalone and is starting its registry.";
        }

        var since = (node.Clock.GetUtcNow() - (now - search.StartedAt)).UtcDateTime;
        if (search.FindMember(now) is { } member)
        {
            return ClusterSearch.CanJoin(input.Own, member.Report)
                ? $"this host is about to join {FormatHosts([member.Address], node)}."
                : FormatOtherCluster(member, node);
        }

        var unresponsive = input.Peers.Where(o => !search.HasReplied(o, now)).ToList();
        var searching = input.Peers.Where(o => search.HasReplied(o, now)).ToList();
        var rejected = unresponsive.Where(o => getRejectionReason(KnownMembers.HostPort(o)) is not null).ToList();
        unresponsive = [.. unresponsive.Except(rejected)];
        var peerSummary = string.Concat(
            rejected.Select(o => $" Rejected {FormatHosts([o], node)}: {getRejectionReason(KnownMembers.HostPort(o))}")
        );
        if (unresponsive.Count > 0)
            peerSummary += $" No response from {FormatHosts(unresponsive, node)}.";
        var hung = unresponsive.FindAll(o =>
            now - input.AcceptingSince.GetValueOrDefault(o) >= ClusterSearch.ResponseTimeout
        );
        if (hung.Count > 0)
        {
            peerSummary +=
                $" The cluster port of {FormatHosts(hung, node)} accepts TCP connections. Run 'ipvlanctl doctor' to "
                + "check the certificates and seeds.";
        }

        if (searching.Count > 0)
            peerSummary += $" Also waiting to join: {FormatHosts(searching, node)}.";

        // Forgetting a host that answers, or forming a cluster without it, would split the cluster.
        var self = KnownMembers.GetAll(node.ReadModels).FirstOrDefault(m => m.Host == node.Host)?.Address;
        var silent = unresponsive.FindAll(o =>
            input.AcceptingSince.GetValueOrDefault(o) is null && KnownMembers.HostPort(o) != self
        );
        var isRefused = rejected.Count + hung.Count > 0;
        if (!input.MayForm)
        {
            return "this host is waiting to join a cluster for the first time (since "
                + $"{since:yyyy-MM-dd HH:mm:ss}Z).{peerSummary}"
                + (
                    isRefused
                        ? ""
                        : " To create the cluster, start ipvland on the first host in ipvland.cluster.seeds. If every "
                            + "host has lost its data, run 'ipvlanctl cluster form' there."
                );
        }

        if (input.IsNew && search.VotedFor != default && search.VotedFor != input.Own.Host)
        {
            return $"this host is waiting for the other hosts to re-form their cluster.{peerSummary} If most of that "
                + "cluster's hosts are permanently gone, run 'ipvlanctl cluster form' on a remaining host.";
        }

        if (input.IsNew)
        {
            return "this host has never been in a cluster. It will create one once every other seed refuses the "
                + $"connection or responds as a non-member, or after {ClusterSearch.FoundingDelay.TotalSeconds:0} s "
                + $"(waiting since {since:yyyy-MM-dd HH:mm:ss}Z).{peerSummary}"
                + (isRefused ? "" : " If no cluster exists yet, run 'ipvlanctl cluster form' to create it now.");
        }

        if (unresponsive.Exists(o => KnownMembers.HostPort(o) == self))
        {
            peerSummary +=
                " This host has a new address. If all hosts do, run 'ipvlanctl cluster join NEW_ADDRESS' with the "
                + "address of another host, or update ipvland.cluster.seeds if it is set.";
        }

        var allocation = node.ReadModels.IsFenced
            ? ""
            : ", and this host still allocates addresses from its own blocks";
        var advice =
            now - search.StartedAt < ClusterSearch.ResponseTimeout ? "After a restart, this takes a few seconds."
            : silent.Count == 0 || isRefused ? "Run 'ipvlanctl status' on the hosts that answer."
            : "Start the missing hosts: re-forming the cluster requires a quorum (more than half of its hosts). If "
                + "they are permanently gone, run 'ipvlanctl cluster forget HOST' here for each one, or 'ipvlanctl "
                + "cluster form' to continue without them.";
        return $"this host is waiting to rejoin its cluster (since {since:yyyy-MM-dd HH:mm:ss}Z).{peerSummary} "
            + $"Containers keep running{allocation}. {advice}";
    }

    /// <summary>Explains why a host that is configured to run the registry is waiting to join.</summary>
    /// <param name="other">The registry host that the members report.</param>
    public static string FormatRegistryWait(HostId other, NodeContext node) =>
        "this host will join and run the registry once the cluster detects that the previous registry host, "
        + $"{KnownMembers.GetName(other, node.ReadModels)}, is down. If that host is still up, this host will join "
        + "without the registry role within 30 s.";

    /// <param name="peer">The host that has rejected this host's certificate.</param>
    public static string FormatRevoked(string peer, NodeContext node) =>
        $"this host's certificate is revoked, so {FormatHosts([peer], node)} rejects it. Containers keep running. Run "
        + "'ipvlanctl access ls' on that host to see who revoked it, and 'ipvlanctl access allow' with the listed name "
        + "to readmit this host.";

    private static string FormatOtherCluster((string Address, MembershipReport Report) member, NodeContext node) =>
        $"{FormatHosts([member.Address], node)} is in another cluster, which this host has not merged with. Run "
        + "'ipvlanctl cluster merge --dry-run' for a preview, or correct ipvland.cluster.seeds.";

    private static string FormatHosts(IEnumerable<string> addresses, NodeContext node)
    {
        var known = KnownMembers
            .GetAll(node.ReadModels)
            .Where(m => m.Address.Length > 0)
            .ToLookup(m => m.Address, m => m.Host);
        return string.Join(
            ", ",
            addresses
                .Select(a => KnownMembers.HostPort(a))
                .Select(a => known[a].Any() ? $"{KnownMembers.GetName(known[a].First(), node.ReadModels)} at {a}" : a)
        );
    }
}

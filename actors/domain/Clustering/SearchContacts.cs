namespace IpvlanActors.Domain.Clustering;

/// <summary>
/// Selects the peers that a searching host queries. In a small cluster that is every host. In a large one, a host
/// asks one seed or voter at a time. If none is a member, all hosts query the same few peers, which refer them to a
/// member or to the candidate that they vote for. Only that candidate queries many hosts, so re-forming takes a number
/// of connections proportional to the number of hosts.
/// </summary>
public static class SearchContacts
{
    public const int MaxSeeds = 3;

    private const int MeetingPoints = 2;

    /// <summary>Returns the addresses that peers of the same cluster have recently referred this host to.</summary>
    public static IEnumerable<string> GetReferrals(ClusterSearch search, MembershipReport own, TimeSpan now) =>
        search
            .Reports.Where(r => search.HasReplied(r.Key, now) && ClusterSearch.CanJoin(own, r.Value.Report))
            .SelectMany(r => r.Value.Report.Referrals);

    /// <summary>
    /// Returns the addresses from which known hosts have recently contacted this host, if it has not recorded them.
    /// Only the reply to a query carries a valid vote.
    /// </summary>
    public static IEnumerable<string> GetMovedHosts(ClusterSearch search, SearchInput input, TimeSpan now) =>
        search
            .Reports.Where(r =>
                search.HasReplied(r.Key, now)
                && r.Value.Report.Host != input.Own.Host
                && input.Own.KnownHosts.Contains(r.Value.Report.Host)
            )
            .Select(r => r.Key)
            .Except(input.Peers);

    /// <summary>Returns the seeds, meeting points and voters to query in a large cluster.</summary>
    /// <param name="input">Lists all peers, in the same order on every host.</param>
    public static IEnumerable<string> Select(
        ClusterSearch search,
        SearchInput input,
        IEnumerable<string> seeds,
        TimeSpan now
    )
    {
        var contacts = seeds.Take(MaxSeeds).Union(input.VoterAddresses).Where(input.Peers.Contains).ToList();
        if (contacts.Exists(MayAdmit))
        {
            // A slow reply must not add to the load. Each host starts at another contact, and voters need them all.
            var first = (int)((uint)input.Own.Host.GetHashCode() % contacts.Count);
            contacts = [.. contacts[first..], .. contacts[..first]];
            return input.Own.Voters.Contains(input.Own.Host)
                ? contacts
                : contacts[..(contacts.FindIndex(MayAdmit) + 1)];
        }

        var live = 0;
        foreach (var peer in input.Peers.TakeWhile(_ => live < MeetingPoints))
        {
            contacts.Add(peer);
            if (search.HasReplied(peer, now) || !search.IsDown(peer, input, now))
                live++;
        }

        return contacts.Concat(
            search
                .Reports.Where(r =>
                    search.HasReplied(r.Key, now)
                    && (r.Value.Report.Vote == input.Own.Host || r.Value.Report.Host == search.VotedFor)
                )
                .Select(r => r.Key)
        );

        bool MayAdmit(string seed) =>
            !search.IsDown(seed, input, now)
            && (
                search.Reports.GetValueOrDefault(seed)?.Report is not { } report
                || (report.IsMember && ClusterSearch.CanJoin(input.Own, report))
            );
    }
}

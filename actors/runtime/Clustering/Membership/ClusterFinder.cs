using IpvlanActors.Domain.Clustering;

namespace IpvlanActors.Runtime.Clustering.Membership;

/// <summary>
/// Runs a <see cref="ClusterSearch"/>: supplies its facts and selects the peers to query. Runs inside
/// <see cref="MembershipActor"/>.
/// </summary>
internal sealed class ClusterFinder(
    MembershipSettings settings,
    MembershipReportBuilder reports,
    PortProbe ports,
    string self
)
{
    /// <summary>The best candidate for forming the cluster, unless it is this host.</summary>
    private string? _candidate;

    public ClusterSearch Search { get; private set; } = new(TimeSpan.Zero);

    /// <summary>Starts over. An agent searches again when it has lost all its members.</summary>
    public void Reset(TimeSpan now) => (Search, _candidate) = (new(now), null);

    public MembershipReport BuildReport(Address? to, int? instance, TimeSpan now)
    {
        var report = reports.Build(Search.GetVote(now), to, instance);
        return report.IsMember || _candidate is null ? report : report with { Referrals = [_candidate] };
    }

    public void OnReport(string address, MembershipReport report, TimeSpan? sentAt, TimeSpan now)
    {
        ports.Reset(address);
        Search = Search.RecordReport(address, report, sentAt, now);
        if (Search.Reports.Count < settings.MaxMembers) // with more reports, voting once per round is cheaper
            Search = Search.CastVote(reports.BuildSearchFacts(Search.GetVote(now)), now);
    }

    /// <summary>Decides the next step. The caller queries the peers in the facts for the following round.</summary>
    public (SearchStep Step, SearchFacts Facts) RunRound(TimeSpan now)
    {
        var facts = reports.BuildSearchFacts(Search.GetVote(now)) with
        {
            AcceptingSince = ports.AcceptingSince,
            RefusingPeers = ports.Refusing,
        };
        Search = Search.CastVote(facts, now);
        if (!facts.Peers.IsEmpty)
        {
            facts = facts with
            {
                Peers =
                [
                    .. SelectPeers(facts, now)
                        .Union(SearchContacts.GetReferrals(Search, facts.Own, now))
                        .Union(SearchContacts.GetMovedHosts(Search, facts, now))
                        .Where(a => a != self),
                ],
            };
        }
        ports.Probe(facts.Peers.Where(peer => !Search.HasReplied(peer, now)), now);
        return (Search.Next(facts, now), facts);
    }

    private IEnumerable<string> SelectPeers(SearchFacts facts, TimeSpan now)
    {
        // The founder of a new cluster must check all of its seeds.
        if (facts is { IsNew: true, MayForm: true })
            return facts.Peers;
        _candidate = Search.FindCandidate(facts.MayForm ? facts.Own : null, now).Address;
        if (facts.Peers.Length < settings.MaxMembers)
            return facts.Peers;
        var contacts = SearchContacts.Select(Search, facts, settings.Seeds, now);
        return settings.JoinTarget is { } target ? contacts.Append(target.Address.ToString()) : contacts;
    }
}

using IpvlanActors.Domain.Clustering;

namespace IpvlanActors.Runtime.Clustering.Membership;

/// <summary>
/// Runs a <see cref="ClusterSearch"/>: supplies its input and selects the peers to query. Runs inside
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
            Search = Search.CastVote(reports.BuildSearchInput(Search.GetVote(now)), now);
    }

    /// <summary>Decides the next step. The caller queries the peers in the input for the following round.</summary>
    public (SearchStep Step, SearchInput Input) RunRound(TimeSpan now)
    {
        var input = reports.BuildSearchInput(Search.GetVote(now)) with
        {
            AcceptingSince = ports.AcceptingSince,
            RefusingPeers = ports.Refusing,
        };
        Search = Search.CastVote(input, now);
        if (!input.Peers.IsEmpty)
        {
            input = input with
            {
                Peers =
                [
                    .. SelectPeers(input, now)
                        .Union(SearchContacts.GetReferrals(Search, input.Own, now))
                        .Union(SearchContacts.GetMovedHosts(Search, input, now))
                        .Where(a => a != self),
                ],
            };
        }
        ports.Probe(input.Peers.Where(peer => !Search.HasReplied(peer, now)), now);
        return (Search.Next(input, now), input);
    }

    private IEnumerable<string> SelectPeers(SearchInput input, TimeSpan now)
    {
        // The founder of a new cluster must check all of its seeds.
        if (input is { IsNew: true, MayForm: true })
            return input.Peers;
        _candidate = Search.FindCandidate(input.MayForm ? input.Own : null, now).Address;
        if (input.Peers.Length < settings.MaxMembers)
            return input.Peers;
        var contacts = SearchContacts.Select(Search, input, settings.Seeds, now);
        return settings.JoinTarget is { } target ? contacts.Append(target.Address.ToString()) : contacts;
    }
}

using Akka.Cluster;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Membership;

/// <summary>
/// Decides which hosts are Akka.Cluster members. The limit needs no agreement between hosts, because a few members too
/// many cost only some traffic. Runs inside <see cref="MembershipActor"/>.
/// </summary>
/// <param name="limit">The number of members to aim for.</param>
/// <param name="vacancyDelay">How long a seat stays vacant before an agent takes it.</param>
internal sealed class MemberSeats(int limit, TimeSpan vacancyDelay)
{
    /// <summary>With fewer members, some agents have only one uplink, so vacancies are filled immediately.</summary>
    private const int MinMembers = 2;

    /// <summary>Above this size, a restart of many hosts takes longer, so the vacancy delay grows with it.</summary>
    private const double HostsPerDelay = 30;
    private const double MaxDelayFactor = 8;

    private static readonly TimeSpan ApplicantLifetime = TimeSpan.FromSeconds(10);

    /// <summary>How long a downed member may await removal, which blocks its host from rejoining.</summary>
    private static readonly TimeSpan RemovalTimeout = TimeSpan.FromSeconds(3);

    private readonly Dictionary<Address, TimeSpan> _applicants = [];
    private TimeSpan? _vacantSince;

    /// <summary>Records a query from a host that is searching for the cluster.</summary>
    public void AddApplicant(Address address, TimeSpan now)
    {
        foreach (var (expired, _) in _applicants.Where(a => now - a.Value > ApplicantLifetime))
            _applicants.Remove(expired);
        _applicants[address] = now;
    }

    /// <summary>
    /// Returns whether a host should attach as an agent. If more hosts apply than there are seats, all of them do, and
    /// <see cref="ShouldTakeSeat"/> fills the vacancies. A restarted member must join, which removes its old instance.
    /// </summary>
    /// <param name="registered">The number of registered hosts. A new member does not list their agents yet.</param>
    public bool IsFull(Roster roster, Address applicant, int registered) =>
        roster.Members.All(m => m.Address != applicant)
        && (
            registered > limit
            || roster
                .Peers.Where(IsActive)
                .Select(p => p.Address)
                .Union(_applicants.Keys.Append(applicant))
                .Skip(limit)
                .Any()
        );

    /// <summary>Returns whether this agent should become a member. The oldest agents fill the vacancies.</summary>
    public bool ShouldTakeSeat(Roster roster, TimeSpan now)
    {
        var members = roster.Members.Count(IsActive);
        _vacantSince = members < limit ? _vacantSince ?? now : null;
        var delay = vacancyDelay * Math.Clamp(roster.Peers.Length / HostsPerDelay, 1, MaxDelayFactor);
        var vacancies = (now - _vacantSince >= delay ? limit : Math.Min(limit, MinMembers)) - members;
        return roster
            .Peers.Where(p => p.IsAgent && IsActive(p) && roster.FindOlderDuplicate(p) is null)
            .Take(vacancies)
            .Contains(roster.Self);
    }

    /// <summary>
    /// Returns the unreachable members to mark as down, so that Akka can remove a downed one. A host that misses most
    /// members may be the faulty one, so it lets the others act first.
    /// </summary>
    /// <param name="waited">How long a downed member has awaited removal, or null if there is none.</param>
    public static List<Peer> FindBlocking(Roster roster, TimeSpan? waited)
    {
        var members = roster.Members.RemoveAll(m => m.Status is MemberStatus.Down or MemberStatus.Exiting);
        var lost = members.Where(m => !m.IsReachable).ToList();
        return waited >= RemovalTimeout * (2 * lost.Count > members.Length ? 3 : 1) ? lost : [];
    }

    /// <summary>
    /// Returns the unreachable members of retired hosts, which would keep new members from coming up. The registry
    /// cannot mark one as down if a merge retires it before its failure is detected.
    /// </summary>
    public static IEnumerable<Peer> FindRetired(Roster roster, Catalogue catalogue) =>
        roster.Members.Where(m =>
            m is { IsReachable: false, Status: not MemberStatus.Down, Host: { } host } && catalogue.HasRetired(host)
        );

    private static bool IsActive(Peer peer) => peer is { Host: not null, IsReachable: true, IsStaying: true };
}

using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;

namespace IpvlanActors.Domain.Clustering;

/// <summary>The local inputs to a cluster search.</summary>
/// <param name="Own">This host's report.</param>
/// <param name="Others">Possible peer addresses. Empty for a standalone host.</param>
/// <param name="MayForm">This host was a member before, or is the configured founder.</param>
public sealed record SearchFacts(MembershipReport Own, ImmutableArray<string> Others, bool MayForm)
{
    /// <summary>The host with the registry's journal, which decides an even split. Default if none.</summary>
    public HostId TieBreaker { get; init; }

    /// <summary>
    /// For each unresponsive address, the time since which it has accepted TCP connections, or null if it does not.
    /// Addresses that have not been probed are absent.
    /// </summary>
    public ImmutableDictionary<string, TimeSpan?> TakesConnections { get; init; } = [];

    /// <summary>Addresses that refused the last TCP probe: the machine is reachable and runs no daemon.</summary>
    public ImmutableHashSet<string> Refusing { get; init; } = [];

    /// <summary>This host has never shared a cluster with another host. Standalone use does not count.</summary>
    public bool IsNew { get; init; }

    /// <summary>An operator has just promoted this host, so it re-forms the cluster if it finds no member.</summary>
    public bool IgnoresQuorum { get; init; }
}

/// <summary>The next action: join the member at an address, form the cluster, or keep searching.</summary>
public sealed record SearchStep(string? Join, bool Forms)
{
    public static readonly SearchStep Look = new(null, Forms: false);
    public static readonly SearchStep Form = new(null, Forms: true);

    /// <summary>
    /// The address of a running host that does not respond. The local connection may be at fault and should be
    /// reopened.
    /// </summary>
    public string? Silent { get; init; }
}

/// <param name="Asked">When the query was sent, or null if the report was unsolicited.</param>
public sealed record Heard(MembershipReport Report, TimeSpan At, TimeSpan? Asked);

/// <summary>
/// A non-member's search for its cluster. The host joins through any existing member. If there is none, the searching
/// hosts elect one to re-form the cluster: each promises its vote to the most up-to-date host for a few seconds, so two
/// hosts can never both have a majority of the known hosts. All times are local elapsed times.
/// </summary>
/// <param name="Since">When the search started.</param>
public sealed record ClusterSearch(TimeSpan Since)
{
    /// <summary>
    /// A host that neither replies nor accepts a connection within this time is considered down. Must exceed Akka's
    /// retry-gate-closed-for.
    /// </summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    /// <summary>
    /// How long a new host waits for silent seeds before it founds a cluster. A switch port that runs spanning tree can
    /// take 50 s to start forwarding.
    /// </summary>
    public static readonly TimeSpan FoundingDelay = TimeSpan.FromSeconds(60);

    /// <summary>How long a reply stays valid.</summary>
    public static readonly TimeSpan Fresh = TimeSpan.FromSeconds(2);

    /// <summary>
    /// How long a promise can be used after it was requested. A host makes no promise for this long after starting,
    /// because it may have made one before the restart.
    /// </summary>
    public static readonly TimeSpan Window = TimeSpan.FromSeconds(2);

    /// <summary>How long to collect replies before choosing the best membership to join.</summary>
    public static readonly TimeSpan FirstAnswers = TimeSpan.FromSeconds(1);

    /// <summary>Long enough to discover the host that has formed the cluster.</summary>
    public static readonly TimeSpan PromiseLifetime = TimeSpan.FromSeconds(4);

    /// <summary>The latest report from each address.</summary>
    public ImmutableDictionary<string, Heard> Answers { get; init; } = [];

    /// <summary>The host that has this host's vote, or default if none.</summary>
    public HostId Promised { get; init; }

    public TimeSpan Until { get; init; }

    public ClusterSearch Hear(string address, MembershipReport report, TimeSpan? asked, TimeSpan now) =>
        this with
        {
            Answers = Answers.SetItem(address, new(report, now, asked ?? Answers.GetValueOrDefault(address)?.Asked)),
        };

    /// <summary>Votes for the most up-to-date host, or keeps the current promise. Call before each report.</summary>
    public ClusterSearch Promise(SearchFacts facts, TimeSpan now)
    {
        var isBound = Promised != default && now < Until;
        if (now - Since < Window)
            return this;
        var best = facts.MayForm ? facts.Own : null;
        foreach (var (_, heard) in Answers.Where(a => IsFresh(a.Value, now)))
        {
            if (
                heard.Report is { IsMember: false, Known.IsEmpty: false } looking
                && (best is null || looking.Outranks(best))
            )
            {
                best = looking;
            }
        }

        var to = best?.Host ?? default;
        return isBound && Promised != to ? this : this with { Promised = to, Until = now + PromiseLifetime };
    }

    public bool HasAnswered(string address, TimeSpan now) =>
        Answers.TryGetValue(address, out var heard) && IsFresh(heard, now);

    /// <summary>Returns whether the host itself has recently reported that it is a member.</summary>
    public bool HasSaid(HostId host, TimeSpan now) =>
        Answers.Values.Any(a => IsFresh(a, now) && a.Report is { IsMember: true } report && report.Host == host);

    /// <summary>Returns the current reports from the hosts of a cluster.</summary>
    public ImmutableArray<MembershipReport> ReportsOf(Guid cluster, TimeSpan now) =>
        [.. Answers.Values.Where(a => IsFresh(a, now) && a.Report.Cluster == cluster).Select(a => a.Report)];

    public bool IsAnswered(TimeSpan now) => Answers.Values.Any(a => IsFresh(a, now));

    /// <summary>Returns a member that has reported recently, or null.</summary>
    public (string Address, MembershipReport Report)? Member(TimeSpan now)
    {
        foreach (var (address, heard) in Answers)
        {
            if (IsFresh(heard, now) && heard.Report.IsMember)
                return (address, heard.Report);
        }

        return null;
    }

    public HostId PromisedAt(TimeSpan now) => now < Until ? Promised : default;

    public SearchStep Next(SearchFacts facts, TimeSpan now)
    {
        if (facts.Others.IsEmpty)
            return SearchStep.Form;
        var fresh = Answers.Where(a => IsFresh(a.Value, now)).ToList();
        var silent = facts.Others.Where(o => !HasAnswered(o, now)).ToList();
        var haveAllAnswered = silent.Count == 0;
        if (Best(facts.Own, fresh) is { } member)
            return haveAllAnswered || now - Since >= FirstAnswers ? new(member, Forms: false) : SearchStep.Look;
        var there = silent.Find(s =>
            now - HeardAt(s) >= Patience && now - facts.TakesConnections.GetValueOrDefault(s) >= Patience
        );
        if (there is not null)
            return new(Join: null, Forms: false) { Silent = there };
        var areDown =
            now - Since >= Patience
            && silent.TrueForAll(s => facts.TakesConnections.TryGetValue(s, out var since) && since is null);
        if (facts is { IgnoresQuorum: true, IsNew: false } && areDown)
            return SearchStep.Form;
        if (!facts.MayForm || Promised != facts.Own.Host || now >= Until)
            return SearchStep.Look;
        var mayClusterExist = Member(now) is not null || !silent.TrueForAll(facts.Refusing.Contains);
        if (facts.IsNew && mayClusterExist && now - Since < FoundingDelay)
            return SearchStep.Look;

        var agreed = fresh
            .Where(f => f.Value.Report.Promise == facts.Own.Host && f.Value.Asked > now - Window)
            .Select(f => f.Value.Report.Host)
            .Append(facts.Own.Host)
            .ToHashSet();
        var (votes, hosts) = (facts.Own.Known.Count(agreed.Contains), facts.Own.Known.Length);
        var isHalf = areDown && 2 * votes == hosts && agreed.Contains(facts.TieBreaker);
        return (haveAllAnswered || areDown) && (2 * votes > hosts || isHalf) ? SearchStep.Form : SearchStep.Look;
    }

    /// <summary>Picks the best member to join. Skips other clusters, whose registries lack this host's state.</summary>
    private static string? Best(MembershipReport own, List<KeyValuePair<string, Heard>> fresh)
    {
        KeyValuePair<string, Heard>? best = null;
        foreach (var one in fresh)
        {
            var report = one.Value.Report;
            if (report.IsMember && Fits(own, report) && (best is not { } other || report.Outranks(other.Value.Report)))
                best = one;
        }

        return best?.Key;
    }

    /// <summary>
    /// Returns whether a host may join the other's membership without a merge. If a cluster ID is missing, only a host
    /// that has peers assumes that it has found its own cluster.
    /// </summary>
    public static bool Fits(MembershipReport own, MembershipReport other) =>
        own.IsBare
        || (own.Cluster == default || other.Cluster == default ? !own.IsAlone : own.Cluster == other.Cluster);

    private TimeSpan HeardAt(string address) => Answers.TryGetValue(address, out var heard) ? heard.At : Since;

    private static bool IsFresh(Heard heard, TimeSpan now) => now - heard.At < Fresh;
}

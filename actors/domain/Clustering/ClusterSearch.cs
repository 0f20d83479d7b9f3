using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;

namespace IpvlanActors.Domain.Clustering;

/// <summary>What a host that looks for its cluster knows beside what others say.</summary>
/// <param name="Own">What it says of itself.</param>
/// <param name="Others">Where other hosts may be; empty: this host is a cluster by itself.</param>
/// <param name="MayForm">
/// It was a member before, or the configuration names it as the one that founds the cluster.
/// </param>
public sealed record SearchFacts(MembershipReport Own, ImmutableArray<string> Others, bool MayForm)
{
    /// <summary>Decides between two halves: the host that has the registry's journal. Default: none does.</summary>
    public HostId TieBreaker { get; init; }

    /// <summary>
    /// Of those that do not answer: since when they take connections all the same; null: they do not. Whoever is
    /// missing has not been tried yet.
    /// </summary>
    public ImmutableDictionary<string, TimeSpan?> TakesConnections { get; init; } = [];

    /// <summary>Addresses that refused the last TCP probe: the machine is reachable and runs no daemon.</summary>
    public ImmutableHashSet<string> Refusing { get; init; } = [];

    /// <summary>This host has never shared a cluster with another host. Standalone use does not count.</summary>
    public bool IsNew { get; init; }

    /// <summary>An operator has just promoted this host, so it re-forms the cluster if it finds no member.</summary>
    public bool IgnoresQuorum { get; init; }
}

/// <summary>What to do now: join the member at this address, form the membership here, or go on looking.</summary>
public sealed record SearchStep(string? Join, bool Forms)
{
    public static readonly SearchStep Look = new(null, Forms: false);
    public static readonly SearchStep Form = new(null, Forms: true);

    /// <summary>
    /// The host at this address runs, though nothing is heard from it: this host's own connection may be at fault, and
    /// is to be opened anew.
    /// </summary>
    public string? Silent { get; init; }
}

/// <param name="Asked">When the question went out that it answers; none: the other asked by itself.</param>
public sealed record Heard(MembershipReport Report, TimeSpan At, TimeSpan? Asked);

/// <summary>
/// A host that is no member looks for its cluster. Whoever is a member lets it in. Where nobody is, the hosts that look
/// agree on one that forms the membership again: each promises that to the one that has seen most, and to no other for
/// some seconds, so that two can never have a majority of the known hosts. Time is that of this host's own clock since
/// some moment.
/// </summary>
/// <param name="Since">When it began to look.</param>
public sealed record ClusterSearch(TimeSpan Since)
{
    /// <summary>
    /// Who has not answered by then, and takes no connection, is down. Longer than remoting refuses to try an address
    /// again (retry-gate-closed-for).
    /// </summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    /// <summary>
    /// How long a new host waits for silent seeds before it founds a cluster. A switch port that runs spanning tree can
    /// take 50 s to start forwarding.
    /// </summary>
    public static readonly TimeSpan FoundingDelay = TimeSpan.FromSeconds(60);

    /// <summary>An answer counts for so long.</summary>
    public static readonly TimeSpan Fresh = TimeSpan.FromSeconds(2);

    /// <summary>
    /// A promise that was asked for longer ago forms nothing. A host that has just started promises nothing for as
    /// long, since it may have promised before.
    /// </summary>
    public static readonly TimeSpan Window = TimeSpan.FromSeconds(2);

    /// <summary>Of several memberships the better one is joined, so the first answer is not taken at once.</summary>
    public static readonly TimeSpan FirstAnswers = TimeSpan.FromSeconds(1);

    /// <summary>Time enough for whoever has formed the membership to be found.</summary>
    public static readonly TimeSpan PromiseLifetime = TimeSpan.FromSeconds(4);

    /// <summary>What was heard last from each address.</summary>
    public ImmutableDictionary<string, Heard> Answers { get; init; } = [];

    /// <summary>Default: to nobody.</summary>
    public HostId Promised { get; init; }

    public TimeSpan Until { get; init; }

    public ClusterSearch Hear(string address, MembershipReport report, TimeSpan? asked, TimeSpan now) =>
        this with
        {
            Answers = Answers.SetItem(address, new(report, now, asked ?? Answers.GetValueOrDefault(address)?.Asked)),
        };

    /// <summary>
    /// Promises to the one that has seen most, or stands by what was promised; asked before each word to others.
    /// </summary>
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

    /// <summary>Whether that host itself has answered, as a member.</summary>
    public bool HasSaid(HostId host, TimeSpan now) =>
        Answers.Values.Any(a => IsFresh(a, now) && a.Report is { IsMember: true } report && report.Host == host);

    /// <summary>Returns the current reports from the hosts of a cluster.</summary>
    public ImmutableArray<MembershipReport> ReportsOf(Guid cluster, TimeSpan now) =>
        [.. Answers.Values.Where(a => IsFresh(a, now) && a.Report.Cluster == cluster).Select(a => a.Report)];

    public bool IsAnswered(TimeSpan now) => Answers.Values.Any(a => IsFresh(a, now));

    /// <summary>A member that was heard, if there is any.</summary>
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

    /// <summary>Of the members of other clusters none: their registry knows nothing of what this host has.</summary>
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

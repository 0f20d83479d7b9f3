namespace IpvlanActors.Domain.Clustering;

/// <summary>The local information that a host uses to decide whether to join or form a cluster.</summary>
/// <param name="Own">This host's own membership status.</param>
/// <param name="Peers">Possible peer addresses. Empty for a standalone host.</param>
/// <param name="MayForm">This host may form the cluster: it was a member before, or is configured to create it.</param>
public sealed record SearchInput(MembershipReport Own, ImmutableArray<string> Peers, bool MayForm)
{
    /// <summary>
    /// The host whose vote breaks a tie when exactly half of the hosts vote, or <c>default</c> if there is none. It is
    /// the host that stores the registry's journal.
    /// </summary>
    public HostId TieBreaker { get; init; }

    /// <summary>
    /// For each unresponsive address, the time since which it has accepted TCP connections, or null if it does not.
    /// Addresses that have not been probed are absent.
    /// </summary>
    public ImmutableDictionary<string, TimeSpan?> AcceptingSince { get; init; } = [];

    /// <summary>Addresses that refused the last TCP probe: the machine is reachable and runs no daemon.</summary>
    public ImmutableHashSet<string> RefusingPeers { get; init; } = [];

    /// <summary>The peers that are voters of the registry.</summary>
    public ImmutableArray<string> VoterAddresses { get; init; } = [];

    /// <summary>The member for whose partition this host has left its own, or null.</summary>
    public string? Target { get; init; }

    /// <summary>This machine has just booted, so its switch port may not be forwarding yet.</summary>
    public bool IsBooting { get; init; }

    /// <summary>
    /// Whether the host may have peers that it does not know, as after restoring a backup from before they joined. They
    /// query it, so it waits for that before it forms a cluster alone.
    /// </summary>
    public bool AwaitsContact { get; init; }

    /// <summary>This host has never shared a cluster with another host. Standalone use does not count.</summary>
    public bool IsNew { get; init; }

    /// <summary>
    /// Whether this host may re-form the cluster without a majority when it finds no member. Set after an operator
    /// moves the registry to this host.
    /// </summary>
    public bool IgnoresQuorum { get; init; }
}

/// <summary>The next action: join the member at an address, form the cluster, or keep searching.</summary>
public sealed record SearchStep(string? Join, bool ShouldForm)
{
    public static readonly SearchStep KeepSearching = new(null, ShouldForm: false);
    public static readonly SearchStep Form = new(null, ShouldForm: true);
}

/// <param name="RequestedAt">When the query was sent, or null if the report was unsolicited.</param>
public sealed record ReceivedReport(MembershipReport Report, TimeSpan ReceivedAt, TimeSpan? RequestedAt);

/// <summary>
/// A non-member's search for its cluster. The host joins through any existing member. If there is none, the searching
/// hosts elect one to re-form the cluster: each promises its vote to the most up-to-date host for a few seconds, so two
/// hosts can never both have a majority of the known hosts. All times are local elapsed times.
/// </summary>
/// <param name="StartedAt">When the search started.</param>
public sealed record ClusterSearch(TimeSpan StartedAt)
{
    /// <summary>A host that neither replies nor accepts a connection within this time is considered down.</summary>
    public static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(5);

    /// <summary>A host that accepts connections but does not reply within this time is considered hung.</summary>
    public static readonly TimeSpan HungTimeout = TimeSpan.FromSeconds(15);

    /// <summary>
    /// How long a new host waits for unresponsive seed hosts before it creates a cluster. A switch port that runs
    /// spanning tree can take 50 s to start forwarding.
    /// </summary>
    public static readonly TimeSpan FoundingDelay = TimeSpan.FromSeconds(60);

    /// <summary>How long a reply stays valid.</summary>
    public static readonly TimeSpan ReportLifetime = TimeSpan.FromSeconds(2);

    /// <summary>
    /// How long a peer's vote stays valid, measured from the request. A host also waits this long after startup before
    /// voting, so that any vote it cast before the restart has expired.
    /// </summary>
    public static readonly TimeSpan VoteWindow = TimeSpan.FromSeconds(2);

    /// <summary>How long to collect replies before choosing which group of connected hosts to join.</summary>
    public static readonly TimeSpan ReplyCollectionDelay = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How long a host is bound by its vote: long enough to notice that the winner has formed the cluster.
    /// </summary>
    public static readonly TimeSpan VoteLifetime = TimeSpan.FromSeconds(4);

    /// <summary>The latest membership status received from each peer address.</summary>
    public ImmutableDictionary<string, ReceivedReport> Reports { get; init; } = [];

    /// <summary>The host that has this host's vote, or default if none.</summary>
    public HostId VotedFor { get; init; }

    public TimeSpan VoteExpiresAt { get; init; }

    public ClusterSearch RecordReport(string address, MembershipReport report, TimeSpan? requestedAt, TimeSpan now) =>
        this with
        {
            Reports = Reports.SetItem(
                address,
                new(report, now, requestedAt ?? Reports.GetValueOrDefault(address)?.RequestedAt)
            ),
        };

    /// <summary>
    /// Votes for the most up-to-date host, unless an earlier vote is still binding. Call before sending this host's
    /// status.
    /// </summary>
    public ClusterSearch CastVote(SearchInput input, TimeSpan now)
    {
        var hasActiveVote = VotedFor != default && now < VoteExpiresAt;
        if (now - StartedAt < VoteWindow)
            return this;
        var choice = FindCandidate(input.MayForm ? input.Own : null, now).Report?.Host ?? default;
        return hasActiveVote && VotedFor != choice
            ? this
            : this with
            {
                VotedFor = choice,
                VoteExpiresAt = now + VoteLifetime,
            };
    }

    /// <summary>Returns the most up-to-date searching host. Its address is null if it is this host.</summary>
    /// <param name="own">This host's report, or null if it may not form the cluster.</param>
    public (string? Address, MembershipReport? Report) FindCandidate(MembershipReport? own, TimeSpan now)
    {
        (string? Address, MembershipReport? Report) best = (null, own);
        foreach (var (address, received) in Reports.Where(a => IsFresh(a.Value, now)))
        {
            if (
                received.Report is { IsMember: false, KnownHosts.IsEmpty: false } candidate
                && (best.Report is null || candidate.Outranks(best.Report))
            )
            {
                best = (address, candidate);
            }
        }

        return best;
    }

    public bool HasReplied(string address, TimeSpan now) =>
        Reports.TryGetValue(address, out var received) && IsFresh(received, now);

    /// <summary>Returns whether the host itself has recently reported that it is a member.</summary>
    public bool HasReportedMembership(HostId host, TimeSpan now) =>
        Reports.Values.Any(a => IsFresh(a, now) && a.Report is { IsMember: true } report && report.Host == host);

    /// <summary>Returns whether a peer that does not reply is known to be stopped, unreachable or hung.</summary>
    public bool IsDown(string address, SearchInput input, TimeSpan now) =>
        input.AcceptingSince.TryGetValue(address, out var since)
        && (since is null || (now - since >= HungTimeout && now - GetLastReportTime(address) >= HungTimeout));

    /// <summary>Returns a member that has reported recently, or null.</summary>
    public (string Address, MembershipReport Report)? FindMember(TimeSpan now)
    {
        foreach (var (address, received) in Reports)
        {
            if (IsFresh(received, now) && received.Report.IsMember)
                return (address, received.Report);
        }

        return null;
    }

    public HostId GetVote(TimeSpan now) => now < VoteExpiresAt ? VotedFor : default;

    public SearchStep Next(SearchInput input, TimeSpan now)
    {
        var fresh = Reports.Where(a => IsFresh(a.Value, now)).ToList();
        if (input.Peers.IsEmpty)
        {
            return !input.AwaitsContact ? SearchStep.Form
                : FindBestMember(input.Own, fresh) is { } caller ? new(caller, ShouldForm: false)
                : now - StartedAt < HungTimeout ? SearchStep.KeepSearching
                : SearchStep.Form;
        }

        var silent = input.Peers.Where(o => !HasReplied(o, now)).ToList();
        var allReplied = silent.Count == 0;
        if (FindBestMember(input.Own, fresh) is { } member)
        {
            // Members of the abandoned partition may reply first.
            var awaitsTarget = input.Target is { } target && silent.Contains(target) && !IsDown(target, input, now);
            return allReplied || now - StartedAt >= (awaitsTarget ? ResponseTimeout : ReplyCollectionDelay)
                ? new(member, ShouldForm: false)
                : SearchStep.KeepSearching;
        }

        var areDown = now - StartedAt >= ResponseTimeout && silent.TrueForAll(s => IsDown(s, input, now));
        if (input is { IgnoresQuorum: true, IsNew: false } && areDown)
            return SearchStep.Form;
        if (!input.MayForm || VotedFor != input.Own.Host || now >= VoteExpiresAt)
            return SearchStep.KeepSearching;
        var mayClusterExist = FindMember(now) is not null || !silent.TrueForAll(input.RefusingPeers.Contains);
        if (input.IsNew && mayClusterExist && now - StartedAt < FoundingDelay)
            return SearchStep.KeepSearching;

        var voters = fresh
            .Where(f => f.Value.Report.Vote == input.Own.Host && f.Value.RequestedAt > now - VoteWindow)
            .Select(f => f.Value.Report.Host)
            .Append(input.Own.Host)
            .ToHashSet();
        var (votes, hosts) = (input.Own.KnownHosts.Count(voters.Contains), input.Own.KnownHosts.Length);
        var mayBeCutOff = input.IsBooting && fresh.Count == 0 && !silent.Exists(input.RefusingPeers.Contains);
        var winsTie = areDown && !mayBeCutOff && 2 * votes == hosts && voters.Contains(input.TieBreaker);
        var hasQuorum = 2 * votes > hosts || winsTie || (areDown && CanElectLeader(input.Own.Voters, voters));
        return (allReplied || areDown) && hasQuorum ? SearchStep.Form : SearchStep.KeepSearching;
    }

    /// <summary>
    /// Returns whether the hosts include a majority of the registry's voters. Raft protects the registry even if the
    /// other hosts form a second cluster, which later yields to this one. A single voter has no such protection.
    /// </summary>
    private static bool CanElectLeader(ImmutableArray<HostId> voters, HashSet<HostId> hosts) =>
        voters.Length > 1 && 2 * voters.Count(hosts.Contains) > voters.Length;

    /// <summary>
    /// Picks the best peer through which to join the cluster. Skips members of other clusters, which have no record of
    /// this host's networks and addresses.
    /// </summary>
    private static string? FindBestMember(MembershipReport own, List<KeyValuePair<string, ReceivedReport>> fresh)
    {
        KeyValuePair<string, ReceivedReport>? best = null;
        foreach (var entry in fresh)
        {
            var report = entry.Value.Report;
            if (
                report is { IsMember: true, IsAgent: false }
                && CanJoin(own, report)
                && (best is not { } other || report.Outranks(other.Value.Report))
            )
            {
                best = entry;
            }
        }

        return best?.Key;
    }

    /// <summary>
    /// Returns whether a host may join another host's cluster without a data merge: it has no data, or the cluster IDs
    /// match. A missing ID counts as a match unless the joining host is standalone.
    /// </summary>
    public static bool CanJoin(MembershipReport own, MembershipReport other) =>
        own.IsPristine
        || (own.Cluster == default || other.Cluster == default ? !own.IsAlone : own.Cluster == other.Cluster);

    private TimeSpan GetLastReportTime(string address) =>
        Reports.TryGetValue(address, out var received) ? received.ReceivedAt : StartedAt;

    private static bool IsFresh(ReceivedReport received, TimeSpan now) => now - received.ReceivedAt < ReportLifetime;
}

namespace IpvlanActors.Daemon.Http.Contract;

/// <summary>One line of GET /v1/routes.</summary>
/// <param name="State">
/// <c>own</c>; <c>accepted</c>, and if its host cannot be reached <c>suspect</c>, if that is no member or not heard of
/// for long <c>stale</c>; <c>withdrawn</c> if its next hop is dead; <c>routed</c> if packets go to the router, as the
/// network's option between_racks has it; <c>rejected</c>.
/// </param>
/// <param name="Kernel">
/// <c>installed</c>; <c>overruled</c>, if the kernel prefers a route of others, as one that was learnt by BGP;
/// <c>missing</c>, <c>conflict</c> or <c>-</c>.
/// </param>
/// <param name="Reason">Why it was rejected, or by what it is overruled or hindered; empty otherwise.</param>
public sealed record RouteDetail(
    string Prefix,
    string Network,
    string Host,
    string NextHop,
    string Device,
    string State,
    string Kernel,
    string Reason
)
{
    public string NetworkId { get; init; } = "";

    public string HostId { get; init; } = "";

    /// <summary>
    /// How packets get there: <c>native</c>, on the segment; <c>tunnel</c>; <c>router</c>, by a router that knows the
    /// way, as one that was learnt by BGP; <c>-</c>: not at all, or the route is this host's own.
    /// </summary>
    public string Path { get; init; } = "-";
}

/// <summary>GET /v1/cluster.</summary>
public sealed record ClusterStatus(string Self, string Registry, IReadOnlyList<MemberDetail> Members)
{
    /// <summary>
    /// Why this host is no member now, or which other cluster it sees, and what to do; empty: nothing.
    /// </summary>
    public string Problem { get; init; } = "";
}

/// <param name="Status">Akka's word for it (<c>Up</c>, <c>WeaklyUp</c>, <c>Joining</c>, ...) or <c>gone</c>.</param>
/// <param name="CopyOf">
/// The address of the member whose data directory this one has a copy of, and which counts instead; empty: none.
/// </param>
/// <param name="State">
/// What is thought of its routes: <c>live</c>, <c>suspect</c>, <c>stale</c> or <c>withdrawn</c>; empty for the asked
/// host itself.
/// </param>
/// <param name="Why">Why it is not live; empty otherwise.</param>
public sealed record MemberDetail(
    string Host,
    string HostId,
    string Address,
    string Status,
    bool Reachable,
    bool Registry,
    int Blocks,
    int Routes,
    string CopyOf = "",
    string State = "",
    string Why = ""
);

/// <summary>GET /v1/status.</summary>
/// <param name="State">
/// <c>starting</c>, <c>ready</c>, <c>degraded</c>, or <c>fenced</c>: no new address is given out here.
/// </param>
/// <param name="Problems">One sentence each, with the way out.</param>
public sealed record NodeStatus(
    string Host,
    string HostId,
    long Incarnation,
    string State,
    IReadOnlyList<string> Problems,
    int Networks,
    int Endpoints,
    int Routes,
    long JournalEvents,
    string DataDirectory,
    DateTimeOffset Started,
    double ReadySeconds
)
{
    /// <summary>
    /// Whose certificates are of before there were roles: whoever has one may do whatever a host may. Renew them.
    /// </summary>
    public IReadOnlyList<string> HostsWithoutRole { get; init; } = [];

    /// <summary>How many routes and route messages were rejected since the start, by reason.</summary>
    public IReadOnlyDictionary<string, long> Rejected { get; init; } = new Dictionary<string, long>();

    /// <summary>How many routes lead to other hosts, by how packets get there (path in GET /v1/routes).</summary>
    public IReadOnlyDictionary<string, int> Paths { get; init; } = new Dictionary<string, int>();

    /// <summary>Errors, then warnings; the first hundred. The errors are also listed as problems.</summary>
    public IReadOnlyList<ConditionDetail> Conditions { get; init; } = [];
}

/// <summary>A health condition of the node.</summary>
/// <param name="Code">A stable identifier, listed in the manual's page on monitoring.</param>
/// <param name="Severity"><c>error</c>, or <c>warning</c>, which leaves the node ready.</param>
/// <param name="Advice">How to fix it, or empty if the text already includes the fix.</param>
public sealed record ConditionDetail(string Code, string Severity, string Text, string Advice);

/// <summary>POST /v1/cluster/promote.</summary>
/// <param name="Host">The host that now runs the registry.</param>
/// <param name="WaitingFor">Absent hosts that must return or be forgotten before the registry allocates.</param>
public sealed record PromoteReply(string Host, IReadOnlyList<string> WaitingFor);

/// <summary>POST /v1/cluster/merge.</summary>
/// <param name="Address">A host of the cluster to join. Defaults to the other cluster that this host sees.</param>
/// <param name="DryRun">Only preview the merge.</param>
public sealed record MergeRequest(string? Address = null, bool DryRun = false);

/// <summary>The result of POST /v1/cluster/merge.</summary>
/// <param name="Imported">Networks that the other cluster gains.</param>
/// <param name="Unified">Networks that both clusters have, and that become one.</param>
/// <param name="Hosts">The joining hosts. Empty if the clusters were already merged.</param>
public sealed record MergeReply(
    bool DryRun,
    IReadOnlyList<string> Imported,
    IReadOnlyList<string> Unified,
    IReadOnlyList<string> Hosts
);

/// <summary>POST /v1/reload.</summary>
/// <param name="Taken">What counts from now on, a sentence or a setting with its value each.</param>
/// <param name="Waiting">Settings that were changed, and count from the node's next start.</param>
public sealed record ReloadReply(IReadOnlyList<string> Taken, IReadOnlyList<string> Waiting);

/// <summary>One line of GET /v1/removed-networks.</summary>
public sealed record RemovedNetworkSummary(string Id, string Name, DateTimeOffset Removed);

/// <summary>One line of GET /v1/access/revoked: whose certificates and tokens no host accepts.</summary>
/// <param name="Holder">A name; or the SHA-256 of a single certificate or token.</param>
/// <param name="AskedBy">As in the journal.</param>
public sealed record RevokedAccess(string Holder, DateTimeOffset Since, string AskedBy);

/// <param name="Healthy">No finding is an error; there may be warnings.</param>
public sealed record DoctorReport(bool Healthy, IReadOnlyList<DoctorFinding> Findings);

/// <param name="Level"><c>ok</c>, <c>warning</c> or <c>error</c>.</param>
/// <param name="Advice">What to do; empty for <c>ok</c>.</param>
public sealed record DoctorFinding(string Check, string Level, string Text, string Advice)
{
    /// <summary>The code of the health condition, or the name of the check if the finding is not a condition.</summary>
    public string Code { get; init; } = "";
}

public sealed record VersionReply(string Version, string Kernel, string Runtime);

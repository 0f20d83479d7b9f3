using System.Text.Json.Serialization;

namespace IpvlanActors.Api;

/// <summary>The cluster membership as seen by this host.</summary>
public sealed record ClusterStatus(string Self, string Registry, IReadOnlyList<MemberDetail> Members)
{
    /// <summary>
    /// An explanation and suggested fix if this host is not a member or has detected a second cluster, otherwise empty.
    /// </summary>
    public string Problem { get; init; } = "";

    /// <summary>
    /// The names of the hosts that store the registry's journal. Empty with PostgreSQL, or if they are unknown.
    /// </summary>
    public IReadOnlyList<string> Voters { get; init; } = [];

    /// <summary>The voters that this host does not reach.</summary>
    public IReadOnlyList<string> MissingVoters { get; init; } = [];

    /// <summary>
    /// How many more voters may fail. Negative if that many must return before the registry works. Null without voters.
    /// </summary>
    public int? FailureTolerance { get; init; }

    /// <summary>The reachable voters whose disks hang or cannot be written.</summary>
    public IReadOnlyList<string> FailedVoters { get; init; } = [];
}

/// <summary>The certificate that a host currently uses.</summary>
/// <param name="Expires">Null if the host has no certificate, or did not report it.</param>
/// <param name="Failure">Why the host did not report it, or empty.</param>
public sealed record HostCertificate(string Host, string HostId, DateTimeOffset? Expires, string Failure);

/// <summary>This host's state, health conditions and resource counts.</summary>
/// <param name="State">
/// <c>starting</c>, <c>ready</c>, <c>degraded</c> or <c>fenced</c> (the host cannot allocate new addresses).
/// </param>
/// <param name="Problems">Error messages, each with a suggested fix.</param>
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
    /// <summary>The number of routes and route messages rejected since startup, by reason.</summary>
    public IReadOnlyDictionary<string, long> Rejected { get; init; } = new Dictionary<string, long>();

    /// <summary>The number of routes to other hosts, grouped by the path field of GET /v1/routes.</summary>
    public IReadOnlyDictionary<string, int> Paths { get; init; } = new Dictionary<string, int>();

    /// <summary>Up to 100 health conditions, errors first. The errors also appear in problems.</summary>
    public IReadOnlyList<ConditionDetail> Conditions { get; init; } = [];

    /// <summary>The version of ipvland.</summary>
    public string? Version { get; init; }

    public ClusterOutline? Cluster { get; init; }
}

/// <summary>The cluster as one host sees it. GET /v1/cluster has the details.</summary>
/// <param name="Hosts">The registered hosts, including this one.</param>
/// <param name="Registry">The host that runs the registry, or empty if it is unknown.</param>
/// <param name="FailureTolerance">How many more voters may fail, or null if that is unknown.</param>
public sealed record ClusterOutline(int Hosts, int Reachable, string Registry, int? FailureTolerance);

/// <summary>The result of moving the registry to this host.</summary>
/// <param name="Host">The host that now runs the registry.</param>
/// <param name="WaitingFor">Absent hosts that must return or be forgotten before the registry allocates.</param>
public sealed record PromoteReply(string Host, IReadOnlyList<string> WaitingFor);

/// <summary>A request to merge this host's cluster into another one.</summary>
/// <param name="Address">A host of the cluster to join. Defaults to the other cluster that this host sees.</param>
/// <param name="DryRun">Only preview the merge.</param>
/// <param name="Token">A join token of the other cluster, if both were created with <c>cluster init</c>.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record MergeRequest(
    string? Address = null,
    bool DryRun = false,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Token = null
);

/// <summary>The result of POST /v1/cluster/merge.</summary>
/// <param name="Imported">Networks that the other cluster gains.</param>
/// <param name="Unified">Networks that both clusters have, and that become one.</param>
/// <param name="Hosts">The joining hosts. Empty if the clusters were already merged.</param>
/// <param name="InvalidProfiles">Profiles of the joining cluster that must be issued again.</param>
/// <param name="DroppedRules">Its policy rules that are lost, because they name none of its networks.</param>
/// <param name="ExtendedRules">Rules of the other cluster that will also match the joining containers.</param>
/// <param name="DockerNames">Docker's names for the imported and unified networks that have one.</param>
public sealed record MergeReply(
    bool DryRun,
    IReadOnlyList<string> Imported,
    IReadOnlyList<string> Unified,
    IReadOnlyList<string> Hosts,
    IReadOnlyList<string>? InvalidProfiles = null,
    IReadOnlyList<string>? DroppedRules = null,
    IReadOnlyList<string>? ExtendedRules = null,
    IReadOnlyDictionary<string, string>? DockerNames = null
);

/// <summary>The result of reloading the configuration.</summary>
/// <param name="Taken">The changes that took effect. Each is a description, or a setting and its new value.</param>
/// <param name="Waiting">The changed settings that require a restart.</param>
public sealed record ReloadReply(IReadOnlyList<string> Taken, IReadOnlyList<string> Waiting);

/// <summary>A link that opens the status page.</summary>
/// <param name="Advice">What else a browser needs to open it.</param>
public sealed record PageLink(string Url, string Advice);

/// <summary>A recently removed network that can still be recovered.</summary>
public sealed record RemovedNetworkSummary(string Id, string Name, DateTimeOffset Removed)
{
    /// <summary>Docker's name for a network with a generated name, if known, and otherwise its own name.</summary>
    public string DisplayName { get; init; } = "";
}

/// <summary>An entry in the cluster's revocation list for certificates and tokens.</summary>
/// <param name="Holder">The revoked name, or the SHA-256 of a single certificate or token.</param>
/// <param name="AskedBy">The caller that revoked access, in the same format as in journal events.</param>
public sealed record RevokedAccess(string Holder, DateTimeOffset Since, string AskedBy);

/// <summary>The result of revoking or restoring access.</summary>
/// <param name="PendingHosts">The hosts that have not confirmed the revocations.</param>
public sealed record AccessResult(string Holder, IReadOnlyList<PendingHost> PendingHosts)
{
    /// <summary>The profiles that were revoked because the revoked host had issued them.</summary>
    public IReadOnlyList<string>? Profiles { get; init; }

    /// <summary>Whether the revoked host had the CA key, so that it keeps its access until the CA is rotated.</summary>
    public bool HadCaKey { get; init; }
}

/// <summary>The result of replacing the cluster's CA.</summary>
/// <param name="Hosts">The hosts that have a new certificate.</param>
/// <param name="Profiles">The profiles that were valid, and must be issued again.</param>
public sealed record AuthorityRotated(IReadOnlyList<string> Hosts, IReadOnlyList<string> Profiles);

/// <param name="Healthy">True if no check found an error. There may still be warnings.</param>
public sealed record DoctorReport(bool Healthy, IReadOnlyList<DoctorFinding> Findings);

/// <param name="Level"><c>ok</c>, <c>warning</c> or <c>error</c>.</param>
/// <param name="Advice">The suggested fix, or empty if the level is <c>ok</c>.</param>
public sealed record DoctorFinding(string Check, string Level, string Text, string Advice)
{
    /// <summary>The code of the health condition, or the name of the check if the finding is not a condition.</summary>
    public string Code { get; init; } = "";
}

public sealed record VersionReply(string Version, string Kernel, string Runtime);

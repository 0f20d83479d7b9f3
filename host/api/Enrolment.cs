using System.Text.Json.Serialization;

namespace IpvlanActors.Api;

/// <summary>The body of POST /v1/cluster/init.</summary>
/// <param name="Advertise">This host's address or interface. Detected if omitted.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record InitClusterRequest(string? Advertise = null);

/// <summary>The body of POST /v1/cluster/join.</summary>
/// <param name="Address">Any host of the cluster, with an optional port.</param>
/// <param name="Token">The join token. Optional if this host already has a valid certificate.</param>
/// <param name="Advertise">This host's address or interface. Detected if omitted.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record JoinClusterRequest(string? Address = null, string? Token = null, string? Advertise = null);

/// <summary>The body of POST /v1/cluster/tokens.</summary>
/// <param name="Replaces">The name of a lost host that the joining host may take over.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record CreateTokenRequest(long TtlSeconds = 86_400, string? Replaces = null);

/// <summary>A new join token. It cannot be retrieved again.</summary>
/// <param name="Address">The address to join through.</param>
public sealed record TokenCreatedReply(string Id, string Token, string Address, DateTimeOffset Expires);

/// <summary>A valid join token, without its secret.</summary>
public sealed record TokenSummary(string Id, DateTimeOffset Expires, string CreatedBy, string Replaces);

/// <summary>This host's enrolment.</summary>
/// <param name="Mode">standalone, enrolled or manual.</param>
/// <param name="CaKeyHolders">The hosts known to have the CA key. Empty unless this host has it.</param>
/// <param name="Progress">The current step of a running init or join, or empty.</param>
/// <param name="DroppedRules">After a join, the policy rules that are lost, because they name no network.</param>
/// <param name="ExtendedRules">After a join, the cluster's policy rules that now match this host's containers.</param>
public sealed record EnrolmentStatus(
    string Host,
    string Mode,
    string Address,
    DateTimeOffset? CertificateExpires,
    IReadOnlyList<string> CaKeyHolders,
    string Progress,
    IReadOnlyList<string>? DroppedRules = null,
    IReadOnlyList<string>? ExtendedRules = null
);

/// <summary>The cluster's CA certificate and private key in PEM format.</summary>
public sealed record AuthorityBackup(string Certificate, string Key);

/// <summary>The body of POST /v1/cluster/ca/restore.</summary>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record RestoreAuthorityRequest(string? Key = null);

/// <summary>The host has left, and is standalone once /v1/status reports another host ID.</summary>
public sealed record LeaveReply(string PreviousHostId);

using IpvlanActors.Domain.Clustering;
using IpvlanActors.Domain.Feeds;

namespace IpvlanActors.Runtime.Clustering.Protocol;

/// <summary>A request to the registry.</summary>
public interface IRegistryRequest : IClusterMessage
{
    Stamp Stamp { get; }

    ResendRule Resend { get; }

    /// <summary>
    /// How long the caller waits for the reply. The request is never sent after that. The default is shorter than the
    /// client timeouts, so that clients always receive a response.
    /// </summary>
    TimeSpan Timeout => TimeSpan.FromSeconds(50);
}

/// <summary>A request whose reply is a <typeparamref name="TReply"/> or <see cref="RegistryRefused"/>.</summary>
public interface IRegistryRequest<TReply> : IRegistryRequest, IRequest<TReply>
    where TReply : IClusterMessage;

/// <summary>Registers a host. Repeated in case the registry loses state.</summary>
/// <param name="Incarnation">The host's start count.</param>
/// <param name="SeenVersion">The highest version of the registry's state that the host has seen, or 0.</param>
/// <param name="MustConfirm">The host's journal was copied, moved or restored, and is not confirmed yet.</param>
/// <param name="InstanceId">Unique per start. Distinguishes journal copies with the same start count.</param>
public sealed record RegisterHostRequest(
    Stamp Stamp,
    string Name,
    long Incarnation = 0,
    long SeenVersion = 0,
    bool MustConfirm = false,
    Guid InstanceId = default
) : IRegistryRequest<HostKnown>
{
    ResendRule IRegistryRequest.Resend => ResendRule.Idempotent with { IsPeriodic = true };

    TimeSpan IRegistryRequest.Timeout => TimeSpan.FromSeconds(5);

    /// <inheritdoc cref="HostRegistered.Machine"/>
    public string Machine { get; init; } = "";

    /// <summary>The ID of the cluster whose state the host last received, or an empty GUID if unknown.</summary>
    public Guid Cluster { get; init; }

    /// <summary>The host has state that the registry lacks, which the registry must fetch and merge first.</summary>
    public bool NeedsMerge { get; init; }
}

/// <summary>Restores a removed network: see <see cref="RecoverNetwork"/>.</summary>
public sealed record RecoverNetworkRequest(Stamp Stamp, NetworkId Removed, NetworkId Network)
    : IRegistryRequest<NetworkGranted>
{
    ResendRule IRegistryRequest.Resend => ResendRule.Once(stamp => this with { Stamp = stamp }, r => r.Grant);
}

/// <summary>Creates a network.</summary>
public sealed record CreateNetworkRequest(
    Stamp Stamp,
    NetworkId Network,
    NetworkSpec Spec,
    ImmutableArray<Prefix> Avoid
) : IRegistryRequest<NetworkGranted>
{
    ResendRule IRegistryRequest.Resend => ResendRule.Once(stamp => this with { Stamp = stamp }, r => r.Grant);

    /// <inheritdoc cref="ReserveNetwork.Pools"/>
    public DefaultPools Pools { get; init; } = DefaultPools.Standard;

    /// <inheritdoc cref="ReserveNetwork.Compared"/>
    public ImmutableArray<NetworkId> Compared { get; init; } = [];
}

/// <summary>Removes a network. Replies once all its blocks are released.</summary>
public sealed record RemoveNetworkRequest(Stamp Stamp, NetworkId Network) : IRegistryRequest<NetworkGone>
{
    ResendRule IRegistryRequest.Resend =>
        ResendRule.Once(stamp => this with { Stamp = stamp }, _ => new NetworkGone(Network));

    /// <summary>The revision that the network must have, or null for any.</summary>
    public long? ExpectedRevision { get; init; }
}

/// <summary>Requests an address block.</summary>
/// <param name="SeenEpoch">
/// The registry numbers a network's block assignments in order. This is the highest number the host has received.
/// </param>
public sealed record ClaimBlockRequest(
    Stamp Stamp,
    NetworkId Network,
    Prefix Subnet,
    Ip? RequestedAddress,
    long SeenEpoch = 0
) : IRegistryRequest<BlockGranted>
{
    // Starting containers wait for the block.
    ResendRule IRegistryRequest.Resend => ResendRule.Idempotent with { IsUrgent = true };

    TimeSpan IRegistryRequest.Timeout => TimeSpan.FromSeconds(20);
}

/// <summary>Releases blocks that the host has durably stopped allocating from.</summary>
public sealed record ReleaseBlocksRequest(Stamp Stamp, NetworkId Network, ImmutableArray<Claim> Claims)
    : IRegistryRequest<BlocksReleased>
{
    ResendRule IRegistryRequest.Resend => ResendRule.Idempotent;

    /// <summary>Limits a message to about 30 KB. Much larger ones delay heartbeats or are silently dropped.</summary>
    public const int MaxClaims = 1_000;
}

/// <summary>Declares a host permanently lost.</summary>
public sealed record ForgetHostRequest(Stamp Stamp, HostId Host) : IRegistryRequest<HostGone>
{
    ResendRule IRegistryRequest.Resend => ResendRule.Once(stamp => this with { Stamp = stamp }, r => r.HostGone);
}

/// <summary>Removes the sending host from the cluster, after it has released its address blocks.</summary>
public sealed record LeaveClusterRequest(Stamp Stamp) : IRegistryRequest<HostGone>
{
    ResendRule IRegistryRequest.Resend => ResendRule.Once(stamp => this with { Stamp = stamp }, r => r.HostGone);
}

/// <summary>Revokes or restores a certificate or token holder's access on all hosts.</summary>
/// <param name="Holder">See <see cref="AccessRevoked.Holder"/>.</param>
public sealed record ChangeAccessRequest(Stamp Stamp, string Holder, bool IsRevoked) : IRegistryRequest<AccessChanged>
{
    ResendRule IRegistryRequest.Resend =>
        ResendRule.Once(stamp => this with { Stamp = stamp }, r => new AccessChanged(r.Version));
}

/// <summary>Asks for a version of the registry's state that includes every change that it has accepted.</summary>
public sealed record RegistryVersionRequest(Stamp Stamp) : IRegistryRequest<AccessChanged>
{
    ResendRule IRegistryRequest.Resend => ResendRule.Idempotent;
}

/// <param name="Version">The first version of the registry's state that includes the change.</param>
public sealed record AccessChanged(long Version) : IClusterMessage;

/// <param name="Version">The version of the registry's state at the time of the reply.</param>
/// <param name="LaterIncarnation">
/// The start count of another process that registered with this host's ID, if it is at least this host's. Otherwise 0.
/// </param>
/// <param name="At">The registry's clock time, or null if not reported. Informational only.</param>
public sealed record HostKnown(HostId Host, long Version = 0, long LaterIncarnation = 0, DateTimeOffset? At = null)
    : IClusterMessage
{
    /// <summary>The ID of the registry's cluster.</summary>
    public Guid Cluster { get; init; }

    /// <summary>The registry's generation number, incremented each time a new registry takes over.</summary>
    public long Term { get; init; }
}

/// <summary>
/// Asks a host that the sender does not see as a member which cluster it is in. The reply is
/// <see cref="MembershipAnswer"/>.
/// </summary>
/// <param name="At">The send time on the sender's clock.</param>
public sealed record MembershipQuestion(MembershipReport Report, TimeSpan At) : IClusterMessage;

/// <param name="At">The time copied from the query.</param>
public sealed record MembershipAnswer(MembershipReport Report, TimeSpan At) : IClusterMessage
{
    /// <summary>The sender's cluster has retired the recipient's host ID.</summary>
    public bool IsRetired { get; init; }

    /// <inheritdoc cref="TwinStatus.HasMoved"/>
    public bool HasMoved { get; init; }
}

/// <param name="Spec">The requested specification, with a default subnet filled in if needed.</param>
/// <param name="Version">The first version of the registry's state that includes the network.</param>
public sealed record NetworkGranted(NetworkId Network, NetworkSpec Spec, DateTimeOffset Created, long Version)
    : IClusterMessage;

public sealed record NetworkGone(NetworkId Network) : IClusterMessage;

public sealed record BlockGranted(NetworkId Network, Prefix Block, long Epoch) : IClusterMessage
{
    /// <summary>The block's previous owner, which may still use addresses in it, or null if it had none.</summary>
    public HostId? PreviousOwner { get; init; }
}

public sealed record BlocksReleased(NetworkId Network) : IClusterMessage;

/// <summary>The host is no longer registered and owns nothing.</summary>
public sealed record HostGone(HostId Host) : IClusterMessage;

public sealed record RegistryRefused(Refusal Reason) : IClusterMessage, IRefusalReply
{
    /// <summary>The registering process is a copy of another running one, and must give up the host ID.</summary>
    public bool IsCopy { get; init; }

    public static RegistryRefused From(Refusal reason) => new(reason);
}

/// <summary>
/// Asks a host to release all its blocks of a network that is being removed. The reply is
/// <see cref="BlocksSurrendered"/>.
/// </summary>
public sealed record SurrenderRequest(NetworkId Network) : IClusterMessage;

/// <param name="Refusal">Why the host refused to release its address blocks, or null on success.</param>
public sealed record BlocksSurrendered(NetworkId Network, HostId Host, Refusal? Refusal) : IClusterMessage
{
    /// <summary>The block assignments released by this request. Others may have been released earlier.</summary>
    public ImmutableArray<Claim> Claims { get; init; } = [];
}

/// <summary>
/// Asks the host whose block contains an address to lend that address to another host. The reply is
/// <see cref="AddressLoan"/>.
/// </summary>
public sealed record LendRequest(NetworkId Network, Ip Address, HostId To, long Epoch) : IClusterMessage;

/// <summary>
/// Asks a host to give up an unused address that it has borrowed, or owns as a block of one address. The reply is
/// <see cref="BlocksSurrendered"/>.
/// </summary>
public sealed record RecallRequest(NetworkId Network, Ip Address) : IClusterMessage;

/// <param name="Refusal">
/// Why the address's owner refused to let another host use it, or null if it agreed and journaled that.
/// </param>
public sealed record AddressLoan(NetworkId Network, Ip Address, long Epoch, Refusal? Refusal) : IClusterMessage;

/// <summary>
/// Requests a host's report for recovery: its copy of the catalogue, and the blocks and addresses it holds.
/// It is sent in parts, because a large message would delay heartbeats on the same connection. The reply is
/// <see cref="HostReportPart"/>.
/// </summary>
/// <param name="Part">The zero-based index of the requested part.</param>
public sealed record HostReportRequest(int Part) : IClusterMessage
{
    /// <summary>The host that is about to merge its cluster into the recipient's, or null.</summary>
    public HostId? MergingHost { get; init; }
}

/// <param name="Part">
/// One chunk of the state that a host sends for registry recovery: its cached cluster state, blocks and addresses. If
/// the requested part does not exist, the host starts over and returns part 0.
/// </param>
public sealed record HostReportPart(HostId Host, FeedPart Part) : IClusterMessage
{
    /// <summary>The reply to <see cref="HostReportRequest.MergingHost"/> from a host that is itself merging.</summary>
    public bool IsMerging { get; init; }
}

/// <summary>
/// The cluster's full list of networks, hosts and block owners. Used within a host and as a reply; replication between
/// hosts sends deltas instead.
/// </summary>
public sealed record CatalogueUpdate(Catalogue Catalogue) : IClusterMessage;

/// <summary>Requests all networks, hosts and block owners. The reply is <see cref="CatalogueUpdate"/>.</summary>
public sealed record CatalogueRequest : IClusterMessage;

/// <summary>Actor names and paths that other hosts depend on.</summary>
internal static class ClusterPaths
{
    public const string RegistryManager = "registry";

    /// <summary>Resolves only on the host that runs the registry.</summary>
    public const string Registry = "/user/" + RegistryManager + "/singleton";
}

/// <summary>Replaces a network's definition with its next revision.</summary>
public sealed record UpdateNetworkRequest(Stamp Stamp, NetworkId Network, NetworkSpec Spec, bool IsDryRun)
    : IRegistryRequest<NetworkGranted>
{
    ResendRule IRegistryRequest.Resend => ResendRule.Once(stamp => this with { Stamp = stamp }, r => r.Grant);
}

/// <summary>
/// Asks a host to agree to an update and release the blocks that it affects. The reply is
/// <see cref="BlocksSurrendered"/>.
/// </summary>
public sealed record PrepareUpdateRequest(NetworkId Network, NetworkSpec Spec, bool IsDryRun) : IClusterMessage;

/// <summary>Asks a host for its own state of a network.</summary>
public sealed record NetworkStatusQuery(NetworkId Network) : IHostQuery<NetworkStatus>;

/// <param name="State">For example <c>ready</c>, <c>degraded</c> or <c>attaching</c>.</param>
/// <param name="Revision">The revision that the host has applied.</param>
public sealed record NetworkStatus(string State, string Reason, string Parent, int Endpoints, long Revision)
    : IClusterMessage;

/// <summary>A registry request about join tokens. The reply lists the valid tokens after the request.</summary>
public interface IEnrolmentRequest : IRegistryRequest<JoinTokenList>;

/// <inheritdoc cref="CreateJoinToken"/>
public sealed record CreateJoinTokenRequest(Stamp Stamp, string Hash, uint Seconds, string Replaces) : IEnrolmentRequest
{
    ResendRule IRegistryRequest.Resend => ResendRule.Once(stamp => this with { Stamp = stamp }, r => r.TokenList);
}

public sealed record RevokeJoinTokenRequest(Stamp Stamp, string TokenId) : IEnrolmentRequest
{
    ResendRule IRegistryRequest.Resend => ResendRule.Once(stamp => this with { Stamp = stamp }, r => r.TokenList);
}

public sealed record ListJoinTokensRequest(Stamp Stamp) : IEnrolmentRequest
{
    ResendRule IRegistryRequest.Resend => ResendRule.Idempotent;
}

/// <inheritdoc cref="EnrolHost"/>
public sealed record EnrolHostRequest(Stamp Stamp, string Name, string KeyHash, string TokenHash) : IEnrolmentRequest
{
    ResendRule IRegistryRequest.Resend => ResendRule.Once(stamp => this with { Stamp = stamp }, r => r.TokenList);

    /// <inheritdoc cref="HostEnrolled.NewHost"/>
    public HostId? NewHost { get; init; }
}

public sealed record JoinTokenList(ValueList<JoinTokenCreated> Tokens) : IClusterMessage;

/// <inheritdoc cref="RecordCredential"/>
public sealed record RecordCredentialRequest(CredentialIssued Credential, bool IsRenewal)
    : IRegistryRequest<AccessChanged>
{
    ResendRule IRegistryRequest.Resend => ResendRule.Idempotent;

    public Stamp Stamp => Credential.Stamp;
}

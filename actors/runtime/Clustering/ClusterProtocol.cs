using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Clustering;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Feeds;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>What one host's node says to another's. All of it crosses the wire.</summary>
public interface IClusterMessage;

/// <summary>
/// Asked of the registry by a host. Answered by the reply named, or by <see cref="RegistryRefused"/>.
/// </summary>
public interface IRegistryRequest : IClusterMessage
{
    Stamp Stamp { get; }
}

/// <summary>
/// Answered by <see cref="HostKnown"/>. Said again and again, so that a registry that has forgotten hears of it.
/// </summary>
/// <param name="Incarnation">Counts the host's starts.</param>
/// <param name="Seen">The highest version of the catalogue that the host has seen; 0: none.</param>
/// <param name="MustConfirm">The host's journal was copied, moved or restored, and is not confirmed yet.</param>
/// <param name="InstanceId">
/// Of this start alone: a copy of the journal that counts to the same incarnation has another.
/// </param>
public sealed record RegisterHostRequest(
    Stamp Stamp,
    string Name,
    long Incarnation = 0,
    long Seen = 0,
    bool MustConfirm = false,
    Guid InstanceId = default
) : IRegistryRequest
{
    /// <inheritdoc cref="HostRegistered.Machine"/>
    public string Machine { get; init; } = "";

    /// <summary>The cluster that <see cref="Seen"/> belongs to, or default if it is unknown.</summary>
    public Guid Cluster { get; init; }

    /// <summary>The host knows something that the catalogue lacks. The registry merges its report first.</summary>
    public bool NeedsMerge { get; init; }
}

/// <summary>
/// Restores a removed network: see <see cref="RecoverNetwork"/>. Answered by <see cref="NetworkGranted"/>.
/// </summary>
public sealed record RecoverNetworkRequest(Stamp Stamp, NetworkId Removed, NetworkId Network, NetworkSpec? Spec)
    : IRegistryRequest;

/// <summary>Answered by <see cref="NetworkGranted"/>.</summary>
public sealed record CreateNetworkRequest(
    Stamp Stamp,
    NetworkId Network,
    NetworkSpec Spec,
    ImmutableArray<Prefix> Avoid
) : IRegistryRequest
{
    /// <inheritdoc cref="ReserveNetwork.Pools"/>
    public DefaultPools Pools { get; init; } = DefaultPools.Standard;
}

/// <summary>Answered by <see cref="NetworkGone"/> once every host that owned a block has surrendered it.</summary>
public sealed record RemoveNetworkRequest(Stamp Stamp, NetworkId Network) : IRegistryRequest;

/// <summary>Answered by <see cref="BlockGranted"/>.</summary>
/// <param name="Seen">The highest epoch that the host ever held in this network.</param>
public sealed record ClaimBlockRequest(Stamp Stamp, NetworkId Network, Prefix Subnet, Ip? Wanted, long Seen = 0)
    : IRegistryRequest;

/// <summary>
/// The host has journaled that it gives out no address of these. Answered by <see cref="BlocksReleased"/>.
/// </summary>
public sealed record ReleaseBlocksRequest(Stamp Stamp, NetworkId Network, ImmutableArray<Claim> Claims)
    : IRegistryRequest
{
    /// <summary>
    /// So many go into one message: some 30 KB. Much larger ones hold up heartbeats, or are dropped without a word.
    /// </summary>
    public const int MostClaims = 1_000;
}

/// <summary>An operator says that this host is dead. Answered by <see cref="HostGone"/>.</summary>
public sealed record ForgetHostRequest(Stamp Stamp, HostId Host) : IRegistryRequest;

/// <summary>The host that stamped it has given up everything and goes. Answered by <see cref="HostGone"/>.</summary>
public sealed record LeaveClusterRequest(Stamp Stamp) : IRegistryRequest;

/// <summary>
/// No host is to let the holder of certificates or tokens in any more, or all are to do it again. Answered by
/// <see cref="AccessChanged"/>.
/// </summary>
/// <param name="Holder">See <see cref="AccessRevoked.Holder"/>.</param>
public sealed record ChangeAccessRequest(Stamp Stamp, string Holder, bool IsRevoked) : IRegistryRequest;

/// <param name="Version">Of the first catalogue that says so.</param>
public sealed record AccessChanged(long Version) : IClusterMessage;

/// <param name="Version">Of the catalogue when the registry said so.</param>
/// <param name="Later">
/// A start of this host that is on record, is not below the one told, and was another instance's; 0: none.
/// </param>
/// <param name="At">
/// What the registry's clock showed; null: it does not say. For people to see, and nothing is decided by it.
/// </param>
public sealed record HostKnown(HostId Host, long Version = 0, long Later = 0, DateTimeOffset? At = null)
    : IClusterMessage
{
    /// <summary>Default: the registry is of a version that gives clusters no id.</summary>
    public Guid Cluster { get; init; }

    /// <summary>Of the registry: each host that takes it over counts on.</summary>
    public long Term { get; init; }

    /// <inheritdoc cref="ClusterMemory.RegistryMachine"/>
    public string RegistryMachine { get; init; } = "";
}

/// <summary>
/// To a host that is not among the members that the asker sees. Answered by <see cref="MembershipAnswer"/>.
/// </summary>
/// <param name="At">By the asker's own clock.</param>
public sealed record MembershipQuestion(MembershipReport Report, TimeSpan At) : IClusterMessage;

/// <param name="At">Of the question.</param>
public sealed record MembershipAnswer(MembershipReport Report, TimeSpan At) : IClusterMessage;

/// <param name="Spec">As asked, and with a default subnet if it wanted one.</param>
/// <param name="Version">Of the first catalogue that has it.</param>
public sealed record NetworkGranted(NetworkId Network, NetworkSpec Spec, DateTimeOffset Created, long Version)
    : IClusterMessage;

public sealed record NetworkGone(NetworkId Network) : IClusterMessage;

public sealed record BlockGranted(NetworkId Network, Prefix Block, long Epoch) : IClusterMessage
{
    /// <summary>
    /// Whose it was: addresses of it may be in use there. Null: nobody's, or it is not told, as by older versions.
    /// </summary>
    public HostId? Before { get; init; }
}

public sealed record BlocksReleased(NetworkId Network) : IClusterMessage;

/// <summary>The registry knows the host no more, and nothing belongs to it.</summary>
public sealed record HostGone(HostId Host) : IClusterMessage;

public sealed record RegistryRefused(Refusal Reason) : IClusterMessage;

/// <summary>
/// The registry asks a host for all its blocks of a network, for the network is to go. Answered by
/// <see cref="BlocksSurrendered"/>.
/// </summary>
public sealed record SurrenderRequest(NetworkId Network) : IClusterMessage;

/// <param name="Refusal">
/// Why the host keeps them; null if it has journaled that it gives out no address of them any more.
/// </param>
public sealed record BlocksSurrendered(NetworkId Network, HostId Host, Refusal? Refusal) : IClusterMessage
{
    /// <summary>What it surrendered just now; it may have surrendered others before.</summary>
    public ImmutableArray<Claim> Claims { get; init; } = [];
}

/// <summary>
/// The registry asks the owner of the block around an address to lend it to another host. Answered by
/// <see cref="AddressLoan"/>.
/// </summary>
public sealed record LendRequest(NetworkId Network, Ip Address, HostId To, long Epoch) : IClusterMessage;

/// <param name="Refusal">Why not; null if the owner has journaled that it does not give the address out.</param>
public sealed record AddressLoan(NetworkId Network, Ip Address, long Epoch, Refusal? Refusal) : IClusterMessage;

/// <summary>
/// Requests a host's report for recovery: the catalogue that it has, and what it holds itself.
/// Part by part, since a large message would hold up heartbeats on the same connection. Answered by
/// <see cref="HostReportPart"/>.
/// </summary>
/// <param name="Part">Counted from 0.</param>
public sealed record HostReportRequest(int Part) : IClusterMessage
{
    /// <summary>False if the caller runs version 0.9 or older, which reads only a catalogue.</summary>
    public bool IsDetailed { get; init; }
}

/// <param name="Part">
/// Of what leads from nothing to the catalogue as the host saw it last, with what it holds itself by its own journal.
/// Part 0 where what was asked for is not there: the host has begun anew.
/// </param>
public sealed record HostReportPart(HostId Host, FeedPart Part) : IClusterMessage;

/// <summary>
/// The registry's whole catalogue. Between hosts it goes as a feed; so it is told inside one, and answered to who asks.
/// </summary>
public sealed record CatalogueUpdate(Catalogue Catalogue) : IClusterMessage;

/// <summary>Answered by <see cref="CatalogueUpdate"/>.</summary>
public sealed record CatalogueRequest : IClusterMessage;

using IpvlanActors.Domain.Feeds;

namespace IpvlanActors.Runtime.Clustering.Protocol;

/// <summary>
/// Requests the next batch of feed changes from a member, which replies when there are changes or a heartbeat is due.
/// </summary>
/// <param name="Caller">The sender. The status Removed announces that it is stopping.</param>
/// <param name="RelayInstanceId">The member's expected instance. After a restart it may be in another cluster.</param>
/// <param name="Routes">The digest of the sender's own route feed.</param>
public sealed record RelayRequest(Peer Caller, int RelayInstanceId, long Acknowledged, FeedDigest Routes)
    : IClusterMessage
{
    /// <summary>The digest of the sender's own endpoint feed.</summary>
    public FeedDigest Endpoints { get; init; } = FeedDigest.None;
}

/// <param name="Standing">Null if the member's last registration failed.</param>
public sealed record RelayReply(RelayBatch Batch, RegistryStanding? Standing = null) : IClusterMessage;

/// <summary>A member's report that the registry has accepted its last registration.</summary>
/// <param name="Registry">The UID of the member that runs the registry.</param>
/// <param name="Time">The registry's clock time, as the member estimates it.</param>
public sealed record RegistryStanding(int Registry, DateTimeOffset Time);

/// <summary>The requested instance of a member has stopped or was removed from its cluster.</summary>
public sealed record RelayGone(int InstanceId) : IClusterMessage;

/// <summary>Asks all hosts to probe a host that no longer responds to the hosts that monitor it.</summary>
public sealed record FailureNotice(HostId Host) : IClusterMessage;

/// <summary>Asks a member which of the peers it reaches. It replies only if there are any.</summary>
/// <param name="Silence">How recently a peer must have acknowledged the member's data.</param>
public sealed record DetourQuestion(ValueList<Address> Peers, TimeSpan Silence) : IClusterMessage;

/// <summary>Lists the peers to which the sender would forward a connection.</summary>
public sealed record DetourAnswer(ValueList<Address> Peers) : IClusterMessage;

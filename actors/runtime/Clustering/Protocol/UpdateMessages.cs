namespace IpvlanActors.Runtime.Clustering.Protocol;

/// <summary>Replaces a network's definition with its next revision.</summary>
public sealed record UpdateNetworkRequest(Stamp Stamp, NetworkId Network, NetworkSpec Spec, bool IsDryRun)
    : IRegistryRequest<NetworkGranted>;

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

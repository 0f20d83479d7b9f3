using Akka.Actor;
using IpvlanActors.Domain.Addressing;

namespace IpvlanActors.Runtime.Routes;

/// <summary>
/// Published on the event stream when a ring neighbour's next hop fails, and again when that failure ends, so that all
/// other hosts check the peer.
/// </summary>
public sealed record PeerFailureDetected(HostId Host) : INoSerializationVerificationNeeded;

/// <summary>
/// Published on the event stream when any host has published <see cref="PeerFailureDetected"/>. Reports may be lost or
/// duplicated. A report only triggers a check and never withdraws a route.
/// </summary>
public sealed record PeerFailureReported(HostId Host) : INoSerializationVerificationNeeded;

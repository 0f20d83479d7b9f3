using Akka.Actor;
using IpvlanActors.Domain.Addressing;

namespace IpvlanActors.Runtime.Routes;

/// <summary>Published on the event stream when this host finds a peer's next hop dead.</summary>
public sealed record PeerFailureDetected(HostId Host) : INoSerializationVerificationNeeded;

/// <summary>
/// Published on the event stream when any host has published <see cref="PeerFailureDetected"/>. Reports may be lost or
/// duplicated. A report only triggers a check and never withdraws a route.
/// </summary>
public sealed record PeerFailureReported(HostId Host) : INoSerializationVerificationNeeded;

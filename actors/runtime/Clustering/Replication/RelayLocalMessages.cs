using Akka.Cluster;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Replication;

/// <summary>Tells the uplink to attach this host to a member, as an agent.</summary>
internal sealed record Attach(UniqueAddress Member);

/// <summary>Tells a member's uplink that the cluster has agents, so it must request the other members' lists.</summary>
internal sealed record AgentsPresent;

/// <summary>Tells the relay which agents the other members list.</summary>
internal sealed record AgentsListed(ImmutableArray<Peer> Agents);

/// <summary>Tells the relay to drop an unreachable agent, whose host was forgotten or has a new address.</summary>
internal sealed record DropAgent(Address Agent);

/// <summary>Tells the relay to pass on a notice that it received from another member.</summary>
internal sealed record NotifyAgents(FailureNotice Notice);

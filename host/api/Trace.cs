using System.Text.Json.Serialization;

namespace IpvlanActors.Api;

/// <summary>A request to check the path between two ends.</summary>
/// <param name="From">The name or address of a container on any host.</param>
/// <param name="To">The name of a container, or a unicast address.</param>
/// <param name="Port">A TCP port to connect to as well.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record TraceRequest(string? From, string? To, int? Port = null);

/// <summary>The result of a trace.</summary>
/// <param name="Outcome">reachable, broken, or unverified if no probe could be sent.</param>
/// <param name="FirstBroken">The name of the first broken step, or empty.</param>
/// <param name="Steps">The steps, in the order in which a packet passes them.</param>
public sealed record TraceReply(
    string Outcome,
    string FirstBroken,
    TraceEndDetail From,
    TraceEndDetail To,
    IReadOnlyList<TraceStepDetail> Steps
);

/// <summary>One end of a trace. The host and network are empty unless it is a container.</summary>
public sealed record TraceEndDetail(string Name, string Host, string Network, string Address)
{
    /// <summary>Docker's name for a network that was created through Docker, otherwise the network's name.</summary>
    public string NetworkDisplayName { get; init; } = "";
}

/// <summary>One step of a trace.</summary>
/// <param name="Name">
/// service-address, link, policy, isolation, conntrack, firewall, container-route, host-route, next-hop,
/// remote-endpoint, return-path, probe, port or mtu.
/// </param>
/// <param name="Status">ok, broken, unverified or skipped.</param>
/// <param name="Fix">The action to take, or empty.</param>
public sealed record TraceStepDetail(string Name, string Status, string Text, string Fix);

using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Clustering;
using IpvlanActors.Domain.Deciding;

namespace IpvlanActors.Domain.Hosts;

/// <summary>A persisted host event. Add new event types instead of changing existing ones.</summary>
public abstract record HostEvent
{
    private protected HostEvent(Stamp stamp) => Stamp = stamp;

    public Stamp Stamp { get; }
}

/// <summary>The first event in a host journal. It assigns the host ID.</summary>
public sealed record HostBorn(Stamp Stamp, HostId Id) : HostEvent(Stamp);

/// <param name="Incarnation">Counts starts of the node, from 1.</param>
/// <param name="BootId">The kernel's boot ID. A change means that all links and namespaces were lost.</param>
/// <param name="Journal">
/// Identifies the journal's file and machine. A change means that it was copied, moved or restored. Empty in events
/// from older versions.
/// </param>
public sealed record HostStarted(Stamp Stamp, long Incarnation, string BootId, string Journal = "") : HostEvent(Stamp);

/// <summary>The journal has been checked against the registry's record of what this host owns.</summary>
/// <param name="Incarnation">This host's new start count, higher than any that other hosts have seen.</param>
public sealed record HostConfirmed(Stamp Stamp, long Incarnation) : HostEvent(Stamp);

/// <summary>The cluster's ID, leadership term or member list changed.</summary>
public sealed record ClusterRemembered(Stamp Stamp, ClusterMemory Cluster) : HostEvent(Stamp);

/// <summary>
/// The local registry was disabled or enabled. It is disabled when another host takes over, which means local state may
/// be stale. It is enabled once an operator removes it from the configuration, so that adding it back takes effect.
/// </summary>
public sealed record RegistryAllowed(Stamp Stamp, bool IsAllowed) : HostEvent(Stamp);

/// <summary>An operator moved the registry to this host, or from this host to another one.</summary>
public sealed record RegistryPromoted(Stamp Stamp, Promotion Promotion) : HostEvent(Stamp);

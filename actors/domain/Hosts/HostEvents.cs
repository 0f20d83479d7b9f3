using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Clustering;
using IpvlanActors.Domain.Deciding;

namespace IpvlanActors.Domain.Hosts;

/// <summary>What has happened to this host itself. Stored for ever: cases are added, never changed.</summary>
public abstract record HostEvent
{
    private protected HostEvent(Stamp stamp) => Stamp = stamp;

    public Stamp Stamp { get; }
}

/// <summary>The first event of a host journal: this is who it belongs to.</summary>
public sealed record HostBorn(Stamp Stamp, HostId Id) : HostEvent(Stamp);

/// <param name="Incarnation">Counts starts of the node, from 1.</param>
/// <param name="BootId">The kernel's boot id: another one means that no link and no namespace has survived.</param>
/// <param name="Journal">
/// Which file on which machine the journal lies in: another one means that it was copied, moved or restored. Empty: not
/// told, as by older versions.
/// </param>
public sealed record HostStarted(Stamp Stamp, long Incarnation, string BootId, string Journal = "") : HostEvent(Stamp);

/// <summary>The registry has said what this host owns, and the journal has been compared with it.</summary>
/// <param name="Incarnation">Counts on from here: higher than any that others have seen of this host.</param>
public sealed record HostConfirmed(Stamp Stamp, long Incarnation) : HostEvent(Stamp);

/// <summary>Which cluster this host is in, and who is. Said again only when that has changed.</summary>
public sealed record ClusterRemembered(Stamp Stamp, ClusterMemory Cluster) : HostEvent(Stamp);

/// <summary>
/// Not allowed: another host has taken the registry over, and what this host was sure of may be over. Allowed: an
/// operator has taken the registry from this host's configuration since, so that it counts when it is there again.
/// </summary>
public sealed record RegistryAllowed(Stamp Stamp, bool IsAllowed) : HostEvent(Stamp);

/// <summary>An operator moved the registry to this host, or from this host to another one.</summary>
public sealed record RegistryPromoted(Stamp Stamp, Promotion Promotion) : HostEvent(Stamp);

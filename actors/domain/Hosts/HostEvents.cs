using IpvlanActors.Domain.Clustering;

namespace IpvlanActors.Domain.Hosts;

/// <summary>A persisted host event. Add new event types instead of changing existing ones.</summary>
public abstract record HostEvent
{
    private protected HostEvent(Stamp stamp) => Stamp = stamp;

    public Stamp Stamp { get; }
}

/// <summary>The first event in a host journal. It assigns the host ID.</summary>
public sealed record HostBorn(Stamp Stamp, HostId Id) : HostEvent(Stamp);

/// <param name="Incarnation">How many times the daemon has started, including this start.</param>
/// <param name="BootId">The kernel's boot ID. A change means that all links and namespaces were lost.</param>
/// <param name="Journal">
/// Identifies the journal's file and machine. A change means that it was copied, moved or restored. Empty if the
/// event does not record it.
/// </param>
public sealed record HostStarted(Stamp Stamp, long Incarnation, string BootId, string Journal = "") : HostEvent(Stamp);

/// <summary>This host checked its journal against the registry's record of its address blocks.</summary>
/// <param name="Incarnation">This host's new start count, higher than any that other hosts have seen.</param>
public sealed record HostConfirmed(Stamp Stamp, long Incarnation) : HostEvent(Stamp);

/// <summary>Records a change to the cluster's ID, its member list, or the registry's generation number.</summary>
public sealed record ClusterRemembered(Stamp Stamp, ClusterMemory Cluster) : HostEvent(Stamp);

/// <summary>
/// Records whether this host may run the registry. False once another host takes over, because the local data may be
/// stale. Resets to true when an operator turns the registry off in this host's configuration, so that turning it on
/// again works.
/// </summary>
public sealed record RegistryAllowed(Stamp Stamp, bool IsAllowed) : HostEvent(Stamp);

/// <summary>An operator moved the registry to this host, or from this host to another one.</summary>
public sealed record RegistryPromoted(Stamp Stamp, Promotion Promotion) : HostEvent(Stamp);

/// <summary>A compaction began to delete history. Stored in <see cref="PersistenceIds.Compactions"/>.</summary>
/// <param name="Before">Events written after this time are retained.</param>
public sealed record JournalCompacted(Stamp Stamp, DateTimeOffset Before) : HostEvent(Stamp);

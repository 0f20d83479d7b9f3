using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Networks;

namespace IpvlanActors.Domain.Registry;

/// <summary>What has happened to the cluster as a whole. Stored for ever: cases are added, never changed.</summary>
public abstract record RegistryEvent
{
    private protected RegistryEvent(Stamp stamp) => Stamp = stamp;

    public Stamp Stamp { get; }
}

/// <summary>
/// A host said for the first time that it exists, or that it has a new name, or that it has started again.
/// </summary>
/// <param name="Incarnation">Counts the host's starts; 0: not told, as by older versions.</param>
public sealed record HostRegistered(Stamp Stamp, HostId Id, string Name, long Incarnation = 0) : RegistryEvent(Stamp)
{
    /// <summary>
    /// The machine that it runs on, by a hash of what tells that apart from others; empty: not told, as by older
    /// versions.
    /// </summary>
    public string Machine { get; init; } = "";
}

/// <summary>The cluster has this id for ever, and this term until another host takes the registry over.</summary>
public sealed record ClusterFounded(Stamp Stamp, Guid Id, long Term) : RegistryEvent(Stamp);

/// <summary>An operator gave a host up, or it left. Written before the networks take its blocks from it.</summary>
public sealed record HostForgotten(Stamp Stamp, HostId Id) : RegistryEvent(Stamp);

/// <summary>No host lets this holder of certificates or tokens in any more.</summary>
/// <param name="Holder">
/// A name, for all that bear it; or the SHA-256 of a single certificate or token, in hex.
/// </param>
public sealed record AccessRevoked(Stamp Stamp, string Holder) : RegistryEvent(Stamp);

/// <param name="Holder">See <see cref="AccessRevoked"/>.</param>
public sealed record AccessAllowed(Stamp Stamp, string Holder) : RegistryEvent(Stamp);

/// <summary>
/// The registry's journal may lack what has happened since: it was restored from a copy. It grants nothing until every
/// host that it knows has told it what it has seen.
/// </summary>
/// <param name="Version">Of the catalogue, as far as this journal goes.</param>
public sealed record RegistryDoubted(Stamp Stamp, string Why, long Version) : RegistryEvent(Stamp);

/// <summary>A host report was adopted. Only version 0.9 and older write this event.</summary>
/// <param name="Version">Of the catalogue that the host had seen.</param>
public sealed record TestimonyAdopted(Stamp Stamp, HostId From, long Version) : RegistryEvent(Stamp);

/// <summary>Every host has been heard; the registry grants again.</summary>
/// <param name="Lost">
/// How many events are lost for good, so that the catalogue's version goes on above what anybody has seen.
/// </param>
public sealed record RegistryTrusted(Stamp Stamp, long Lost) : RegistryEvent(Stamp);

/// <summary>A name and its subnets belong to a network from now on, default subnet included.</summary>
public sealed record NetworkNameReserved(Stamp Stamp, NetworkId Network, NetworkSpec Spec) : RegistryEvent(Stamp);

/// <param name="Events">
/// How many events the network's own journal ended with, so that the catalogue's version never goes back.
/// </param>
public sealed record NetworkNameFreed(Stamp Stamp, NetworkId Network, long Events) : RegistryEvent(Stamp);

/// <summary>Records a removal that recovery found in a report, or that no other event describes.</summary>
public sealed record TombstoneRecorded(Stamp Stamp, Tombstone Tombstone) : RegistryEvent(Stamp);

/// <summary>Raises the catalogue version by this count, so that it never decreases for any host.</summary>
public sealed record VersionsSkipped(Stamp Stamp, long Count) : RegistryEvent(Stamp);

/// <param name="Conflicts">All conflicts that are open from now on.</param>
public sealed record ConflictsChanged(Stamp Stamp, ImmutableArray<Conflict> Conflicts) : RegistryEvent(Stamp)
{
    public bool Equals(ConflictsChanged? other) => base.Equals(other) && Conflicts.SequenceEqual(other.Conflicts);

    public override int GetHashCode() => Stamp.GetHashCode();
}

using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Networks;

namespace IpvlanActors.Domain.Registry;

/// <summary>What can be asked of one network, cluster-wide.</summary>
public abstract record NetworkCommand
{
    private protected NetworkCommand(Stamp stamp) => Stamp = stamp;

    public Stamp Stamp { get; }
}

public sealed record CreateNetwork(Stamp Stamp, NetworkId Network, NetworkSpec Spec) : NetworkCommand(Stamp);

/// <summary>The asking host wants a block to give addresses out of.</summary>
/// <param name="Subnet">Which subnet it ran short of.</param>
/// <param name="Wanted">An address that the block must hold, and none that the host holds does; none: any.</param>
/// <param name="Cooldown">How long a block that was another host's waits before it is claimed.</param>
/// <param name="Seen">
/// The highest epoch that the host ever held. What it was granted after that is an answer that got lost; and a registry
/// that has not come so far was restored from an older copy of its journal, and knows nothing of who owns what.
/// </param>
public sealed record ClaimBlock(Stamp Stamp, Prefix Subnet, Ip? Wanted, TimeSpan Cooldown, long Seen = 0)
    : NetworkCommand(Stamp)
{
    /// <summary>Nothing is granted within the prefixes of these conflicts.</summary>
    public ImmutableArray<Conflict> Conflicts { get; init; } = [];

    public Conflict? ConflictAt(Prefix prefix) => Conflicts.FirstOrDefault(c => c.Covers(prefix));
}

/// <summary>
/// The asking host has no use for these any more and has journaled so. One that was claimed again since, by whomever,
/// has another epoch and stays.
/// </summary>
public sealed record ReleaseBlocks(Stamp Stamp, ImmutableArray<Claim> Claims) : NetworkCommand(Stamp);

/// <summary>All blocks of a host: it leaves the cluster, if it is the asking one, or was given up for dead.</summary>
public sealed record TakeBlocks(Stamp Stamp, HostId Host) : NetworkCommand(Stamp);

/// <summary>
/// A wanted address lies in another host's block: hold it for the asking host, and then ask that owner.
/// </summary>
public sealed record OfferAddress(Stamp Stamp, ClaimBlock Claim) : NetworkCommand(Stamp);

/// <summary>The owner has journaled that it does not give the address out.</summary>
public sealed record LendAddress(Stamp Stamp, Ip Address, long Epoch) : NetworkCommand(Stamp);

/// <summary>The loan is over, or came to nothing.</summary>
public sealed record ReturnAddress(Stamp Stamp, Ip Address, long Epoch) : NetworkCommand(Stamp);

/// <summary>After a restart: who was being asked for these addresses has never heard of them.</summary>
public sealed record CloseOffers(Stamp Stamp) : NetworkCommand(Stamp);

/// <summary>Journals a network's part of a recovery merge. Refused if the network has changed since.</summary>
/// <param name="Basis">The state that the events were computed from.</param>
public sealed record ApplyNetworkMerge(Stamp Stamp, NetworkState Basis, ImmutableArray<NetworkEvent> Events)
    : NetworkCommand(Stamp);

/// <summary>Asked when every owner has surrendered its blocks.</summary>
public sealed record RemoveNetwork(Stamp Stamp) : NetworkCommand(Stamp);

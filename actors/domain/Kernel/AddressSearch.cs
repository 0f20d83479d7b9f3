using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;

namespace IpvlanActors.Domain.Kernel;

/// <summary>
/// A search for addresses on a parent's ipvlan links. It always covers the namespaces into which a link was moved from
/// the host, such as those of Docker's containers.
/// </summary>
/// <param name="Parent">The host link, or null for parents that are in the same container as their links.</param>
/// <param name="IsWanted">Selects the addresses to report. Runs on a netlink worker.</param>
/// <param name="Sandboxes">Further namespaces to search. Enumerated on a netlink worker.</param>
public sealed record AddressSearch(LinkName? Parent, Func<Ip, bool> IsWanted, IEnumerable<Sandbox> Sandboxes)
{
    /// <summary>Whether to search every visible namespace as well, which requires listing all processes.</summary>
    public bool IsExhaustive { get; init; }
}

/// <summary>An address and the ipvlan link that has it.</summary>
public sealed record LinkAddress(Ip Address, ObservedLink Link);

/// <param name="At">The monotonic timestamp of the search.</param>
public sealed record AddressSearchResult(ImmutableArray<LinkAddress> Addresses, long At);

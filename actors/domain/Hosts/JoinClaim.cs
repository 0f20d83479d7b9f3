using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Nat;

namespace IpvlanActors.Domain.Hosts;

/// <summary>
/// The host ports and the MAC address that a join in progress holds. All networks share them, and the host's view shows
/// them only once the endpoint has journaled the join.
/// </summary>
/// <param name="Name">The endpoint's name. A retry has the same name, but can have another ID.</param>
/// <param name="Sandbox">The container's namespace, or null if Docker only creates the endpoint.</param>
public sealed record JoinClaim(NetworkId Network, string Name, Sandbox? Sandbox)
{
    public PortList? Ports { get; init; }

    /// <summary>Docker's port mappings, from which <see cref="Ports"/> is determined during admission.</summary>
    public ImmutableArray<string> Mappings { get; private init; } = [];

    /// <summary>Whether the join may turn out to need any host port.</summary>
    public bool ChoosesPorts { get; private init; }

    /// <summary>Whether the ports may have a socket on the host. Podman and CRI-O bind them to reserve them.</summary>
    public bool IgnoresSockets { get; init; }

    public string? Mac { get; init; }

    /// <summary>Whether the caller has stopped waiting, although the join may still complete.</summary>
    public bool IsAbandoned { get; init; }

    private bool NeedsPorts => ChoosesPorts || Ports is not null;

    /// <summary>Adds mappings. Fixed ones need no exclusive turn until the endpoint has a namespace.</summary>
    public JoinClaim WithMappings(ImmutableArray<string> mappings) =>
        this with
        {
            Mappings = mappings,
            ChoosesPorts = mappings.Any(m => Sandbox is not null || HostPortChoice.GetCandidates(m) is not null),
        };

    /// <summary>
    /// Returns whether this join must wait for an earlier one. A container's routes depend on its earlier joins, and a
    /// port is free again if the earlier join fails. Docker's namespaces have inode 0, and Docker orders their joins.
    /// </summary>
    public bool MustFollow(JoinClaim earlier) =>
        (Sandbox is { Inode: > 0 } && Sandbox.Inode == earlier.Sandbox?.Inode)
        || (
            NeedsPorts
            && earlier.NeedsPorts
            && (ChoosesPorts || earlier.ChoosesPorts || PortRules.FindOverlaps(Ports!, [earlier], c => c.Ports).Any())
        );

    /// <summary>Returns an error if another endpoint or an abandoned join has one of the ports, or null.</summary>
    public Refusal? FindPortConflict(IEnumerable<JoinClaim> claims, IEnumerable<EndpointState> endpoints)
    {
        if (Ports is null || Sandbox is null)
            return null;
        var abandoned = claims.Where(c => c is { IsAbandoned: true, Sandbox: not null } && IsOther(c.Network, c.Name));
        return PortRules.FindConflict(Ports, Sandbox.Path, endpoints.Where(e => IsOther(e.Network, e.Name)))
            ?? (
                from overlap in PortRules.FindOverlaps(Ports, abandoned, c => c.Ports)
                where overlap.Port != overlap.Taken || overlap.Owner.Sandbox!.Path != Sandbox.Path
                select new TemporaryRefusal(
                    RefusalCodes.PortInUse,
                    $"cannot publish port {overlap.Port}: endpoint {overlap.Owner.Name} is still joining with "
                        + $"{overlap.Taken}. Use another host port, or retry when that join has ended."
                )
            ).FirstOrDefault();
    }

    /// <summary>Returns whether the join of another endpoint holds this claim's MAC address.</summary>
    public bool HasMacConflict(IEnumerable<JoinClaim> claims) =>
        Mac is not null && claims.Any(c => c.Mac == Mac && IsOther(c.Network, c.Name));

    private bool IsOther(NetworkId network, string name) => network != Network || name != Name;
}

namespace IpvlanActors.Domain.Policy;

/// <summary>
/// The outbound filter of a closed or audited endpoint, for the DNS relay. It covers both families, because Docker can
/// forward a query from the host to a server of a family that the container lacks.
/// </summary>
/// <param name="Addresses">The endpoint's addresses.</param>
public sealed record DnsFilter(ValueList<Ip> Addresses, DirectionFilter V4, DirectionFilter V6)
{
    public const ushort Port = 53;

    /// <summary>The members of the groups that the filters name.</summary>
    public GroupMembers Members { get; init; } = GroupMembers.None;

    /// <summary>Whether Docker has yet to reveal the container's names, so that more rules may match soon.</summary>
    public bool AwaitsNames { get; init; }

    /// <summary>Whether the installed filter may allow more, because some peers are not known yet.</summary>
    public bool LacksPeers { get; init; }

    /// <summary>The destinations that the host may translate before it applies the rules.</summary>
    public ValueList<Prefix> Translated { get; init; }

    /// <summary>Returns the verdict for a query to this very address.</summary>
    public FilterVerdict Evaluate(Ip server, PortProtocol protocol) =>
        (server.IsV4 ? V4 : V6) is var filter && filter.Allows(server, GetPort(protocol), Members)
            ? FilterVerdict.Allow
            : filter.Default;

    /// <summary>Returns false only if the kernel would certainly drop a query that the container sends.</summary>
    public bool MayPass(Ip server, PortProtocol protocol) =>
        LacksPeers
        || Addresses.Contains(server)
        || Evaluate(server, protocol) != FilterVerdict.Deny
        || (Translated.Any(p => p.Contains(server)) && AllowsAnyServer(protocol));

    public bool AllowsAnyServer(PortProtocol protocol) =>
        V4
            .Grants.Concat(V6.Grants)
            .Any(grant =>
                grant.Ports.Contains(GetPort(protocol))
                && (!grant.Peers.Fixed.Ranges.IsEmpty || (grant.Peers.Group is { } id && !Members.Groups[id].IsEmpty))
            );

    public static PortRange GetPort(PortProtocol protocol) => PortRange.Of((byte)protocol, Port);
}

/// <summary>Keeps a closed container's packets from Docker's embedded DNS server. See actors/design/dns.md.</summary>
/// <param name="Ports">The ports to block, or null to keep the installed choice until the relay has decided.</param>
public sealed record ResolverBlock(PortSet? Ports)
{
    public static Ip DockerAddress { get; } = Ip.Parse("127.0.0.11");

    /// <summary>Covers all ports, because Docker only redirects port 53 to the one on which it listens.</summary>
    public static ResolverBlock For(IEnumerable<PortProtocol> protocols) =>
        new(PortSet.Create(protocols.Select(p => PortRange.Whole((byte)p))));
}

namespace IpvlanActors.Domain.Nat;

/// <summary>The contents of ipvland's nftables table. Lists of subnets are ascending and disjoint.</summary>
/// <param name="Sources">The subnets of all NAT networks.</param>
/// <param name="Routed">The subnets of all routed networks. Traffic to them keeps its source address.</param>
/// <param name="Forwards">The published ports. The first match applies.</param>
public sealed record NatRules(ValueList<Prefix> Sources, ValueList<Prefix> Routed, ValueList<PortForward> Forwards)
{
    /// <summary>The name of the table, in the <c>inet</c> family.</summary>
    public const string Table = "ipvland";

    /// <summary>The mark bit with which other rules exempt a new connection from masquerading.</summary>
    public const uint ExemptMark = 0x200000;

    /// <summary>Represents a table that this process did not write, or that another program has changed.</summary>
    public static NatRules Unknown { get; } = new([], [], []);

    /// <summary>
    /// The UDP port of the cluster's tunnels, or null on a standalone host. Masqueraded packets must not reach it,
    /// because tunnels trust the host's address. It is closed for every destination: a tunnel listens on all addresses
    /// of its host, which other hosts do not know, and a host can join while this daemon is stopped.
    /// </summary>
    public ushort? TunnelPort { get; init; }

    /// <summary>The connections that the isolation admits, including those within each network.</summary>
    public ValueList<NatOpening> Openings { get; init; }

    /// <summary>The addresses of the other hosts, which reach every container.</summary>
    public ValueList<Ip> Hosts { get; init; }

    /// <summary>The addresses of containers that have several gateways, and so may reply through another one.</summary>
    public ValueList<Ip> Multihomed { get; init; }

    /// <summary>The subnets of internal NAT networks.</summary>
    public ValueList<Prefix> Internal { get; init; }

    /// <summary>The routed subnets whose isolation is left to network policy.</summary>
    public ValueList<Prefix> Closed { get; init; }

    /// <summary>The subnets whose containers reach each other only through the host.</summary>
    public ValueList<Prefix> Private { get; init; }

    /// <summary>The links on which the other hosts' packets arrive.</summary>
    public ValueList<LinkName> Parents { get; init; }

    /// <summary>The reserved IPv6 gateways. They are deprecated addresses, which masquerading would avoid.</summary>
    public ValueList<(Prefix Subnet, Ip Address)> Gateways { get; init; }

    /// <summary>The addresses that <see cref="HostIpv4Option"/> selects for outgoing connections.</summary>
    public ValueList<(Prefix Subnet, Ip Address)> Outgoing { get; init; }

    /// <summary>The ports that the daemon relays, because the kernel cannot translate their IPv6 clients.</summary>
    public ValueList<PortForward> Relays { get; init; }

    /// <summary>The ports that the daemon binds, with the ranges last. See <see cref="ReservedPorts"/>.</summary>
    public ValueList<PublishedPort> Reserved { get; init; }

    /// <summary>The service addresses on the host's links. Only published ports are open there.</summary>
    public ValueList<Ip> ServiceAddresses { get; init; }

    /// <summary>Returns the openings for clients outside the cluster, which may route through any host.</summary>
    public IEnumerable<NatOpening> GetClients() =>
        Openings.Where(o => o.Source != o.Destination && !Routed.Any(s => s.Contains(o.Source)));

    /// <summary>Returns the subnets for which this host may forward between two links other than gateways.</summary>
    public IEnumerable<Prefix> GetTransitSubnets() =>
        GetClients().Select(o => o.Destination).Union(Closed.Intersect(Sources));

    /// <summary>
    /// Returns whether the isolation no longer admits a connection. The table checks only the first packet, so such a
    /// connection lasts until its entry is deleted.
    /// </summary>
    /// <param name="previous">
    /// The rules before, or null after a start. Only containers lose connections then, because any other client may be
    /// a host that is not known yet.
    /// </param>
    public bool Revokes(NatRules? previous, TrackedConnection connection, Func<Ip, bool> isLocal)
    {
        var (_, source, destination, _) = connection;
        return connection.ReplySource == destination
            && !isLocal(source)
            && !isLocal(destination)
            && Blocks(source, destination)
            && (previous is null ? Contains(Routed, source) : !previous.Blocks(source, destination));
    }

    /// <summary>
    /// Returns whether a connection is untranslated although these rules apply to it. The kernel evaluates NAT rules
    /// only for the first packet, so a flow that began without them stays broken for as long as it keeps sending.
    /// </summary>
    /// <param name="isLocal">Tests whether an address belongs to this host.</param>
    public bool IsBypassedBy(TrackedConnection connection, Func<Ip, bool> isLocal)
    {
        var (protocol, source, destination, _) = connection;
        if (connection.ReplySource != destination || connection.ReplyDestination != source)
            return false;
        // An outgoing connection that has received a reply is exempt from masquerading.
        if (!isLocal(destination))
            return !connection.HasReply && Contains(Sources, source) && !Contains(Routed, destination);
        // A TCP client opens a new connection, and an established one belongs to a process on the host.
        return protocol == PortProtocol.Udp && GetTargets(connection).Any();
    }

    /// <summary>
    /// Returns whether a connection to a published port leads to another container, as an outdated table from a saved
    /// firewall can cause.
    /// </summary>
    public bool IsMisdirected(TrackedConnection connection, Func<Ip, bool> isLocal) =>
        isLocal(connection.Destination)
        && connection.ReplySource != connection.Destination
        && Contains(Sources, connection.ReplySource)
        && GetTargets(connection).ToList() is { Count: > 0 } targets
        && !targets.Contains(connection.ReplySource);

    private static bool Contains(ValueList<Prefix> subnets, Ip address) => subnets.Any(s => s.Contains(address));

    private bool Blocks(Ip source, Ip destination) =>
        (
            Contains(Sources, destination)
                ? !Hosts.Contains(source)
                : Contains(Sources, source) && Contains(Routed, destination) && !Contains(Closed, source)
        )
        && !Contains(Closed, destination)
        && !Openings.Any(o => o.Destination.Contains(destination) && o.Source.Contains(source));

    private IEnumerable<Ip> GetTargets(TrackedConnection to) =>
        from forward in Forwards
        where forward.Port.Protocol == to.Protocol && forward.Port.Contains(to.Port)
        where forward.Target.Family == to.Destination.Family && forward.Port.Covers(to.Destination)
        select forward.Target;
}

/// <summary>Admits connections from one prefix to another, which lies within a routed subnet.</summary>
public readonly record struct NatOpening(Prefix Source, Prefix Destination);

/// <summary>A published port in one address family.</summary>
/// <param name="Target">The endpoint's address.</param>
public readonly record struct PortForward(PublishedPort Port, Ip Target);

/// <summary>A conntrack entry. The positional values are those of the connection's first packet.</summary>
/// <param name="Protocol">Any IP protocol number.</param>
/// <param name="Port">The destination port, or 0 if the protocol has no ports.</param>
public readonly record struct TrackedConnection(PortProtocol Protocol, Ip Source, Ip Destination, ushort Port)
{
    /// <summary>The source of replies, which differs from the destination after destination NAT.</summary>
    public Ip ReplySource { get; init; }

    /// <summary>The destination of replies, which differs from the source after source NAT.</summary>
    public Ip ReplyDestination { get; init; }

    public bool HasReply { get; init; }

    /// <summary>Returns whether the address is one of the two real ends of the connection.</summary>
    public bool EndsAt(Ip address) => Source == address || ReplySource == address;
}

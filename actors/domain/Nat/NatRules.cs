namespace IpvlanActors.Domain.Nat;

/// <summary>The contents of ipvland's nftables table.</summary>
/// <param name="Sources">The subnets whose outbound traffic is masqueraded.</param>
/// <param name="Routed">The subnets of all L3 and L3S networks. Traffic to them keeps its source address.</param>
/// <param name="Forwards">The published ports. The first match applies.</param>
public sealed record NatRules(ValueList<Prefix> Sources, ValueList<Prefix> Routed, ValueList<PortForward> Forwards)
{
    /// <summary>The name of the table, in the <c>inet</c> family.</summary>
    public const string Table = "ipvland";

    /// <summary>Represents a table that this process did not write, or that another program has changed.</summary>
    public static NatRules Unknown { get; } = new([], [], []);

    /// <summary>
    /// The UDP port of the cluster's tunnels, or null on a standalone host. Masqueraded packets must not reach it,
    /// because tunnels trust the host's address. It is closed for every destination: a tunnel listens on all addresses
    /// of its host, which other hosts do not know, and a host can join while this daemon is stopped.
    /// </summary>
    public ushort? TunnelPort { get; init; }

    /// <summary>
    /// The parent of each IPv6 subnet that uses NAT. The table keeps their traffic to <see cref="Routed"/> on that
    /// link, because the policy rules that confine other IPv6 subnets would also confine translated traffic.
    /// </summary>
    public ValueList<(Prefix Subnet, LinkName Parent)> Confined { get; init; }

    /// <summary>The parents on which traffic between containers passes the host.</summary>
    public ValueList<Hairpin> Hairpins { get; init; }

    /// <summary>The subnets with <c>nat=full</c> or <c>only</c>, whose traffic the host must forward.</summary>
    public ValueList<(Prefix Subnet, LinkName Parent)> Forwarded { get; init; }

    /// <summary>The gateways at which containers reach the host, and the addresses that they stand for.</summary>
    public ValueList<(Prefix Subnet, Ip Gateway, Ip Host)> Gateways { get; init; }

    /// <summary>The ports that the daemon relays, because the kernel cannot translate their IPv6 clients.</summary>
    public ValueList<PortForward> Relays { get; init; }

    /// <summary>The service addresses on the host's links. Only published ports are open there.</summary>
    public ValueList<Ip> ServiceAddresses { get; init; }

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
        if (!isLocal(destination))
            return Sources.Any(s => s.Contains(source)) && !Routed.Any(s => s.Contains(destination));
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
        && Sources.Any(s => s.Contains(connection.ReplySource))
        && GetTargets(connection).ToList() is { Count: > 0 } targets
        && !targets.Contains(connection.ReplySource);

    private IEnumerable<Ip> GetTargets(TrackedConnection to) =>
        from forward in Forwards
        where forward.Port.Protocol == to.Protocol && forward.Port.Contains(to.Port)
        where forward.Target.Family == to.Destination.Family && forward.Port.Covers(to.Destination)
        select forward.Target;
}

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

    /// <summary>Returns whether the address is one of the two real ends of the connection.</summary>
    public bool EndsAt(Ip address) => Source == address || ReplySource == address;
}

namespace IpvlanActors.Domain.Kernel;

/// <summary>
/// A routing policy rule for the packets of containers. It matches the output link, because ipvlan in L3 and L3S mode
/// names the parent in its lookup, unless it <see cref="IsForwarded"/>. <see cref="ToString"/> uses iproute2 syntax.
/// </summary>
/// <param name="Source">The source addresses to match. Its family is the rule's family.</param>
/// <param name="Table">The table to consult, or 0 to reject the packet as unreachable.</param>
public sealed record PolicyRule(uint Priority, Prefix Source, LinkName Link, uint Table)
{
    /// <summary>The mark bit by which the NAT table exempts translated packets from the rules.</summary>
    public const uint TranslatedMark = 0x100000;

    /// <summary>The priority just before the main table, so that an administrator's rules take precedence.</summary>
    private const uint LookupPriority = 32765;

    /// <summary>A priority that precedes the catch-all rules of VPN software.</summary>
    private const uint RejectPriority = 213;

    /// <summary>Whether it matches packets that arrive on the link without <see cref="TranslatedMark"/>.</summary>
    public bool IsForwarded { get; init; }

    public static PolicyRule Lookup(Prefix source, LinkName link, uint table) =>
        new(LookupPriority, source, link, table);

    public static PolicyRule Reject(Prefix source, LinkName link) => new(RejectPriority, source, link, 0);

    public static Prefix AnySource(IpFamily family) => Prefix.Create(Ip.FromBits(0, 0, family), 0);

    public override string ToString() =>
        $"pref {Priority} from {Source} {(IsForwarded ? $"fwmark 0/0x{TranslatedMark:x} iif" : "oif")} {Link} "
        + $"{(Table == 0 ? "unreachable" : $"lookup {Table}")} proto {Ownership.RouteProtocol}";
}

/// <summary>Adds an ipvland policy rule on the host.</summary>
public sealed record AddRule(PolicyRule Rule) : KernelOp;

/// <summary>Deletes an ipvland policy rule. Matches on the protocol, so it cannot delete a third-party rule.</summary>
public sealed record DeleteRule(PolicyRule Rule) : KernelOp;

namespace IpvlanActors.Domain.Nat;

/// <summary>NAT's part of <see cref="IKernel"/>.</summary>
public interface INatKernel
{
    /// <summary>Reads the table, which <see cref="IKernel.Observe"/> omits because that would load nftables.</summary>
    /// <returns>
    /// The rules that this instance last applied, <see cref="NatRules.Unknown"/> with the installed hosts if the
    /// table has other contents or only its forwarding remains, or null if neither exists or nftables is unavailable.
    /// </returns>
    NatRules? ReadNat();

    /// <summary>Returns a port whose host side is bound by a socket on the host, or null if there is none.</summary>
    PublishedPort? FindBoundPort(PortList ports);
}

/// <summary>
/// Replaces ipvland's nftables table in one transaction, or deletes it if null. Also deletes the conntrack entries that
/// would bypass the new rules.
/// </summary>
public sealed record SetNat(NatRules? Rules) : KernelOp
{
    public override bool IsNeededBy(NetworkSpec? spec, LinkName? parent) => spec is { HasNat: true };

    public override string ToString() => $"nft {(Rules is null ? "delete" : "add")} table inet {NatRules.Table}";
}

/// <summary>Deletes the conntrack entries of connections to or from an endpoint's addresses.</summary>
public sealed record DeleteConnections(ImmutableArray<Ip> Addresses) : KernelOp
{
    public override string ToString() => $"conntrack -D ({string.Join(", ", Addresses)})";
}

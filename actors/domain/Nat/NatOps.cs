using System.Globalization;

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

/// <summary>
/// Creates the host's NAT link on a parent if it is missing, and brings it up. The host cannot send to its containers
/// through the parent, so it routes to them through this ipvlan link. The link has no address: replies go to one of the
/// host's other addresses, and therefore pass the host's netfilter hooks, which undo the translation.
/// </summary>
public sealed record CreateNatLink(LinkName Parent) : KernelOp
{
    public const string Alias = "ipvland:nat";

    public const string NamePrefix = "ipvnat-";

    public LinkName Name => GetName(Parent);

    /// <summary>Whether the parent has a <see cref="Hairpin"/>, which determines its mode and flag.</summary>
    public bool HasHairpin { get; init; }

    public LinkType.Ipvlan Type =>
        HasHairpin ? new(IpvlanMode.L3, IpvlanFlag.Vepa) : new(IpvlanMode.L3S, IpvlanFlag.Bridge);

    /// <summary>Derives the name from the FNV-1a hash of the parent's name, which may itself have 15 bytes.</summary>
    public static LinkName GetName(LinkName parent)
    {
        var hash = parent.Value.Aggregate(2166136261u, (sum, c) => (sum ^ c) * 16777619u);
        return LinkName.Parse(NamePrefix + hash.ToString("x8", CultureInfo.InvariantCulture));
    }

    public override bool IsNeededBy(NetworkSpec? spec, LinkName? parent) => spec is { HasNat: true };

    public override bool Creates(LinkName link) => link == Name;

    public override string ToString() => $"ip link add link {Parent} name {Name} {Type}";
}

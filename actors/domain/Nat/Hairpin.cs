namespace IpvlanActors.Domain.Nat;

/// <summary>
/// The tc filters that give the NAT networks on a parent in L3 mode what L3S mode would provide, without its bypass of
/// the containers' own netfilter hooks. See actors/design/reconciling.md#nat-in-l3-mode.
/// </summary>
/// <param name="Subnets">The networks' subnets in ascending order, or empty if the parent has no such filters.</param>
public sealed record Hairpin(LinkName Parent, ImmutableArray<Prefix> Subnets)
{
    /// <summary>
    /// A parent that is a bridge has a VLAN link, through which the packets that <c>br_netfilter</c> has already
    /// translated pass ipvlan and enter the host.
    /// </summary>
    public const string BypassAlias = "ipvland:nat-bypass";

    public const string BypassPrefix = "ipvfwd-";

    /// <summary>The subnets with <c>nat=only</c>, in ascending order.</summary>
    public ImmutableArray<Prefix> Protected { get; init; } = [];

    /// <summary>The senders whose untranslated packets may reach <see cref="Protected"/>.</summary>
    public ImmutableHashSet<Admission> Admitted { get; init; } = [];

    /// <summary>Whether an observed filter is missing, surplus or outdated.</summary>
    public bool NeedsRepair { get; init; }

    public LinkName NatLink => CreateNatLink.GetName(Parent);

    public static LinkName GetBypass(LinkName parent) =>
        LinkName.Parse(BypassPrefix + CreateNatLink.GetName(parent).Value[CreateNatLink.NamePrefix.Length..]);

    public bool Equals(Hairpin? other) =>
        other is not null
        && (Parent, NeedsRepair) == (other.Parent, other.NeedsRepair)
        && Subnets.SequenceEqual(other.Subnets)
        && Protected.SequenceEqual(other.Protected)
        && Admitted.SetEquals(other.Admitted);

    public override int GetHashCode() => HashCode.Combine(Parent, Subnets.Length);
}

/// <param name="Subnet">The one subnet that the source may reach, or null for all.</param>
public readonly record struct Admission(Prefix Source, Prefix? Subnet = null);

/// <summary>Installs a parent's hairpin from any partial state, or removes it if it has no subnets.</summary>
public sealed record SetHairpin(Hairpin Hairpin) : KernelOp
{
    public override bool IsNeededBy(NetworkSpec? spec, LinkName? parent) => parent == Hairpin.Parent;

    public override string ToString() =>
        $"tc filter {(Hairpin.Subnets.IsEmpty ? "del" : "add")} dev {Hairpin.Parent} ingress (pref 209 to 212)";
}

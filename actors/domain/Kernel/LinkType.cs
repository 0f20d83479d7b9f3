namespace IpvlanActors.Domain.Kernel;

/// <summary>The kernel driver and mode of a container's link: <see cref="Ipvlan"/> or <see cref="Macvlan"/>.</summary>
/// <remarks>
/// This type describes the kernel only. Rules that follow from the option <c>link=macvlan</c>, such as those for
/// choosing MAC addresses, read <see cref="NetworkSpec.HasOwnMacs"/>.
/// </remarks>
public abstract record LinkType
{
    private LinkType() { }

    /// <summary>The type that a network has if no option selects another.</summary>
    public static LinkType Default { get; } = new Ipvlan(IpvlanMode.L2, IpvlanFlag.Bridge);

    /// <summary>The kernel's name for the driver (IFLA_INFO_KIND).</summary>
    public abstract string Kind { get; }

    /// <summary>The name of the driver that cannot share a parent with this one, with its article.</summary>
    public abstract string Rival { get; }

    /// <summary>Whether the link uses its parent's MAC address, so that IP addresses alone tell links apart.</summary>
    public abstract bool SharesParentMac { get; }

    /// <summary>Whether the kernel drops traffic between the links of one parent.</summary>
    public abstract bool IsPrivate { get; }

    /// <summary>Whether traffic between the links of one parent leaves through that parent.</summary>
    public abstract bool IsVepa { get; }

    /// <summary>
    /// The mode and flag that all links of a parent must agree on, or null if each link has its own mode. Two types can
    /// share a parent only if this value is equal.
    /// </summary>
    public Ipvlan? SharedMode => this as Ipvlan;

    /// <summary>
    /// Whether neighbours resolve the link with ARP and NDP. Otherwise the parent's namespace routes its packets.
    /// </summary>
    public bool HasNeighbours => this is Ipvlan { Mode: IpvlanMode.L2 } or Macvlan { StandsInForL3: false };

    /// <summary>Whether incoming packets pass the host's netfilter hooks instead of the container's.</summary>
    public bool UsesHostHooks => SharedMode is { Mode: IpvlanMode.L3S };

    /// <summary>Returns whether a link takes the receive handler of its parent, which this type needs.</summary>
    public bool IsExcludedBy(ObservedLink link) => link.Kind is "macsec" or "virt_wifi" || IsRival(link);

    /// <summary>Returns the arguments of <c>ip link add</c> that follow the link's name.</summary>
    /// <param name="mac">The link's own MAC address, or null.</param>
    public abstract string Format(string? mac);

    public sealed override string ToString() => Format(mac: null);

    private protected abstract bool IsRival(ObservedLink link);

    public sealed record Ipvlan(IpvlanMode Mode, IpvlanFlag Flag) : LinkType
    {
        public override string Kind => "ipvlan";

        public override string Rival => "a macvlan";

        public override bool SharesParentMac => true;

        public override bool IsPrivate => Flag == IpvlanFlag.Private;

        public override bool IsVepa => Flag == IpvlanFlag.Vepa;

        public override string Format(string? mac) => $"type ipvlan mode {Mode} {Flag}".ToLowerInvariant();

        private protected override bool IsRival(ObservedLink link) => link.IsMacvlan;
    }

    public sealed record Macvlan(MacvlanMode Mode) : LinkType
    {
        /// <summary>
        /// Whether the link replaces an L3 ipvlan link in a benchmark. It then sends no announcement, which the kernel
        /// would copy to every link of the parent.
        /// </summary>
        public bool StandsInForL3 { get; init; }

        public override string Kind => "macvlan";

        public override string Rival => "an ipvlan";

        public override bool SharesParentMac => false;

        public override bool IsPrivate => Mode == MacvlanMode.Private;

        public override bool IsVepa => Mode == MacvlanMode.Vepa;

        public override string Format(string? mac) =>
            $"{(mac is null ? "" : $"address {mac} ")}type macvlan mode {Mode}".ToLowerInvariant();

        private protected override bool IsRival(ObservedLink link) => link.IsIpvlan;
    }
}

/// <summary>
/// Controls a macvlan link's traffic with the others on its parent. The journal and the cluster carry it as the
/// <see cref="IpvlanFlag"/> with the same meaning.
/// </summary>
public enum MacvlanMode : byte
{
    Bridge = IpvlanFlag.Bridge,
    Private = IpvlanFlag.Private,
    Vepa = IpvlanFlag.Vepa,
}

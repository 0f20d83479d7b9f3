namespace IpvlanActors.Domain.Networks;

/// <summary>The ipvlan operating mode, shared by all slaves of a parent link.</summary>
public enum IpvlanMode : byte
{
    /// <summary>Slaves switch among themselves and with the wire; broadcast and multicast pass.</summary>
    L2 = 1,

    /// <summary>Slaves are routed through the host's table; broadcast and multicast are dropped.</summary>
    L3 = 2,

    /// <summary>As L3, but through the host's netfilter hooks as well (conntrack works).</summary>
    L3S = 3,
}

/// <summary>Controls traffic between slaves of one parent. Like the mode, it is shared by all of them.</summary>
public enum IpvlanFlag : byte
{
    Bridge = 1,

    /// <summary>Slaves cannot communicate with each other.</summary>
    Private = 2,

    /// <summary>Everything goes to the external switch first.</summary>
    Vepa = 3,
}

/// <summary>Specifies how to handle traffic to hosts on other segments.</summary>
public enum BetweenRacks : byte
{
    /// <summary>Drop packets and report the destination as unreachable.</summary>
    Off,

    /// <summary>Send packets through a tunnel managed by ipvland.</summary>
    Tunnel,

    /// <summary>Send packets to the router, which must know the routes.</summary>
    Routed,
}

/// <summary>Determines the address families in which the LAN assigns addresses, so that no subnet is needed.</summary>
public static class LanAddressing
{
    public static bool IsUsed(ImmutableSortedDictionary<string, string> options, IpFamily family) =>
        family == IpFamily.V4
            ? options.GetValueOrDefault("addresses") == "dhcp"
            : options.GetValueOrDefault("addresses6") == "slaac";

    /// <summary>Returns whether the LAN assigns the addresses of any family.</summary>
    public static bool IsUsed(ImmutableSortedDictionary<string, string> options) =>
        IsUsed(options, IpFamily.V4) || IsUsed(options, IpFamily.V6);
}

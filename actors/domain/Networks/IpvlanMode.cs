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

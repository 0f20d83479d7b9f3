namespace IpvlanActors.Domain.Networks;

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

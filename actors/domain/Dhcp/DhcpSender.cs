namespace IpvlanActors.Domain.Dhcp;

/// <summary>How a message identifies its sender. Only <see cref="HostLeaseGuard"/> uses the other forms.</summary>
public enum DhcpSender
{
    /// <summary>The parent's hardware address and the endpoint's client identifier.</summary>
    Endpoint = 0,

    /// <summary>
    /// Like <see cref="Endpoint"/>, but with the hardware type IEEE 802 instead of Ethernet. Servers see another
    /// hardware address, while a switch that compares it with the frame's source sees the same.
    /// </summary>
    OtherHardwareType = 1,

    /// <summary>The parent's hardware address alone, as a host's client without an identifier sends it.</summary>
    Anonymous = 2,

    /// <summary>The client identifier, and a locally administered hardware address that is derived from it.</summary>
    OtherHardwareAddress = 3,
}

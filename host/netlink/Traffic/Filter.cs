using System.Buffers.Binary;
using static IpvlanActors.Netlink.Uapi.TrafficControl;

namespace IpvlanActors.Netlink.Traffic;

/// <summary>The location that identifies a tc filter.</summary>
/// <param name="Parent"><see cref="Ingress"/> or <see cref="Egress"/>.</param>
/// <param name="Protocol">An ETH_P_* value, shared by all filters of the same priority.</param>
/// <param name="Handle">The handle, or 0 for all filters of this priority.</param>
internal readonly record struct Filter(int Link, uint Parent, uint Chain, ushort Priority, ushort Protocol, uint Handle)
{
    /// <summary>The tc parent handle for incoming traffic, on both <c>ingress</c> and <c>clsact</c>.</summary>
    public const uint Ingress = (TC_H_INGRESS & TC_H_MAJ_MASK) | TC_H_MIN_INGRESS;

    /// <summary>The tc parent handle for outgoing traffic, on <c>clsact</c> only.</summary>
    public const uint Egress = (TC_H_INGRESS & TC_H_MAJ_MASK) | TC_H_MIN_EGRESS;

    public tcmsg Header =>
        new()
        {
            tcm_ifindex = Link,
            tcm_handle = Handle,
            tcm_parent = Parent,
            tcm_info = ((uint)Priority << 16) | BinaryPrimitives.ReverseEndianness(Protocol),
        };

    public static Filter FromHeader(in tcmsg header, uint chain) =>
        new(
            header.tcm_ifindex,
            header.tcm_parent,
            chain,
            (ushort)(header.tcm_info >> 16),
            BinaryPrimitives.ReverseEndianness((ushort)header.tcm_info),
            header.tcm_handle
        );
}

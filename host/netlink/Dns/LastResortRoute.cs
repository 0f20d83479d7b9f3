using static IpvlanActors.Netlink.Uapi.FibRules;

namespace IpvlanActors.Netlink.Dns;

/// <summary>
/// Routes a container's DNS queries to its loopback interface if it has no other route to their server. Otherwise
/// connect(2) would fail before <see cref="DnsCapture"/> sees a packet. Marked sockets, such as the relay's, skip it.
/// </summary>
public sealed class LastResortRoute : IDisposable
{
    /// <summary>Follows the kernel's rules for the main and default tables.</summary>
    private const uint Priority = 32768;

    private const uint Table = Ownership.FragmentTable - 1;
    private const uint LoopbackIndex = 1;

    private readonly NetlinkSocket _socket;

    private LastResortRoute(NetlinkSocket socket) => _socket = socket;

    /// <summary>Adds the routes and rules, or adopts those of an earlier process. IPv6 may be disabled.</summary>
    /// <exception cref="IOException">The kernel refused the IPv4 route or rule.</exception>
    public static LastResortRoute Add(ContainerSockets container)
    {
        var route = new LastResortRoute(container.OpenNetlink(Nl.NETLINK_ROUTE));
        route.Apply(IpFamily.V6, isAdding: true);
        if (
            Array.Find(route.Apply(IpFamily.V4, isAdding: true), f => f is { Errno: not Errno.EEXIST }) is not { } error
        )
        {
            return route;
        }
        route.Dispose();
        throw new NetlinkException(error.ToFault($"ip rule add dport {DnsCapture.Port} table {Table}"));
    }

    public void Dispose()
    {
        Apply(IpFamily.V4, isAdding: false);
        Apply(IpFamily.V6, isAdding: false);
        _socket.Dispose();
    }

    private static void WriteRoute(ref NetlinkWriter writer, IpFamily family)
    {
        writer.Header(
            new rtmsg
            {
                rtm_family = (byte)family,
                rtm_protocol = Ownership.RouteProtocol,
                rtm_scope = Rtnetlink.RT_SCOPE_HOST,
                rtm_type = Rtnetlink.RTN_LOCAL,
            }
        );
        writer.U32(Rtnetlink.RTA_TABLE, Table);
        writer.U32(Rtnetlink.RTA_OIF, LoopbackIndex);
        // By default, the source would be the server's address, to which a response has no route.
        if (family == IpFamily.V4)
            writer.Bytes(Rtnetlink.RTA_PREFSRC, [127, 0, 0, 1]);
        writer.End();
    }

    private static void WriteRule(ref NetlinkWriter writer, IpFamily family)
    {
        writer.Header(new rtmsg { rtm_family = (byte)family, rtm_type = FR_ACT_TO_TBL });
        writer.U32(FRA_PRIORITY, Priority);
        writer.U32(FRA_TABLE, Table);
        writer.U32(FRA_FWMARK, 0);
        writer.U32(FRA_FWMASK, uint.MaxValue);
        writer.Bytes(
            FRA_DPORT_RANGE,
            [.. BitConverter.GetBytes(DnsCapture.Port), .. BitConverter.GetBytes(DnsCapture.Port)]
        );
        writer.Bytes(FRA_PROTOCOL, [Ownership.RouteProtocol]);
        writer.End();
    }

    private NetlinkFailure?[] Apply(IpFamily family, bool isAdding)
    {
        var flags = (ushort)(isAdding ? Nl.NLM_F_CREATE | Nl.NLM_F_EXCL : 0);
        return _socket.Batch(
            (ref writer, sequence) =>
            {
                writer.Begin(isAdding ? Rtnetlink.RTM_NEWROUTE : Rtnetlink.RTM_DELROUTE, flags, sequence);
                WriteRoute(ref writer, family);
            },
            (ref writer, sequence) =>
            {
                writer.Begin(isAdding ? RTM_NEWRULE : RTM_DELRULE, flags, sequence);
                WriteRule(ref writer, family);
            }
        );
    }
}

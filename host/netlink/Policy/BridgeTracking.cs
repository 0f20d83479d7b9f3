using IpvlanActors.Netlink.Links;
using IpvlanActors.Netlink.Namespaces;
using IpvlanActors.Netlink.Traffic;
using static IpvlanActors.Netlink.Uapi.TrafficControl;

namespace IpvlanActors.Netlink.Policy;

/// <summary>Makes a container track the packets that reach it through a bridge of the host.</summary>
/// <remarks>
/// br_netfilter attaches the host's conntrack entry to such a packet, and the link passes it on unchanged. The
/// container's conntrack skips packets that have an entry, so it would not recognise their replies. No nftables
/// statement removes an entry, but tc's ct action replaces one from another namespace. Every link on a bridge gets that
/// action, because Docker can load br_netfilter at any time.
/// </remarks>
internal static class BridgeTracking
{
    /// <summary>After the ingress limit, so that excess packets are not tracked.</summary>
    private const ushort Priority = PoliceMessages.Preference + 1;

    /// <summary>Adds or removes the link's tc filters. Returns the error if the container needs them.</summary>
    /// <param name="container">A socket in the link's namespace.</param>
    public static KernelFault? Set(NetlinkConnection host, NetlinkSocket container, ObservedLink link, bool isEnabled)
    {
        if (!IsOnBridge(host.Host, link))
            return null;

        // The action drops frames of any other protocol, such as ARP.
        var v4 = new Filter(link.Index, Filter.Ingress, 0, Priority, ETH_P_IP, 0);
        var v6 = v4 with { Priority = Priority + 1, Protocol = ETH_P_IPV6 };
        if (!isEnabled)
        {
            container.Batch([
                (ref writer, sequence) => FilterMessages.Delete(ref writer, sequence, v4),
                (ref writer, sequence) => FilterMessages.Delete(ref writer, sequence, v6),
            ]);
            return null;
        }

        var failures = container.Batch([
            (ref writer, sequence) => FilterMessages.AddQdisc(ref writer, sequence, link.Index, "ingress"),
            (ref writer, sequence) => AddFilter(ref writer, sequence, v4),
            (ref writer, sequence) => AddFilter(ref writer, sequence, v6),
        ]);

        // Current kernels remove the entry from packets for other MAC addresses than the bridge's, such as macvlan's.
        if (Array.Find(failures, f => f is { Errno: not Errno.EEXIST }) is not { } failure || !link.IsIpvlan)
            return null;
        return host.UseSysctls(IsBridgeFiltered)
            ? failure.ToFault($"tc filter add dev {link.Name} ingress matchall action ct") with
            {
                Class = FaultClass.Unsupported,
                SuggestedFix =
                    "Network policy on a bridge with br_netfilter requires the kernel modules sch_ingress, "
                    + "cls_matchall and act_ct. Install them, or use another parent.",
            }
            : null;

        static bool IsBridgeFiltered(Sysctls sysctls) =>
            sysctls.Read("bridge/bridge-nf-call-iptables") == "1"
            || sysctls.Read("bridge/bridge-nf-call-ip6tables") == "1";
    }

    /// <summary>Returns whether the link's parent is a bridge, or a VLAN on one.</summary>
    private static bool IsOnBridge(NetlinkSocket host, ObservedLink link)
    {
        var parent = FindParent(link);
        return (parent is { Kind: "vlan" } ? FindParent(parent) : parent) is { Kind: "bridge" };

        ObservedLink? FindParent(ObservedLink child)
        {
            var failure = host.Query<LinkReply>(
                (ref writer, sequence) => LinkRequests.Get(ref writer, sequence, child.ParentIndex, nsid: null),
                LinkReplies.TryParse,
                out var reply
            );
            return failure is null ? reply?.Link : null;
        }
    }

    private static void AddFilter(ref NetlinkWriter writer, uint sequence, in Filter filter)
    {
        var options = FilterMessages.Begin(ref writer, sequence, filter with { Handle = 1 }, "matchall", Nl.NLM_F_EXCL);
        var actions = writer.Open(TCA_MATCHALL_ACT);
        var action = FilterMessages.BeginAction(ref writer, "ct", TCA_CT_PARMS, new tc_gact { action = TC_ACT_UNSPEC });
        FilterMessages.EndAction(ref writer, action);
        writer.Close(actions);
        FilterMessages.End(ref writer, options);
    }
}

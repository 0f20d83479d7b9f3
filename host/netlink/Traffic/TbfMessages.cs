using System.Runtime.InteropServices;

namespace IpvlanActors.Netlink.Traffic;

/// <summary>A link's queueing discipline (qdisc).</summary>
/// <param name="Egress">The qdisc's rate limit, or null unless ipvland created the qdisc.</param>
internal sealed record QdiscReply(int LinkIndex, uint Parent, RateLimit? Egress)
{
    public uint Drops { get; init; }

    /// <summary>Whether it can hold ingress filters: an <c>ingress</c> or <c>clsact</c> qdisc.</summary>
    public bool IsIngress => Parent == TrafficControl.TC_H_INGRESS;

    /// <summary>Whether this is a <c>clsact</c> qdisc, which holds both ingress and egress filters.</summary>
    public bool IsClsact { get; init; }
}

/// <summary>Limits egress bandwidth with a token bucket (tbf) as the root qdisc. Excess packets are queued.</summary>
internal static class TbfMessages
{
    /// <summary>The handle that identifies our qdisc: <c>d5:</c>, the same as our route protocol number.</summary>
    private const uint Handle = Ownership.RouteProtocol << 16;

    /// <summary>The queue holds 1/20 s of traffic, and at least two maximum-size packets.</summary>
    private const int QueueRateDivisor = 20;
    private const uint MinQueueBytes = 2 * 65_536;

    /// <summary>Replaces the link's root qdisc, or updates its rate if it is already ours.</summary>
    public static void Replace(ref NetlinkWriter writer, uint sequence, int index, RateLimit limit)
    {
        var rate = KernelRate.From(limit);
        writer.Begin(TrafficControl.RTM_NEWQDISC, Nl.NLM_F_CREATE | Nl.NLM_F_REPLACE, sequence);
        writer.Header(
            new tcmsg
            {
                tcm_ifindex = index,
                tcm_handle = Handle,
                tcm_parent = TrafficControl.TC_H_ROOT,
            }
        );
        writer.Text(TrafficControl.TCA_KIND, "tbf");
        var options = writer.Open(TrafficControl.TCA_OPTIONS);
        writer.Struct(
            TrafficControl.TCA_TBF_PARMS,
            new tc_tbf_qopt
            {
                rate = rate.Spec,
                limit = (uint)Math.Clamp(rate.BytesPerSecond / QueueRateDivisor, MinQueueBytes, uint.MaxValue),
                buffer = rate.BurstTicks,
            }
        );
        if (rate.NeedsRate64)
            writer.Struct(TrafficControl.TCA_TBF_RATE64, rate.BytesPerSecond);
        // Without this attribute, the kernel does not accept bursts longer than 4 s.
        writer.U32(TrafficControl.TCA_TBF_BURST, (uint)(limit.Burst / 8));
        writer.Close(options);
        writer.End();
    }

    /// <summary>Requests the qdiscs of all links in the namespace.</summary>
    public static void Dump(ref NetlinkWriter writer, uint sequence)
    {
        writer.Begin(TrafficControl.RTM_GETQDISC, Nl.NLM_F_DUMP, sequence);
        writer.Header(default(tcmsg));
        writer.End();
    }

    public static bool TryParse(NetlinkMessage message, out QdiscReply qdisc)
    {
        qdisc = null!;
        if (message.Type != TrafficControl.RTM_NEWQDISC || !message.TryReadHeader(out tcmsg header, out var attributes))
            return false;
        var (kind, drops) = ("", 0u);
        RateLimit? limit = null;
        while (attributes.Next(out var attribute))
        {
            if (attribute.Type == TrafficControl.TCA_KIND)
                kind = attribute.Text;
            else if (attribute.Type == TrafficControl.TCA_OPTIONS && kind == "tbf") // the kernel sends the kind first
                limit = ReadLimit(attribute.Nested);
            else if (attribute.Type == TrafficControl.TCA_STATS)
                MemoryMarshal.TryRead(attribute.Value[12..], out drops); // struct tc_stats: bytes, packets, drops
        }

        var isOurs = header.tcm_parent == TrafficControl.TC_H_ROOT && header.tcm_handle == Handle;
        qdisc = new(header.tcm_ifindex, header.tcm_parent, isOurs ? limit : null)
        {
            IsClsact = kind == "clsact",
            Drops = drops,
        };
        return true;
    }

    private static RateLimit? ReadLimit(AttributeReader options)
    {
        var (parameters, rate64) = (default(tc_tbf_qopt), 0UL);
        while (options.Next(out var attribute))
        {
            if (attribute.Type == TrafficControl.TCA_TBF_PARMS)
                MemoryMarshal.TryRead(attribute.Value, out parameters);
            else if (attribute.Type == TrafficControl.TCA_TBF_RATE64)
                MemoryMarshal.TryRead(attribute.Value, out rate64);
        }

        return parameters.rate.rate == 0 ? null : KernelRate.From(parameters.rate, rate64, parameters.buffer).ToLimit();
    }
}

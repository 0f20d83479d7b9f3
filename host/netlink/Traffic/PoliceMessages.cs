using System.Runtime.InteropServices;

namespace IpvlanActors.Netlink.Traffic;

/// <summary>
/// Limits ingress bandwidth with a matchall filter and a police action. Excess packets are dropped rather than delayed,
/// because ingress has no queue.
/// </summary>
internal static class PoliceMessages
{
    /// <summary>
    /// The priority that identifies our filter. Other filters run after it unless they specify a lower value.
    /// </summary>
    public const ushort Preference = Ownership.RouteProtocol;

    /// <summary>The rate table is required, but ignored since Linux 3.13 if the link layer is specified.</summary>
    private static readonly byte[] EmptyRateTable = new byte[TrafficControl.TC_RTAB_SIZE];

    public static void Add(ref NetlinkWriter writer, uint sequence, int index, RateLimit limit)
    {
        var rate = KernelRate.From(limit);
        var options = FilterMessages.Begin(ref writer, sequence, GetFilter(index), "matchall", Nl.NLM_F_EXCL);
        var actions = writer.Open(TrafficControl.TCA_MATCHALL_ACT);
        var police = FilterMessages.BeginAction(
            ref writer,
            "police",
            TrafficControl.TCA_POLICE_TBF,
            new tc_police
            {
                action = TrafficControl.TC_ACT_SHOT,
                burst = rate.BurstTicks,
                mtu = int.MaxValue, // otherwise coalesced (GRO) packets are dropped as oversized
                rate = rate.Spec,
            }
        );
        writer.Bytes(TrafficControl.TCA_POLICE_RATE, EmptyRateTable);
        // Packets within the rate limit continue to the next filter.
        writer.U32(TrafficControl.TCA_POLICE_RESULT, unchecked((uint)TrafficControl.TC_ACT_UNSPEC));
        if (rate.NeedsRate64)
            writer.Struct(TrafficControl.TCA_POLICE_RATE64, rate.BytesPerSecond);
        FilterMessages.EndAction(ref writer, police);
        writer.Close(actions);
        FilterMessages.End(ref writer, options);
    }

    /// <summary>Deletes any filter at our priority. A matchall filter cannot be modified in place.</summary>
    public static void Delete(ref NetlinkWriter writer, uint sequence, int index) =>
        FilterMessages.Delete(ref writer, sequence, GetFilter(index));

    /// <summary>Requests a link's ingress filters at the tc priority that ipvland uses.</summary>
    public static void Dump(ref NetlinkWriter writer, uint sequence, int index) =>
        FilterMessages.Dump(ref writer, sequence, GetFilter(index));

    /// <returns>False if the message does not describe a rate limit.</returns>
    public static bool TryParse(NetlinkMessage message, out RateLimit limit)
    {
        limit = default;
        if (
            message.Type != TrafficControl.RTM_NEWTFILTER
            || !message.TryReadHeader(out tcmsg header, out var attributes)
            || header.tcm_info >> 16 != Preference
            || !TryFindNested(attributes, TrafficControl.TCA_OPTIONS, out var options)
            || !TryFindNested(options, TrafficControl.TCA_MATCHALL_ACT, out var actions)
            || !TryFindNested(actions, 1, out var first)
            || !TryFindNested(first, TrafficControl.TCA_ACT_OPTIONS, out var police)
        )
        {
            return false;
        }

        var (parameters, rate64) = (default(tc_police), 0UL);
        while (police.Next(out var attribute))
        {
            if (attribute.Type == TrafficControl.TCA_POLICE_TBF)
                MemoryMarshal.TryRead(attribute.Value, out parameters);
            else if (attribute.Type == TrafficControl.TCA_POLICE_RATE64)
                MemoryMarshal.TryRead(attribute.Value, out rate64);
        }

        if (parameters.rate.rate == 0 || parameters.action != TrafficControl.TC_ACT_SHOT)
            return false;
        limit = KernelRate.From(parameters.rate, rate64, parameters.burst).ToLimit();
        return true;
    }

    private static Filter GetFilter(int index) =>
        new(index, Filter.Ingress, 0, Preference, TrafficControl.ETH_P_ALL, 0);

    private static bool TryFindNested(AttributeReader attributes, ushort type, out AttributeReader nested)
    {
        nested = default;
        while (attributes.Next(out var attribute))
        {
            if (attribute.Type != type)
                continue;
            nested = attribute.Nested;
            return true;
        }

        return false;
    }
}

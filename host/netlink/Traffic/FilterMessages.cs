using static IpvlanActors.Netlink.Uapi.TrafficControl;

namespace IpvlanActors.Netlink.Traffic;

/// <summary>Encodes requests for tc filters and the qdiscs that hold them (ingress and clsact).</summary>
internal static class FilterMessages
{
    /// <summary>Begins a filter request, which replaces any filter with the same handle.</summary>
    /// <returns>The offset to pass to <see cref="End"/>.</returns>
    public static int Begin(ref NetlinkWriter writer, uint sequence, in Filter filter, string kind, ushort flags = 0)
    {
        writer.Begin(RTM_NEWTFILTER, (ushort)(Nl.NLM_F_CREATE | flags), sequence);
        writer.Header(filter.Header);
        writer.Text(TCA_KIND, kind);
        WriteChain(ref writer, filter);
        return writer.Open(TCA_OPTIONS);
    }

    public static void End(ref NetlinkWriter writer, int options)
    {
        writer.Close(options);
        writer.End();
    }

    public static void Delete(ref NetlinkWriter writer, uint sequence, in Filter filter)
    {
        writer.Begin(RTM_DELTFILTER, 0, sequence);
        writer.Header(filter.Header);
        WriteChain(ref writer, filter);
        writer.End();
    }

    /// <summary>Requests a link's ingress or egress filters in all chains, optionally for one priority.</summary>
    public static void Dump(ref NetlinkWriter writer, uint sequence, in Filter filter)
    {
        writer.Begin(RTM_GETTFILTER, Nl.NLM_F_DUMP, sequence);
        writer.Header(filter.Header);
        writer.End();
    }

    /// <param name="kind"><c>ingress</c> or <c>clsact</c>. Fails with EEXIST if the link has either.</param>
    public static void AddQdisc(ref NetlinkWriter writer, uint sequence, int link, string kind)
    {
        writer.Begin(RTM_NEWQDISC, Nl.NLM_F_CREATE | Nl.NLM_F_EXCL, sequence);
        writer.Header(QdiscHeader(link));
        writer.Text(TCA_KIND, kind);
        writer.End();
    }

    public static void DeleteQdisc(ref NetlinkWriter writer, uint sequence, int link)
    {
        writer.Begin(RTM_DELQDISC, 0, sequence);
        writer.Header(QdiscHeader(link));
        writer.End();
    }

    /// <summary>Begins an action and writes its parameters. Further attributes are optional.</summary>
    /// <param name="order">The position in the filter's action list.</param>
    /// <returns>The offsets to pass to <see cref="EndAction"/>.</returns>
    public static (int Action, int Options) BeginAction<T>(
        ref NetlinkWriter writer,
        string kind,
        ushort type,
        in T parameters,
        ushort order = 1
    )
        where T : unmanaged
    {
        var action = writer.Open(order);
        writer.Text(TCA_ACT_KIND, kind);
        var options = writer.Open(TCA_ACT_OPTIONS);
        writer.Struct(type, parameters);
        return (action, options);
    }

    public static void EndAction(ref NetlinkWriter writer, (int Action, int Options) offsets)
    {
        writer.Close(offsets.Options);
        writer.Close(offsets.Action);
    }

    private static void WriteChain(ref NetlinkWriter writer, in Filter filter)
    {
        if (filter.Chain != 0)
            writer.U32(TCA_CHAIN, filter.Chain);
    }

    private static tcmsg QdiscHeader(int link) =>
        new()
        {
            tcm_ifindex = link,
            tcm_handle = TC_H_INGRESS & TC_H_MAJ_MASK,
            tcm_parent = TC_H_INGRESS,
        };
}

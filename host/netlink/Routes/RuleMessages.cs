using static IpvlanActors.Netlink.Uapi.FibRules;

namespace IpvlanActors.Netlink.Routes;

/// <summary>Reads, adds and deletes ipvland's routing policy rules.</summary>
internal static class RuleMessages
{
    public static List<PolicyRule> ReadAll(NetlinkSocket socket)
    {
        try
        {
            return socket.Dump<PolicyRule>("ip rule show", Dump, TryParse);
        }
        catch (NetlinkException e) when (e.Fault.Class == FaultClass.Unsupported)
        {
            return []; // the kernel was built without policy routing
        }
    }

    public static KernelFault? Add(NetlinkSocket socket, AddRule op) =>
        socket
            .Execute((ref writer, sequence) => Write(ref writer, sequence, RTM_NEWRULE, op.Rule))
            ?.ToFault(KernelText.Format(op));

    public static KernelFault? Delete(NetlinkSocket socket, DeleteRule op) =>
        socket
            .Execute((ref writer, sequence) => Write(ref writer, sequence, RTM_DELRULE, op.Rule))
            ?.ToFault(KernelText.Format(op));

    /// <returns>False unless the message describes one of ipvland's rules.</returns>
    public static bool TryParse(NetlinkMessage message, out PolicyRule rule)
    {
        rule = null!;
        if (
            message.Type is not (RTM_NEWRULE or RTM_DELRULE)
            || !message.TryReadHeader(out rtmsg header, out var attributes)
            || header.rtm_family is not (Rtnetlink.AF_INET or Rtnetlink.AF_INET6)
        )
        {
            return false;
        }

        var source = Ip.FromBits(0, 0, (IpFamily)header.rtm_family);
        var (priority, table, name, isForwarded, isOurs) = (0u, 0u, "", false, false);
        while (attributes.Next(out var attribute))
        {
            if (attribute.Type == FRA_SRC)
                source = attribute.Address ?? source;
            else if (attribute.Type == FRA_PRIORITY)
                priority = attribute.U32;
            else if (attribute.Type == FRA_TABLE)
                table = attribute.U32;
            else if (attribute.Type is FRA_IIFNAME or FRA_OIFNAME)
                (name, isForwarded) = (attribute.Text, attribute.Type == FRA_IIFNAME);
            else if (attribute.Type == FRA_PROTOCOL)
                isOurs = attribute.Value is [Ownership.RouteProtocol];
        }

        if (!isOurs || header.rtm_src_len > source.BitWidth || !LinkName.TryParse(name, out var link))
            return false;
        rule = new(priority, Prefix.Create(source, header.rtm_src_len), link, table) { IsForwarded = isForwarded };
        return true;
    }

    private static void Dump(ref NetlinkWriter writer, uint sequence)
    {
        writer.Begin(RTM_GETRULE, Nl.NLM_F_DUMP, sequence);
        writer.Header(default(rtmsg));
        writer.End();
    }

    private static void Write(ref NetlinkWriter writer, uint sequence, ushort type, PolicyRule rule)
    {
        writer.Begin(type, (ushort)(type == RTM_NEWRULE ? Nl.NLM_F_CREATE | Nl.NLM_F_EXCL : 0), sequence);
        writer.Header(
            new rtmsg
            {
                rtm_family = (byte)rule.Source.Family,
                rtm_src_len = (byte)rule.Source.Length,
                rtm_type = rule.Table == 0 ? FR_ACT_UNREACHABLE : FR_ACT_TO_TBL,
            }
        );
        if (!rule.Source.IsDefault)
            writer.Address(FRA_SRC, rule.Source.First);
        writer.U32(FRA_PRIORITY, rule.Priority);
        writer.U32(FRA_TABLE, rule.Table);
        writer.Text(rule.IsForwarded ? FRA_IIFNAME : FRA_OIFNAME, rule.Link.Value);
        if (rule.IsForwarded)
            writer.U32(FRA_FWMASK, PolicyRule.TranslatedMark);
        writer.Bytes(FRA_PROTOCOL, [Ownership.RouteProtocol]);
        writer.End();
    }
}

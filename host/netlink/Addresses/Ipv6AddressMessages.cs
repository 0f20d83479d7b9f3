using IpvlanActors.Domain.Slaac;

namespace IpvlanActors.Netlink.Addresses;

/// <summary>Parses the IPv6 addresses in RTM_NEWADDR and RTM_DELADDR messages, with their states.</summary>
internal static class Ipv6AddressMessages
{
    public static bool TryParse(NetlinkMessage message, out ObservedIpv6 address)
    {
        address = default;
        if (
            message.Type is not (Rtnetlink.RTM_NEWADDR or Rtnetlink.RTM_DELADDR)
            || !message.TryReadHeader(out ifaddrmsg header, out var attributes)
        )
        {
            return false;
        }

        while (attributes.Next(out var attribute))
        {
            // Only an address with a peer has IFA_LOCAL, and autoconfiguration never creates one.
            if (attribute.Type == IfAddr.IFA_LOCAL)
                return false;
            if (attribute.Type == IfAddr.IFA_ADDRESS && attribute.Address is { IsV6: true } ip)
            {
                address = new(new(ip, header.ifa_prefixlen))
                {
                    IsTentative = (header.ifa_flags & IfAddr.IFA_F_TENTATIVE) != 0,
                    IsPermanent = (header.ifa_flags & IfAddr.IFA_F_PERMANENT) != 0,
                    IsDeprecated = (header.ifa_flags & IfAddr.IFA_F_DEPRECATED) != 0,
                    IsTemporary = (header.ifa_flags & IfAddr.IFA_F_SECONDARY) != 0,
                };
            }
        }

        return address != default;
    }
}

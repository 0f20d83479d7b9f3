using IpvlanActors.Domain.Nat;
using IpvlanActors.Netlink.Addresses;
using IpvlanActors.Netlink.Links;
using IpvlanActors.Netlink.Namespaces;

namespace IpvlanActors.Netlink.Nat;

/// <summary>Reads private links, and applies <see cref="SetPrivateLink"/>.</summary>
internal sealed class PrivateLinkOps(NetlinkConnection connection, HostLinks links)
{
    /// <summary>Returns the complete links. A gateway comes up last, after all its settings.</summary>
    public List<PrivateLink> Read(List<ObservedLink> all, List<ObservedAddress> addresses)
    {
        var gateways = all.FindAll(l => l.Up && PrivateLink.IsGateway(l));
        if (gateways.Count == 0)
            return [];
        var byLink = addresses.ToLookup(a => a.LinkIndex, a => a.Address);

        // Turning off ip_forward also turns off the gateways' forwarding.
        return connection.UseSysctls(sysctls =>
            gateways
                .Join(all, g => g.ParentIndex, l => l.Index, (gateway, end) => (gateway, end))
                .Where(p => p.end.Up && p.end.Mtu == p.gateway.Mtu && sysctls.ReadForwarding(p.gateway.Name) != "0")
                .Select(p => new PrivateLink(
                    PrivateLink.GetNetwork(p.gateway)!.Value,
                    p.gateway.Mtu,
                    [.. GetGateways(byLink[p.gateway.Index]).Order()]
                ))
                .ToList()
        );
    }

    public KernelFault? Set(SetPrivateLink op)
    {
        var (link, command) = (op.Link, op.ToString());
        var gateway = KernelTables.FindLink(connection.Host, link.Gateway)?.Link;
        if (gateway is not null && gateway.Alias != link.GatewayAlias)
            return Errno.Fault(Errno.EEXIST, command, "another program or network has a link with this name");
        var (index, end) = (gateway?.Index ?? HostLinks.NewIndex(), gateway?.ParentIndex ?? HostLinks.NewIndex());
        if (
            gateway is null
            && links.Create(index, link.Gateway, link.GatewayAlias, command, Add, bringUp: false) is { } fault
        )
        {
            return fault.Errno == Errno.EOPNOTSUPP ? fault with { SuggestedFix = "Run 'modprobe veth'." } : fault;
        }

        // An MTU below 1280 removes a link's IPv6 settings, so they follow the MTU.
        var failures = connection.Host.Batch(
            (ref writer, sequence) => LinkRequests.Change(ref writer, sequence, index, new(Mtu: link.Mtu)),
            (ref writer, sequence) =>
                LinkRequests.Change(ref writer, sequence, end, new(Alias: PrivateLink.EndAlias, Mtu: link.Mtu))
        );
        connection.UseSysctls(sysctls => Configure(sysctls, link));
        var present = GetGateways(KernelTables.Addresses(connection.Host, index).Select(a => a.Address)).ToList();
        Request[] requests =
        [
            .. present.Except(link.Gateways).Select(DeleteAddress),
            .. link.Gateways.Except(present).Select(AddAddress),
            (ref writer, sequence) => LinkRequests.Change(ref writer, sequence, end, new(Up: true)),
            (ref writer, sequence) => LinkRequests.Change(ref writer, sequence, index, new(Up: true)),
        ];
        return failures.Concat(connection.Host.Batch(requests)).FirstOrDefault(f => f is not null)?.ToFault(command);

        void Add(ref NetlinkWriter writer, uint sequence) => Create(ref writer, sequence, link, index, end);

        Request AddAddress(Ip address) =>
            (ref writer, sequence) => AddressMessages.AddDeprecated(ref writer, sequence, index, address);

        Request DeleteAddress(Ip address) =>
            (ref writer, sequence) =>
                AddressMessages.Delete(ref writer, sequence, index, new(address, address.BitWidth));
    }

    /// <summary>Omits the link-local address that the kernel generates.</summary>
    private static IEnumerable<Ip> GetGateways(IEnumerable<InterfaceAddress> addresses) =>
        addresses.Where(a => a.Prefix.IsSingle).Select(a => a.Address);

    private static void Create(ref NetlinkWriter writer, uint sequence, PrivateLink link, int index, int end)
    {
        LinkRequests.BeginCreate(ref writer, sequence, index, link.Gateway);
        writer.Bytes(IfLink.IFLA_ADDRESS, MacAddresses.ToBytes(PrivateLink.GetGatewayMac(link.Network)));
        var info = writer.Open(IfLink.IFLA_LINKINFO);
        writer.Bytes(IfLink.IFLA_INFO_KIND, "veth"u8);
        var data = writer.Open(IfLink.IFLA_INFO_DATA);
        var peer = writer.Open(IfLink.VETH_INFO_PEER);
        writer.Header(
            new ifinfomsg
            {
                ifi_index = end,
                ifi_flags = IfLink.IFF_NOARP,
                ifi_change = IfLink.IFF_NOARP,
            }
        );
        writer.Text(IfLink.IFLA_IFNAME, link.End.Value);
        writer.Close(peer);
        writer.Close(data);
        writer.Close(info);
        writer.End();
    }

    private bool Configure(Sysctls sysctls, PrivateLink link)
    {
        var (gateway, hasIpv6) = (link.Gateway, link.Gateways.Any(a => a.IsV6));
        sysctls.SetIpv6(link.End, enabled: false);
        sysctls.SetIpv6(gateway, hasIpv6);
        sysctls.DisableAcceptRa(gateway);
        sysctls.SetForwarding(gateway, "1");
        sysctls.Write($"ipv4/conf/{gateway}/send_redirects", "0");
        sysctls.Write($"ipv4/conf/{gateway}/route_localnet", "1");
        sysctls.Write($"ipv4/conf/{gateway}/proxy_arp", "1");
        sysctls.Write($"ipv4/neigh/{gateway}/proxy_delay", "0");
        if (!hasIpv6)
            return true;
        sysctls.Write($"ipv6/conf/{gateway}/accept_dad", "0");
        sysctls.Write($"ipv6/conf/{gateway}/proxy_ndp", "1");
        sysctls.Write($"ipv6/neigh/{gateway}/proxy_delay", "0");
        if (sysctls.Read($"ipv6/conf/{gateway}/forwarding") == "0")
            MakeRouter(sysctls, gateway);
        return true;
    }

    /// <summary>Only a router answers for proxy entries.</summary>
    private void MakeRouter(Sysctls sysctls, LinkName gateway) =>
        HostRouting.KeepAdvertisedRoutes(sysctls, KernelTables.Links(connection.Host).Select(l => l.Link.Name), () =>
            sysctls.Write($"ipv6/conf/{gateway}/forwarding", "1")
        );
}

using IpvlanActors.Domain.HostGuard;
using IpvlanActors.Netlink.Nftables;
using static IpvlanActors.Netlink.Uapi.NfFilters;
using static IpvlanActors.Netlink.Uapi.NfTables;

namespace IpvlanActors.Netlink.HostGuard;

/// <summary>Reads and writes the table of <see cref="SetHostGuard"/>.</summary>
internal sealed class HostGuardOps(NetlinkConnection connection) : IHostGuardKernel
{
    private const string Requirements =
        "L3 networks and tunnels need the modules nf_tables and nft_fib_inet to keep containers from the hosts. "
        + "A macvlan network on a bridge needs nf_tables and nft_ct.";

    private const uint ClientMark = 0x800000;

    public bool IsInstalled(SetHostGuard guard)
    {
        try
        {
            return Use(socket => NftTableWriter.IsInstalled(socket, NFPROTO_INET, SetHostGuard.Table, Build(guard)));
        }
        catch (NetlinkException)
        {
            return guard.IsEmpty; // The write reports the cause.
        }
    }

    public KernelFault? Set(SetHostGuard guard)
    {
        try
        {
            Use(socket => new NftTableWriter().Write(socket, NFPROTO_INET, SetHostGuard.Table, Build(guard)));
            return null;
        }
        catch (NetlinkException e) when (e.Fault.Errno is Errno.ENOENT or Errno.EOPNOTSUPP or Errno.EPROTONOSUPPORT)
        {
            return e.Fault with { Class = FaultClass.Unsupported, SuggestedFix = Requirements };
        }
    }

    /// <summary>The host may have an address in a subnet, and its own packets use the same link.</summary>
    private static NftTable Build(SetHostGuard guard)
    {
        var (table, rule, drops) = (new NftTable(), new RuleBuilder(), new List<NftRule>());
        foreach (var subnets in guard.Subnets.GroupBy(subnet => subnet.Family))
        {
            var (family, set) = (subnets.Key, subnets.Key == IpFamily.V4 ? "subnets4" : "subnets6");
            var ranges = subnets.Select(s => (RuleBuilder.ToBytes(s.First), RuleBuilder.ToBytes(s.Last)));
            table.Sets[set] = NftSet.FromRanges(family, ranges);
            drops.Add(
                rule.Meta(NFT_META_IIF, BitConverter.GetBytes(1))
                    .Family(family)
                    .AddressIn(family, AddressField.Source, set)
                    .IsLocal(AddressField.Source, isNegated: true)
                    .Drop()
            );
        }

        if (drops.Count > 0)
            table.Chains["input"] = new(drops, new(NF_INET_LOCAL_IN, 0));
        if (guard.Tunnel is { } tunnel)
            CloseTunnelPort(table, tunnel);
        if (guard.HasMacvlanOnBridge)
            UntrackNeighbourDiscovery(table);
        return table;
    }

    /// <summary>
    /// Conntrack marks neighbour and multicast listener discovery as untracked. On a promiscuous bridge, br_netfilter
    /// removes that mark from multicast packets, so ufw and firewalld drop them as invalid, and the host becomes
    /// unreachable over IPv6. This chain restores the mark before their chains run.
    /// </summary>
    private static void UntrackNeighbourDiscovery(NftTable table)
    {
        const byte ListenerQuery = 130;
        const byte NeighbourAdvertisement = 136;
        var rule = new RuleBuilder().Family(IpFamily.V6).Icmp6Types(ListenerQuery, NeighbourAdvertisement).Untrack();
        table.Chains["neighbours"] = new([rule], new(NF_INET_LOCAL_IN, -300));
    }

    /// <summary>
    /// Drops the packets for a tunnel port that source NAT gives the tunnel's address. A mark identifies them, because
    /// conntrack would slow down a host without NAT. The other packets lose it again, or a tunnel packet would inherit
    /// it from its payload.
    /// </summary>
    private static void CloseTunnelPort(NftTable table, TunnelEndpoint tunnel)
    {
        var (rule, self) = (new RuleBuilder(), Prefix.Single(tunnel.Address));
        table.Chains["before_nat"] = new(
            [
                rule.Address(self, isSource: true).Return(),
                rule.Service(new(PortRange.Udp, tunnel.Port, tunnel.Port), RuleBuilder.DestinationPort)
                    .AddPacketMark(ClientMark),
            ],
            new(NF_INET_POST_ROUTING, 0)
        );
        table.Chains["after_nat"] = new(
            [rule.HasPacketMark(ClientMark).Goto("client")],
            new(NF_INET_POST_ROUTING, 200)
        );
        table.Chains["client"] = new([rule.Address(self, isSource: true).Drop(), rule.ClearPacketMark()]);
    }

    private T Use<T>(Func<NetlinkSocket, T> work)
    {
        var socket = connection.RunInHost(NetlinkSocket.OpenNetfilter);
        try
        {
            return work(socket);
        }
        finally
        {
            socket.CloseInBackground();
        }
    }
}

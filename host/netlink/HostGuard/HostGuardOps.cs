using IpvlanActors.Domain.HostGuard;
using IpvlanActors.Netlink.Nftables;
using static IpvlanActors.Netlink.Uapi.NfFilters;
using static IpvlanActors.Netlink.Uapi.NfTables;

namespace IpvlanActors.Netlink.HostGuard;

/// <summary>Reads and writes the table of <see cref="SetHostGuard"/>.</summary>
internal sealed class HostGuardOps(NetlinkConnection connection) : IHostGuardKernel
{
    private const string Requirements =
        "L3 containers can send datagrams to this host until it has the modules nf_tables and nft_fib_inet.";

    public bool IsInstalled(SetHostGuard guard)
    {
        try
        {
            return Use(socket => NftTableWriter.IsInstalled(socket, NFPROTO_INET, SetHostGuard.Table, Build(guard)));
        }
        catch (NetlinkException)
        {
            return guard.Subnets.IsEmpty; // The write reports the cause.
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
        return table;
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

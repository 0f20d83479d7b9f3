using System.Collections.Immutable;
using IpvlanActors.Domain.ServiceAddresses;
using IpvlanActors.Netlink.Addresses;
using IpvlanActors.Netlink.Namespaces;
using IpvlanActors.Netlink.Nftables;
using static IpvlanActors.Netlink.Uapi.NfTables;

namespace IpvlanActors.Netlink.ServiceAddresses;

/// <summary>Reads and changes the addresses and redirects of service addresses.</summary>
internal sealed class ServiceOps(NetlinkConnection connection) : IServiceKernel
{
    private const string Chain = "prerouting";

    /// <summary>NF_IP_PRI_NAT_DST.</summary>
    private const int Priority = -100;

    private const uint V4DestinationOffset = 16;
    private const uint V6DestinationOffset = 24;

    /// <summary>Finds a binding's link in its namespace, or returns null.</summary>
    public static ObservedLink? FindLink(NetlinkSocket socket, ServiceBinding binding) =>
        binding.Sandbox is null
            ? KernelTables.FindLink(socket, LinkName.Parse(binding.Link))?.Link
            : KernelTables.Links(socket).Find(l => l.Link.Alias == binding.Link)?.Link;

    public ObservedServices ObserveServices(Sandbox? sandbox)
    {
        if (sandbox is null)
            return new(new([], ParseRedirects(connection.RunInHost(HostTables.ListAll), null)), []);
        try
        {
            using var netns = NetworkNamespace.Find(sandbox, "ip addr show");
            using var socket = connection.OpenIn(netns);
            var links = KernelTables
                .Links(socket)
                .ConvertAll(l => l.Link)
                .FindAll(l => Ownership.IsSlaveAlias(l.Alias, out _, out _));
            var bindings =
                from address in KernelTables.Addresses(socket)
                where address.IsService
                join link in links on address.LinkIndex equals link.Index
                select new ServiceBinding(address.Address.Address, sandbox, link.Alias);
            return new(
                new([.. bindings], ParseRedirects(connection.RunIn(netns, HostTables.ListAll), sandbox)),
                [.. links.Where(l => l.Up).Select(l => l.Alias)]
            );
        }
        catch (NetlinkException e) when (e.Fault.Class == FaultClass.NotFound)
        {
            return new(ServiceObjects.None, []);
        }
    }

    public KernelFault? Set(SetServiceBinding op)
    {
        var (binding, address) = (op.Binding, op.Binding.Address);
        using var netns = binding.Sandbox is { } sandbox ? NetworkNamespace.Find(sandbox, op.ToString()) : null;
        using var opened = netns is null ? null : connection.OpenIn(netns);
        var socket = opened ?? connection.Host;
        if (FindLink(socket, binding)?.Index is not { } index)
            return Errno.Fault(Errno.ENODEV, op.ToString(), $"link {binding.Link} not found");

        var failure = socket.Execute(
            (ref writer, sequence) =>
            {
                if (op.IsPresent)
                    AddressMessages.AddService(ref writer, sequence, index, address);
                else
                    AddressMessages.Delete(ref writer, sequence, index, new(address, address.BitWidth));
            }
        );
        if (failure is null && netns is null)
            DeleteFlows(address);
        return failure?.ToFault(op.ToString());
    }

    public KernelFault? Set(SetServiceRedirect op)
    {
        using var netns = op.Redirect.Sandbox is { } sandbox ? NetworkNamespace.Find(sandbox, op.ToString()) : null;
        var socket = netns is null ? connection.RunInHost(OpenNetfilter) : connection.RunIn(netns, OpenNetfilter);
        try
        {
            var failure = socket.Execute((ref writer, sequence) => Write(ref writer, sequence, op));
            if (failure is null && netns is null)
                DeleteFlows(op.Redirect.Address);
            return failure?.ToFault($"{op} (modules nf_tables, nft_chain_nat and nft_nat)");
        }
        finally
        {
            socket.CloseInBackground();
        }
    }

    private static NetlinkSocket OpenNetfilter() => NetlinkSocket.Open(protocol: Netfilter.NETLINK_NETFILTER);

    private static ImmutableArray<ServiceRedirect> ParseRedirects(ImmutableArray<string> tables, Sandbox? sandbox) =>
        [.. tables.Select(table => ServiceRedirect.Parse(table, sandbox)).OfType<ServiceRedirect>()];

    private static void Write(ref NetlinkWriter writer, uint sequence, SetServiceRedirect op)
    {
        writer.BeginTransaction(sequence);
        if (op.IsPresent)
        {
            WriteTable(ref writer, sequence, op.Redirect);
        }
        else
        {
            writer.BeginChange(NFT_MSG_DELTABLE, 0, sequence, op.Redirect.Table);
            writer.End();
        }

        writer.EndTransaction(sequence);
    }

    private static void WriteTable(ref NetlinkWriter writer, uint sequence, ServiceRedirect redirect)
    {
        var (address, table) = (redirect.Address, redirect.Table);
        writer.BeginChange(NFT_MSG_NEWTABLE, Nl.NLM_F_CREATE | Nl.NLM_F_EXCL, sequence, table);
        writer.End();

        writer.BeginChange(NFT_MSG_NEWCHAIN, Nl.NLM_F_CREATE, sequence, table);
        writer.Text(NFTA_CHAIN_NAME, Chain);
        writer.Text(NFTA_CHAIN_TYPE, "nat");
        var hook = writer.Open(NFTA_CHAIN_HOOK);
        writer.Number(NFTA_HOOK_HOOKNUM, NF_INET_PRE_ROUTING);
        writer.Number(NFTA_HOOK_PRIORITY, unchecked((uint)Priority));
        writer.Close(hook);
        writer.End();

        writer.BeginChange(NFT_MSG_NEWRULE, Nl.NLM_F_CREATE | Nl.NLM_F_APPEND, sequence, table);
        writer.Text(NFTA_RULE_CHAIN, Chain);
        var expressions = writer.Open(NFTA_RULE_EXPRESSIONS);
        writer.LoadMeta(NFT_META_NFPROTO);
        writer.Compare(NFT_CMP_EQ, [(byte)address.Family]);
        var offset = address.IsV4 ? V4DestinationOffset : V6DestinationOffset;
        writer.LoadPayload(NFT_PAYLOAD_NETWORK_HEADER, offset, address.BitWidth / 8);
        writer.Compare(NFT_CMP_EQ, address.ToIPAddress().GetAddressBytes());
        writer.LoadMeta(NFT_META_L4PROTO);
        writer.Compare(NFT_CMP_EQ, [(byte)PortProtocol.Udp]);
        writer.Dnat(new(redirect.Target, 0));
        writer.Close(expressions);
        writer.End();
    }

    /// <summary>A UDP client that keeps sending would otherwise keep the translation of the previous holder.</summary>
    private void DeleteFlows(Ip address) =>
        Conntrack.Delete(connection, c => c.Protocol == PortProtocol.Udp && c.Destination == address);
}

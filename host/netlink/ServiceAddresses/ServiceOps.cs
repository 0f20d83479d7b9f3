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
        var failure = connection.UseNetfilter(netns, CreateTransaction(op).Commit);
        if (failure is null && netns is null)
            DeleteFlows(op.Redirect.Address);
        return failure?.ToFault($"{op} (modules nf_tables, nft_chain_nat and nft_nat)");
    }

    private static ImmutableArray<ServiceRedirect> ParseRedirects(ImmutableArray<string> tables, Sandbox? sandbox) =>
        [.. tables.Select(table => ServiceRedirect.Parse(table, sandbox)).OfType<ServiceRedirect>()];

    private static NftTransaction CreateTransaction(SetServiceRedirect op)
    {
        var transaction = new NftTransaction(NFPROTO_INET, op.Redirect.Table);
        var rule = new RuleBuilder()
            .Address(Prefix.Single(op.Redirect.Address), isSource: false)
            .Meta(NFT_META_L4PROTO, (byte)PortProtocol.Udp)
            .Dnat(new(op.Redirect.Target, 0));
        var table = new NftTable
        {
            Chains = { [Chain] = new([rule], new(NF_INET_PRE_ROUTING, Priority) { Type = "nat" }) },
        };
        return op.IsPresent ? transaction.Update(null, table) : transaction.Delete();
    }

    /// <summary>A UDP client that keeps sending would otherwise keep the translation of the previous holder.</summary>
    private void DeleteFlows(Ip address) =>
        Conntrack.Delete(connection, c => c.Protocol == PortProtocol.Udp && c.Destination == address);
}

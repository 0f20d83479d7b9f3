using IpvlanActors.Domain.Feeds;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Netlink.Nftables;
using static IpvlanActors.Netlink.Uapi.NfFilters;

namespace IpvlanActors.Netlink.Policy;

internal sealed partial class PolicyTables
{
    private const string ResolverSet = "docker_dns";

    /// <summary>Drops the packets that ipvland's capture has not redirected. See actors/design/dns.md.</summary>
    public void AddResolverBlock(NftTable table, ResolverBlock block)
    {
        var blocked =
            from ports in block.Ports?.Ranges ?? []
            select new NftElement(Encode(ports.Protocol, ports.First), Encode(ports.Protocol, ports.Last));
        table.Sets[ResolverSet] = new(NftSetKind.Flows, IpFamily.V4, [.. blocked]);
        if (block.Ports is null)
            table.KeptSets.Add(ResolverSet);
        var drop = _rule
            .Address(Prefix.Single(ResolverBlock.DockerAddress), isSource: false)
            .Flow(IpFamily.V4, AddressField.Destination, RuleBuilder.DestinationPort, ResolverSet)
            .Drop();
        table.Chains["resolver"] = new([drop], new(NF_INET_POST_ROUTING, SendPriority));

        static Octets Encode(byte protocol, ushort port) =>
            Octets.Wrap([.. RuleBuilder.ToBytes(ResolverBlock.DockerAddress), .. FilterSets.ToKey(protocol, port)]);
    }
}

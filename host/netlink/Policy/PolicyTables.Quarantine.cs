using IpvlanActors.Domain.Policy;
using IpvlanActors.Netlink.Nftables;
using static IpvlanActors.Netlink.Nftables.RuleBuilder;
using static IpvlanActors.Netlink.Uapi.NfFilters;
using static IpvlanActors.Netlink.Uapi.NfTables;

namespace IpvlanActors.Netlink.Policy;

internal sealed partial class PolicyTables
{
    /// <summary>Before conntrack, source NAT and any forwarding on the parent.</summary>
    private const int QuarantinePriority = -450;

    /// <summary>Returns the tables that drop the addresses' packets in the host's stack, and on the parents.</summary>
    public (NftTable Inet, NftTable Netdev) ForQuarantines(IEnumerable<Quarantine> quarantines, bool keepsOthers)
    {
        var (inet, netdev) = (new NftTable { KeepsOthers = keepsOthers }, new NftTable { KeepsOthers = keepsOthers });
        foreach (var (endpoint, parent, addresses) in quarantines)
        {
            bool[] directions = [true, false];
            List<NftRule> rules =
            [
                .. addresses.SelectMany(_ => directions, (a, from) => _rule.Address(a, from).Drop()),
            ];
            inet.Chains[$"receive_{endpoint.Value}"] = new(rules, new(NF_INET_PRE_ROUTING, QuarantinePriority));
            inet.Chains[$"send_{endpoint.Value}"] = new(rules, new(NF_INET_POST_ROUTING, QuarantinePriority));

            // A macvlan link sends to its siblings through this hook of the parent.
            netdev.Chains[$"receive_{endpoint.Value}"] = new(
                [.. addresses.SelectMany(_ => directions, DropFrames)],
                new(NF_NETDEV_INGRESS, QuarantinePriority, parent)
            );
            netdev.Chains[$"send_{endpoint.Value}"] = new(
                [.. addresses.Select(a => DropFrames(a, isSource: true))],
                new(NF_NETDEV_EGRESS, QuarantinePriority, parent)
            );
        }

        return (inet, netdev);

        NftRule DropFrames(Prefix address, bool isSource) =>
            _rule
                .Meta(NFT_META_PROTOCOL, address.Family == IpFamily.V4 ? [0x08, 0x00] : [0x86, 0xdd])
                .Address(GetOffset(address.Family, isSource), address)
                .Drop();
    }
}

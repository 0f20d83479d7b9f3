using IpvlanActors.Domain.Policy;
using IpvlanActors.Netlink.Nftables;
using static IpvlanActors.Netlink.Uapi.NfFilters;
using static IpvlanActors.Netlink.Uapi.NfTables;

namespace IpvlanActors.Netlink.Policy;

// A container cannot tell a masqueraded client from its host, so the host checks the source that conntrack recorded.
internal sealed partial class PolicyTables
{
    /// <summary>A reply still has the container's address and port here.</summary>
    private const int BeforeSourceNat = 90;

    /// <summary>The first packet of a connection is known to be masqueraded only here.</summary>
    private const int AfterSourceNat = 200;

    private static readonly Prefix Loopback = Prefix.Parse("127.0.0.0/8");

    /// <summary>
    /// Adds the base chains. They ignore connections without source NAT, of which the host may see only one direction.
    /// </summary>
    /// <param name="fallbacks">The subnets in which an address without a filter is denied.</param>
    private void AddMasqueradeHooks(NftTable table, List<HostAddress> addresses, List<AddressFilter> fallbacks)
    {
        var maps = Families.ToDictionary(f => f, f => AddMap(table, "masqueraded", f, addresses, a => a.Masqueraded));
        table.Chains["masqueraded_requests"] = CreateChain(IP_CT_DIR_ORIGINAL, AfterSourceNat, DenyUnknown(fallbacks));
        table.Chains["masqueraded_replies"] = CreateChain(IP_CT_DIR_REPLY, BeforeSourceNat, []);

        NftChain CreateChain(byte direction, int priority, IEnumerable<NftRule> last) =>
            new(
                [
                    _rule.HasBits(NFT_CT_STATE, Related).Accept(),
                    .. Families.Select(family =>
                        _rule
                            .HasBits(NFT_CT_STATUS, IPS_SRC_NAT)
                            .Direction(direction)
                            .Dispatch(family, isSource: direction == IP_CT_DIR_REPLY, maps[family])
                    ),
                    .. last,
                ],
                new(NF_INET_POST_ROUTING, priority)
            );
    }

    private IEnumerable<NftRule> DenyUnknown(List<AddressFilter> fallbacks)
    {
        foreach (var subnet in fallbacks.Select(f => f.Local))
        {
            yield return IsSelf(IsRequestTo(subnet), subnet.Family, AddressField.Destination, AddressField.Destination)
                .Accept();
            yield return IsRequestTo(subnet).Goto(DenyChain);
        }

        RuleBuilder IsRequestTo(Prefix subnet) =>
            _rule.HasBits(NFT_CT_STATUS, IPS_SRC_NAT).Direction(IP_CT_DIR_ORIGINAL).Address(subnet, isSource: false);
    }

    /// <summary>Adds the chain for both directions of the masqueraded connections to an address.</summary>
    private string EncodeMasqueradeCheck(NftTable table, AddressFilter filter) =>
        AddChain(table, "masqueraded", CheckMasqueraded(new(table, filter.Local.Family, AddressField.Client), filter));

    private IEnumerable<NftRule> CheckMasqueraded(PeerField client, AddressFilter filter)
    {
        (byte Direction, AddressField Server, uint Port)[] sides =
        [
            (IP_CT_DIR_ORIGINAL, AddressField.Destination, RuleBuilder.DestinationPort),
            (IP_CT_DIR_REPLY, AddressField.Source, RuleBuilder.SourcePort),
        ];
        foreach (var (direction, server, port) in sides)
        {
            foreach (var allowed in _sets.Allowed(() => _rule.Direction(direction), client, filter.Inbound, port))
                yield return allowed.Return();
            yield return IsSelf(_rule.Direction(direction), client.Family, AddressField.Client, server).Return();
        }

        if (client.Family == IpFamily.V4)
        {
            yield return _rule
                .Family(IpFamily.V4)
                .Address(AddressField.Client, AddressRange.FromPrefix(Loopback))
                .Return();
        }

        if (filter.Inbound.Default == FilterVerdict.Audit)
        {
            foreach (var closed in _sets.Among(() => _rule, client, filter.ClosedPeers))
                yield return closed.Goto(DenyChain);
        }

        yield return _rule.Goto(filter.Inbound.Default == FilterVerdict.Deny ? DenyChain : AuditChain);
    }
}

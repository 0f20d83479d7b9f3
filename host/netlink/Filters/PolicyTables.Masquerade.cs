using static IpvlanActors.Netlink.Uapi.NfFilters;
using static IpvlanActors.Netlink.Uapi.NfTables;

namespace IpvlanActors.Netlink.Filters;

// A container cannot tell a masqueraded client from its host, so the host checks the source that conntrack recorded.
internal sealed partial class PolicyTables
{
    private const string MasqueradePrefix = "masqueraded_";

    /// <summary>A reply still has the container's address and port here.</summary>
    private const int BeforeSourceNat = 90;

    /// <summary>The first packet of a connection is known to be masqueraded only here.</summary>
    private const int AfterSourceNat = 200;

    private static readonly Prefix Loopback = Prefix.Parse("127.0.0.0/8");

    private static bool IsProtected(AddressFilter filter) => filter.Inbound.Default != FilterVerdict.Allow;

    /// <summary>
    /// Adds the base chains. They ignore connections without source NAT, of which the host may see only one direction.
    /// </summary>
    private void AddMasqueradeHooks(NftTable table, List<(string Name, AddressFilter Filter)> addresses)
    {
        var targets = addresses.FindAll(a => IsProtected(a.Filter));
        if (targets.Count == 0)
            return;
        foreach (var family in Families)
            AddMap(table, GetMap(family), family, MasqueradePrefix, targets);
        table.Chains["masqueraded_requests"] = CreateChain(IP_CT_DIR_ORIGINAL, AfterSourceNat);
        table.Chains["masqueraded_replies"] = CreateChain(IP_CT_DIR_REPLY, BeforeSourceNat);

        NftChain CreateChain(byte direction, int priority) =>
            new(
                [
                    _rule.HasBits(NFT_CT_STATE, Related).Accept(),
                    .. Families.Select(family =>
                        _rule
                            .HasBits(NFT_CT_STATUS, IPS_SRC_NAT)
                            .Direction(direction)
                            .Dispatch(family, isSource: direction == IP_CT_DIR_REPLY, GetMap(family))
                    ),
                ],
                new(NF_INET_POST_ROUTING, priority)
            );

        static string GetMap(IpFamily family) => $"{MasqueradePrefix}v{GetVersion(family)}";
    }

    /// <summary>Returns the rules for both directions of the masqueraded connections to one address.</summary>
    /// <param name="closed">The set of closed peers, or null if it is empty.</param>
    private IEnumerable<NftRule> GetMasqueradeRules(AddressFilter filter, string allowed, string? closed)
    {
        var family = filter.Local.Family;
        (byte Direction, uint Port)[] sides =
        [
            (IP_CT_DIR_ORIGINAL, RuleBuilder.DestinationPort),
            (IP_CT_DIR_REPLY, RuleBuilder.SourcePort),
        ];
        foreach (var (direction, port) in sides)
            yield return _rule.Direction(direction).ClientFlow(family, port, allowed).Return();
        yield return _rule.Client(filter.Local).Return();
        if (family == IpFamily.V4)
            yield return _rule.Client(Loopback).Return();
        if (filter.Inbound.Default == FilterVerdict.Audit && closed is not null)
        {
            foreach (var (direction, port) in sides)
                yield return _rule.Direction(direction).ClientFlow(family, port, closed).Goto(DenyChain);
        }

        yield return _rule.Goto(filter.Inbound.Default == FilterVerdict.Deny ? DenyChain : AuditChain);
    }
}

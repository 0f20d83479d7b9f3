using static IpvlanActors.Netlink.Uapi.NfFilters;

namespace IpvlanActors.Netlink.Filters;

internal sealed partial class PolicyTables
{
    private const string ResolverSet = "docker_dns";

    /// <summary>Drops the packets that ipvland's capture has not redirected. See actors/design/dns.md.</summary>
    public void AddResolverBlock(NftTable table, ResolverBlock block)
    {
        table.Sets[ResolverSet] = new(NftSetKind.Flows, IpFamily.V4, [.. (block.Flows?.Ranges ?? []).Select(Encode)]);
        if (block.Flows is null)
            table.KeptSets.Add(ResolverSet);
        var drop = _rule
            .Address(Prefix.Single(ResolverBlock.DockerAddress), isSource: false)
            .Flow(IpFamily.V4, isSource: false, RuleBuilder.DestinationPort, ResolverSet)
            .Drop();
        table.Chains["resolver"] = new([drop], new(NF_INET_POST_ROUTING, SendPriority));
    }
}

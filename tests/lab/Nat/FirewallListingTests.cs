using System.Diagnostics;
using IpvlanActors.Netlink.Nftables;
using IpvlanActors.Tests.Lab.Kernel;
using Xunit;

namespace IpvlanActors.Tests.Lab.Nat;

[Collection("kernel")]
public sealed class FirewallListingTests
{
    [NatFact]
    public void Listing_has_the_tables_of_other_programs_and_none_of_ipvland()
    {
        using var host = new KernelHost();
        string[] names = ["ipvland_policy", "ipvland_policy_guard ", "ipvland_mine", "two words", "accept"];
        var additions = names.Select(name => $$"""{"add": {"table": {"family": "inet", "name": "{{name}}"} } }""");
        var json = KernelHost.RunInNamespace(host.Path, () =>
        {
            using var nft = Process.Start("nft", ["--json", $$"""{"nftables": [{{string.Join(',', additions)}}]}"""]);
            nft.WaitForExit();
            return NftProgram.ListRuleset();
        });
        Assert.Equal(names[2..], names.Where(name => json!.Contains($"\"{name}\"", StringComparison.Ordinal)));
    }
}

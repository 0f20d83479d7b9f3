using IpvlanActors.Tests.Lab.Nat;
using IpvlanActors.Tests.Lab.Support;
using IpvlanActors.Tests.Policy.Model;
using Xunit;

namespace IpvlanActors.Tests.Lab.Policy;

/// <summary>Tests network policy on hosts whose uplink is a bridge with br_netfilter.</summary>
[Trait("run", "by name")]
public sealed class BridgePolicyTests
{
    [NatFact]
    public Task Rules_hold_in_L2_mode_on_a_filtering_bridge() => CheckRules(HostProfile.Bridge, "");

    [NatFact]
    public Task Rules_hold_in_L3_mode_on_a_VLAN_of_a_filtering_bridge() =>
        CheckRules(HostProfile.Bridge | HostProfile.Vlan, "-o ipvlan_mode=l3");

    private static async Task CheckRules(HostProfile profile, string options)
    {
        await using var cluster = await LabCluster.Start(new(2) { Profile = profile });
        await cluster.H1.Namespace.SetSysctl("bridge/bridge-nf-filter-vlan-tagged", "1");
        await using var lab = await PolicyLab.Create(cluster, options, "-o policy=closed shop");
        var web = await lab.Run(0, "shop", "web");
        await lab.Run(1, "shop", "db");
        await cluster.H1.Ctl.RunChecked("policy allow shop/web shop/db 81 81/udp");
        foreach (var address in lab.Machine.Addresses)
        {
            await cluster.H1.Ctl.RunChecked($"policy allow {address} shop/web 80 80/udp");
            await cluster.H1.Ctl.RunChecked($"policy allow shop/web {address} 81 81/udp");
        }

        var flows = Flow.Between(lab.Matrix.Parties);

        await lab.Matrix.AssertEventually(flows, IsAllowed, "the host tracks the packets", lab.Hosts);

        // The containers accept untracked packets, so they must not inherit that state either.
        const string Untracked = "table inet raw { chain c { type filter hook prerouting priority raw; notrack; }; }";
        (await cluster.H1.Namespace.Run("nft", Untracked)).EnsureSuccess();
        await lab.Matrix.AssertNow(flows, IsAllowed, "the host does not track the packets");
        (await cluster.H1.Namespace.Run("nft", "delete table inet raw")).EnsureSuccess();

        Assert.NotEmpty(await GetFilters());
        await cluster.H1.Ctl.RunChecked("network update --require-all -o policy=open shop");
        Assert.Empty(await GetFilters());

        bool IsAllowed(Flow flow) =>
            flow.From == web ? flow.Port == 81 : flow.From == lab.Machine && flow.To == web && flow.Port == 80;

        async Task<string> GetFilters() =>
            (await lab.Matrix[web].Run("tc", "filter", "show", "dev", "eth0", "ingress")).Out;
    }
}

using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Document;

/// <summary>
/// Tests "Manually Creating 802.1q Links" from Docker's ipvlan documentation. Any existing link can be a parent, and
/// the daemon never modifies or deletes it.
/// </summary>
public class ManualLinkTests(SingleHostFixture fixture) : SingleHostTestBase(fixture)
{
    [LabTheory]
    [InlineData("eth0.40", "--subnet=192.168.40.0/24 --gateway=192.168.40.1 -o parent=eth0.40 ipvlan40")]
    [InlineData("foo", "--subnet=192.168.40.0/24 --gateway=192.168.40.1 -o parent=foo ipvlan40")]
    public async Task Manually_created_parent_is_used_and_left_unchanged(string link, string arguments)
    {
        await Host.Namespace.Ip($"link add link eth0 name {link} type vlan id 40", $"link set {link} up");
        try
        {
            var before = await Host.Namespace.Snapshot();
            await Host.CreateNetwork(arguments);
            var test5 = await Host.RunContainer("ipvlan40");
            var test6 = await Host.RunContainer("ipvlan40");

            await test5.AssertConfiguration(
                addresses: ["192.168.40.2/24"],
                routes:
                [
                    "default via 192.168.40.1 dev eth0",
                    "192.168.40.0/24 dev eth0 proto kernel scope link src 192.168.40.2",
                ]
            );
            await test6.AssertCanPing("192.168.40.2", "192.168.40.1");
            Assert.Equal("given", (await Host.Ctl.Network("ipvlan40")).Parent.Kind);

            await Host.RemoveContainer(test5);
            await Host.RemoveContainer(test6);
            await Host.RemoveNetwork("ipvlan40");
            await Eventually.Holds(
                async () => Lines.AssertEquivalent(before.AllState, (await Host.Namespace.Snapshot()).AllState),
                seconds: 5,
                Host
            );
        }
        finally
        {
            await Host.Namespace.Ip($"link del {link}");
        }
    }

    [LabFact]
    public async Task Network_is_degraded_while_its_parent_is_missing_and_then_recovers()
    {
        await Host.Namespace.Ip("link add link eth0 name foo type vlan id 40", "link set foo up");
        var linkExists = true;
        try
        {
            await Host.CreateNetwork("--subnet=192.168.40.0/24 --gateway=192.168.40.1 -o parent=foo ipvlan40");
            await Host.Namespace.Ip("link del foo");
            linkExists = false;
            await Eventually.Holds(
                async () =>
                {
                    var network = await Host.Ctl.Network("ipvlan40");
                    Assert.Equal("degraded", network.State);
                    Assert.Contains("foo", network.Reason, StringComparison.Ordinal);
                },
                seconds: 10,
                Host
            );

            await Host.Namespace.Ip("link add link eth0 name foo type vlan id 40", "link set foo up");
            linkExists = true;
            await Eventually.Holds(
                async () => Assert.Equal("ready", (await Host.Ctl.Network("ipvlan40")).State),
                seconds: 10,
                Host
            );
            await (await Host.RunContainer("ipvlan40")).AssertCanPing("192.168.40.1");
        }
        finally
        {
            if (linkExists)
                await Host.Namespace.Ip("link del foo");
        }
    }
}

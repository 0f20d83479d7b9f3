using IpvlanActors.Tests.Lab.Cni;
using IpvlanActors.Tests.Lab.Dns;
using IpvlanActors.Tests.Lab.Support;
using Xunit;
using static IpvlanActors.Tests.Lab.Slaac.SlaacSupport;

namespace IpvlanActors.Tests.Lab.Slaac;

/// <summary>Tests <c>addresses6=slaac</c> on one host, with dnsmasq as the router.</summary>
public sealed class SlaacTests(SingleHostFixture fixture) : SingleHostTestBase(fixture)
{
    private const string Lan = "--subnet 192.168.1.0/24 -o parent=eth0 -o addresses6=slaac";

    [DnsFact]
    public async Task Manual_example_gets_an_address_that_is_reachable_listed_and_resolved()
    {
        using var advertiser = await Router.StartAdvertising(Host);
        await Host.TypeManual("endpoint join");
        var address = await Host.WaitForAddress("web");
        var linkLocal = await Host.WaitForAddress("web", "fe80:");
        Assert.True(await Router.CanReach(address));
        await Eventually.Holds(
            async () =>
                Assert.Matches(
                    $"(?s){address}/64, ?{linkLocal}/64 .*{address},{linkLocal} +h1 +lan +active .*\n{address}\n$",
                    await Host.TypeManual("whois")
                ),
            10,
            Host
        );

        await Host.Ctl.RunChecked("endpoint rm web");
        await Netns.Batch("netns del web");
        await Host.RemoveNetwork("lan");
    }

    [DnsFact]
    [Trait("run", "full")]
    public async Task Status_warns_until_a_router_advertises_a_prefix()
    {
        await Host.CreateNetwork($"{Lan} lan");
        var container = await Host.RunContainer("lan");
        await Host.WaitForOutput("status", $"network lan have only a link-local IPv6 address.*{container.Name}");

        using var advertiser = await Router.StartAdvertising(Host);

        await Host.WaitForAddress(container.Name);
        Assert.DoesNotContain("link-local", await Host.Ctl.RunChecked("status"), StringComparison.Ordinal);
    }

    [DnsFact]
    [Trait("run", "full")]
    public async Task Name_keeps_its_address_and_a_sibling_with_the_same_name_gets_another()
    {
        using var advertiser = await Router.StartAdvertising(Host);
        await Host.CreateNetwork($"{Lan} lan");
        await Host.CreateNetwork("--subnet 10.5.0.0/24 -o parent=eth0 -o addresses6=slaac -o default_route=no other");
        var first = await JoinAsWeb("lan");
        var address = await Host.WaitForAddress(first.Id);
        Assert.Contains("metric 2048", await GetDefaultRoute(first), StringComparison.Ordinal);

        var sibling = await JoinAsWeb("other");
        Assert.NotEqual(address, await Host.WaitForAddress(sibling.Id));
        Assert.Equal("", await GetDefaultRoute(sibling));
        await sibling.AssertCanPing(address, RouterAddress);

        // The address becomes free only if nothing keeps the deleted namespace alive.
        await Host.DeleteNamespace(first);
        await Eventually.Holds(async () => Assert.False(await Router.PingOnce(address)), 20, Host);
        await Host.Ctl.Run($"endpoint rm {first.Id}");
        Assert.Equal(address, await Host.WaitForAddress((await JoinAsWeb("lan")).Id));
    }

    [DnsFact]
    [Trait("run", "full")]
    public async Task CNI_check_and_repair_accept_the_addresses_and_restore_them_after_IPv6_was_disabled()
    {
        using var advertiser = await Router.StartAdvertising(Host);
        var (runtime, pod) = (new CniRuntime(Host), await Host.NewContainer());
        var conf = runtime.CreateConfig(
            "pods",
            """{"master":"eth0","addresses6":"slaac","ipam":{"type":"ipvland","subnet":"192.168.1.0/24"}}"""
        );
        var result = await runtime.Add(conf, pod);
        var id = Assert.Single(await Host.Ctl.Endpoints()).Id;
        var address = await Host.WaitForAddress(id);
        Assert.Equal((0, ""), await runtime.Check(conf, result, pod));

        await pod.Namespace.SetSysctl("ipv6/conf/eth0/disable_ipv6", "1");
        await Eventually.Holds(async () => Assert.Empty(await Host.GetAddresses(id, Prefix)), 10, Host);
        await Host.Ctl.RunChecked($"endpoint repair {id}");
        Assert.Equal(address, await Host.WaitForAddress(id));
        await Host.Daemon.Stop();
        await Host.Daemon.Start();
        Assert.True(await Host.Ctl.Endpoint(id) is { State: "joined", Differences: "" });
        Assert.Equal((0, ""), await runtime.Check(conf, result, pod));

        await runtime.Delete(conf, pod);
        await Host.RemoveNetwork("pods");
    }

    private static async Task<string> GetDefaultRoute(Container container) =>
        (await container.Namespace.Run("ip", "-6", "route", "show", "default")).EnsureSuccess().Out;

    private async Task<Container> JoinAsWeb(string network)
    {
        var container = await Host.NewContainer();
        var id = await Host.Ctl.RunChecked($"endpoint join {network} --netns {container.Namespace.Path} --name web");
        return Host.RecordJoin(container, id);
    }
}

using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Document;

/// <summary>Like <see cref="RefusalTests"/>, but for commands rejected because of the host's current state.</summary>
public class HostStateRefusalTests(SingleHostFixture fixture) : SingleHostTestBase(fixture)
{
    [LabFact]
    public async Task Join_is_rejected_when_the_subnet_is_full()
    {
        await Host.CreateNetwork("--subnet=192.168.113.0/30 -o parent=eth0 small");
        await Host.RunContainer("small");
        var container = await Host.NewContainer();
        await AssertRejected(
            LabHost.JoinCommand(container, "small"),
            "192.168.113.0/30",
            "free|full|no address|available"
        );
    }

    /// <summary>
    /// Another sub-interface already uses the VLAN ID, so the kernel would fail partway through the creation.
    /// </summary>
    [LabFact]
    public async Task A_VLAN_that_exists_under_another_name_is_refused_and_leaves_no_link()
    {
        await Host.Namespace.Ip("link add link eth0 name foo type vlan id 40", "link set foo up");
        try
        {
            await AssertRejected("network create --subnet=192.168.113.0/24 -o parent=eth0.40 bad", "eth0.40", "foo");
        }
        finally
        {
            await Host.Namespace.Ip("link del foo");
        }
    }

    /// <summary>
    /// If the base link is down, Docker's built-in driver leaks the VLAN link and later treats it as user-created.
    /// </summary>
    [LabFact]
    public async Task VLAN_on_a_down_link_is_rejected_and_leaks_no_link()
    {
        await Host.Namespace.Ip("link add dark type veth peer name dark1");
        try
        {
            await Host.AssertRejected(
                "network create --subnet=192.168.113.0/24 -o parent=dark.7 bad",
                "dark",
                "down",
                await Host.Namespace.Snapshot(),
                events: null
            );
        }
        finally
        {
            await Host.Namespace.Ip("link del dark");
        }
    }

    [LabFact]
    public async Task Unusable_parent_is_named_at_creation_in_a_join_and_by_doctor()
    {
        await Host.CreateNetwork("--subnet=192.168.113.0/24 -o parent=eth0 early");
        var (old, web) = (await Host.NewContainer(), await Host.NewContainer());
        var join = LabHost.JoinCommand(web, "early");
        var macvlan = $"macvlan interface mv0 in {old.Namespace.Path}";
        await Host.Namespace.Ip($"link add mv0 link eth0 netns {old.Namespace.Name} type macvlan");
        try
        {
            await AssertFails("network create --subnet=192.168.115.0/24 -o parent=eth0 late", macvlan);
            await AssertFails(join, macvlan);
            await AssertFails("doctor", macvlan);
        }
        finally
        {
            await old.Namespace.Ip("link del mv0");
        }

        await Host.Namespace.Ip("link add br0 type bridge", "link set eth0 master br0", "tuntap add tun0 mode tun");
        try
        {
            await AssertFails(join, "parent eth0 is a port of br0");
            await AssertFails("network create --subnet=192.168.115.0/24 -o parent=tun0 vpn", "not an Ethernet");
        }
        finally
        {
            await Host.Namespace.Ip("link del br0", "link del tun0");
        }

        await Host.Join(web, "early");

        async Task AssertFails(string line, string cause)
        {
            var result = await Host.Ctl.Run(line);
            Assert.True(result.ExitCode != Support.Ctl.Success, result.ToString());
            Assert.Contains(cause, result.Out + result.Err, StringComparison.Ordinal);
        }
    }

    private async Task AssertRejected(string line, string input, string rule) =>
        await Host.AssertRejected(
            line,
            input,
            rule,
            await Host.Namespace.Snapshot(),
            await Host.WaitForStartupEvents()
        );
}

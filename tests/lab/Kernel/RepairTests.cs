using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using Xunit;

namespace IpvlanActors.Tests.Lab.Kernel;

[Collection("kernel")]
public sealed class RepairTests : IDisposable
{
    private readonly KernelHost _host = new();

    public void Dispose() => _host.Dispose();

    [KernelFact(Needs.Ipvlan)]
    public void Repair_completes_a_partially_created_slave_with_a_temporary_name()
    {
        var web = _host.AddSandbox("web");
        var slave = KernelHost.Slave('b', web, "10.1.0.2/16", "2001:db8:1::2/64") with { Mtu = 1400 };
        _host.Ip(
            $"link add link eth0 name {slave.TemporaryName} netns {KernelText.GetNamespaceName(web)} "
                + "type ipvlan mode l3"
        );
        Assert.True(
            Ownership.IsTemporaryName(Assert.Single(_host.Kernel.Observe([web]).Sandboxes[0].Slaves).Link.Name.Value)
        );
        _host.ApplyChecked(new RepairSlave(slave));
        AssertFullyConfigured(slave);
        Assert.Equal(1400, _host.Link("eth0", web).GetProperty("mtu").GetInt32());
    }

    [KernelFact(Needs.Ipvlan)]
    public void Unplug_also_deletes_an_unfinished_second_link_of_the_endpoint()
    {
        var web = _host.AddSandbox("web");
        var slave = KernelHost.Slave('b', web, "10.1.0.2/16");
        _host.ApplyChecked(new PlugSlave(slave));
        _host.Ip(
            $"link add link eth0 name {slave.TemporaryName} netns {KernelText.GetNamespaceName(web)} "
                + "type ipvlan mode l3"
        );
        Assert.Equal(2, _host.Kernel.Observe([web]).Sandboxes[0].Slaves.Length);

        _host.ApplyChecked(new UnplugSlave(slave.Network, slave.Endpoint, web));

        Assert.Empty(_host.Kernel.Observe([web]).Sandboxes[0].Slaves);
    }

    [KernelFact(Needs.Ipvlan)]
    public void Repair_enables_address_announcements_on_a_partially_created_slave()
    {
        var web = _host.AddSandbox("web");
        var slave = KernelHost.Slave('b', web, "10.1.0.2/16", "2001:db8:1::2/64") with { Type = LinkType.Default };
        _host.Ip(
            $"link add link eth0 name {slave.TemporaryName} netns {KernelText.GetNamespaceName(web)} "
                + "type ipvlan mode l2"
        );
        _host.ApplyChecked(new RepairSlave(slave));
        Assert.Equal("1", ReadSysctl("ipv4/conf/eth0/arp_notify"));
        Assert.Equal("1", ReadSysctl("ipv6/conf/eth0/ndisc_notify"));
        string ReadSysctl(string name) =>
            _host.Ip($"netns exec {KernelText.GetNamespaceName(web)} cat /proc/sys/net/{name}").Trim();
    }

    [KernelFact(Needs.Ipvlan)]
    public void Repair_of_an_intact_slave_keeps_foreign_addresses_and_routes()
    {
        var web = _host.AddSandbox("web");
        var slave = KernelHost.Slave('b', web, "10.1.0.2/16");
        _host.ApplyChecked(new PlugSlave(slave));
        _host.Ip("addr add 10.1.0.77/16 dev eth0", web);
        _host.Ip("route add 192.0.2.0/24 dev eth0", web);
        var before = (_host.Ip("addr show", web), _host.Ip("route show", web));
        _host.ApplyChecked(new RepairSlave(slave));
        Assert.Equal(before, (_host.Ip("addr show", web), _host.Ip("route show", web)));
    }

    [KernelFact(Needs.Ipvlan)]
    public void Repair_restores_addresses_routes_and_link_state()
    {
        var web = _host.AddSandbox("web");
        var slave = KernelHost.Slave('b', web, "10.1.0.2/16", "2001:db8:1::2/64");
        _host.ApplyChecked(new PlugSlave(slave));
        _host.Ip("addr flush dev eth0", web);
        _host.ApplyChecked(new RepairSlave(slave));
        AssertFullyConfigured(slave);
        _host.Ip("link set eth0 down", web);
        _host.ApplyChecked(new RepairSlave(slave));
        AssertFullyConfigured(slave);
    }

    [KernelFact(Needs.Ipvlan)]
    public void Repair_restores_the_name_of_a_renamed_slave()
    {
        var web = _host.AddSandbox("web");
        var slave = KernelHost.Slave('b', web, "10.1.0.2/16", "2001:db8:1::2/64");
        _host.ApplyChecked(new PlugSlave(slave));
        _host.Ip("link set eth0 down", web);
        _host.Ip("link set eth0 name mine", web);
        _host.Ip("link set mine up", web);
        _host.ApplyChecked(new RepairSlave(slave));
        AssertFullyConfigured(slave);
    }

    [KernelFact(Needs.Ipvlan)]
    public void Repair_reports_a_name_conflict_and_leaves_the_slave_up()
    {
        var web = _host.AddSandbox("web");
        var slave = KernelHost.Slave('b', web, "10.1.0.2/16");
        _host.ApplyChecked(new PlugSlave(slave));
        var fault = _host.Apply(new RepairSlave(slave with { Name = LinkName.Parse("lo") }));
        Assert.Equal(FaultClass.Exists, fault!.Class);
        AssertFullyConfigured(slave);
    }

    [KernelFact(Needs.Ipvlan)]
    public void Repair_of_a_missing_slave_returns_NotFound()
    {
        var web = _host.AddSandbox("web");
        var slave = KernelHost.Slave('b', web, "10.1.0.2/16");
        Assert.Equal(FaultClass.NotFound, _host.Apply(new RepairSlave(slave))!.Class);
        _host.RemoveSandbox(web);
        Assert.Equal(FaultClass.NotFound, _host.Apply(new RepairSlave(slave))!.Class);
    }

    private void AssertFullyConfigured(Slave slave)
    {
        var observed = Assert.Single(_host.Kernel.Observe([slave.Sandbox]).Sandboxes[0].Slaves);
        Assert.Equal(
            (slave.Name, slave.Alias, true, slave.HasIpv6),
            (observed.Link.Name, observed.Link.Alias, observed.Link.Up, observed.Ipv6)
        );
        Assert.Equal(
            slave.Addresses.Select(a => a.ToString()).Order(),
            observed.Addresses.Select(a => a.ToString()).Order()
        );
        Assert.Equal(slave.Routes.Select(r => r.ToString()).Order(), observed.Routes.Select(r => r.ToString()).Order());
    }
}

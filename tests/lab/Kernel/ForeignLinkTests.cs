using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Netlink;
using IpvlanActors.Netlink.Links;
using Xunit;

namespace IpvlanActors.Tests.Lab.Kernel;

/// <summary>Tests that new links, which use L3 mode here, never switch the mode of other programs' links.</summary>
public sealed class ForeignLinkTests : IDisposable
{
    private readonly KernelHost _host = new();

    public void Dispose() => _host.Dispose();

    [KernelFact(Needs.Ipvlan)]
    public void Link_is_refused_while_another_namespace_has_a_link_with_another_mode_or_flag()
    {
        var (other, web) = (_host.AddSandbox("other"), _host.AddSandbox("web"));
        var slave = KernelHost.Slave('b', web, "10.1.0.2/16");
        var forDocker = new RuntimeLink(slave.Network, slave.Endpoint, slave.Parent, slave.Type, null);
        foreach (var mode in new[] { "l2 bridge", "l3 private" })
        {
            AddForeignLink("eth0", other, mode);
            var fault = _host.Apply(new PlugSlave(slave));
            Assert.Contains(
                $"old in {other.Path} in mode {mode.Replace(' ', '/')}",
                fault?.Text,
                StringComparison.Ordinal
            );
            Assert.Equal(fault, _host.Apply(new CreateRuntimeLink(forDocker)));
            Assert.Contains(
                $"mode {mode}",
                _host.Ip("-d link show old", other).Replace("  ", " ", StringComparison.Ordinal),
                StringComparison.Ordinal
            );
            _host.Ip("link del old", other);
        }

        _host.ApplyChecked(new PlugSlave(slave));
    }

    [KernelFact(Needs.Ipvlan)]
    public void Link_is_refused_when_a_conflicting_link_appeared_after_earlier_joins()
    {
        var other = _host.AddSandbox("other");
        _host.ApplyChecked(Plug('b', 2));
        _host.ApplyChecked(Plug('c', 3));
        AddForeignLink("eth0", other, "l2");
        var third = Plug('d', 4);
        Assert.Equal(FaultClass.Busy, _host.Apply(third)?.Class);

        _host.Ip("link del old", other);
        _host.ApplyChecked(third);
    }

    [KernelFact(Needs.Ipvlan)]
    public void Only_links_on_the_same_parent_with_other_values_conflict()
    {
        _host.Ip("link add spare type dummy");
        AddForeignLink("spare", _host.AddSandbox("other"), "l2");
        _host.Ip("link add link eth0 name local type ipvlan mode l3");
        _host.ApplyChecked(Plug('b', 2));
        var conflict = _host.Kernel.FindModeConflict(KernelHost.Eth0, new(IpvlanMode.L2, IpvlanFlag.Bridge));
        Assert.Equal(("local", null), (conflict?.Name.Value, conflict?.Namespace));
    }

    [KernelFact(Needs.Ipvlan)]
    public void Namespaces_are_searched_again_only_when_the_remembered_link_is_gone()
    {
        var first = Plug('b', 2);
        _host.ApplyChecked(first);
        using var connection = KernelHost.RunInNamespace(_host.Path, () => new NetlinkConnection());
        var guard = new ParentModeGuard(connection);
        Assert.Null(Check());
        _host.ApplyChecked(Plug('c', 3));
        Assert.Null(Check());
        Assert.Equal(1, guard.Searches);

        _host.Ip("link del eth0", first.Slave.Sandbox);
        Assert.Null(Check());
        Assert.Null(Check());
        Assert.Equal(2, guard.Searches);

        KernelFault? Check() =>
            guard.Check(KernelHost.Network, KernelHost.Eth0, new LinkType.Ipvlan(IpvlanMode.L3, IpvlanFlag.Bridge));
    }

    [KernelFact(Needs.Ipvlan | Needs.Vlan)]
    public void VLAN_that_another_program_uses_is_released_instead_of_deleted()
    {
        var vlans = Enumerable.Range(1, 5).Select(id => LinkName.Parse($"eth0.{id}")).ToList();
        foreach (var (n, name) in vlans.Index())
            _host.ApplyChecked(new CreateVlan(name, KernelHost.Eth0, KernelHost.Vlan(n + 1), Ownership.VlanAlias));
        var other = _host.AddSandbox("other");
        AddForeignLink("eth0.1", other, "l2");
        _host.Ip("addr add 192.0.2.7/24 dev eth0.2 valid_lft 900 preferred_lft 900");
        _host.Ip("addr add 2001:db8:3::7/64 dev eth0.3");
        _host.Ip("addr add 2001:db8:4::7/64 dev eth0.4 valid_lft 900 preferred_lft 900"); // as SLAAC does

        Assert.All(_host.Kernel.Apply([.. vlans.Select(v => new DeleteLink(v, Ownership.VlanAlias))]), Assert.Null);

        var after = _host.Kernel.Observe([]);
        Assert.Equal(["", "", "", null, null], vlans.Select(v => after.Link(v)?.Alias));
        Assert.Contains("old@", _host.Ip("link show", other), StringComparison.Ordinal);
    }

    [KernelFact(Needs.Ipvlan)]
    public void Refused_link_names_the_obstacle_on_its_parent()
    {
        var (other, plug) = (_host.AddSandbox("other"), Plug('b', 2));
        var slave = plug.Slave;
        var forDocker = new RuntimeLink(slave.Network, slave.Endpoint, slave.Parent, slave.Type, null);
        _host.Ip($"link add mv0 link eth0 netns {KernelText.GetNamespaceName(other)} type macvlan");
        _host.Ip("tuntap add tun0 mode tun");

        AssertCause(new CreateRuntimeLink(forDocker), $"macvlan interface mv0 in {other.Path}");
        AssertCause(new PlugSlave(slave with { Parent = LinkName.Parse("tun0") }), "not an Ethernet interface");
        using var substitute = KernelHost.RunInNamespace(_host.Path, () => new LinuxKernel(asMacvlan: true));
        Assert.Empty(substitute.FindObstacles([KernelHost.Eth0], LinkType.Default));
        Assert.Null(substitute.Apply([plug])[0]);
        var readSetting = $"netns exec {KernelText.GetNamespaceName(slave.Sandbox)} cat /proc/sys/net/ipv4/conf/eth0";
        Assert.Equal("0", _host.Ip($"{readSetting}/arp_notify").Trim()); // like the L3 link that it replaces

        // The search skips macvlan links that have ipvland's alias, as it does those in invisible namespaces.
        _host.Ip("link del mv0", other);
        AssertCause(Plug('c', 3), "in use by another driver");

        void AssertCause(KernelOp op, string cause) =>
            Assert.Contains(cause, _host.Apply(op)?.Text, StringComparison.Ordinal);
    }

    private PlugSlave Plug(char endpoint, int host) =>
        new(KernelHost.Slave(endpoint, _host.AddSandbox($"c{endpoint}"), $"10.1.0.{host}/16"));

    private void AddForeignLink(string parent, Sandbox sandbox, string mode) =>
        _host.Ip(
            $"link add link {parent} name old netns {KernelText.GetNamespaceName(sandbox)} type ipvlan mode {mode}"
        );
}

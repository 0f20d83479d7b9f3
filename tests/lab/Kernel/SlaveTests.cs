using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using Xunit;

namespace IpvlanActors.Tests.Lab.Kernel;

[Collection("kernel")]
public sealed class SlaveTests : IDisposable
{
    private const string V4 = "10.1.0.2/16";
    private const string V6 = "2001:db8:1::2/64";
    private readonly KernelHost _host = new();

    public void Dispose() => _host.Dispose();

    [KernelFact(Needs.Ipvlan)]
    public void Slave_is_created_fully_configured_in_the_container_namespace()
    {
        var web = _host.AddSandbox("web");
        var slave = KernelHost.Slave('b', web, V4, V6) with { Mtu = 1400 };
        _host.ApplyChecked(new PlugSlave(slave));

        var link = _host.Link("eth0", web);
        Assert.Equal(slave.Alias, link.GetProperty("ifalias").GetString());
        Assert.Equal(1400, link.GetProperty("mtu").GetInt32());
        var data = link.GetProperty("linkinfo").GetProperty("info_data");
        Assert.Equal(("l3", true), (data.GetProperty("mode").GetString(), data.TryGetProperty("bridge", out _)));
        var addresses = _host.Ip("addr show dev eth0", web);
        Assert.Contains("inet 10.1.0.2/16 brd 10.1.255.255 scope global", addresses, StringComparison.Ordinal);
        Assert.Contains("inet6 2001:db8:1::2/64 scope global nodad", addresses, StringComparison.Ordinal);
        Assert.Equal(
            "default dev eth0 scope link",
            _host.Ip("route show default", web).Trim().Replace("proto boot ", "", StringComparison.Ordinal)
        );
        Assert.Contains(
            "default dev eth0 metric 1024",
            _host.Ip("-6 route show default", web),
            StringComparison.Ordinal
        );
        Assert.Contains("UP", _host.Ip("link show lo", web), StringComparison.Ordinal);
        Assert.Equal(["eth0", "peer0"], _host.GetLinkNames());
    }

    [KernelFact(Needs.Ipvlan)]
    public void Observed_slave_matches_the_requested_configuration()
    {
        var web = _host.AddSandbox("web");
        var slave = KernelHost.Slave('b', web, V4, V6) with
        {
            Type = new LinkType.Ipvlan(IpvlanMode.L3S, IpvlanFlag.Private),
        };
        _host.ApplyChecked(new PlugSlave(slave));
        var observed = Assert.Single(Assert.Single(_host.Kernel.Observe([web]).Sandboxes).Slaves);
        Assert.Equal(
            (slave.Name, "ipvlan", slave.Alias, true),
            (observed.Link.Name, observed.Link.Kind, observed.Link.Alias, observed.Link.Up)
        );
        Assert.Equal((slave.Type.SharedMode, true), (observed.Link.SharedMode, observed.Ipv6));
        Assert.Equal(_host.Kernel.Observe([]).Link(KernelHost.Eth0)!.Index, observed.Link.ParentIndex);
        Assert.Equal(slave.Addresses.Order(AddressComparer), observed.Addresses.Order(AddressComparer));
        Assert.Equal(slave.Routes.Select(r => r.ToString()).Order(), observed.Routes.Select(r => r.ToString()).Order());
    }

    [KernelFact(Needs.Ipvlan | Needs.Dummy)]
    public void Slave_can_use_a_parent_link_inside_the_container_and_deleting_it_keeps_the_parent()
    {
        var web = _host.AddSandbox("web");
        _host.Ip("link add vif type dummy", web);
        _host.Ip("link set vif up", web);
        _host.Ip("route add default dev vif", web);
        var (host, before) = (_host.GetLinkNames(), _host.GetLinkNames(web));
        var slave = KernelHost.Slave('b', web, V4) with
        {
            Parent = LinkName.Parse("vif"),
            IsParentInSandbox = true,
            Routes = [],
        };
        _host.ApplyChecked(new PlugSlave(slave));

        Assert.Equal("vif", _host.Link("eth0", web).GetProperty("link").GetString());
        Assert.Equal(host, _host.GetLinkNames());
        var observed = Assert.Single(_host.Kernel.Observe([web]).Sandboxes);
        Assert.Equal(["vif"], observed.UnmanagedLinks.Select(l => l.Name.Value));
        Assert.Equal((slave.Parent, slave.Alias), (observed.DefaultLink, Assert.Single(observed.Slaves).Link.Alias));

        // A host link with the same name must not be used as the parent.
        var fault = _host.Apply(
            new PlugSlave(
                slave with
                {
                    Parent = LinkName.Parse("peer0"),
                    Endpoint = KernelHost.Slave('c', web).Endpoint,
                }
            )
        );
        Assert.Equal(
            (FaultClass.NotFound, true),
            (fault!.Class, fault.Text.EndsWith($"link peer0 not found in {web.Path}", StringComparison.Ordinal))
        );
        _host.ApplyChecked(new UnplugSlave(slave.Network, slave.Endpoint, web));
        Assert.Equal(before, _host.GetLinkNames(web));
    }

    [KernelFact(Needs.Ipvlan)]
    public void IPv6_is_disabled_on_a_slave_without_an_IPv6_address()
    {
        var web = _host.AddSandbox("web");
        _host.ApplyChecked(new PlugSlave(KernelHost.Slave('b', web, V4)));
        Assert.False(Assert.Single(_host.Kernel.Observe([web]).Sandboxes[0].Slaves).Ipv6);
        Assert.DoesNotContain("inet6", _host.Ip("addr show dev eth0", web), StringComparison.Ordinal);
    }

    [KernelFact(Needs.Ipvlan)]
    public void L2_slave_routes_via_its_gateway_and_a_31_prefix_has_no_broadcast()
    {
        var (web, other) = (_host.AddSandbox("web"), _host.AddSandbox("one"));
        var slave = KernelHost.Slave('b', web, V4) with
        {
            Type = LinkType.Default,
            Routes = [Route.Default(IpFamily.V4, Ip.Parse("10.1.0.1"), KernelHost.Eth0)],
        };
        _host.ApplyChecked(
            new PlugSlave(slave),
            new PlugSlave(KernelHost.Slave('c', other, "10.1.0.8/31") with { Type = LinkType.Default, Routes = [] })
        );
        Assert.Contains("default via 10.1.0.1 dev eth0", _host.Ip("route show", web), StringComparison.Ordinal);
        Assert.DoesNotContain("brd 10.", _host.Ip("-4 addr show dev eth0", other), StringComparison.Ordinal);
    }

    [KernelFact(Needs.Ipvlan)]
    public void Onlink_gateways_and_route_attributes_are_installed_and_observed()
    {
        var web = _host.AddSandbox("web");
        var slave = KernelHost.Slave('b', web, "192.0.2.8/32", "2001:db8::2/64") with
        {
            Type = LinkType.Default,
            Routes =
            [
                Route.Default(IpFamily.V4, Ip.Parse("198.51.100.1"), KernelHost.Eth0) with
                {
                    OnLink = true,
                },
                Route.Default(IpFamily.V6, Ip.Parse("2001:db8:ff::1"), KernelHost.Eth0) with
                {
                    OnLink = true,
                    Mtu = 1400,
                },
                Route.InContainer(Prefix.Parse("10.8.0.0/16"), null, KernelHost.Eth0) with
                {
                    Metric = 7,
                    Mtu = 1400,
                    AdvMss = 1360,
                },
                Route.Default(IpFamily.V4, Ip.Parse("198.51.100.2"), KernelHost.Eth0) with
                {
                    OnLink = true,
                    Table = 1000,
                },
            ],
        };
        _host.ApplyChecked(new PlugSlave(slave));
        Assert.Equal(
            slave.Routes.Select(r => r.ToString()).Order(),
            _host.Kernel.Observe([web]).Sandboxes[0].Slaves.Single().Routes.Select(r => r.ToString()).Order()
        );
        Assert.Contains("via 198.51.100.1 dev eth0 onlink", _host.Ip("route show", web), StringComparison.Ordinal);
    }

    /// <summary>
    /// Neighbours may still have cached the MAC address of the host that used the IP addresses before.
    /// </summary>
    [KernelFact(Needs.Ipvlan)]
    public void L2_slave_announces_its_addresses_when_it_comes_up()
    {
        const string StaleMac = "02:00:00:00:00:99";
        var (web, lan) = (_host.AddSandbox("web"), _host.AddSandbox("lan"));
        _host.Ip($"link set peer0 netns {KernelText.GetNamespaceName(lan)}");
        _host.Ip("link set peer0 up", lan);
        _host.Ip("addr add 10.1.0.9/16 dev peer0", lan);
        _host.Ip("addr add 2001:db8:1::9/64 dev peer0 nodad", lan);
        string[] addresses = ["10.1.0.2", "2001:db8:1::2"];
        foreach (var address in addresses)
            _host.Ip($"neigh replace {address} lladdr {StaleMac} dev peer0 nud stale", lan);

        _host.ApplyChecked(
            new PlugSlave(KernelHost.Slave('b', web, V4, V6) with { Type = LinkType.Default, Routes = [] })
        );
        var mac = _host.Link("eth0").GetProperty("address").GetString();
        foreach (var address in addresses)
        {
            Assert.True(
                SpinWait.SpinUntil(
                    () => _host.Ip($"neigh show {address}", lan).Contains($"lladdr {mac}", StringComparison.Ordinal),
                    5000
                ),
                _host.Ip("neigh show", lan)
            );
        }
    }

    [KernelFact(Needs.Ipvlan)]
    public void Slave_creation_fails_and_rolls_back_when_the_container_has_a_link_of_that_name()
    {
        var web = _host.AddSandbox("web");
        _host.Ip("link add eth0 type veth peer name other", web);
        var before = _host.Ip("-d link show", web);
        var fault = _host.Apply(new PlugSlave(KernelHost.Slave('b', web, V4)));
        Assert.Equal(FaultClass.Exists, fault!.Class);
        Assert.EndsWith($"link eth0 already exists in {web.Path}", fault.Text, StringComparison.Ordinal);
        Assert.Equal(["eth0", "other"], _host.GetLinkNames(web));
        Assert.Equal(LinesWithoutLo(before), LinesWithoutLo(_host.Ip("-d link show", web)));
        Assert.Equal(["eth0", "peer0"], _host.GetLinkNames());
    }

    [KernelFact(Needs.Ipvlan)]
    public void Slave_creation_fails_and_rolls_back_when_another_slave_has_the_address()
    {
        var (web, other) = (_host.AddSandbox("web"), _host.AddSandbox("two"));
        _host.ApplyChecked(new PlugSlave(KernelHost.Slave('b', web, V4, V6)));
        foreach (var taken in (string[])["10.1.0.2/24", V6])
        {
            var fault = _host.Apply(new PlugSlave(KernelHost.Slave('c', other, taken)));
            Assert.Equal((Errno.EADDRINUSE, FaultClass.Exists), (fault!.Errno, fault.Class));
            Assert.EndsWith("Address already assigned to an ipvlan device.", fault.Text, StringComparison.Ordinal);
            Assert.Empty(_host.GetLinkNames(other));
        }
    }

    [KernelFact(Needs.Ipvlan)]
    public void Slave_creation_rolls_back_when_any_step_fails()
    {
        var web = _host.AddSandbox("web");
        var valid = KernelHost.Slave('b', web, V4);
        var gateway = _host.Apply(
            new PlugSlave(valid with { Routes = [Route.Default(IpFamily.V4, Ip.Parse("192.0.2.1"), KernelHost.Eth0)] })
        );
        var mtu = _host.Apply(new PlugSlave(valid with { Mtu = 60 }));
        var parent = _host.Apply(new PlugSlave(valid with { Parent = LinkName.Parse("nope") }));
        var lo = _host.Apply(new PlugSlave(valid with { Parent = LinkName.Parse("lo") }));
        _host.Ip("link set lo up", web);
        _host.Ip("route add default dev lo", web);
        var route = _host.Apply(new PlugSlave(valid));

        Assert.Equal((Errno.ENETUNREACH, FaultClass.Unreachable), (gateway!.Errno, gateway.Class));
        Assert.EndsWith("EINVAL Invalid argument: mtu less than device minimum.", mtu!.Text, StringComparison.Ordinal);
        Assert.Equal(FaultClass.NotFound, parent!.Class);
        Assert.Equal(FaultClass.Invalid, lo!.Class);
        Assert.Equal((Errno.EEXIST, FaultClass.Exists), (route!.Errno, route.Class));
        Assert.Empty(_host.GetLinkNames(web));
        Assert.Equal(["eth0", "peer0"], _host.GetLinkNames());
        _host.Ip("route del default dev lo", web);
        _host.ApplyChecked(new PlugSlave(valid));
    }

    [KernelFact(Needs.Ipvlan)]
    public void Slave_creation_fails_with_EBUSY_when_a_macvlan_uses_the_parent()
    {
        _host.Ip("link add link eth0 name mv0 type macvlan");
        var web = _host.AddSandbox("web");
        Assert.Equal(
            (Errno.EBUSY, FaultClass.Busy),
            GetErrnoAndClass(_host.Apply(new PlugSlave(KernelHost.Slave('b', web, V4))))
        );
        Assert.Empty(_host.GetLinkNames(web));
    }

    [KernelFact(Needs.Ipvlan)]
    public void Creating_a_slave_does_not_modify_a_host_link_with_the_same_temporary_name()
    {
        var web = _host.AddSandbox("web");
        var slave = KernelHost.Slave('b', web, V4);
        _host.Ip($"link add {slave.TemporaryName} type veth peer name other");
        var before = _host.Ip($"-d link show {slave.TemporaryName}");
        var fault = _host.Apply(new PlugSlave(slave));
        // Linux 6.15 and later check the name only in the sandbox, so the operation succeeds there.
        if (fault is not null)
        {
            Assert.Equal(FaultClass.Exists, fault.Class);
            Assert.Contains($"link {slave.TemporaryName} already exists", fault.Text, StringComparison.Ordinal);
            Assert.Empty(_host.GetLinkNames(web));
        }

        Assert.Equal(before, _host.Ip($"-d link show {slave.TemporaryName}"));
    }

    [KernelFact(Needs.Ipvlan)]
    public void Batch_creation_of_slaves_continues_after_individual_failures()
    {
        var sandboxes = Enumerable.Range(0, 6).Select(i => _host.AddSandbox($"s{i}")).ToArray();
        var slaves = sandboxes
            .Select((s, i) => KernelHost.Slave((char)('0' + i), s, $"10.1.0.{(i == 4 ? 3 : i + 2)}/16"))
            .ToArray();
        _host.RemoveSandbox(sandboxes[2]);
        var faults = _host.Kernel.Apply([.. slaves.Select(s => new PlugSlave(s))]);
        Assert.Equal([2, 4], Enumerable.Range(0, 6).Where(i => faults[i] is not null));
        Assert.Equal((FaultClass.NotFound, FaultClass.Exists), (faults[2]!.Class, faults[4]!.Class));
        var observed = _host.Kernel.Observe(sandboxes).Sandboxes;
        Assert.Equal([1, 1, 0, 1, 0, 1], observed.Select(s => s.Slaves.Length));
        Assert.False(observed[2].Exists);
    }

    [KernelFact(Needs.Ipvlan)]
    public void Address_can_be_reused_after_its_slave_is_deleted()
    {
        var (web, other) = (_host.AddSandbox("web"), _host.AddSandbox("two"));
        var slave = KernelHost.Slave('b', web, V4, V6);
        _host.ApplyChecked(new PlugSlave(slave));
        _host.ApplyChecked(
            new UnplugSlave(slave.Network, slave.Endpoint, web),
            new PlugSlave(KernelHost.Slave('c', other, V4, V6))
        );
        Assert.Empty(_host.GetLinkNames(web));
        Assert.Equal(FaultClass.NotFound, _host.Apply(new UnplugSlave(slave.Network, slave.Endpoint, web))!.Class);
    }

    /// <summary>One batch leaves no time between the operations, in which the kernel could finish a deletion.</summary>
    [KernelFact(Needs.Ipvlan)]
    public void Parent_name_and_addresses_are_free_as_soon_as_a_deletion_returns()
    {
        var web = _host.AddSandbox("web");
        var ipvlan = KernelHost.Slave('b', web, V4, V6);
        var macvlan = ipvlan with
        {
            Type = new LinkType.Macvlan(MacvlanMode.Bridge),
            Spec = new() { Mac = "02:00:5e:00:53:02" },
        };
        var unplug = new UnplugSlave(ipvlan.Network, ipvlan.Endpoint, web);
        Slave[] sequence = [ipvlan, ipvlan, macvlan, macvlan, ipvlan];
        _host.ApplyChecked([.. sequence.SelectMany(slave => new KernelOp[] { new PlugSlave(slave), unplug })]);
        Assert.Empty(_host.GetLinkNames(web));
    }

    [KernelFact(Needs.Ipvlan)]
    public void Batch_deletion_of_slaves_keeps_the_other_links_of_the_container()
    {
        var web = _host.AddSandbox("web");
        var slaves = Enumerable
            .Range(0, 3)
            .Select(i =>
                KernelHost.Slave((char)('0' + i), web, $"10.1.0.{i + 2}/16") with
                {
                    Name = LinkName.Parse($"eth{i}"),
                    Routes = [],
                }
            )
            .ToArray();
        _host.ApplyChecked([.. slaves.Select(s => new PlugSlave(s))]);
        _host.Ip("link add mine type veth peer name other", web);
        _host.ApplyChecked([.. slaves.Select(s => new UnplugSlave(s.Network, s.Endpoint, s.Sandbox))]);
        Assert.Equal(["mine", "other"], _host.GetLinkNames(web));
    }

    private static IComparer<InterfaceAddress> AddressComparer { get; } =
        Comparer<InterfaceAddress>.Create((a, b) => string.CompareOrdinal(a.ToString(), b.ToString()));

    private static (int Errno, FaultClass Class) GetErrnoAndClass(KernelFault? fault) => (fault!.Errno, fault.Class);

    private static string[] LinesWithoutLo(string text) =>
        [.. text.Split('\n').SkipWhile(l => !l.Contains("other", StringComparison.Ordinal))];
}

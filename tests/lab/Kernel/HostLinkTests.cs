using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using Xunit;

namespace IpvlanActors.Tests.Lab.Kernel;

[Collection("kernel")]
public sealed class HostLinkTests : IDisposable
{
    private static readonly LinkName Dummy = Ownership.DummyName(KernelHost.Network);
    private static readonly string Alias = Ownership.DummyAlias(KernelHost.Network);
    private static readonly LinkName VlanLink = LinkName.Parse("eth0.10");
    private readonly KernelHost _host = new();

    public void Dispose() => _host.Dispose();

    [KernelFact(Needs.Dummy)]
    public void Dummy_is_created_with_its_alias_and_brought_up()
    {
        _host.ApplyChecked(new CreateDummy(Dummy, Alias));
        var link = _host.Link(Dummy.Value);
        Assert.Equal(Alias, link.GetProperty("ifalias").GetString());
        Assert.Contains("UP", link.GetProperty("flags").EnumerateArray().Select(f => f.GetString()));
        var observed = _host.Kernel.Observe([]).Link(Dummy)!;
        Assert.Equal(("dummy", Alias, true), (observed.Kind, observed.Alias, observed.Up));
    }

    [KernelFact(Needs.Dummy)]
    public void Creating_a_dummy_with_a_name_in_use_fails_and_keeps_the_existing_link()
    {
        _host.Ip($"link add {Dummy} type veth peer name other");
        var before = _host.Ip($"-d link show {Dummy}");
        var fault = _host.Apply(new CreateDummy(Dummy, Alias));
        Assert.Equal(FaultClass.Exists, fault!.Class);
        Assert.Equal($"ip link add {Dummy} type dummy: EEXIST File exists", fault.Text);
        Assert.Equal(before, _host.Ip($"-d link show {Dummy}"));
    }

    [KernelFact(Needs.Vlan)]
    public void VLAN_is_created_with_its_alias_and_brought_up()
    {
        _host.ApplyChecked(new CreateVlan(VlanLink, KernelHost.Eth0, KernelHost.Vlan(10), Alias));
        var link = _host.Link("eth0.10");
        Assert.Equal(10, link.GetProperty("linkinfo").GetProperty("info_data").GetProperty("id").GetInt32());
        Assert.Equal("eth0", link.GetProperty("link").GetString());
        Assert.Equal(Alias, link.GetProperty("ifalias").GetString());
        var all = _host.Kernel.Observe([]);
        var observed = all.Link(VlanLink)!;
        Assert.Equal(
            ("vlan", true, true, (VlanId?)KernelHost.Vlan(10)),
            (observed.Kind, observed.Up, observed.Running, observed.Vlan)
        );
        Assert.Equal(KernelHost.Eth0, all.Link(observed.ParentIndex)!.Name);
    }

    [KernelFact(Needs.Vlan)]
    public void Duplicate_VLAN_ID_fails_with_the_kernel_error_message()
    {
        _host.Ip("link add link eth0 name foo type vlan id 10");
        var fault = _host.Apply(new CreateVlan(VlanLink, KernelHost.Eth0, KernelHost.Vlan(10), Alias));
        Assert.Equal(FaultClass.Exists, fault!.Class);
        Assert.Equal(
            "ip link add link eth0 name eth0.10 type vlan id 10: EEXIST File exists: 8021q: VLAN device "
                + "already exists.",
            fault.Text
        );
        Assert.Equal(["eth0", "foo", "peer0"], _host.GetLinkNames());
    }

    [KernelFact(Needs.Vlan)]
    public void Creating_a_VLAN_with_a_name_in_use_fails_and_keeps_the_existing_link()
    {
        _host.Ip("link add link eth0 name eth0.10 type vlan id 11");
        var before = _host.Ip("-d link show eth0.10");
        Assert.Equal(
            Errno.EEXIST,
            _host.Apply(new CreateVlan(VlanLink, KernelHost.Eth0, KernelHost.Vlan(10), Alias))!.Errno
        );
        Assert.Equal(before, _host.Ip("-d link show eth0.10"));
    }

    [KernelFact(Needs.Vlan)]
    public void Creating_a_VLAN_on_a_down_link_fails_and_leaks_no_link()
    {
        _host.Ip("link set eth0 down");
        var fault = _host.Apply(new CreateVlan(VlanLink, KernelHost.Eth0, KernelHost.Vlan(10), Alias));
        Assert.Equal((Errno.ENETDOWN, FaultClass.Unreachable), (fault!.Errno, fault.Class));
        Assert.Equal(["eth0", "peer0"], _host.GetLinkNames());
    }

    [KernelFact(Needs.Vlan)]
    public void Creating_a_VLAN_on_a_missing_or_unsupported_link_fails()
    {
        var missing = _host.Apply(new CreateVlan(VlanLink, LinkName.Parse("nope"), KernelHost.Vlan(10), Alias));
        Assert.Equal(FaultClass.NotFound, missing!.Class);
        Assert.Contains("link nope not found", missing.Text, StringComparison.Ordinal);
        var lo = _host.Apply(new CreateVlan(LinkName.Parse("lo.10"), LinkName.Parse("lo"), KernelHost.Vlan(10), Alias));
        Assert.Equal(FaultClass.Unsupported, lo!.Class);
    }

    [KernelFact]
    public void SetLinkUp_brings_a_link_up_and_fails_for_an_unknown_name()
    {
        _host.Ip("link set eth0 down");
        _host.ApplyChecked(new SetLinkUp(KernelHost.Eth0));
        Assert.True(_host.Kernel.Observe([]).Link(KernelHost.Eth0)!.Up);
        Assert.Equal(
            "ip link set nope up: ENODEV No such device",
            _host.Apply(new SetLinkUp(LinkName.Parse("nope")))!.Text
        );
    }

    [KernelFact]
    public void Only_a_link_with_the_right_alias_is_deleted()
    {
        _host.Ip("link set eth0 alias precious");
        var fault = _host.Apply(new DeleteLink(KernelHost.Eth0, Alias));
        Assert.Equal(FaultClass.Exists, fault!.Class);
        Assert.Contains("has another owner: its alias is 'precious'", fault.Text, StringComparison.Ordinal);
        _host.Ip($"link set eth0 alias {Alias}");
        _host.ApplyChecked(new DeleteLink(KernelHost.Eth0, Alias));
        Assert.Equal(FaultClass.NotFound, _host.Apply(new DeleteLink(KernelHost.Eth0, Alias))!.Class);
        Assert.Empty(_host.GetLinkNames());
    }

    [KernelFact]
    public void Deletion_that_the_kernel_refuses_returns_its_error()
    {
        _host.Ip($"link set lo alias {Alias}");
        Assert.Equal(Errno.EOPNOTSUPP, _host.Apply(new DeleteLink(LinkName.Parse("lo"), Alias))!.Errno);
    }

    [KernelFact(Needs.Dummy)]
    public void Batch_delete_removes_only_links_with_a_matching_alias()
    {
        foreach (var count in (int[])[8, 40]) // one at a time, and as a group
        {
            var names = Enumerable.Range(0, count).Select(i => LinkName.Parse($"d{count}-{i}")).ToList();
            _host.ApplyChecked([.. names.Select(name => new CreateDummy(name, Alias))]);
            var faults = _host.Kernel.Apply([.. names.Select((n, i) => new DeleteLink(n, i == 3 ? "wrong" : Alias))]);
            Assert.Equal([3], Enumerable.Range(0, count).Where(i => faults[i] is not null));
        }

        Assert.Equal(["d40-3", "d8-3", "eth0", "peer0"], _host.GetLinkNames());
        Assert.Equal("default", _host.Link("eth0").GetProperty("group").GetString());
    }
}

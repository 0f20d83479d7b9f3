using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using Xunit;

namespace IpvlanActors.Tests.Lab.Kernel;

/// <summary>Tests the observed link and address attributes that are used to select a parent.</summary>
[Collection("kernel")]
public sealed class ObservedParentTests : IDisposable
{
    private static readonly LinkName VlanLink = LinkName.Parse("eth0.10");
    private readonly KernelHost _host = new();

    private ObservedKernel Observed => _host.Kernel.Observe([]);

    public void Dispose() => _host.Dispose();

    [KernelFact(Needs.Vlan)]
    public void Observed_link_includes_its_bridge_and_alternative_names()
    {
        _host.Ip("link add br7 type bridge");
        _host.Ip("link set eth0 master br7");
        _host.Ip("link property add dev eth0 altname enp0s31f6 altname a-rather-long-name-of-a-link");
        var eth0 = Observed.FindLinkByAnyName("a-rather-long-name-of-a-link")!;
        Assert.Equal(KernelHost.Eth0, eth0.Name);
        Assert.Equal("enp0s31f6 a-rather-long-name-of-a-link", eth0.AltNames);
        Assert.Equal("br7", Observed.FindMaster(eth0)!.Name.ToString());
    }

    [KernelFact]
    public void Additional_IPv4_and_deprecated_IPv6_addresses_are_secondary()
    {
        _host.Ip("addr add 10.77.0.1/24 dev eth0");
        _host.Ip("addr add 10.77.0.100/24 dev eth0");
        _host.Ip("addr add 2001:db8:77::1/64 dev eth0 nodad preferred_lft 0");
        Assert.Equal(
            [("10.77.0.1/24", false), ("10.77.0.100/24", true), ("2001:db8:77::1/64", true)],
            Observed
                .Addresses.Select(a => (Text: a.Address.ToString(), a.Secondary))
                .Where(a => a.Text.Contains("77", StringComparison.Ordinal))
                .Order()
        );
    }

    [KernelFact(Needs.Vlan)]
    public void SetLinkMtu_restores_a_VLAN_MTU_up_to_that_of_its_parent()
    {
        _host.ApplyChecked(new CreateVlan(VlanLink, KernelHost.Eth0, KernelHost.Vlan(10), Ownership.VlanAlias));
        var mtu = Observed.Link(VlanLink)!.Mtu;
        _host.Ip("link set eth0 mtu 1280");
        _host.Ip($"link set eth0 mtu {mtu}");
        Assert.Equal(1280, Observed.Link(VlanLink)!.Mtu);
        _host.ApplyChecked(new SetLinkMtu(VlanLink, mtu));
        Assert.Equal(mtu, Observed.Link(VlanLink)!.Mtu);
        Assert.Equal(FaultClass.Invalid, _host.Apply(new SetLinkMtu(VlanLink, mtu + 1))!.Class);
    }
}

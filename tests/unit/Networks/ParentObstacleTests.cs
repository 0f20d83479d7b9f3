using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Kernel;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Networks;

public class ParentObstacleTests
{
    private static readonly ObservedLink Eth0 = new(2, Link("eth0"), "", "", 0, 1500, true, true, null, null, null);

    [Theory]
    [InlineData("eth0", "not an Ethernet interface")]
    [InlineData("auto", "not an Ethernet interface")]
    [InlineData("eth0.20", "VLAN on non-Ethernet interface eth0")]
    public void Parent_that_is_not_Ethernet_is_refused(string parent, string cause)
    {
        var spec = Spec("10.1.0.0/16", $"parent={parent}");
        var kernel = Observe(Eth0 with { IsEthernet = false });
        var (_, refusal) = ParentRules.Resolve(Network('1'), spec, "h1", Eth0.Name, kernel);
        Refused(RefusalCodes.ParentInvalid, refusal, cause, "Use an Ethernet interface");
    }

    [Fact]
    public void Macvlan_parent_is_usable_when_its_own_parent_has_the_same_index()
    {
        var parent = Eth0 with { Kind = "macvlan", ParentIndex = Eth0.Index };
        Assert.Null(ParentObstacle.Find(parent, Observe(parent), LinkType.Default));
    }

    [Theory]
    [InlineData("macvlan")]
    [InlineData("macsec")]
    [InlineData("virt_wifi")]
    public void Link_that_excludes_ipvlan_is_an_obstacle_unless_ipvland_created_it(string kind)
    {
        var link = Eth0 with { Index = 3, Kind = kind, ParentIndex = Eth0.Index };
        var own = link with { Alias = Ownership.SlaveAlias(Network('1'), Endpoint('a')) };
        Assert.NotNull(ParentObstacle.Find(Eth0, Observe(Eth0, link), LinkType.Default));
        Assert.Null(ParentObstacle.Find(Eth0, Observe(Eth0, own), LinkType.Default));
    }

    private static ObservedKernel Observe(params ObservedLink[] links) => new([.. links], [], [], []);
}
